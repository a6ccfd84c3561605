#!/usr/bin/env bash
# Builds with the buildx plugin installed, as Docker's own packages have it.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_local.sh
. ./lib_clients.sh

need_plugin buildx
need buildah
unset DOCKER_BUILDKIT {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
local_up 1
# buildx asks the daemon to pull BuildKit: the host's name server is a closed port of its own.
echo 'nameserver 127.0.0.1' >"$WORK/resolv.conf"
nsenter -t "$(cat "$WORK/1/mounts.pid")" -m mount --bind "$WORK/resolv.conf" /etc/resolv.conf
daemon_stop 1 TERM
daemon_return 1
build() { host 1 env DOCKER_CONFIG="$WORK/docker" DOCKER_HOST="unix://$WORK/1/run/shoal.sock" docker build "$@"; }
mkdir "$WORK/good" "$WORK/bad"
echo built >"$WORK/good/word"
printf 'FROM web:1\nCOPY word /word\n' | tee "$WORK/good/Dockerfile" >"$WORK/bad/Dockerfile"
expect_exit 0 docker buildx version

say "-- DOCKER_BUILDKIT=0 builds, and reports a step that fails"
DOCKER_BUILDKIT=0 expect_exit 0 build -t classic:1 "$WORK/good"
expect_prints built docker run --rm --network none classic:1 cat /word
DOCKER_BUILDKIT=0 expect_error word build -t bad:1 "$WORK/bad"

say "-- through buildx, a build that cannot work fails"
expect_error ERROR build -t bad:1 "$WORK/bad"
expect_prints '' docker images -q bad:1

say "-- and one that reports success has made the image"
run_command build -t buildx:1 "$WORK/good"
if [ "$CODE" = 0 ]; then
    expect_prints built docker run --rm --network none buildx:1 cat /word
else
    expect_match ERROR
    expect_prints '' docker images -q buildx:1
fi
