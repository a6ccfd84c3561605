#!/usr/bin/env bash
# A volume of automatic size shows its disk's free space, takes what it holds, and gives freed space back.
# A full disk refuses or delays its writes, and costs no data.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
for i in 1 2 3; do disk "$WORK/$i/state" 5G ext4; done
DAEMON_OPTIONS+=(--disk-min-free 60m)
cluster_up 3
make_small_image
cluster_join 3
cd "$WORK"
for i in 1 2 3; do expect_exit 0 shoal $i image import image.tar web:1; done
cat >compose.yaml <<'YAML'
x-shoal: {survive: true}
services:
  db:
    image: web:1
    command: sleep ${DAYS}d
    stop_signal: KILL
    volumes: ["db:/db"]
    deploy: {update_config: {monitor: 1ms}}
volumes: {db: {}}
YAML
in_db() { shoal 1 exec blog_db.1 sh -c "$1"; }
write() { in_db "busybox dd if=/dev/urandom of=/db/$1 bs=1M count=$2 conv=notrunc,fsync"; } # FILE MIB
sum_of() { in_db "busybox md5sum </db/$1"; }
shown_free() { in_db 'busybox df -Pm /db' | awk 'NR == 2 { print $4 }'; }
disk_free() { df -m --output=avail "$WORK/$1/state" | tail -n 1; }
taken() { du -smc "$(volumes_of "$1")"/.mirrors/*/"$2" | tail -n 1 | cut -f 1; } # HOST FILES
takes_under() { [ "$(taken "$1" "$2")" -lt "$3" ]; }
shows_under() { [ "$(shown_free)" -lt "$1" ]; }
has_room_again() { [ "$(disk_free "$holder")" -gt 200 ] && [ "$(shown_free)" -gt 200 ]; }
stays_full() {
    ! in_db 'busybox dd if=/dev/urandom bs=1M count=2000 >>/db/flood' 2>/dev/null && [ "$(disk_free "$holder")" -lt 60 ] &&
        [ "$(taken "$holder" .)" -lt $(($(taken "$holder" image) + $(taken "$holder" margin) + 10)) ]
}
fill_disk() { # HOST: also the blocks that are kept for root
    fallocate -l "$(df --output=avail -B1 "$WORK/$1/state" | tail -n 1)" "$WORK/$1/state/ballast" || true
    head -c 1200M /dev/zero >>"$WORK/$1/state/ballast" 2>/dev/null || true
}
free_disk() { make_room "$2" rm "$WORK/$1/state/ballast"; } # HOST MANAGER
find_copies() {
    expect_volume 1 blog_db Mirror.Set.InSync=true Mirror.Mounted=true
    holder=$(holder_of blog_db 1) mirror=$(synced_mirror_of blog_db 1)
}

say "-- an empty volume takes little, and shows the free space of its disk"
DAYS=1 expect_exit 0 shoal 1 stack deploy blog
find_copies
for i in "$holder" "$mirror"; do takes_under "$i" . 100 || fail "h$i has $(taken "$i" .) MiB for it"; done
difference=$(($(shown_free) - $(disk_free "$holder")))
[ "${difference#-}" -lt 50 ] || fail "it shows $(shown_free) MiB, and its disk has $(disk_free "$holder")"
for i in 1 2 3; do fallocate -l $(($(disk_free $i) - 1000))M "$WORK/$i/state/other"; done # so that it is soon full

say "-- the space of a deleted file goes back on both disks, and a rewind still brings the file back"
expect_exit 0 write photo 80
photo=$(sum_of photo)
expect_within 60 has_points blog_db
DAYS=2 expect_exit 0 shoal 1 stack deploy blog
expect_exit 0 in_db 'rm /db/photo'
for i in "$holder" "$mirror"; do expect_within 60 takes_under "$i" image 60; done
expect_exit 0 shoal 1 stack rollback --with-data --yes blog
expect_prints "$photo" sum_of photo

say "-- a full disk below the mirror does not stop the writer"
find_copies
other=$((6 - holder - mirror))
expect_exit 0 shoal 1 node update --availability pause "h$other" # so that the mirror stays
fill_disk "$mirror"
expect_exit 0 write upload 250
expect_volume "$holder" blog_db Mirror.Set.InSync=false 'Mirror.OfMirror.Error=.* its disk is full.*'
free_disk "$mirror" "$holder"
find_copies

say "-- on a disk that others have filled, stored blocks can be overwritten, and new ones are refused"
expect_exit 0 in_db 'busybox fallocate -l 250M /db/promised'
fill_disk "$holder"
expect_within 30 shows_under 40
expect_error 'No space left' write flood 60
expect_exit 0 write upload 1
upload=$(sum_of upload)

say "-- a write that was promised space waits for it, until the mirror takes over"
full=$holder
shoal "$other" exec blog_db.1 sh -c 'busybox dd if=/dev/urandom of=/db/promised bs=1M count=250 conv=notrunc,fsync' \
    >promised.log 2>&1 &
expect_volume "$other" blog_db "Node=h$mirror" Mirror.Mounted=true
wait $! && fail "the write has succeeded on a full disk"
free_disk "$full" "$other"
find_copies
expect_within 60 prints_match "$upload" sum_of upload
expect_exit 0 shoal 1 volume verify blog_db
expect_success 'no errors' shoal 1 volume fsck blog_db

say "-- a volume that fills its disk gets ENOSPC, leaves the node some space, and recovers when files go"
expect_within 60 in_db 'rm -f /db/promised /db/flood /db/photo'
find_copies
tasks=$(containers "$holder")
# The mirror's disk is to be full first. It may have up to 100 MiB more than the holder's, which its first copy had taken.
fallocate -l 220M "$WORK/$mirror/state/ballast"
expect_error 'No space left' write flood 2000
[ "$(disk_free "$holder")" -ge 10 ] || fail "h$holder has $(disk_free "$holder") MiB left"
expect_match_within 30 'volume blog_db .*soon cannot grow' shoal 1 doctor
expect_within 60 stays_full # deleted points make room at first
expect_volume "$other" blog_db Mirror.Set.InSync=false 'Mirror.OfMirror.Error=.* its disk is full.*'
expect_exit 0 in_db 'rm /db/flood'
expect_within 60 has_room_again
expect_exit 0 write more 100
expect_prints "$tasks" containers "$holder"
find_copies # the mirror makes room for the new file by freeing the deleted one

say "-- a size that the owner sets is reserved"
expect_error 'choose a smaller size' shoal 1 volume mirror --size 10G blog_db
expect_within 60 in_db 'rm -f /db/upload /db/more'
expect_exit 0 shoal 1 volume mirror --size 300M blog_db
has_reserved() { [ $(($(taken "$1" image) + $(taken "$1" margin))) -ge 298 ]; }
find_copies
for i in "$holder" "$mirror"; do expect_within 30 has_reserved "$i"; done

say "-- a size in a label is also the limit"
sed -i 's/deploy: {/&labels: {shoal.volume.mirror: 32m}, /' compose.yaml
DAYS=3 expect_exit 0 shoal 1 stack deploy blog
expect_volume 1 blog_db Mirror.Limited=true
limit=$(($(sed -n 's/^Mirror.Reserved=//p' <<<"$FIELDS") >> 20))
expect_within 30 shows_under $((limit + 1))
say "the volume has taken what it held"
