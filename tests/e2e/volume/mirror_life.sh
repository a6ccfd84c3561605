#!/usr/bin/env bash
# A volume becomes mirrored, grows, moves, is backed up and restored, and becomes plain again, with all its files.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
need restic

epoch_of_data() { shoal 1 volume status --format json data | jq -e .Mirror.Set.Epoch; }
expect_whole_on() {
    expect_within 60 db_is_on "$1"
    expect_prints "$tree" tree_describe "$(mounted_on "$1")"
}

# The second rsync of a conversion begins when all files have been copied once. The task still runs then only if the
# first round took at least SHORT_ROUND_NS.
rsync_holds_if "! { mkdir '$WORK/first-rsync' 2>/dev/null && sleep 0.6; }"
disk "$WORK/3/state" 400M ext4
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 3
make_image
cluster_join 1
db_create 2 'sleep 1d'
tree_fill "$(data_on 2)"
tree=$(tree_describe "$(data_on 2)")
task=$(shoal 1 service ps -q db)

say "-- what cannot work is refused, and the volume stays as it was"
expect_error 'give --size' shoal 1 volume mirror data
expect_error 'h2 holds it' shoal 1 volume mirror --size 64M data h2
expect_error 'disk-min-free' shoal 1 volume mirror --size 8T data
mkdir "$(data_on 2)/many"
(cd "$(data_on 2)/many" && seq 4200 | xargs touch)
expect_error 'size chosen for the mirrored volume is too small for the existing files .a mirrored volume can hold only one file per 8 KiB' shoal 1 volume mirror --size 32M data
expect_prints "$task" shoal 1 service ps -q db
expect_whole_on 2

say "-- to a mirrored volume: the task runs during the first round, and its last changes arrive"
echo old >"$(data_on 2)/changing"
: >"$WORK/hold"
expect_exit 0 shoal 1 volume mirror -d --size 64M data h3
expect_within 30 test -e "$WORK/held"
expect_exit 0 shoal 1 exec db.1 sh -c 'busybox rm -r /data/many'
echo new >"$(data_on 2)/changing"
rm "$WORK/hold"
expect_success 'mirrored and in sync' shoal 1 operation wait mirror:data
expect_whole_on 2
expect_prints $'changing\nkinds' shoal 1 exec db.1 busybox ls /data
expect_prints new shoal 1 exec db.1 cat /data/changing
expect_absent 'all files will be copied' cat "$WORK/2/log"
expect_success '^data.moved-' shoal 2 volume ls
expect_success '^shoal_volume_protected\{volume="data",by="mirror"\} 1' api 1 GET /metrics

say "-- it grows, and does not shrink"
expect_error 'cannot shrink' shoal 1 volume mirror --size 32M data
expect_error 'disk-min-free' shoal 1 volume mirror --size 8T data
expect_error 'h3: .*disk-min-free' shoal 1 volume mirror --size 600M data
expect_match_within 30 "^$((64 << 20))\$" eval 'stat -c %s "$(volumes_of 2)"/.mirrors/*/image'
epoch=$(epoch_of_data)
expect_exit 0 shoal 1 volume mirror --size 160M data
expect_whole_on 2
expect_prints "$epoch" epoch_of_data # a new one would begin without the mirror
expect_exit 0 test "$(stat -f -c %b "$(mounted_on 2)")" -gt $((128 * 256))

say "-- a drain exchanges the roles, with what was never synced, and then replaces the mirror"
expect_exit 0 shoal 1 exec db.1 sh -c 'echo late >/data/late'
expect_exit 0 shoal 1 node update --availability drain --wait h2
expect_whole_on 3
expect_prints late shoal 1 exec db.1 cat /data/late
expect_mirror_on 1
expect_within 30 has_no_images 2
expect_exit 0 shoal 1 node update --availability active h2

say "-- a move to a third node"
expect_success 'volume data is on h2' shoal 1 volume move data h2
expect_whole_on 2
expect_mirror_on 3
expect_within 30 has_no_images 1

say "-- a restore reaches both copies"
mkdir "$WORK/repository"
echo secret | shoal 1 secret create word - >/dev/null
expect_exit 0 shoal 1 volume backup --repository "$WORK/repository" --password-secret word data
expect_exit 0 shoal 1 exec db.1 sh -c 'echo wrong >/data/late'
expect_exit 0 shoal 1 volume restore --replace data
expect_exit 0 shoal 1 volume move data h3
expect_whole_on 3
expect_prints late shoal 1 exec db.1 cat /data/late

say "-- to a plain volume"
device=$(realpath "/sys/dev/block/$(stat -c %Hd:%Ld "$(mounted_on 3)")")
exec {held}<"/dev/${device##*/}" # or another test could take the device
expect_prints 'write through' cat "$device/queue/write_cache"
expect_success 'is a plain volume' shoal 1 volume mirror --off data
expect_prints 'write back' cat "$device/queue/write_cache"
exec {held}<&-
expect_whole_on 3
expect_prints late cat "$(data_on 3)/late"
expect_within 30 has_no_images 2
expect_exit 0 has_no_images 3

say "-- prune spares a mirrored volume, and its removal deletes both images and sets the files aside"
expect_exit 0 shoal 1 volume mirror --size 64M data h2
expect_exit 0 shoal 1 service rm db
expect_match_within 60 'data is kept: .* would end its mirror' shoal 3 volume prune --all
expect_success 'shoal volume adopt data.removed-' shoal 3 volume rm data
expect_within 30 has_no_images 2
expect_within 30 has_no_images 3
kept_late() { cat "$(volumes_of 3)"/data.removed-*/_data/late; }
expect_match_within 30 '^late$' kept_late
