#!/usr/bin/env bash
# A mirrored volume keeps its images when a clone, a conversion to plain files or a restore on another node is cancelled.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
need restic
scale_timers 5
for i in 1 2; do disk "$WORK/$i/state" 1G ext4; done
DAEMON_OPTIONS+=(--disk-min-free 10m)
rsync_holds_if true
cluster_up 2
make_small_image
cluster_join 1
cd "$WORK"
expect_exit 0 shoal 1 image import image.tar web:1
expect_exit 0 shoal 1 secret create word - <<<"a-word"

mkdir repository
echo old >password
cat >compose.yaml <<'YAML'
services:
  db:
    image: web:1
    command: [sh, -c, 'trap "while [ -e /data/linger ]; do sleep 0.1; done; exit" TERM; sleep 1d & wait']
    stop_grace_period: 1h
    volumes: ["data:/data"]
    secrets: [password]
    deploy: {update_config: {monitor: 1s}, labels: {shoal.volume.mirror: 64M, shoal.volume.rewind: 1h}}
volumes: {data: {}}
secrets: {password: {file: password}}
YAML
has_rows() { [ "$(shoal 1 exec "$1.1" cat /data/rows)" = "$2" ]; } # SERVICE TEXT
put_rows() { expect_within 60 shoal 1 exec shop_db.1 sh -c "echo $1 >/data/rows; busybox sync /data/rows"; }
image_of_holder() { api 1 GET /cluster/volumes/shop_data | jq -er .Mirror.Set.Holder.ID; }
expect_same_mirror() {
    expect_volume 1 shop_data Mirror.Set.InSync=true
    expect_prints "$image" image_of_holder
}
hold() { rm -f held; : >hold; }

expect_exit 0 shoal 1 stack deploy shop
put_rows saved
expect_exit 0 shoal 1 volume backup --repository "$WORK/repository" --password-secret word shop_data
put_rows present
image=$(image_of_holder)
holder=$(holder_of shop_data 1)

say "-- a restore on another node that has begun to stop the tasks"
linger=/proc/$(cat "$holder/mounts.pid")/root$(volumes_of "$holder")/shop_data/_data/linger
: >"$linger"
expect_exit 0 shoal 1 volume restore -d --replace --node "h$((3 - holder))" shop_data
expect_match_within 60 'restore:shop_data.*stopping' shoal 1 operation ls
expect_exit 0 shoal 1 operation cancel restore:shop_data
expect_same_mirror
rm "$linger"
expect_within 60 has_rows shop_db present

say "-- a clone of a removed stack leaves nothing, and the next gets the secret that was removed with the stack"
expect_exit 0 shoal 1 volume backup --off shop_data
expect_exit 0 shoal 1 stack rm shop
expect_absent password shoal 1 secret ls
is_current() { api 1 GET /cluster/volumes/shop_data/points | holds '.Points[-1].Until == null'; }
expect_within 120 is_current
hold
shoal 1 stack clone shop copy >said 2>&1 &
client=$!
expect_within 60 test -e held
expect_success 'it was cancelled' shoal 1 operation cancel deploy:copy
! wait "$client" || fail "the cancelled clone has succeeded"
expect_within 60 prints_no copy_ shoal 1 volume ls --cluster
expect_absent copy_ shoal 1 service ls
rm hold
expect_exit 0 shoal 1 stack clone shop copy
expect_within 60 has_rows copy_db present
expect_prints old shoal 1 exec copy_db.1 cat /run/secrets/password
expect_exit 0 shoal 1 stack rm copy
expect_absent password shoal 1 secret ls

say "-- a conversion to plain files that has begun to copy them"
expect_exit 0 shoal 1 service create --name reader --stop-signal KILL --mount type=volume,source=shop_data,target=/data web:1 sleep 1d
past=$(api 1 GET /cluster/volumes/shop_data/points | jq -er '.Points[-1].Since')
expect_within 60 shoal 1 exec reader.1 sh -c 'echo later >/data/other; busybox sync /data/other'
hold
expect_exit 0 shoal 1 volume mirror -d --off shop_data
expect_within 60 test -e held
expect_exit 0 ls "$(volumes_of "$holder")/.mirrors/$image"/point-[1-9]*
expect_success 'it was cancelled' shoal 1 operation cancel mirror:shop_data:off
rm hold
expect_same_mirror
expect_within 60 has_rows reader present
expect_prints present shoal 1 volume extract shop_data --at "$past" /rows

say "-- a restore that ends on the mirror's node replaces the mirror"
expect_exit 0 shoal 1 volume restore --replace --node "h$((3 - holder))" --repository "$WORK/repository" --password-secret word shop_data
expect_within 60 has_rows reader saved
expect_match_within 120 "shop_data\.copied-[^ ]* +h$holder" shoal 1 volume ls --cluster
expect_prints present cat "$(volumes_of "$holder")"/shop_data.copied-*/_data/rows
expect_absent diverged shoal 1 volume ls --cluster
