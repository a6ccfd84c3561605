#!/usr/bin/env bash
# One volume with `survive` takes much data at full speed, and many files. It is then failed over, rewound, cloned and
# restored. Prints each step's time and the space in use, and fails if a write fails, the task restarts, or data differs.
# MEGABYTES and FILES set the sizes; the disk must hold both copies of the volume, its clone and its restore.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_volume.sh
. ./lib_disks.sh

need restic openssl
MEGABYTES=${MEGABYTES:-10000} FILES=${FILES:-300000}

in_task() { shoal $at exec "${2:-photos}_app.1" sh -c "$1"; }
# Reads all data.
describe() { in_task 'cd /data && busybox find . -type f | busybox sort | busybox xargs cat | busybox md5sum' "$1"; } # STACK
step() { # TITLE COMMAND..
    local began
    began=$(milliseconds)
    "${@:2}"
    say "$1: $((($(milliseconds) - began) / 1000)) s; the disks have $(($(disks_used 1 2 3) - empty)) MiB"
}
write_large() {
    for part in $(seq $((MEGABYTES / 1000))); do
        openssl enc -aes-128-ctr -K "$(openssl rand -hex 16)" -iv 00 </dev/zero 2>/dev/null | head -c 1000MB |
            dd of="/proc/$(cat "$holder/mounts.pid")/root$(volumes_of "$holder")/photos_data/_data/large$part" bs=1M iflag=fullblock conv=fsync status=none
    done
}
write_small() {
    expect_exit 0 in_task "for n in \$(busybox seq $((FILES / 1000))); do
        mkdir /data/\$n && cd /data/\$n && head -c 1000000 /dev/urandom | /bin/split -a 4 -b 1000 || exit; done; busybox sync -f /data"
}
fail_over() {
    host_unplug "$holder"
    expect_within 120 in_task 'test -e /data/large1'
}
rewind() {
    expect_exit 0 shoal $at stack rewind --yes --to "$moment" photos
    expect_within 120 in_task 'test -e /data/large1'
}
back_up() {
    sed -i "1s|}|, backup: {repository: $WORK/repository, password-secret: password}}|" compose.yaml
    expect_exit 0 shoal $at stack deploy photos
    expect_within 900 shoal $at operation wait stack-backup:photos:1
}
restore() {
    local before most=0 used
    before=$(disks_used 4)
    shoal 4 stack restore --repository "$WORK/repository" --password-file password >restore.log 2>&1 &
    while ! ended $!; do
        used=$(disks_used 4) most=$((used > most ? used : most))
        sleep 0.5
    done
    wait $! || fail "the restore has failed: $(tail -n 3 restore.log)"
    say "the restore has needed $(((most - before) * 100 / data)) % of its data"
}

hosts_with_disks 4 256G
cd "$WORK"
expect_exit 0 shoal 4 init --advertise-addr eth0
HOSTS=3 cluster_join
for i in 1 2 3; do expect_exit 0 shoal $i image import image.tar web:1; done
mkdir repository
echo word >password
cat >compose.yaml <<'YAML'
x-shoal: {survive: true}
services:
  app: {image: "web:1", command: [sleep, 1d], stop_signal: KILL, volumes: ["data:/data"]}
volumes: {data: {}}
secrets: {password: {file: password}}
YAML
empty=$(disks_used 1 2 3)
expect_exit 0 shoal 1 stack deploy photos
holder=$(holder_of photos_data 1) at=$((holder % 3 + 1)) tasks=$(containers "$holder")

step "$MEGABYTES MB" write_large
step "$FILES files" write_small
expect_prints "$tasks" containers "$holder"
content=$(describe photos)
data=$(in_task 'busybox du -sm /data' | cut -f 1)
step "failover" fail_over
host_boot "$holder"
step "the holder returns" expect_within 900 volume_has $at photos_data Mirror.Set.InSync=true
moment=$(date -u +%FT%TZ)
expect_exit 0 in_task 'rm -r /data/*; busybox sync -f /data'
step "rewind after rm -r" rewind
expect_prints "$content" describe photos
step "clone" expect_exit 0 shoal $at stack clone photos copy
expect_prints "$content" describe copy
expect_exit 0 shoal $at stack rm copy
step "backup" back_up
step "restore on a bare machine" restore
at=4
expect_prints "$content" describe photos
