#!/usr/bin/env bash
# shoal doctor on a manager finds real faults of other hosts, and /health says whether a node can work.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
need jq
faketime=$(echo /usr/lib/*/faketime/libfaketimeMT.so.1)
[ -e "$faketime" ] || skip "libfaketime is not installed"
# shellcheck disable=SC2034 # of lib_cluster.sh
DAEMON_OPTIONS=(--metrics-listen 127.0.0.1:9323)
scale_timers 25
cluster_up 4
cluster_join 2

says() { shoal "$1" doctor | grep -E -- "$2"; }
expect_finding() { within 90 says "$@" || fail "doctor on host $1 does not say /$2/: $(shoal "$1" doctor 2>&1)"; }
is_quiet() { shoal 1 doctor --format json | holds '[.Findings[].Code] == ["even_managers"]'; }
health_is() { [ "$(host "$1" curl -s -m 30 --noproxy '*' -w '%{http_code}' http://127.0.0.1:9323/health | tr -d '\n')" = "$2" ]; }
on_host() { nsenter -t "$(cat "$WORK/$1/mounts.pid")" -m "${@:2}"; }

say "-- a healthy cluster"
within 60 is_quiet || fail "findings without a fault: $(shoal 1 doctor)"
expect_finding 3 '^no problems found'
expect_exit 0 shoal 2 doctor --nodes
expect_match '^h2 +[0-9]+% .* GiB +20[0-9-]{8}$'
for i in 1 3; do within 30 health_is $i '{"Healthy":true}200' || fail "/health of host $i"; done
expect_exit 0 api 3 GET /metrics
expect_match '^shoal_certificate_expiry_timestamp_seconds [0-9]{10}$'

say "-- a daemon that hangs does not make doctor hang"
kill -STOP "$(cat "$WORK/4/pid")"
expect_finding 1 'node h4(: it does not answer| is down)'
kill -CONT "$(cat "$WORK/4/pid")"
expect_ready 1 4

say "-- blocked ports, a wrong clock, a full disk"
host 3 nft 'add table inet blocked; add chain inet blocked in { type filter hook input priority 0; }
    add rule inet blocked in meta l4proto udp drop'
daemon_stop 4 KILL
cp -a "$WORK/4/state" "$WORK/copy"
on_host 4 sh -ec "mount -t tmpfs -o size=100m none $WORK/4/state; cp -a $WORK/copy/. $WORK/4/state"
cat >"$WORK/ahead" <<END
#!/bin/sh
[ "\$1" != daemon ] || export LD_PRELOAD=$faketime FAKETIME=+150 FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_DISABLE_SHM=1
ASAN_OPTIONS=verify_asan_link_order=0 exec $SHOAL "\$@"
END
chmod +x "$WORK/ahead"
on_host 4 mount -t tmpfs none /dev/shm # libfaketime leaves files there
SHOAL=$WORK/ahead daemon_start 4
expect_finding 1 '^warning: node h4: its clock is 1[45][0-9] s ahead'
expect_finding 1 '^error: node h4: the disk .* MiB left'
expect_exit 1 shoal 4 doctor
expect_finding 1 '^note: node h3: its containers reach those of h. only over TCP'

say "-- findings go with their causes"
host 3 nft delete table inet blocked
daemon_stop 4 KILL
on_host 4 mount -o remount,size=100g "$WORK/4/state"
daemon_start 4
within 90 is_quiet || fail "findings remain: $(shoal 1 doctor)"

say "-- a cloned machine"
daemon_stop 3 KILL
rm -r "$WORK/3/state"
mv "$WORK/copy" "$WORK/3/state"
daemon_start 3 --advertise "$(address 3)"
expect_finding 1 '^error: node h[34]: another daemon at 10.99.0.[34]:7946 has the same identity'
daemon_stop 3 KILL

say "-- no majority, and a lost address"
daemon_kill 2
expect_finding 1 'run .shoal recover.'
for i in 1 4; do within 60 health_is $i '{"Healthy":false}503' || fail "/health of host $i without a leader"; done
host 4 ip addr del "$(address 4)/24" dev eth0
expect_finding 4 'advertises 10.99.0.4, which none of its interfaces has'
say "doctor finds the faults"
