#!/usr/bin/env bash
# A tag that gets a new meaning: every node runs the new image after an update, whether the tag is in a
# registry or only in the store of one node, and the old one until then.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq docker python3
export DOCKER_CONFIG=$WORK/docker-config
d() { docker_on 1 "$@"; }
build() { # TEXT NAME: an image whose /version has the text
    echo "$1" >"$WORK/root/version"
    tar -C "$WORK/root" -cf "$WORK/image.tar" .
    d import "$WORK/image.tar" "$2" >/dev/null
}
versions() { # SERVICE: what the tasks of both nodes run
    local task node
    rows 1 "$1" | while read -r task node; do echo "$node:$(shoal 1 exec "$task" cat /version)"; done |
        sort | tr '\n' ' '
}
has_versions() { [ "$(versions "$1")" = "h1:$2 h2:$2 " ]; }
expect_versions() { # SERVICE TEXT
    expect_running 1 "$1" 2
    within 60 has_versions "$@" || fail "service $1 runs $(versions "$1")instead of $2"
}
image_of() { d service inspect --format '{{.Spec.TaskTemplate.ContainerSpec.Image}}' "$1"; }
create() { d service create -q --mode global --stop-grace-period 0s --name "$1" "${@:2}" sleep 1d; }

cluster_up 2
make_image
cluster_join 1

say "-- an image that one node has loaded"
build old app:latest
expect_exit 0 create app app:latest
expect_versions app old
expect_exit 0 image_of app
expect_match '^app:latest@sha256:[0-9a-f]{64}$'

say "-- the old build stays until the service is updated"
build new app:latest
expect_exit 0 d service update -q --force app
expect_versions app old
expect_exit 0 d service update -q --image app:latest app
expect_versions app new
expect_exit 0 d service rollback -q app
expect_versions app old

say "-- our own command pins as well"
expect_exit 0 shoal 1 service update --image app:latest app
expect_versions app new
expect_exit 0 image_of app
expect_match '@sha256:'

say "-- the node that an image comes from is named"
docker_on 2 import "$WORK/image.tar" other:1 >/dev/null
expect_exit 0 d pull other:1
expect_match 'using the copy on node h2$'

say "-- without a registry, a worker's newer image replaces one that was not pulled"
expect_exit 0 d service create -d --no-resolve-image --replicas 0 --name other other:1 sleep 1d
pinned=$(image_of other)
echo newer >"$WORK/root/version"
tar -C "$WORK/root" -c . | docker_on 2 import - other:1 >/dev/null
expect_exit 0 d service update -d --no-resolve-image --image other:1 other
expect_match 'using the copy on node h2'
[ "$(image_of other)" != "$pinned" ] || fail "service other still has $pinned"

say "-- a registry that fails is not replaced by a worker"
host 1 python3 -c '
import http.server as h
class Busy(h.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(429)
        self.send_header("Retry-After", "10")
        self.end_headers()
h.HTTPServer(("127.0.0.1", 5000), Busy).serve_forever()' 2>/dev/null &
within 20 host 1 curl -s 127.0.0.1:5000 || fail "the registry does not start"
busy=127.0.0.1:5000/app
build first $busy
expect_exit 0 d service create -d --no-resolve-image --replicas 0 --name busy $busy sleep 1d
expect_match 'may be outdated: .*too many requests.*this node has the image'
pinned=$(image_of busy)
echo second >"$WORK/root/version"
tar -C "$WORK/root" -c . | docker_on 2 import - $busy >/dev/null
expect_error 'too many requests.*node h2 has the image' d pull $busy
expect_exit 0 d service update -d --image $busy busy
expect_match 'keeps the image that it has: .*too many requests'
expect_exit 0 image_of busy
expect_match "@${pinned#*@}\$"

say "-- an image that nobody has is a warning, a wrong name an error"
expect_exit 0 d service create -d --no-resolve-image --name none none:1 sleep 1d
expect_match 'no node of the cluster has it'
build late none:1
expect_exit 0 d service scale -d none=2
expect_exit 0 image_of none
expect_output none:1 # the tasks stay as they are
expect_exit 0 d service update -d --no-resolve-image --force none
expect_exit 0 image_of none
expect_match '^none:1@sha256:'
expect_error 'must be \[registry/\]name' d service create -q --no-resolve-image --name wrong Wrong sleep 1d
say "ok"
