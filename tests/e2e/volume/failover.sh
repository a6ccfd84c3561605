#!/usr/bin/env bash
# After the loss of its node a task continues from the standby copy; the old data is kept, and starts nothing.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

need jq rsync

put() { echo "$2" >"$(data_on 2)/$1"; touch -d @5 "$(data_on 2)/$1"; }
standby() { expect_success 'has a standby copy on h1' shoal 1 volume standby --every 1h data h1; }

is_frozen() { shoal 2 ps -a | grep -qi paused; }

look_at() { # VOLUME HOST MOUNT_OPTION
    expect_match_within 30 "^$1 +h$2 +local" shoal 1 volume ls --cluster
    expect_exit 0 shoal 1 service create --name look --constraint "node.hostname==h$2" --stop-signal KILL \
        --mount "source=$1,target=/old,$3" web:1 sleep 1h
}
stop_looking() { # HOST
    expect_exit 0 shoal 1 service rm look
    expect_within 30 prints_no 'look\.1' shoal "$1" ps -a
}

rsync_holds_if "ls $WORK/2/run/frozen 2>/dev/null | grep -q ."
cluster_up 2
make_small_image
cluster_join 1
db_create 2 'sleep 1d'

say "-- the next daemon thaws what a killed one has frozen"
: >"$WORK/hold"
expect_exit 0 shoal 1 volume standby -d --every 1h data h1
expect_within 60 test -e "$WORK/held"
expect_exit 0 is_frozen
daemon_kill 2
rm "$WORK/hold"
daemon_start 2
expect_ready 1 2
expect_within 30 shoal 1 exec db.1 echo

say "-- frozen tasks are thawed at the deadline"
expect_exit 0 shoal 1 volume standby --off data
expect_within 30 has_no_copies 1
expect_within 30 prints_no . ls "$WORK/2/run/frozen"
expect_exit 0 shoal 1 service update -d --label-add shoal.volume.max-pause=1s db
: >"$WORK/hold"
rm "$WORK/held"
expect_exit 0 shoal 1 volume standby -d --every 1h data h1
expect_within 60 test -e "$WORK/held"
expect_within 30 shoal 1 exec db.1 echo
rm "$WORK/hold"
expect_match_within 30 'took longer than the 1.0s' shoal 1 volume status data
expect_error 'no complete standby copy' shoal 1 volume failover --yes data
expect_exit 0 shoal 1 service update -d --label-rm shoal.volume.max-pause db

say "-- a refresh has deletions, and changes that keep size and mtime"
put rows old
put gone old
standby
put rows new
rm "$(data_on 2)/gone"
standby
expect_exit 0 shoal 1 exec db.1 sh -c 'echo later >/data/rows' # it is thawed
expect_error 'h2 is not down' shoal 1 volume failover --yes data

say "-- --off and the removal of a volume delete its complete copy"
expect_exit 0 shoal 1 volume standby --off data
expect_within 30 has_no_copies 1
expect_exit 0 shoal 1 service create \
    --name brief --constraint node.hostname==h2 --stop-signal KILL \
    --mount type=volume,source=scratch,target=/data web:1 sleep 1d
expect_exit 0 shoal 1 volume standby scratch h1
expect_exit 0 shoal 1 service rm brief
expect_match_within 60 'scratch is kept: .* would end its standby copy' shoal 2 volume prune --all
expect_success 'ends its standby copy' shoal 2 volume rm scratch
expect_within 30 has_no_copies 1
expect_within 30 prints_no scratch shoal 1 volume ls --cluster
expect_absent copied shoal 1 volume ls
put rows new
standby
expect_exit 0 shoal 1 exec db.1 sh -c 'echo later >/data/rows'

say "-- failover"
daemon_kill 2
expect_within 60 node_is 1 2 down
expect_error 'was taken .* ago' shoal 1 volume failover data
expect_match_within 30 'standby copy of volume data is not refreshed' shoal 1 doctor
expect_success '^shoal_volume_protected\{volume="data",by="standby"\} 0' api 1 GET /metrics
expect_success '"unprotected".*"scratch"' api 1 GET "/events?since=1&until=$(date +%s.%N)"
expect_success 'volume data is on h1' shoal 1 volume failover --yes data
expect_within 60 db_is_on 1
expect_prints new shoal 1 exec db.1 sh -c 'cat /data/*'

say "-- the old node returns"
daemon_start 2
expect_within 60 runs_no_command 2 'sleep 1d'
expect_match_within 30 '^data.diverged-' shoal 2 volume ls
expect_match_within 60 'was taken' shoal 1 volume status data
expect_prints later cat "$(volumes_of 2)"/data.diverged-*/_data/rows
expect_prints new cat "$(volumes_of 2)"/.copies/*/copy-*/rows

say "-- the diverged copy is read through another node, and not adopted meanwhile"
diverged=$(basename "$(volumes_of 2)"/data.diverged-*)
look_at "$diverged" 2 readonly
expect_prints later shoal 1 exec look.1 cat /old/rows
expect_error 'Read-only' shoal 1 exec look.1 sh -c 'echo >/old/rows'
expect_error 'service look uses it on h2' shoal 1 volume adopt "$diverged"
stop_looking 2

say "-- it becomes the current one"
expect_success 'volume data is on h2' shoal 1 volume adopt "$diverged"
expect_match_within 60 '^later$' shoal 1 exec db.1 cat /data/rows

say "-- the way back, after a writable mount has claimed the replaced data"
expect_match_within 30 '^data.diverged-.* h1' shoal 1 volume ls --cluster
diverged=$(basename "$(volumes_of 1)"/data.diverged-*)
look_at "$diverged" 1 readonly=false
stop_looking 1
expect_error "shoal volume unbind $diverged" shoal 1 volume adopt "$diverged"
expect_exit 0 shoal 1 volume unbind "$diverged"
expect_success 'volume data is on h1' shoal 1 volume adopt "$diverged"
expect_match_within 60 '^new$' shoal 1 exec db.1 cat /data/rows
expect_exit 0 shoal 2 volume rm "$(basename "$(volumes_of 2)"/data.copied-*)"
expect_match_within 60 'has a standby copy on h2' shoal 1 volume standby --every 1h data h2

say "-- new managers, which know nothing of the copy, do not cost it"
expect_success 'keeps copies of volumes: data;' shoal 2 leave --force
expect_exit 0 shoal 2 init --advertise-addr "$(address 2)"
expect_within 30 has_no_copies 2
expect_success '^data.copied-' shoal 2 volume ls
expect_prints new cat "$(volumes_of 2)"/data.copied-*/_data/rows
expect_exit 0 grep -q 'is set aside as the volume data.copied-' "$WORK/2/log"

say "-- prune spares what is kept, and the new cluster adopts it"
expect_success 'may be the last copy' shoal 2 volume prune --all
kept=$(basename "$(volumes_of 2)"/data.copied-*)
expect_match_within 30 "shoal volume adopt $kept" shoal 2 doctor
expect_success 'volume data is on h2' shoal 2 volume adopt "$kept"
expect_prints new cat "$(data_on 2)/rows"
expect_absent copied shoal 2 volume ls
expect_success '^data.diverged-' shoal 2 volume prune --protected
