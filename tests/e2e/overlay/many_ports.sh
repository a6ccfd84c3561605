#!/usr/bin/env bash
# A service with as many published ports as are allowed, as media servers have: the first and the last answer.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
need jq

FIRST=20000 COUNT=1024
create() { # NAME PUBLISH-MODE FIRST COUNT
    local port ports=()
    for port in $(seq "$3" $(($3 + $4 - 1))); do
        ports+=(--publish "mode=$2,published=$port,target=$((80 + (port - $3) % 2))")
    done
    shoal 1 service create -d --name "$1" "${ports[@]}" web:1 sh -c "mkdir -p /www; echo $1 >/www/index.html
        httpd -p 81 -h /www; exec httpd -f -p 80 -h /www"
}
answers() { [ "$(ask 1 "$2")" = "$1" ]; }

cluster_up 1
make_small_image
cluster_join 1
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
for mode in ingress host; do
    create $mode $mode $FIRST $COUNT >/dev/null || fail "a service with $COUNT ports"
    within 30 running 1 $mode 1 || fail "$mode does not run"
    for port in $FIRST $((FIRST + 256)) $((FIRST + COUNT - 1)); do
        within 30 answers $mode "$port" || fail "$mode: port $port does not answer"
    done
    shoal 1 service rm $mode >/dev/null
done
expect_error "at most $COUNT" create more ingress $FIRST $((COUNT + 1))
say ok
