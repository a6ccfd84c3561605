#!/usr/bin/env bash
# Compose is the referee: one project runs under a real dockerd and as a stack with the key, and its containers see the same.
# The files in compose_referee/ have each key of the Compose Specification; tests/manual/compose_keys.py checks that.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_cluster.sh
. ../e2e/lib_docker.sh
. ./lib_clients.sh
need iptables runc jq setpriv
need_compose
. ../e2e/lib_overlay_firewalls.sh
packages_fetch docker.io containerd

FILES=$PWD/compose_referee
HOSTS=2 COMPOSE=$(type -P docker-compose) # Shoal is on host 1, and Docker on host 2
echo "$GUARD $CLUSTER $HOSTS" >"$WORK/owner"
switch_up
wire client 10.99.0.100
make_small_image
for i in 1 2; do
    wire $i "$(address $i)"
    ip -n "$CLUSTER-$i" route del default # no registry is asked
    host_start $i
done
packages_install 2 docker.io containerd
service_start 2 dockerd dockerd --data-root "$WORK/2/docker" --exec-root /run/docker --pidfile /run/docker.pid \
    --host unix:///run/docker.sock --storage-driver vfs --cgroup-parent "/$GROUP/docker" \
    --add-runtime "limited=$FILES/limited_runc" --default-runtime limited
daemon_start 1 --allow-privileged
HOSTS=1 cluster_join 1
on_h2() { on_machine 2 env -u DOCKER_HOST -C "$WORK/shop" HOME="$WORK" DOCKER_API_VERSION=1.41 DOCKER_BUILDKIT=0 "$@" </dev/null; }

cp -r "$FILES/shop" "$WORK"
cd "$WORK/shop"
mkdir conf data
ln -s data link
echo setting >conf/app.conf
echo single >motd
echo word >password
: >empty
chmod -R a+rX .
chmod 444 password empty motd # Compose binds these files, so they keep their modes
printf 'FROM_DOTENV=dot\nARCH=%s\n' "$(dpkg --print-architecture)" >.env

CONTAINERS=(db web strict reader helper terminal mighty pair built part)
in_docker() { on_h2 "$COMPOSE" exec -T "$1" sh -c "$2"; } # SERVICE COMMAND
in_shoal() {
    if [ "$1" = helper ]; then shoal 1 exec shop_web.1.helper sh -c "$2"; else shoal 1 exec "shop_$1.1" sh -c "$2"; fi </dev/null
}
expect_same() { # SERVICE COMMAND
    in_docker "$@" >"$WORK/docker.txt" || fail "under Docker, $1 fails: $(cat "$WORK/docker.txt")"
    in_shoal "$@" >"$WORK/shoal.txt" || fail "under Shoal, $1 fails: $(cat "$WORK/shoal.txt")"
    [ -s "$WORK/docker.txt" ] || fail "$1 has printed nothing"
    diff "$WORK/docker.txt" "$WORK/shoal.txt" >"$WORK/diff.txt" || fail "$1 sees other things under Docker (<) and Shoal (>): $(cat "$WORK/diff.txt")"
}
expect_reaches() { # SERVICE NAME ANSWER
    local run
    for run in in_docker in_shoal; do expect_match_within 60 "^$3\$" $run "$1" "wget -qO- http://$2/name"; done
}

say "-- both start the project"
expect_within 90 on_h2 /usr/bin/docker version
expect_exit 0 on_h2 /usr/bin/docker import -c 'VOLUME /declared' -c 'ENV PATH=/bin' "$WORK/image.tar" app:1
expect_exit 0 on_h2 /usr/bin/docker save -o "$WORK/app.tar" app:1
expect_exit 0 shoal 1 image load -i "$WORK/app.tar"
expect_exit 0 on_h2 /usr/bin/docker network create outside
expect_exit 0 on_h2 /usr/bin/docker volume create made-before
expect_exit 0 shoal 1 network create --driver overlay outside
expect_exit 0 shoal 1 volume create made-before
expect_exit 0 shoal 1 stack deploy
expect_match '^note: unlike under Compose, files outside volumes .* virtual IP'
expect_match 'compose.override.yml is read too'
expect_match 'different values .*: QUOTED, LITERAL, JOINED, LINES$'
expect_absent 'two words' echo "$OUT$ERR"
expect_success '^no changes' shoal 1 stack diff
expect_exit 0 on_h2 "$COMPOSE" up -d --pull never

