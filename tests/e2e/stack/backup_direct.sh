#!/usr/bin/env bash
# A restore writes a surviving stack's files straight into the mirrored volume, and an attempt that ends leaves nothing.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_backup.sh
. ../lib_volume.sh
needs_mirrors
need restic
cd "$WORK"
# While $WORK/hold exists, a restore of a volume's files waits before its end.
mkdir bin
cat >bin/restic <<T
#!/bin/sh
$(command -v restic) "\$@" || exit
case "\$*" in *" restore "*" /data "*)
    echo "\$PWD" >>"$WORK/targets"
    while [ -e "$WORK/hold" ]; do sleep 0.05; done
esac
T
chmod +x bin/restic
PATH=$WORK/bin:$PATH
cluster_up 3
HOSTS=1 cluster_join 1
make_small_image
expect_exit 0 shoal 1 image import image.tar base:latest
mkdir repository
echo word >password
cat >shop.yaml <<END
x-shoal: {survive: true, backup: {repository: $WORK/repository, password-secret: password}}
services:
  db: {image: base, stop_signal: KILL, command: [sleep, 1d], volumes: ["data:/data"], deploy: {update_config: {monitor: 100ms}}}
volumes: {data: {}}
secrets: {password: {file: password}}
END
files_on() { echo "/proc/$(cat "$WORK/$1/mounts.pid")/root$(volumes_of "$1")/shop_data/_data"; }
restore() { shoal 2 stack restore --repository "$WORK/repository" --password-file password; }
has_nothing() { has_no_images "$1" && has_no_copies "$1"; }
expect_exit 0 shoal 1 stack deploy -c shop.yaml shop
tree_fill "$(files_on 1)"
expect_exit 0 shoal 1 stack backup shop
before=$(tree_describe "$(files_on 1)")
expect_exit 0 shoal 2 init --advertise-addr "$(address 2)"

say "-- a cancelled restore leaves no image"
: >hold
restore >said 2>&1 &
client=$!
expect_match_within 60 '/\.mirrors/' cat targets
expect_exit 0 shoal 2 operation cancel deploy:shop
if wait "$client"; then fail "the restore has succeeded: $(cat said)"; fi
expect_within 60 has_nothing 2

say "-- a daemon that dies in the middle begins again"
: >targets
restore >said 2>&1 &
expect_match_within 60 '/\.mirrors/' cat targets
daemon_kill 2
rm hold
daemon_start 2
expect_exit 0 restore
expect_prints "$before" tree_describe "$(files_on 2)"
expect_exit 1 grep -v '/\.mirrors/' targets
expect_prints shop_data ls "$(volumes_of 2)"
expect_exit 0 has_no_copies 2
expect_volume 2 shop_data 'Mirror.Points.Oldest=2.*'

say "-- the volume is like any other: it gets a mirror, and moves there"
expect_exit 0 shoal 2 exec shop_db.1 sh -c 'echo later >/data/rows'
expect_exit 0 shoal 3 join --token "$(shoal 2 token worker -q)" --advertise-addr "$(address 3)" "$(address 2):2377"
expect_volume 2 shop_data Mirror.Set.InSync=true
expect_exit 0 shoal 2 volume move shop_data h3
expect_within 60 prints_match '^later$' shoal 2 exec shop_db.1 cat /data/rows
expect_prints "$before" tree_describe "$(files_on 3)"
say "a restore writes the files once"
