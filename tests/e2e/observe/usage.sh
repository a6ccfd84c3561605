#!/usr/bin/env bash
# Managers know who used the memory, also after the loss of that node and of the leader, and after a restart.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
need jq
cluster_up 4
cluster_join 3
make_small_image
shoal 1 image import "$WORK/image.tar" shop:1 >/dev/null
create() { expect_exit 0 shoal 1 service create --detach --stop-grace-period 1s --name "$@"; }
create hog --constraint node.hostname==h4 shop:1 sh -c 'dd if=/dev/zero of=/dev/shm/held bs=1M count=40; exec sleep 600'
create crash --restart-delay 2s shop:1 sh -c 'exit 1'
expect_exit 0 shoal 1 run --detach --name alone --stop-timeout 0 shop:1 sleep 600
knows() { # MANAGER
    shoal "$1" usage --format json 2>/dev/null | jq -se 'map({ key: "\(.Kind) \(.Name)", value: . }) | from_entries |
        .["service hog"].MemoryPeakBytes >= 40 * 1048576 and .["service hog"].MemoryPeakBytes < 60 * 1048576 and
        .["service crash"].Restarts > 0 and .["container alone"].MemoryPeakBytes > 0 and .["node h4"].CPUMilliseconds > 0' >/dev/null
}
for i in 1 2 3; do within 90 knows $i || fail "manager $i lacks figures: $(shoal $i usage)"; done

say "-- the command, and the metrics of a worker"
expect_success '^hog +service +20[0-9-]+T[0-9:]+Z +4[0-9]\.[0-9] MiB' shoal 1 usage
expect_success 'Z +15s +service +4[0-9]\.[0-9] MiB' shoal 2 usage --since 10m hog
expect_error 'no figures for hog in that period' shoal 1 usage --since 3h --until 2h hog
expect_error 'earlier than until' shoal 1 usage --since 1h --until 2h
expect_success '^hog ' shoal 1 usage --since 7d
expect_error 'no figures for hog in that period' shoal 1 usage --since 1w --until 1d12h hog
expect_success 'service crash' shoal 1 history --since 1d
expect_error 'must be a time' shoal 1 history --since 1y
expect_prints 400 curl -s -m 5 -o /dev/null -w '%{http_code}' --unix-socket "$WORK/1/run/shoal.sock" 'http://localhost/events?since=1d'
expect_error 'only managers' shoal 4 usage
expect_success '^shoal_container_memory_bytes\{container="hog\.1\.[a-z0-9]+",service="hog",task_id="[a-z0-9]+"\} 4[0-9]{7}$' \
    curl -sf --unix-socket "$WORK/4/run/shoal.sock" http://localhost/metrics

say "-- without that node and the leader; then from the disk alone"
host_kill 4
daemon_kill 1
knows 2 || fail "the figures went with the leader"
daemon_stop 2
daemon_stop 3
daemon_start 3
expect_within 30 knows 3

say "-- a manager whose file is damaged copies from the others"
echo damaged >"$WORK/2/state/timeline"
daemon_start 2
expect_within 60 knows 2
say "the usage is kept"
