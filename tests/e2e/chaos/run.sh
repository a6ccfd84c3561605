#!/usr/bin/env bash
# `shoal chaos run` breaks a cluster that runs already: it asks first, keeps a majority of managers,
# and everything is as before when it ends, is interrupted or is killed.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 3
cluster_join 3
make_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
shoal 1 service create -d --name web --replicas 2 --stop-signal KILL -p 8080:80 web:1 sh -c "$(web_server web)" >/dev/null
within 20 running 1 web 2 || { shoal 1 service ps web; fail "two replicas"; }

chaos() { host 1 "$SHOAL" --socket "$WORK/1/run/shoal.sock" chaos run "$@"; }
cut_off() { host 1 nft list tables | grep -q chaos_; }
whole() { prints_no chaos_ host 1 nft list tables; }
active() { prints_no '[Dd]rain' shoal 2 node ls --format json; }

cat >"$WORK/plan.txt" <<'EOT'
probe http web port=8080
load writes
at 1s drain h2 for 3s
at 1s scale web replicas=3 for 3s
then cut h1 from others for 4s
then demote 2 managers for 3s
expect recovery=40s
EOT
! chaos "$WORK/plan.txt" 2>"$WORK/refused" || fail "it breaks a cluster without a confirmation"
grep -q 'break-this-cluster' "$WORK/refused" || fail "it does not say how to confirm"
chaos --break-this-cluster --report "$WORK/report.json" "$WORK/plan.txt" || fail "a cluster that should hold"
holds '.faults[3].failure | test("managers would be away")' <"$WORK/report.json" >/dev/null ||
    fail "two of three managers were demoted without --majority"
whole || fail "rules are left"
active || fail "a node is still drained"
within 30 running 1 web 2 || fail "the number of replicas is another"
expect_absent chaos shoal 1 config ls --format json

printf 'at 0s cut h1 from others for 60s\nat 0s drain h2 for 60s\n' >"$WORK/long.txt"
for signal in INT KILL; do
    (exec ip netns exec "$CLUSTER-1" "$SHOAL" --socket "$WORK/1/run/shoal.sock" \
        chaos run --break-this-cluster "$WORK/long.txt" >"$WORK/long" 2>&1) & # the signal is for it
    started=$!
    within 40 cut_off || { cat "$WORK/long"; fail "the node is not cut off"; }
    kill -$signal $started
    wait $started 2>/dev/null || true
    within 15 whole || fail "rules are left after SIG$signal"
    within 30 active || fail "a node is still drained after SIG$signal"
    say "after SIG$signal everything is reverted"
    within 20 node_is 1 2 ready || fail "the cluster does not recover"
done
