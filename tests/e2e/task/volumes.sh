#!/usr/bin/env bash
# A task stays with its volume, and starts without the data only when a user says so.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq rsync

volumes() { shoal 1 volume ls --cluster; }
create() { expect_exit 0 shoal 1 service create -d --name db --stop-signal KILL --restart-delay 100ms \
    --mount type=volume,source=data,target=/data web:1 sleep 1d; }
is_unused() { shoal "$1" ps -a -q | { ! grep -q .; }; }
scale_to_0() { expect_exit 0 shoal 1 service scale -d db=0; expect_within 30 is_unused "$1"; }
events() { api 1 GET "/events?since=1&until=$(($(date +%s) + 1))" | jq -r 'select(.Type == "volume") | .Action'; }

cluster_up 2
make_small_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1

say "-- a task goes to data that a user has put on a node"
expect_exit 0 shoal 2 volume create data
head -c 2000000 /dev/zero >"$WORK/2/state/runtime/volumes/data/_data/rows"
expect_match_within 30 '^data +h2 +local' volumes
create
expect_running 1 db 1
expect_exit 0 shoal 1 exec db.1 sh -c '[ -s /data/rows ]'
expect_match_within 30 '^data +h2 +held' volumes
expect_error 'in use by service db on h2' shoal 1 volume abandon data
expect_error 'has no claim' shoal 1 volume abandon other
expect_error 'has no claim' shoal 1 volume unbind other

say "-- a volume that has vanished is not created again"
expect_exit 0 shoal 1 volume standby data h1
scale_to_0 2
daemon_stop 2
mv "$WORK/2/state/runtime/volumes/data" "$WORK/aside"
daemon_start 2
expect_exit 0 shoal 1 service scale -d db=1
expect_why db 'volume data on h2, which no longer has it'
expect_task_error db 'shoal volume unbind data'
expect_match_within 30 'volume data is missing on h2' shoal 1 doctor
[ ! -e "$WORK/2/state/runtime/volumes/data" ] || fail "an empty volume was created"
rm -r "$WORK"/1/state/runtime/volumes/.copies/*
expect_error 'no complete copy.*; it is missing on h2' shoal 1 volume failover --yes data
expect_exit 0 shoal 1 volume standby --off data
daemon_stop 2
mv "$WORK/aside" "$WORK/2/state/runtime/volumes/data"
daemon_start 2
expect_running 1 db 1
expect_exit 0 shoal 1 exec db.1 sh -c '[ -s /data/rows ]'
expect_match_within 30 '^data +h2 +held +2.0 MB' volumes

say "-- unbind lets it start elsewhere, and keeps the old copy"
scale_to_0 2
expect_exit 0 shoal 1 node update --availability pause h2
expect_exit 0 shoal 1 service scale -d db=1
expect_why db 'volume data on h2, which is paused'
expect_prints data shoal 1 volume abandon data
expect_running 1 db 1
expect_exit 1 shoal 1 exec db.1 sh -c '[ -e /data/rows ]'
expect_success '^data +h2 +copy' volumes
expect_success '^data +h1 +[a-z]+ +unknown$' volumes # empty, which looks like not measured
expect_success '"0\.0 MB"' shoal 1 volume ls --cluster --format json
expect_match_within 30 'volume data is on h1 \(.*\), and h2 has another' shoal 1 doctor
expect_exit 0 api 1 GET /overview
expect_json '.Volumes | map(.Node) == ["h1", "h2"]'
grep -q 'volume data: its data on h2 is abandoned' "$WORK/1/log" || fail "it is not logged"

say "-- removing the volume ends the claim"
scale_to_0 1
expect_exit 0 shoal 1 volume rm data
expect_within 30 prints_no h1 volumes
expect_exit 0 events
for action in claim missing abandon release; do expect_match "^$action\$"; done
