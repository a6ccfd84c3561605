#!/usr/bin/env bash
# ./dev bench stack [SERVICES..]: the processor time that a manager and the client need for the first deploy of a stack.
# The services have no tasks, so that starting containers does not hide the cost of the deploy itself.
# Their image has a digest, so that no registry is asked.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh

need
[ $# -gt 0 ] || set -- 200 2000
cluster_up 1
cluster_join 1

daemon_ms() { cat "/proc/$(cat "$WORK/1/pid")"/task/*/schedstat | awk '{ ns += $1 } END { printf "%d", ns / 1e6 }'; }
has_no_services() { [ -z "$(shoal 1 service ls -q)" ]; }

for count in "$@"; do
    {
        echo services:
        seq -f '  s%g: { image: "base@sha256:'"$(printf %064d 1)"'", deploy: { replicas: 0 } }' "$count"
    } >"$WORK/compose.yaml"
    before=$(daemon_ms)
    TIMEFORMAT='%R %U %S'
    { time run_command shoal 1 stack deploy -c "$WORK/compose.yaml" "n$count"; } 2>"$WORK/times"
    [ "$CODE" = 0 ] || unexpected failed
    awk -v count="$count" -v daemon=$(($(daemon_ms) - before)) \
        '{ printf "%5d services: %6.2f s; processor time of the daemon %6.2f s, of the client %5.2f s\n", count, $1, daemon / 1000, $2 + $3 }' "$WORK/times"
    expect_exit 0 shoal 1 stack rm "n$count"
    expect_within 60 has_no_services
done
