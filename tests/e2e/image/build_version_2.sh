#!/usr/bin/env bash
# POST /build?version=2, as CapRover sends it, and docker 20.10 with DOCKER_BUILDKIT=1.
set -eu
cd "$(dirname "$0")"
. ../lib_local.sh

local_up 1
cd "$WORK"
mkdir app
echo one >app/word
printf 'FROM web:1\nCOPY word /\nRUN --mount=type=secret,id=s cat /run/secrets/s || echo "no" "secret"\n' >app/Dockerfile
post() { tar -C app -c . | curl -sS --unix-socket "$WORK/1/run/shoal.sock" --data-binary @- "http://shoal/v1.44/$1"; }
expect_word() { expect_prints "$1" docker run --rm --network none built:1 cat /word; }

say "-- the context in the body, without a session"
post 'build?version=2&t=built:1' >answer
expect_word one
expect_prints "$(docker inspect -f '{{.Id}}' built:1)" jq -r 'select(.id == "moby.image.id").aux.ID' answer
jq -r 'select(.id == "moby.buildkit.trace").aux' answer | base64 -d | grep -qa 'no secret' || fail "no output of RUN: $(cat answer)"
expect_success 'message.*absent' post 'build?version=2&target=absent'
expect_success 'has no session' post 'build?version=2&remote=client-session'
expect_success 'must be h2c' post grpc

say "-- version 1 has the same limits, and exits with the code of RUN"
DOCKER_BUILDKIT=0 expect_exit 77 docker build --ulimit nofile=77 - <<<$'FROM web:1\nRUN exit $(ulimit -n)'
files=$(ulimit -Hn)
DOCKER_BUILDKIT=0 expect_success "^files: $((files < 1048576 ? files : 1048576))$" docker build - <<<$'FROM web:1\nRUN echo files: $(ulimit -n)'

[[ $(docker --version) = *' 20.'* ]] || exit 0 # later clients leave this to buildx
export DOCKER_BUILDKIT=1

say "-- with a session"
echo two >app/word
echo hidden >secret
expect_success hidden docker build -t built:1 --secret id=s,src=secret --iidfile id app
expect_word two
expect_prints "$(cat id)" docker build -q app
expect_exit 0 docker build -o out -f - app <<<$'FROM scratch\nCOPY word /'
expect_prints two cat out/word
expect_exit 0 docker build -o "type=tar,dest=$WORK/out.tar" -f - app <<<$'FROM scratch\nCOPY Dockerfile /packed'
expect_prints packed tar -tf "$WORK/out.tar"

say "-- the context in a second request"
echo three >app/word
head -c 3000000 /dev/urandom >app/large
expect_exit 0 docker build -t built:1 - < <(tar -C app -c .)
expect_word three
