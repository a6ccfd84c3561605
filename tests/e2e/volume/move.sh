#!/usr/bin/env bash
# A volume moves between workers with all that its files have, and its task follows.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

need jq rsync python3

# The writer counts on from what it finds, so a lost write leaves a number twice or not at all.
counts_up() { awk '$1 != NR { exit 1 } END { exit NR == 0 }' "$1/count"; }

rsync_holds_if "$SHOAL --socket $WORK/1/run/shoal.sock volume status data </dev/null | grep -q 'last pass'"
cluster_up 3
make_small_image
cluster_join 1
db_create 2 'n=$(sed -n "\$=" /data/count); while :; do n=$((n + 1)); echo $n >>/data/count; sleep 0.05; done'
tree_fill "$(data_on 2)"
head -c 3000000 /dev/urandom >"$(data_on 2)/big"
before=$(tree_describe "$(data_on 2)")

say "-- a full target leaves everything as it was"
mkdir "$(volumes_of 3)/.copies"
nsenter -t "$(cat "$WORK/3/mounts.pid")" -m mount -t tmpfs -o size=1m none "$(volumes_of 3)/.copies"
task=$(rows 1 db)
expect_error 'no space left.*it is on h2' shoal 1 volume move data h3
expect_prints "$task" rows 1 db

say "-- and a standby copy stays where it is"
expect_exit 0 shoal 1 volume standby --every 1h data h1
expect_error 'no space left' shoal 1 volume standby --every 1h data h3
expect_success 'the previous standby copy stays on h1' shoal 1 volume status data
expect_error 'repeat with --yes' shoal 1 volume failover data
expect_error 'standby copy of volume data was taken' shoal 1 volume failover data
expect_exit 0 test -s "$(volumes_of 1)"/.copies/*/copy-*/big
expect_exit 0 shoal 1 volume standby --off data
expect_within 30 has_no_copies 1
expect_absent copied shoal 1 volume ls
expect_within 30 prints_no . nsenter -t "$(cat "$WORK/3/mounts.pid")" -m ls "$(volumes_of 3)/.copies"
nsenter -t "$(cat "$WORK/3/mounts.pid")" -m umount -l "$(volumes_of 3)/.copies"

say "-- so does a target that would be too full to take the task"
nsenter -t "$(cat "$WORK/3/mounts.pid")" -m mount -t tmpfs -o size=100m none "$(volumes_of 3)/.copies"
head -c 96M /dev/zero >"$(data_on 2)/zeros" # with the rest, that leaves less than 5 % of the disk
expect_error 'no space left.*it is on h2' shoal 1 volume move data h3
expect_prints "$task" rows 1 db
rm "$(data_on 2)/zeros"
expect_within 30 prints_no . nsenter -t "$(cat "$WORK/3/mounts.pid")" -m ls "$(volumes_of 3)/.copies"
nsenter -t "$(cat "$WORK/3/mounts.pid")" -m umount -l "$(volumes_of 3)/.copies"

say "-- a standalone container ends the move before anything stops"
expect_exit 0 shoal 2 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 2 run -d --name reader --network none -v data:/data web:1 \
    sh -c 'until [ -e /data/quit ]; do sleep 0.1; done'
expect_error 'container reader uses volume data' shoal 1 volume move data h3
expect_prints "$task" rows 1 db
: >"$(data_on 2)/quit"
expect_within 30 runs_no_command 2 /data/quit # stopped, it still refers to the volume

say "-- the target dies in the final sync"
: >"$WORK/hold"
expect_exit 0 shoal 1 volume move -d data h3
expect_within 60 test -e "$WORK/held"
expect_match_within 90 '"Code": *"waits_for_volume"' shoal 1 service why --format json db
daemon_kill 3
rm "$WORK/hold"
expect_within 60 db_is_on 2
expect_success 'last move failed: .*target' shoal 1 volume status data
daemon_start 3
expect_ready 1 3
expect_within 30 has_no_copies 3

say "-- a move"
expect_success 'volume data is on h3' shoal 1 volume move data h3
expect_within 60 db_is_on 3
expect_prints "$before" tree_describe "$(data_on 3)"
expect_success '"kind": *"rows"' shoal 3 volume inspect data
expect_within 30 has_no_copies 3
expect_within 30 test ! -e "$(data_on 2)/count"
kept=$(echo "$(volumes_of 2)"/data.moved-*/_data)
cmp "$kept/big" "$(data_on 3)/big" || fail "the large file differs"
cmp -n "$(stat -c %s "$kept/count")" "$kept/count" "$(data_on 3)/count" || fail "a write was lost"
expect_within 30 prints_no '^data +h2' shoal 1 volume ls --cluster
expect_exit 0 test -e "$kept/../retired"
expect_exit 0 shoal 2 run --rm --network none -v "$(basename "$(dirname "$kept")"):/data" web:1 sh -c :
expect_exit 0 test ! -e "$kept/../retired" # it no longer expires

say "-- a drain moves it back"
expect_exit 0 shoal 1 node update --availability pause h1
expect_exit 0 shoal 1 node update --availability drain --wait h3
expect_success '^data +h2 +held' shoal 1 volume ls --cluster
expect_within 60 db_is_on 2
expect_prints "$before" tree_describe "$(data_on 2)"
counts_up "$(data_on 2)" || fail "a write was lost"
expect_error 'h3 takes no tasks' shoal 1 volume move data h3

say "-- a volume without a task, and with nowhere to go"
expect_exit 0 shoal 1 service scale db=0
expect_error 'volume data is still on h2: no node can take it' \
    shoal 1 node update --availability drain --wait h2
expect_error 'h2 has the last copy of volume data, which service db uses.*--force' shoal 2 leave
expect_success 'may be claimed:.* data' shoal 2 leave --force
expect_exit 0 shoal 2 container rm reader
expect_exit 0 shoal 2 volume create later
expect_success 'volume data is kept: a cluster that this node has left' shoal 2 volume prune --all
expect_absent later shoal 2 volume ls
expect_success 'h2 held claimed volumes: data' shoal 1 node rm --force h2
expect_success '^data$' shoal 2 volume prune --protected
