#!/usr/bin/env bash
# What many stacks with `survive` cost beside a few: idle, at the loss and the return of a machine, and in a drain.
# Three managers have sparse disks of 256 GiB. Each stack has two services, and two or three volumes.
# STACKS names the two numbers of stacks ("3 30").
set -eu
cd "$(dirname "$0")"
read -ra COUNTS <<<"${STACKS:-3 30}"
if [ ${#COUNTS[@]} -gt 1 ]; then
    for count in "${COUNTS[@]}"; do STACKS=$count ./stacks.sh; done | awk -F ': ' '
        { print; fflush() }
        NF == 2 && $2 ~ /^[0-9]/ { if ($1 in few) ratios = ratios sprintf("%s: %.1f\n", $1, $2 / few[$1]); else few[$1] = $2 + 1e-9 }
        END { printf "-- the ratios of the second to the first\n%s", ratios }'
    exit
fi
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_volume.sh
. ./lib_disks.sh

COUNT=${COUNTS[0]} IDLE_SECONDS=20

# Prints the ticks of each of Shoal's processes on the hosts, with their ended children.
ticks() { # HOST..
    local i
    for i in "$@"; do WORK=$WORK/$i processes_below; done | sed 's|.*|/proc/&/stat|' | xargs cat 2>/dev/null |
        awk '{ pid = $1; sub(/.*\) /, ""); print pid, $12 + $13 + $14 + $15 }'
}
begin() { ticks "$@" >"$WORK/ticks"; began=$(milliseconds); } # HOST..
processor_ms() { ticks "$@" | awk 'NR == FNR { was[$1] = $2; next } { sum += $2 - was[$1] } END { print sum * 10 }' "$WORK/ticks" -; }
elapsed_ms() { echo $(($(milliseconds) - began)); }

deploy() { # NUMBER
    local third=', "settings:/settings"' server='image: "web:1", stop_signal: KILL, command: [sh, -c, "echo up >/data/index.html; exec httpd -f -h /data"]'
    [ $(($1 % 3)) != 0 ] || third=
    cat >"site$1.yaml" <<YAML
x-shoal: {survive: true}
services:
  db: {$server, volumes: ["db:/data"], ports: ["$((9000 + 2 * $1)):80"]}
  web: {$server, volumes: ["uploads:/data"$third], ports: ["$((9001 + 2 * $1)):80"]}
volumes: {db: {}, uploads: {}, settings: {}}
YAML
    shoal 1 stack deploy -c "site$1.yaml" "site$1" >"site$1.log" 2>&1 || fail "site$1: $(tail -n 3 "site$1.log")"
}
all_answer() { # HOST
    [ "$(host client curl -s --noproxy '*' -m 1 -Z --parallel-max 100 --parallel-immediate \
        "http://$(address "$1"):[9002-$((9001 + 2 * COUNT))]/" 2>/dev/null | grep -c up)" = $((2 * COUNT)) ]
}
all_in_sync() { api "$1" GET /cluster/volumes | holds '[.[].Mirror // empty | .State == "in_sync"] | all' >/dev/null; }
elections() { cat ./[123]/log | grep -c 'became leader'; }

hosts_with_disks 3 256G
cluster_join
cd "$WORK"
for i in 1 2 3; do expect_exit 0 shoal $i image import image.tar web:1; done
expect_exit 0 shoal 1 update --way-in balancer
empty=$(disks_used 1 2 3)
for first in $(seq 1 5 "$COUNT"); do
    pids=()
    for n in $(seq "$first" $((first + 4 < COUNT ? first + 4 : COUNT))); do
        deploy "$n" &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do wait "$pid"; done
done
expect_within 120 all_answer 1
say "-- $COUNT stacks"
say "MiB on all disks: $(($(disks_used 1 2 3) - empty))"

sleep 65 # the first writes are swept
begin 1 2 3
sleep $IDLE_SECONDS
say "an idle host, in thousandths of a core: $(($(processor_ms 1 2 3) * 1000 / 3 / $(elapsed_ms)))"

lost=$(leader 1) at=$((lost % 3 + 1)) other=$((at % 3 + 1))
begin $at $other
ip -n "$CLUSTER-$lost" link set eth0 down
host_unplug "$lost" &
expect_within 180 all_answer $at
say "the leader's host is lost, ms until all serve: $(elapsed_ms)"
say "its processor time, ms: $(processor_ms $at $other)"
wait $!

before=$(elections) loops=()
for _ in 1 2; do
    timeout 300 sh -c 'while :; do :; done' "$WORK/busy" &
    loops+=($!)
done
begin $at $other
host_boot "$lost"
expect_ready $at "$lost"
expect_within 240 all_in_sync $at
say "it returns beside two busy loops, ms until in sync: $(elapsed_ms)"
say "changes of leader meanwhile, $(($(elections) - before))"
kill "${loops[@]}"

begin 1 2 3
expect_exit 0 shoal $at node update --availability drain --wait "h$(holder_of site1_db $at)"
say "a drain, ms: $(elapsed_ms)"
say "the drain's processor time, ms: $(processor_ms 1 2 3)"
