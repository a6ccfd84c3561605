#!/usr/bin/env bash
# The main job on this machine, with assertions: three hosts, an encrypted network, a service that
# answers everywhere, the loss of a database's host under a writing client, a rolling update under load.
# KEEP=1 leaves the cluster running; `demo.sh --end` removes such clusters.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

bold=$(printf '\033[1m') plain=$(printf '\033[0m')
[ -t 1 ] || bold='' plain=''
step() { printf '\n%s== %s%s\n' "$bold" "$*" "$plain"; }

PATH=$PATH:/usr/sbin:/sbin
need jq tcpdump strings sqlite3 rsync mkfs.ext4
if [ "${1:-}" = --end ]; then
    sweep kept
    exit 0
fi
began=$SECONDS

step "Three hosts, each in a network namespace with its own daemon"
cluster_up 3
cluster_join
shoal 1 node ls

step "An image on the first host only: the others fetch it from there"
make_image sqlite3
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
shoal 1 image import "$WORK/image.tar" web:2 >/dev/null
shoal 1 image ls

step "An encrypted network and a service on it, published on port 8080"
shoal 1 network create back >/dev/null
started=$(milliseconds)
shoal 1 service create -d --name web --replicas 3 --network back -p 8080:80 \
    --update-parallelism 1 --update-order start-first --update-monitor 1s \
    web:1 sh -c "$(web_server one)" >/dev/null
expect_running 1 web 3
say "three replicas run after $(($(milliseconds) - started)) ms"
shoal 1 service ps web

step "It answers on every host, and sees the client's own address"
for i in 1 2 3; do
    within 30 ask "$i" || fail "host $i does not answer on port 8080"
    say "host $i: $(ask "$i")"
done
shoal 1 service logs web 2>&1 | grep -q '10\.99\.0\.100' || fail "the service does not see the client's address"
say "the service's log names the client: 10.99.0.100"

step "Containers on other hosts reach it by name; the traffic between hosts is encrypted"
host 1 timeout 20 tcpdump -i eth0 -w "$WORK/wire.pcap" -U 2>/dev/null &
capture=$!
within 30 test -s "$WORK/wire.pcap" || fail "tcpdump"
shoal 1 service create -d --name client --mode global --network back web:1 \
    sh -c 'while true; do curl -s -m 2 http://web/ || echo failed; sleep 0.3; done' >/dev/null
answered() { [ "$(shoal 1 service logs client 2>/dev/null | grep -c '^one\|one ')" -ge 12 ]; }
within 20 answered || { shoal 1 service ps client; shoal 1 service logs client | tail -5; fail "look-ups by name"; }
shoal 1 service logs -n 2 client 2>/dev/null | tail -3
kill "$capture" 2>/dev/null || true
wait "$capture" 2>/dev/null || true
if strings "$WORK/wire.pcap" | grep -q 'GET / HTTP\|Host: web'; then
    fail "a request between containers is readable on the wire"
fi
say "$(stat -c %s "$WORK/wire.pcap") bytes captured between the hosts: no request in plain text"

step "A database on a mirrored volume, behind a floating address; host 3 has both"
shoal 1 service rm client >/dev/null
lost=3 public=10.99.0.50
# SQLite behind a web server: /cgi-bin/rows?N commits the row N, and lists all.
shoal 1 config create rows - >/dev/null <<'CGI'
#!/bin/sh
rows=$(sqlite3 -cmd '.timeout 1000' /data/rows.db "create table if not exists t (n);
    insert into t values ($((QUERY_STRING))); select n from t") || echo 'Status: 500'
printf 'Content-Type: text/plain\r\n\r\n%s\n' "$rows"
CGI
shoal 1 node update --label-add db=yes h$lost >/dev/null
expect_exit 0 shoal 1 service create --name db --constraint node.labels.db==yes -p 8081:80 --volume-rewind 1h \
    --mount type=volume,source=data,target=/data,volume-label=shoal.volume.mirror=64M \
    --config source=rows,target=/www/cgi-bin/rows,mode=0755 web:1 httpd -f -p 80 -h /www
shoal 1 address create --constraint node.labels.db==yes public $public | tail -n 1
for i in 1 2; do shoal 1 node update --label-add db=yes "h$i" >/dev/null; done
expect_match_within 60 'in sync' shoal 1 volume status data
shoal 1 volume status data

step "The plug of host 3 is pulled while a client writes to $public"
commit() { ip netns exec "$CLUSTER-client" curl -sf --connect-timeout 0.3 -m 2 "http://$public:8081/cgi-bin/rows?$1"; }
write_row() {
    local row
    row=$(milliseconds)
    commit "$row" | grep -qx "$row" && echo "$row $(milliseconds)" >>"$WORK/acknowledged"
}
read_rows() { commit 0 >"$WORK/rows"; }
has_rows_since() { [ "$(awk -v since="$1" '$1 > since' "$WORK/acknowledged" | wc -l)" -ge 20 ]; }
load_start rows write_row
expect_within 60 has_rows_since 0
started=$(milliseconds)
host_kill $lost
within 20 running_off 1 web 3 $lost || { shoal 1 node ls; shoal 1 service ps web; fail "the lost replicas did not come back"; }
say "web has three replicas on the remaining hosts after $(($(milliseconds) - started)) ms"
expect_within 60 has_rows_since "$started"
load_stop rows >/dev/null
expect_within 60 read_rows
missing=$(comm -23 <(cut -d' ' -f1 "$WORK/acknowledged" | sort) <(sort "$WORK/rows") | wc -l)
awk -v missing="$missing" 'NR > 1 && $2 - last > gap { gap = $2 - last } { last = $2 } END {
    printf "the client could not write for %.1f s; of %d acknowledged rows, %d are lost\n", gap / 1000, NR, missing }' "$WORK/acknowledged"
[ "$missing" = 0 ] || fail "acknowledged rows are lost"
shoal 1 address ls
shoal 1 node ls

step "A rolling update under load"
load_start update ask 1
shoal 1 service update -d --image web:2 web >/dev/null
updated() { shoal 1 service inspect web | grep -q '"State": "completed"'; }
within 60 updated || { shoal 1 service ps web; fail "the update"; }
read -r good bad <<<"$(load_stop update)"
say "$good requests answered, $bad failed during the update"
[ "$good" -gt 0 ] && [ "$bad" = 0 ] || fail "requests failed during the update"
shoal 1 service ps web

step "A table is dropped, and the database goes back to the last minute before"
before_drop=$(date -u +%FT%T.%NZ)
shoal 1 exec db.1 sqlite3 /data/rows.db 'drop table t'
shoal 1 volume rewind --yes --to "$before_drop" data
expect_within 60 read_rows
point=$(date +%s%3N -d "$(shoal 1 volume status --format json data | jq -r .Mirror.Points.Rewind.Target)")
due=$(awk -v point="$point" '$2 < point { print $1 }' "$WORK/acknowledged" | sort)
[ -n "$due" ] && [ -z "$(comm -23 <(echo "$due") <(sort "$WORK/rows"))" ] ||
    fail "rows from before the point are missing; the table has: $(xargs <"$WORK/rows")"
say "all $(wc -l <<<"$due") rows from before that point are back"

step "Done in $((SECONDS - began)) s"
if [ -n "${KEEP:-}" ]; then
    say "The cluster keeps running. Try:"
    say "  $SHOAL --socket $WORK/1/run/shoal.sock node ls"
    say "  DOCKER_HOST=unix://$WORK/1/run/shoal.sock docker service ls"
    say "  ip netns exec $CLUSTER-client curl http://$(address 2):8080/"
    say "Remove it with:  ./dev demo --end"
fi
