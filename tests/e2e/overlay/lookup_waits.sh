#!/usr/bin/env bash
# A name that a container looks up between two daemons is not refused: the next daemon answers the repeated question.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 1
make_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" localhost/web:1
expect_exit 0 shoal 1 network create back
expect_exit 0 shoal 1 service create -d --name web --network back --stop-signal KILL localhost/web:1 sh -c "$(web_server web)"
expect_running 1 web 1
pid=$(shoal 1 container inspect "$(shoal 1 container ps -q)" | jq '.[0].State.Pid')

# More attempts than glibc's two, for a machine on which the daemon starts slowly.
fetch() { RES_OPTIONS='timeout:6 attempts:5' nsenter -t "$pid" -m -n /bin/curl -sSf --noproxy '*' http://web/; }
undelivered() { awk '$1 == "Udp:" && $3 ~ /^[0-9]+$/ { print $3 }' "/proc/$pid/net/snmp"; }
has_asked() { [ "$(undelivered)" -gt "$before" ]; }

expect_within 25 fetch
daemon_stop 1 KILL
before=$(undelivered)
fetch >"$WORK/fetched" 2>&1 &
fetching=$!
expect_within 25 has_asked
daemon_start 1
wait $fetching || fail "the lookup has failed: $(cat "$WORK/fetched")"
say "a lookup waits for the next daemon"