say "-- the same names lead to the same services"
for name in db shop-sql store linked; do expect_reaches web $name db; done
for name in web shop-web-1; do expect_reaches db $name web; done
expect_reaches strict db db
expect_reaches helper 127.0.0.1 web
for i in 1 2; do expect_match_within 60 web host client curl -sf -m 5 "http://$(address $i):8080/name"; done
expect_reaches hidden pair pair
for i in 1 2; do expect_match_within 60 given host client curl -sf -m 5 "http://$(address $i):8081/name"; done
expect_same hidden 'busybox nslookup -type=a pair | busybox grep -c "^Address.* 10\.77\.5\."'
expect_same hidden 'busybox ls /sys/class/net; cat /sys/class/net/eth0/mtu'

say "-- processes, variables, users, limits, files, and the order of start"
for service in "${CONTAINERS[@]}"; do expect_same "$service" "$(cat "$FILES/probe")"; done
expect_same pair 'cd /sys/fs/cgroup; cat memory.max pids.max cpu.max 2>/dev/null || cat memory/memory.limit_in_bytes pids/pids.max cpu/cpu.cfs_quota_us'

say "-- labels"
labels() { # Shoal's list of containers leaves out the labels of their images
    jq -c --arg path "$path" '[.. | .Labels? // {} | to_entries[] | select(.key | startswith("test.")) |
        select(.key != "test.built" or $path == "images/json")] | unique'
}
for path in containers/json images/json networks volumes; do
    expected=$(on_h2 curl -sf --unix-socket /run/docker.sock "http://localhost/$path" | labels)
    [ "$expected" != '[]' ] || fail "Docker shows no label in $path"
    expect_prints "$expected" labels < <(api 1 GET "/$path")
done

say "-- what is left after a restart"
for run in in_docker in_shoal; do
    expect_exit 0 $run db 'echo kept | busybox tee /declared/file /anonymous/file; hostname >/declared/.name'
    expect_exit 0 $run web 'echo kept | busybox tee /declared/file /data/file; hostname >/declared/.name'
done
expect_exit 0 on_h2 "$COMPOSE" restart --no-deps db web terminal
expect_exit 0 on_h2 "$COMPOSE" restart --no-deps helper
for service in db web terminal; do expect_exit 0 shoal 1 service update --force "shop_$service"; done
expect_reaches web db db
expect_reaches db web web
for service in db web; do expect_same $service '[ "$(hostname)" = "$(cat /declared/.name)" ] && echo the same name'; done
expect_same db 'cat /shared/.signal'
for service in db web reader; do expect_same $service "$(cat "$FILES/probe")"; done
expect_prints 1 on_h2 sh -c "'$COMPOSE' logs once | grep -c done"
expect_prints 1 sh -c "'$SHOAL' --socket '$WORK/1/run/shoal.sock' service logs shop_once | grep -c done"

say "-- each other key that Compose accepts is named at the deploy"
for file in ignored refused refused_build uncompared; do expect_exit 0 on_h2 "$COMPOSE" -f "$FILES/$file.yaml" config -q; done
expect_exit 0 shoal 1 stack diff -c "$FILES/ignored.yaml" other
for key in $(sed -n 's/^ *\([A-Za-z0-9_]*\):.* # named$/\1/p' "$FILES/ignored.yaml"); do expect_match "ignored.yaml:[0-9]+: $key: "; done
for file in refused.yaml refused_build.yaml; do
    expect_exit 1 shoal 1 stack diff -c "$FILES/$file" other
    for line in $(sed -n '/# named$/=' "$FILES/$file"); do expect_match "$file:$line: "; done
done
expect_exit 0 shoal 1 stack diff -c "$FILES/uncompared.yaml" other
expect_absent uncompared.yaml echo "$ERR"

say "-- edits, writes and deploys"
. "$FILES/edits.sh"
say "Compose and Shoal agree"
