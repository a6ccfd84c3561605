#!/usr/bin/env bash
# On a host with one address, init and join need no option, also when containers have networks there.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 2
make_small_image
for n in 1 2; do
    shoal $n image import "$WORK/image.tar" localhost/web:1 >/dev/null
    shoal $n run --rm localhost/web:1 echo >/dev/null
    api $n POST /networks/create '{"Name":"own","Driver":"bridge"}' >/dev/null
    shoal $n run -d --network own localhost/web:1 sleep 1d >/dev/null
done

shoal 1 init >/dev/null
shoal 2 join --token "$(shoal 1 token worker -q)" "$(address 1):2377" >/dev/null
for n in 1 2; do
    chosen=$(api $n GET /info | jq -r .Swarm.NodeAddr)
    [ "$chosen" = "$(address $n)" ] || fail "node $n advertises $chosen, not $(address $n)"
done
