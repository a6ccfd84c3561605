#!/usr/bin/env bash
# A `cp` succeeds only if its files are in the volume, whatever happens to the volume meanwhile, and delays nothing.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
need restic
cluster_up 3
make_small_image
cluster_join 1
db_create 2 'sleep 1d'
head -c 4M /dev/urandom >"$WORK/dump"
tar -C "$WORK" -cf "$WORK/dump.tar" dump

in_db() { shoal 1 exec db.1 sh -c "$1"; }
expect_db_on() { expect_within 60 db_is_on "$1" && expect_within 60 in_db true; }
has_partial_file() { prints_match shoal-copy ls -A "$(mounted_on "$1")"; } # HOST
# A stopped standalone container has the volume too, and keeps it when the tasks have gone.
make_bystander() { # HOST
    expect_exit 0 shoal "$1" image import "$WORK/image.tar" web:1
    expect_exit 0 shoal "$1" run --name "bystander$1" --network none -v data:/data web:1 sh -c :
}

# interrupt HOLDER COMMAND..: the command succeeds while one copy into the volume and one out of it are half done.
# The first goes through the task and a manager, and the second through the bystander.
interrupt() {
    local writer reader
    rm -f "$WORK"/{go,begun}
    { head -c 2M "$WORK/dump.tar" && within 120 test -e "$WORK/go" && tail -c +$(((2 << 20) + 1)) "$WORK/dump.tar"; } |
        shoal 1 cp - db.1:/data 2>"$WORK/written" &
    writer=$!
    { shoal "$1" cp "bystander$1:/data/large" - || : >"$WORK/read-failed"; } 2>/dev/null |
        { head -c 1 >"$WORK/begun" && within 120 test -e "$WORK/go" && cat >/dev/null; } &
    reader=$!
    expect_within 60 has_partial_file "$1"
    expect_within 60 test -s "$WORK/begun"
    expect_exit 0 "${@:2}"
    : >"$WORK/go"
    ! wait $writer || fail "the copy succeeds after: ${*:2}"
    wait $reader
    rm "$WORK/read-failed" || fail "the cut archive succeeds after: ${*:2}"
    expect_success 'volume data was moved, replaced or unmounted' cat "$WORK/written"
}
expect_exit 0 in_db 'busybox truncate -s 20M /data/large'

say "-- a move of a plain volume"
make_bystander 2
interrupt 2 shoal 1 volume move data h3
expect_db_on 3
expect_prints large in_db 'busybox ls -A /data'

say "-- the former holder takes no files, and starts no container on the empty name"
expect_error 'being moved|has left this node' shoal 2 cp "$WORK/dump" bystander2:/data
expect_within 30 test ! -e "$(data_on 2)/large"
expect_within 30 fails_with 'has left this node' shoal 2 cp "$WORK/dump" bystander2:/data
expect_error 'has left this node' shoal 2 container start bystander2
expect_error 'volume data is on node h3' shoal 2 container create --network none -v data:/data web:1 sh
expect_error 'has left this node' shoal 2 cp "$WORK/dump" bystander2:/data

say "-- a restore"
mkdir "$WORK/repository"
echo secret | shoal 1 secret create word - >/dev/null
expect_exit 0 shoal 1 volume backup --repository "$WORK/repository" --password-secret word data
make_bystander 3
interrupt 3 shoal 1 volume restore --replace data
expect_db_on 3

say "-- a conversion to a mirrored volume"
interrupt 3 shoal 1 volume mirror --size 128M data h2
expect_db_on 3
expect_mirror_on 2
expect_prints large in_db 'busybox ls -A /data'

say "-- a rewind"
expect_exit 0 shoal 1 service update -d --label-add shoal.volume.mirror=128M --label-add shoal.volume.rewind=1h db
expect_within 60 has_points data
interrupt 3 shoal 1 volume rewind --yes --to 0s data
expect_db_on 3
expect_mirror_on 2

say "-- a drain"
interrupt 3 shoal 1 node update --availability drain --wait h3
expect_db_on 2
expect_absent dump in_db 'busybox ls -A /data'
expect_within 30 fails_with 'has left this node' shoal 3 cp "$WORK/dump" bystander3:/data
expect_exit 0 shoal 1 node update --availability active h3

say "-- a conversion to a plain volume"
expect_exit 0 shoal 1 service update -d --label-rm shoal.volume.mirror --label-rm shoal.volume.rewind db
interrupt 2 shoal 1 volume mirror --off data
expect_db_on 2

say "-- a copy that has succeeded outlasts the loss of the holder"
expect_exit 0 shoal 1 volume mirror --size 128M data h3
expect_db_on 2
expect_mirror_on 3
expect_exit 0 shoal 1 cp "$WORK/dump" db.1:/data
host_unplug 2
expect_db_on 3
cmp "$WORK/dump" "$(mounted_on 3)/dump" || fail "the file has not reached the mirror"
say "no copy was lost in silence"
