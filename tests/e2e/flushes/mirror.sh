#!/usr/bin/env bash
# A mirrored volume, its points, and what is copied into and out of it, are on disk before anything relies on them.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh
. ./lib_flushes.sh

needs_mirrors
need restic
cd "$WORK"

say "-- the test of the kernel sends a flush all the way"
mkdir scratch
expect_exit 0 watched "$SHOAL_BUILD/shoal-mirror" self-test "$WORK/scratch"
expect_flush '' 'flush /dev/loop*'
expect_saved files file

# The daemon starts shoal-mirror from its own directory, and without its environment. The process that writes back is
# not watched, because its flushes would hide those of others.
mkdir bin
cp "$SHOAL" bin
SHOAL=$WORK/bin/shoal
cat >bin/shoal-mirror <<T
#!/bin/sh
[ "\$1" = write-back ] || export SHOAL_CALL_LOG="$CALLS" LD_PRELOAD="$SHOAL_BUILD/libcall_log.so"
exec "$SHOAL_BUILD/shoal-mirror" "\$@"
T
chmod +x bin/shoal-mirror
watched cluster_up 2
make_small_image
cluster_join 1
db_create 1 'sleep 1d'
echo old >"$(data_on 1)/table"
write_table() { shoal 1 exec db.1 sh -c "echo $1 | busybox dd of=/data/table conv=notrunc,fsync"; }

say "-- the files are in the image before it becomes a copy"
forget_calls
expect_exit 0 shoal 1 volume mirror --size 32M data h2
expect_flush '' 'syncfs */1/*/.mirrors/+([a-z0-9])' 'unmount */1/*/.mirrors/+([a-z0-9])'
expect_exit 0 shoal 1 service update --volume-rewind 1h db
expect_within 60 has_points data

say "-- a write that is synced reaches the points and the image"
forget_calls
expect_within 60 write_table new
expect_flush 'write */1/state/*/point-*' 'flush */1/state/*/point-*'
expect_flush 'write */1/state/*/image' 'flush */1/state/*/image'

say "-- a copy of a point has its name only when its files are on disk"
forget_calls
expect_exit 0 api 1 GET /cluster/volumes/data/points
oldest=$(jq -r '.Points[0].Since' <<<"$OUT")
expect_success '^20[0-9]$' api 1 POST "/cluster/volumes/data/points/copy?as=old&time=$oldest"
expect_flush '' 'syncfs */.copies/*/data' 'rename * */old/_data'
expect_flush 'rename * */old/_data' 'syncfs */volumes'

say "-- a backup's point has what was not synced"
mkdir repository
expect_exit 0 shoal 1 secret create word - <<<"word"
forget_calls
expect_exit 0 shoal 1 volume backup --repository "$WORK/repository" --password-secret word data
expect_flush '' 'syncfs */data/_data' 'create */.copies/*/data'

say "-- the report of a check"
expect_exit 0 shoal 1 volume fsck data
expect_saved '.mirrors/*' fsck.log

say "-- on request, each write waits for both disks"
expect_exit 0 shoal 1 volume mirror -d --writes sync data
is_synchronous() { grep -q " $(data_on 1) .*[ ,]sync[, ]" "/proc/$(cat 1/mounts.pid)/mounts"; }
within "${FLUSH_WAIT:-60}" is_synchronous || fail "not flushed: the volume is not mounted with sync"

say "-- a removal is noted on disk before the volume goes, and again before its image goes"
expect_exit 0 shoal 1 service rm db
forget_calls
expect_within 60 shoal 1 volume rm data
expect_saved '.mirrors/*' removed
expect_saved '.copies/*' removed

say "-- a restored image is whole on disk before it is reported, and no longer the job's before it serves"
expect_exit 0 shoal 1 image import image.tar base:latest
echo word >password
cat >shop.yaml <<END
x-shoal: {survive: true, backup: {repository: $WORK/repository, password-secret: password}}
services:
  db: {image: base, stop_signal: KILL, command: [sleep, 1d], volumes: ["data:/data"], deploy: {update_config: {monitor: 100ms}}}
volumes: {data: {}}
secrets: {password: {file: password}}
END
expect_exit 0 shoal 1 stack deploy -c shop.yaml shop
expect_exit 0 shoal 1 stack backup shop
expect_exit 0 shoal 1 stack rm shop
expect_within 60 shoal 1 volume rm shop_data
forget_calls
expect_exit 0 shoal 1 stack restore --repository "$WORK/repository" --password-file password shop
holder=$(holder_of shop_data 1)
job=$(basename "$(realpath "$(volumes_of "$holder")/shop_data/mirrored")")
expect_flush '' "syncfs */.mirrors/$job" "unmount */.mirrors/$job"
expect_flush "remove */.copies/$job" "flush */$holder/*/.copies"
