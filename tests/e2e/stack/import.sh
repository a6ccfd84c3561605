#!/usr/bin/env bash
# A project of a real dockerd and Compose moves in under a writing client, and loses nothing. So does a move that fails.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh
. ../flushes/lib_flushes.sh
needs_mirrors
need iptables runc docker-compose
. ../lib_overlay_firewalls.sh
packages_fetch docker.io containerd

HOSTS=3 TABLE_BYTES=$(numfmt --from=iec "${IMPORT_BYTES:-20M}") # with 1G, the script measures the pause
echo "$GUARD $CLUSTER $HOSTS" >"$WORK/owner"
switch_up
wire client 10.99.0.100
make_image
for i in 1 2 3; do
    wire $i "$(address $i)"
    disk "$WORK/$i/state" $((2 * 1024 ** 3 + 6 * TABLE_BYTES)) ext4 # small, so that the mirrors are small
    host_start $i
done
packages_install 1 docker.io containerd
service_start 1 dockerd dockerd --data-root "$WORK/1/docker" --exec-root /run/docker --pidfile /run/docker.pid \
    --host unix:///run/docker.sock --storage-driver vfs --cgroup-parent "/$GROUP/docker"
for i in 1 2 3; do daemon_start $i --disk-min-free 10m; done
cluster_join
on_h1() { on_machine 1 env -u DOCKER_HOST -C "$WORK/shop" HOME="$WORK" "$@"; }
import() { on_h1 "$SHOAL" --socket "$WORK/1/run/shoal.sock" stack import "$@"; }

# The shop takes an order with each request, and has it written by `db` and into an upload before it answers.
mkdir -p "$WORK/shop/"{cgi-bin,uploads}
cd "$WORK/shop"
cat >cgi-bin/order <<'SH'
#!/bin/sh
curl -sf "http://orders:5432/cgi-bin/store?$QUERY_STRING" >/dev/null && echo "$QUERY_STRING" >"/uploads/$QUERY_STRING" &&
    printf 'Content-Type: text/plain\n\n%s\n' "$(cat /motd)"
SH
cat >cgi-bin/store <<'SH'
#!/bin/sh
echo "$QUERY_STRING" >>/db/orders && row=$(busybox sed -n "/^$QUERY_STRING/=" /db/orders) &&
    echo "$QUERY_STRING" | busybox dd of=/db/table bs=20 seek=$((row - 1)) conv=notrunc 2>/dev/null &&
    echo "$QUERY_STRING" >>/index/orders && printf 'Content-Type: text/plain\n\n'
