#!/usr/bin/env bash
# A Dockerfile reaches its context and its images, and nothing else of the host.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq docker
CONTEXT=$WORK/context OUTSIDE=$WORK/outside
build() { # INSTRUCTIONS [OPTION..]
    printf 'FROM base:1\n%b\n' "$1" >"$CONTEXT/Dockerfile"
    shoal 1 image build "${@:2}" "$CONTEXT"
}
expect_confined() { # INSTRUCTIONS MOUNT
    build "$1 --mount=$2,target=/m cat /m/file; echo >/m/written" >"$WORK/said" 2>&1 || true
    grep -q 'Step .*RUN --mount' "$WORK/said" || fail "the step was not reached: $(cat "$WORK/said")"
    if grep -qx marker "$WORK/said" || [ -e "$OUTSIDE/written" ]; then fail "$2 reaches the host"; fi
}

cluster_up 1
expect_store 1

shell_tar | d import - base:1 >/dev/null
mkdir "$CONTEXT" "$OUTSIDE"
echo marker >"$OUTSIDE/file"
echo page >"$CONTEXT/page"
ln -s "$OUTSIDE" "$CONTEXT/link"

say "-- a step is confined as a container is"
rights="grep -E '^(Cap|Seccomp:|NoNewPrivs)' /proc/self/status"
expect_success '^Seccomp:\s+2$' build "RUN $rights"
expect_prints "$(grep -E '^(Cap|Seccomp:|NoNewPrivs)' <<<"$OUT")" d run --rm base:1 sh -c "$rights"

say "-- mounts of the context, of a stage and of a cache work"
expect_exit 0 build 'COPY page /\nFROM base:1\nRUN --mount=type=bind,target=/c --mount=type=bind,from=0,target=/s --mount=type=cache,target=/k --mount=type=tmpfs,target=/t cat /c/page >/k/page && ls /s/bin/sh && cat /k/page'
expect_match '^page$'

say "-- they do not lead to the host's files"
expect_confined RUN type=bind,source=link,rw
expect_confined 'COPY . /c\nFROM base:1\nRUN' type=bind,from=0,source=/c/link,rw
expect_confined RUN "type=cache,id=../../../../../../../../../../..$OUTSIDE"

say "-- nor do the sources and destinations of COPY and ADD"
expect_error 'not found' build 'COPY link/file /'
expect_error 'not found' build "COPY ../outside/file /"
tar -C "$CONTEXT" -cf "$CONTEXT/through.tar" link --transform 's|^page|link/unpacked|' page
expect_exit 0 build "COPY . /c\nCOPY page /c/link/\nWORKDIR /c/link/dir\nADD through.tar /t\nRUN cd $OUTSIDE; ls page dir unpacked"
expect_prints file ls "$OUTSIDE"

say "-- COPY --from reads no archive of the host"
d save base:1 >"$OUTSIDE/image.tar"
expect_error 'image.tar' build 'ARG SOURCE\nCOPY --from=$SOURCE /etc/passwd /p' --build-arg "SOURCE=docker-archive:$OUTSIDE/image.tar"

say "-- ADD reaches the host's loopback address; RUN only on request"
host 1 busybox httpd -f -p 127.0.0.1:8080 -h "$CONTEXT" </dev/null >/dev/null 2>&1 &
within 20 host 1 curl -sf http://127.0.0.1:8080/page || fail "the web server does not start"
fetch='RUN cat /etc/resolv.conf; wget -Y off -qO- 127.0.0.1:8080/page'
expect_error 'non-zero code: 1' build "$fetch"
[ "$(grep '^nameserver' <<<"$OUT")" = 'nameserver 127.0.0.11' ] || fail "other name servers: $OUT"
expect_error 'non-zero code: 1' build "$fetch" --network none
for network in default none; do
    expect_exit 0 build 'ADD http://127.0.0.1:8080/page /\nRUN cat /page' --no-cache --network $network
    expect_match '^page$'
done
expect_exit 0 build "$fetch" --network host
expect_match '^page$'
expect_exit 0 build "$fetch && echo \$http_proxy" --build-arg http_proxy=http://me:word@127.0.0.1:3128
expect_match '^http://me:word@127.0.0.1:3128$'

say "-- arguments reach RUN, and no command line"
build 'ARG TOKEN\nARG HOME\nRUN echo "$TOKEN $HOME"; sleep 77776' --build-arg HOME=/home/web --build-arg "TOKEN=word-$CLUSTER" >"$WORK/said" 2>&1 &
within 60 grep -qx "word-$CLUSTER /home/web" "$WORK/said" || fail "the step has not got them: $(cat "$WORK/said")"
ps -eo args >"$WORK/processes"
grep -q "sleep 77776" "$WORK/processes" || fail "the step is not in the list"
! grep -v 'image build' "$WORK/processes" | grep "word-$CLUSTER" || fail "every user can read the argument"
say "ok"
