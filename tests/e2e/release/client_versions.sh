#!/usr/bin/env bash
# A client and a daemon work together from the last release on. An older one gets one error that says how to upgrade.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need python3
VERSION=$("$SHOAL" --version | cut -d ' ' -f 2)
IFS=. read -r major minor _ <<<"$VERSION"
LAST=$major.$((minor - 1)).0 OLD=$major.$((minor - 2)).0
python3 client_versions.py "$SHOAL" "$WORK" "$VERSION" "$LAST" "$OLD"

cluster_up 1
SOCKET=$WORK/1/run/shoal.sock
get() { curl -si -m 30 --unix-socket "$SOCKET" "${@:2}" "http://shoal$1"; } # PATH [OPTION..]

say "-- the daemon names its version, and has a code for a node that is not a manager"
expect_success "^Shoal-Version: $VERSION" get /_ping
expect_success '^Shoal-Error: not_manager' get /operations
expect_error 'not a swarm manager' timeout 30 "$SHOAL" --socket "$SOCKET" operation wait deploy:shop
cluster_join 1

say "-- it refuses a client before the last release, but tells it the version"
cp "$SHOAL" "$WORK/old"
rename_version "$WORK/old" "$VERSION" "$OLD"
expect_error "this client is too old.*Install Shoal $VERSION" "$WORK/old" --socket "$SOCKET" node ls
expect_error "this client is too old" "$WORK/old" --socket "$SOCKET" network create --driver overlay back
expect_absent back shoal 1 network ls
expect_success "^shoal $VERSION" "$WORK/old" --socket "$SOCKET" version
expect_success '^HTTP/1.1 200' get /nodes -H "Shoal-Version: $LAST"
expect_success '^HTTP/1.1 200' get /nodes -H 'User-Agent:'

say "-- and the requests that only such a client sends"
expect_success 'this client is too old' get /stacks/shop/deploy -H 'User-Agent:' --json '{}'
expect_absent 'too old' get /stacks/shop/check --json '{}'
expect_success 'this client is too old' api 1 POST '/swarm/leave?force=1&takeover=1'
expect_exit 0 shoal 1 node ls
