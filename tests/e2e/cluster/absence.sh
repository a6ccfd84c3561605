#!/usr/bin/env bash
# Nodes return by themselves from a wrong clock, and from months of absence with rotations. Where they cannot,
# `doctor` has the reason on both sides, and its command keeps the volumes.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

faketime=$(echo /usr/lib/*/faketime/libfaketimeMT.so.1)
[ -e "$faketime" ] || skip "libfaketime is not installed"
need jq

set_day() { # HOST DAYS
    echo "+$2d" >"$WORK/day"
    mv "$WORK/day" "$WORK/$1/clock"
}
start_on_day() { # HOST DAYS
    set_day "$@"
    cat >"$WORK/faked" <<END
#!/bin/sh
[ "\$1" != daemon ] || export LD_PRELOAD=$faketime FAKETIME_TIMESTAMP_FILE=$WORK/$1/clock FAKETIME_CACHE_DURATION=1 \\
    FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_DISABLE_SHM=1 NO_FAKE_STAT=1
ASAN_OPTIONS=verify_asan_link_order=0 exec $SHOAL "\$@"
END
    chmod +x "$WORK/faked"
    nsenter -t "$(cat "$WORK/$1/mounts.pid")" -m mount -t tmpfs none /dev/shm # libfaketime leaves files there
    SHOAL=$WORK/faked daemon_start "$1"
}
expect_return() { expect_match_within 90 '^h2 .*[0-9]' shoal 1 doctor --nodes; }
expect_reason() { # HOST PATTERN
    expect_match_within 60 "$2" shoal "$1" doctor
    OUT=$(shoal "$1" doctor) || true # errors make it exit with 1
    expect_match "$2"
    ! grep -q 'allow TCP' <<<"$OUT" || unexpected "advice about ports"
}

cluster_up 2
make_small_image
cluster_join 1
db_create 2 'sleep 1d'
echo kept >"$(data_on 2)/rows"

say "-- the only manager's clock is ahead, and is then set right"
daemon_stop 1
start_on_day 1 61
expect_reason 2 'no link to h1, because a certificate has expired or is not valid yet'
expect_reason 1 'no link to h2, because a certificate has expired or is not valid yet'
set_day 1 0
expect_return

say "-- the worker's clock is ahead, so only it sees the other's certificate"
daemon_stop 2
start_on_day 2 200
expect_reason 1 'no link to h2, because a certificate has expired or is not valid yet'
set_day 2 0
expect_return

say "-- the worker is off past its certificate's end, and across rotations of the root and the gossip key"
daemon_stop 2
expect_exit 0 shoal 1 ca --rotate --detach
set_day 1 122
start_on_day 2 122
expect_return
expect_exit 0 shoal 1 operation wait ca-rotation:cluster

say "-- after two more years it has to join again, and keeps its volume"
daemon_stop 2
set_day 1 852
start_on_day 2 852
expect_reason 2 'h1 refuses it, because its certificate is more than a year out of date'
expect_match 'shoal leave --force && shoal join'
expect_reason 1 'it refuses h2, because its certificate is more than a year out of date'
expect_exit 0 shoal 2 leave --force
expect_exit 0 shoal 2 join --token "$(shoal 1 token worker -q)" --advertise-addr "$(address 2)" "$(address 1):2377"
read_rows() { shoal 1 exec "$(rows 1 db | head -n 1 | cut -d ' ' -f 1)" cat /data/rows; }
expect_match_within 90 kept read_rows