SH
chmod +x cgi-bin/*
echo thanks >motd
cat >compose.yaml <<'YAML'
x-server: &server {image: "web:1", stop_signal: KILL, restart: always}
services:
  web:
    <<: *server
    command: httpd -f -p 80 -h /www
    environment: {COLOUR: "${COLOUR:-blue}"}
    ports: ["8080:80"]
    volumes: ["./cgi-bin:/www/cgi-bin:ro", "./motd:/motd:ro", "./uploads:/uploads", "/etc/localtime:/etc/localtime:ro"]
    depends_on: [db]
  db:
    <<: *server
    container_name: orders
    command: httpd -f -p 5432 -h /www
    volumes: ["./cgi-bin:/www/cgi-bin:ro", "db:/db", /index]
  mailer: # it starts last, and fails in a task as long as the database says so
    <<: *server
    command: sh -c '[ ! -e /db/refuse -o ! -e /sys/class/net/egress0 ] && exec sleep 1d'
    healthcheck: {test: [CMD, sh, -c, "[ ! -e /db/refuse ]"], interval: 1h} # the move must not wait that long
    volumes: ["db:/db:ro"]
    depends_on: [web]
  slow: {image: "web:1", command: sleep 1d, stop_grace_period: 3s} # it ignores its stop signal
volumes: {db: {}}
YAML
expect_within 90 on_h1 docker version
expect_error 'runs no Compose project' import
on_h1 docker import "$WORK/image.tar" web:1 >/dev/null
expect_exit 0 on_h1 /usr/bin/docker-compose -f compose.yaml up -d
DB=$(on_h1 docker volume inspect -f '{{.Mountpoint}}' shop_db)
head -c "$TABLE_BYTES" /dev/urandom >"$DB/table"

order() { # every order that the shop has confirmed is in $WORK/confirmed
    local number
    number=$(date +%s%N)
    [ "$(host client curl -sf -m 2 "http://$(address 1):8080/cgi-bin/order?$number")" = thanks ] && echo "$number" >>"$WORK/confirmed"
}
expect_all_orders() { # COMMAND..: it prints orders
    sort "$WORK/confirmed" >"$WORK/wanted"
    expect_exit 0 "$@"
    expect_prints '' comm -23 "$WORK/wanted" <(sort <<<"$OUT")
}
expect_within 30 order

say "-- the plan, and projects that cannot move as they are"
expect_success '\+ volume shop_db \([0-9.]+ MB from Docker.s volume shop_db, on h1\)' import --dry-run --survive
for line in 'shop_uploads_dir .* from ./uploads' 'shop_db-index_volume .*anonymous' 'path ./cgi-bin is mounted read-only' '\+ service shop_web'; do expect_match "$line"; done
expect_absent 'warning.*(image|empty)' sh -c 'echo "$0"' "$ERR"
expect_absent shop shoal 1 volume ls
expect_exit 1 test -e compose.shoal.yaml
expect_error 'no Compose project blog on this machine; it runs these: shop' import blog
expect_error 'variable COLOUR has different values' on_h1 env COLOUR=red "$SHOAL" --socket "$WORK/1/run/shoal.sock" stack import
sed -i 's/^    depends_on: \[db\]/&\n    deploy: {labels: {shoal.https.hosts: "shop.test:80"}}/' compose.yaml
expect_error 'has no HTTPS proxy' import --dry-run
sed -i '/shoal.https.hosts/d' compose.yaml
cp compose.yaml "$WORK/as-it-runs.yaml"
sed -i '/COLOUR/d' compose.yaml
expect_error 'has the variable COLOUR' import --dry-run
cp "$WORK/as-it-runs.yaml" compose.yaml
mkdir "$WORK/disk" "$WORK/media"
on_h1 docker volume create --opt type=none --opt o=bind --opt "device=$WORK/disk" photos >/dev/null
echo '{services: {web: {image: "web:1", command: sleep 1d, stop_signal: KILL, volumes: ["photos:/photos"]}},
    volumes: {photos: {external: true}}}' >"$WORK/media/compose.yaml"
expect_exit 0 on_h1 /usr/bin/docker-compose -f "$WORK/media/compose.yaml" up -d
expect_error "Docker mounts volume photos from $WORK/disk" import media
expect_exit 0 on_h1 /usr/bin/docker-compose -f "$WORK/media/compose.yaml" down
expect_success './uploads is not sent to the cluster' shoal 1 stack diff

say "-- an import whose reader has gone, as after Ctrl-C over SSH, does not stop the project"
started_at() { date -d "$(on_h1 docker inspect -f '{{.State.StartedAt}}' orders)" +%s%N; }
before=$(started_at)
import --timeout 10s 2>"$WORK/interrupted" | sed -n '/copying its files/q'
expect_success 'shop has not moved' cat "$WORK/interrupted"
expect_prints "$before" started_at
expect_within 90 prints_no shop shoal 1 volume ls --cluster

say "-- a stack that does not become healthy goes back, after its containers have stopped"
touch "$DB/refuse"
load_start orders order
expect_error 'shop has not moved to Shoal; it runs under Docker' import --timeout 10s
expect_match 'starting the project again'
slow_died_at() { api 1 GET "/events?since=1&until=$(date +%s.%N)" | jq -es 'map(select(.Action == "die" and (.Actor.Attributes.name | startswith("shop_slow")))) | last.timeNano'; }
expect_within 30 slow_died_at
expect_exit 0 jq -en "$(slow_died_at) < $(started_at)"
expect_within 30 order
expect_all_orders cat "$DB/orders"
expect_all_orders ls uploads
expect_absent shop shoal 1 service ls
expect_absent shop shoal 1 volume ls
expect_exit 1 test -e compose.shoal.yaml

say "-- the move"
rm "$DB/refuse"
expect_within 90 prints_no shop shoal 1 volume ls --cluster
expect_success 'serves again after' watched import --survive
say "$OUT"
expect_saved shop compose.shoal.yaml
stopped=$(cat "$DB/orders" "$DB/table" | sha256sum)
expect_within 30 order
load_stop orders >/dev/null
expect_all_orders shoal 1 exec shop_db.1 cat /db/orders
expect_all_orders shoal 1 exec shop_db.1 cat /index/orders
expect_all_orders shoal 1 exec shop_web.1 busybox ls /uploads
# The table has the orders at its start, 20 bytes each. All that follows them is as in Docker's volume.
used=$((20 * $(shoal 1 exec shop_db.1 cat /db/orders | wc -l)))
orders_in_table() { shoal 1 exec shop_db.1 busybox head -c "$used" /db/table | LC_ALL=C grep -aoE '[0-9]{19}$'; }
expect_all_orders orders_in_table
expect_prints "$(tail -c +$((used + 100)) "$DB/table" | sha256sum)" shoal 1 exec shop_db.1 sh -c "busybox tail -c +$((used + 100)) /db/table | busybox sha256sum"
expect_prints "$stopped" sh -c "cat '$DB/orders' '$DB/table' | sha256sum"
expect_prints '' on_h1 docker ps -q
expect_prints unless-stopped on_h1 docker inspect -f '{{.HostConfig.RestartPolicy.Name}}' orders

say "-- the unchanged files describe the stack, and it survives its first machine"
mkdir -p "$WORK/laptop/shop"
cp -r cgi-bin motd compose*.yaml "$WORK/laptop/shop"
cd "$WORK/laptop/shop"
expect_success 'no changes' shoal 2 stack diff
db_name=$(on_h1 docker inspect -f '{{.Config.Hostname}}' orders)
expect_exit 0 api 2 GET /stacks/shop
expect_json '(.RollbackTo // 0) == 0'
expect_exit 0 shoal 1 update --way-in dns
expect_within 60 survives 1 shop
service_stop 1 dockerd
host_kill 1
expect_match_within 90 thanks host client curl -sf -m 2 "http://$(address 2):8080/cgi-bin/order?last"
expect_all_orders shoal 2 exec shop_db.1 cat /db/orders
expect_prints "$db_name" shoal 2 exec shop_db.1 busybox hostname
