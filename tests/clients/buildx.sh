#!/usr/bin/env bash
# Builds with the buildx plugin installed, as Docker's own packages have it.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_local.sh
. ./lib_clients.sh

need_plugin buildx
need buildah python3 socat
unset DOCKER_BUILDKIT {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
local_up 1 socat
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

say "-- through buildx, without BuildKit's image: the way out is named"
expect_error 'set DOCKER_BUILDKIT=0' build -t buildx:1 "$WORK/good"

say "-- buildx starts its container; a build that would leave no image is stopped"
printf '#!/bin/sh\n[ "$1" != dial-stdio ] || exec socat -t 5 - UNIX:/var/lib/buildkit/socket\n' >"$WORK/root/bin/buildctl"
chmod +x "$WORK/root/bin/buildctl"
tar -C "$WORK/root" -c . | docker import -c 'ENTRYPOINT ["sh", "-c", "exec sleep 1d"]' - moby/buildkit:buildx-stable-1 >/dev/null
expect_exit 0 docker volume create buildx_buildkit_default_state
STATE=$(docker volume inspect -f '{{.Mountpoint}}' buildx_buildkit_default_state)
host 1 env -C "$STATE" python3 "$PWD/buildkit.py" socket </dev/null >"$WORK/buildkit.out" 2>&1 &
expect_within 30 host 1 test -S "$STATE/socket"
was_asked_for() { host 1 grep -qa "$1" "$STATE/socket.log"; }
expect_error 'would leave no image.*--load.*DOCKER_BUILDKIT=0' build -t buildx:1 "$WORK/good"

say "-- one that loads its image reaches BuildKit"
expect_exit 0 build --load -t loaded:1 "$WORK/good"
expect_exit 0 was_asked_for loaded:1

say "-- Compose builds a service that is only another's context without an output"
expect_exit 0 build --label com.docker.compose.project=linked --output type=cacheonly "$WORK/good"
expect_exit 0 was_asked_for linked

say "-- no build is stopped on a builder that loads; another context has a builder of its own"
client() { host 1 env -u DOCKER_HOST DOCKER_CONFIG="$WORK/docker" docker "$@"; }
expect_exit 0 client context create shoal --docker "host=unix://$WORK/1/run/shoal.sock"
expect_exit 0 client context use shoal
expect_exit 0 client buildx create --name loading --driver-opt default-load=true
for name in shoal loading0; do
    expect_exit 0 docker volume create -o type=none -o o=bind -o "device=$STATE" "buildx_buildkit_${name}_state"
done
expect_error 'would leave no image' client build -t buildx:1 "$WORK/good"
BUILDX_BUILDER=loading expect_exit 0 client build -t loaded:2 "$WORK/good"
expect_exit 0 was_asked_for loaded:2
