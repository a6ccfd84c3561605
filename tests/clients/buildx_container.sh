#!/usr/bin/env bash
# A builder that a user creates runs BuildKit in a container.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_local.sh
. ./lib_clients.sh

need_plugin buildx
need python3 socat
unset DOCKER_BUILDKIT {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
local_up 1 socat
client() { host 1 env DOCKER_CONFIG="$WORK/docker" DOCKER_HOST="unix://$WORK/1/run/shoal.sock" docker "$@"; }

IMAGE=localhost:1/buildkit:1 # buildx tries to pull it first
printf '#!/bin/sh\n[ "$1" != dial-stdio ] || exec socat -t 5 - UNIX:/var/lib/buildkit/socket\n' >"$WORK/root/bin/buildctl"
chmod +x "$WORK/root/bin/buildctl"
tar -C "$WORK/root" -c . | docker import -c 'ENTRYPOINT ["sh", "-c", "exec sleep 1d"]' - $IMAGE >/dev/null
expect_exit 0 docker volume create buildx_buildkit_mine0_state
STATE=$(docker volume inspect -f '{{.Mountpoint}}' buildx_buildkit_mine0_state)
host 1 env -C "$STATE" python3 "$PWD/buildkit.py" socket </dev/null >"$WORK/buildkit.out" 2>&1 &
expect_within 30 host 1 test -S "$STATE/socket"

expect_exit 0 client buildx create --use --name mine --driver-opt "default-load=true,image=$IMAGE"
expect_exit 0 client buildx build -t loaded:1 - <<<'FROM web:1'
expect_exit 0 host 1 grep -qa loaded:1 "$STATE/socket.log"
