#!/usr/bin/env bash
# Runs the guide of clustered software with Debian's etcd, on machines that only pretend to reboot.
# etcd keeps its majority, and every write that it has acknowledged.
# shellcheck disable=SC2034 # the libraries read AT and REPLACE
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_guides.sh
. ../lib_machines.sh
. ../lib_maintenance.sh

need python3 etcd etcdctl
packaged_cluster_up 4
make_small_image etcd etcdctl
expect_exit 0 shoal 1 image import "$WORK/image.tar" etcd:3.4
cd "$WORK"

host_of() { shoal "$AT" service ps kv_etcd --format json | sed -n "s/.*\"kv_etcd.$1\".*\"NODE\":\"h\([0-9]\)\".*\"DESIRED\":\"running\".*/\1/p"; } # SLOT
has_majority() { [ "$(group_pids "/$GROUP/h*/*" | sed 's|.*|/proc/&/comm|' | xargs -r grep -slx etcd | wc -l)" -ge 2 ]; }
write() { # through any machine, because each of them is away at some time
    local key
    key=$(milliseconds)
    host client etcdctl --endpoints "$(address $((RANDOM % 4 + 1))):2379" put "load/$key" x && echo "load/$key" >>acknowledged
}

guide clusters start-etcd
guide_yaml | sed 's/deploy: {/ports: ["2379:2379"]\n    &update_config: {monitor: 1s}, /' >compose.yaml
run 2
LOAD_PAUSE=0.2 load_start writes write
LOAD_PAUSE=0.1 load_start majority has_majority

guide clusters update-drain-and-reboot
REPLACE="s/h2/h$(host_of 2)/"
run 5
expect_within 60 running 1 kv_etcd 3
expect_prints 3 eval 'rows 1 kv_etcd | cut -d " " -f 2 | sort -u | wc -l'

say "-- while a member is lost, a drain stops no other"
lost=$(host_of 3) drained=$(host_of 2) AT=$((lost == 1 ? 2 : 1))
ip -n "$CLUSTER-$lost" link set eth0 down
machine "$lost" systemctl stop shoal
group_kill "/$GROUP/h$lost"
expect_within 90 node_is "$AT" "$lost" down
expect_exit 0 shoal "$AT" node update --availability drain "h$drained"
expect_match_within 60 "member kv_etcd.3 is on h$lost, which is down" shoal "$AT" service why kv_etcd
expect_prints "$drained" host_of 2
expect_exit 0 shoal "$AT" node update --availability active "h$drained"

guide clusters replace-a-lost-member
[ "$lost" = 4 ] || expect_exit 0 shoal "$AT" node demote "h$lost"
REPLACE="s/h3/h$lost/"
run 2
await # etcd changes its members only when the others have been connected for 5 s
await
run 1
await
guide_end

read -r _ low < <(load_stop majority)
[ "$low" = 0 ] || fail "fewer than two members ran, in $low samples"
read -r good bad < <(load_stop writes)
[ "$good" -gt 0 ] || fail "etcd has acknowledged no write"
for slot in 1 2 3; do
    expect_within 60 shoal "$AT" exec "kv_etcd.$slot" etcdctl endpoint health
    expect_exit 0 shoal "$AT" exec "kv_etcd.$slot" etcdctl get --prefix --keys-only load/
    expect_prints '' comm -23 <(sort acknowledged) <(sort <<<"$OUT")
done
say "the guide works, with $good acknowledged and $bad failed writes, after $SECONDS s"
