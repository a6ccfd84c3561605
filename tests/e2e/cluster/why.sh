#!/usr/bin/env bash
# `shoal service why` gives the reason code of each task that does not run, on every manager, and none
# once the service has converged.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
create() { shoal 1 service create -d --stop-grace-period 0s "$@" >/dev/null; }
answer_is() { shoal "$1" service why "$2" --format json | holds "$3" >/dev/null; } # MANAGER SERVICE JQ-CONDITION
expect_answer() { within 25 answer_is "$@" || fail "host $1, $2: not $3: $(shoal "$1" service why "$2" --format json)"; }
# expect_reason MANAGER SERVICE CODE PATTERN: the first reason of a task, in JSON and in the table,
# where its sentence has these facts
expect_reason() {
    expect_answer "$1" "$2" ".AsDesired == false and .Places[0].Code == \"$3\""
    expect_exit 0 shoal "$1" service why "$2"
    expect_match "$3 +.*$4"
}

cluster_up 2
shoal 1 init --advertise-addr "$(address 1)" >/dev/null
shoal 2 join --token "$(shoal 1 token manager -q)" "$(address 1):2377" >/dev/null
expect_ready 1 1 2
within 15 shoal 2 service ls || fail "host 2 is no manager"
make_small_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null

create --name web --mode global -p mode=host,target=80,published=8080 web:1 sleep 1d
create --name nowhere --replicas 2 --constraint node.labels.disk==ssd web:1 sleep 1d
create --name greedy --reserve-memory 900g web:1 sleep 1d
create --name noimage "$(address 1):5000/not-there:9" # where nobody listens
create --name ended --restart-condition none web:1 false
expect_running 1 web 2
create --name late -p mode=host,target=80,published=8080 web:1 sleep 1d

say "-- the reasons, from the leader and the other manager"
for i in 1 2; do
    expect_reason "$i" nowhere no_suitable_node 'node.labels.disk==ssd.* 2 .*h[12]'
    expect_reason "$i" greedy no_suitable_node 'memory.* 900 GiB'
    expect_reason "$i" late no_suitable_node '8080.* 2 of 2 .*h[12].*web'
    expect_reason "$i" ended given_up none
    expect_reason "$i" noimage image_missing 'not-there:9'
    expect_answer "$i" web '.AsDesired and (.Places | length) == 0'
done
expect_answer 1 nowhere '(.Places | length) == 2 and .Places[1].Slot == 2 and .Places[0].Filters[0].Nodes == 2'
expect_exit 0 shoal 1 service why web
expect_match '^web: [^:]+$' # one sentence

say "-- unknown names"
expect_error unknown shoal 1 service why unknown
expect_error 'nosuch.*not found' shoal 1 service create -d --name lost --network nosuch web:1

say "-- what removes the reason"
shoal 1 node update --label-add disk=ssd h2 >/dev/null
expect_answer 2 nowhere .AsDesired
shoal 1 service scale -d nowhere=0 >/dev/null
expect_answer 1 nowhere '.AsDesired and .Reasons[0].Code == "scaled_to_zero"'
say "every service is explained"
