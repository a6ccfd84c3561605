#!/usr/bin/env bash
# Compose is the referee: one project runs under a real dockerd and as a stack with the key, and its containers see the same.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_cluster.sh
. ../e2e/lib_docker.sh
. ./lib_clients.sh
need iptables runc jq
need_compose
. ../e2e/lib_overlay_firewalls.sh
packages_fetch docker.io containerd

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
    --host unix:///run/docker.sock --storage-driver vfs --cgroup-parent "/$GROUP/docker"
daemon_start 1
HOSTS=1 cluster_join 1
on_h2() { on_machine 2 env -u DOCKER_HOST -C "$WORK/shop" HOME="$WORK" DOCKER_API_VERSION=1.41 "$@" </dev/null; }

mkdir -p "$WORK/shop/"{conf,data}
cd "$WORK/shop"
echo setting >conf/app.conf
echo single >motd
echo word >password
: >empty
chmod -R a+rX .
chmod 444 password empty # Compose binds these files, so they keep their modes
echo 'FROM_DOTENV=dot' >.env
cat >app.env <<'END'
QUOTED="two words" # a comment
export LITERAL='$not a variable'
JOINED=${FROM_DOTENV}-${OWN}
LINES="a\tb"
TEMPLATE={{range .}}{{.Name}}{{end}}
END
cat >base.yaml <<'YAML'
services:
  server: {image: "app:1", stop_signal: KILL, environment: {INHERITED: "yes"}, deploy: {update_config: {monitor: 100ms}}}
YAML
cat >compose.override.yml <<'YAML'
services:
  web: {environment: {OVERRIDDEN: later}}
YAML
cat >compose.yaml <<'YAML'
x-shoal: {survive: true}
x-server: &server {extends: {file: base.yaml, service: server}}
services:
  migrate:
    <<: *server
    command: sh -c 'echo migrate >>/shared/order'
    volumes: ["shared:/shared"]
  once: {<<: *server, entrypoint: [], command: [echo, done]}
  db:
    <<: *server
    container_name: shop-sql
    restart: unless-stopped
    command: sh -c 'busybox grep -q db /shared/order || echo db >>/shared/order; echo db >/tmp/name; exec httpd -f -h /tmp'
    healthcheck: {test: "wget -O /dev/null http://db/name && wget -O /dev/null http://shop-sql/name", interval: 500ms, timeout: 30s, retries: 300}
    depends_on: {migrate: {condition: service_completed_successfully}}
    volumes: ["shared:/shared", /anonymous]
    networks: {default: {aliases: [store]}, back: {}}
  web:
    <<: *server
    entrypoint: [sh, -c]
    command: ["busybox grep -q web /shared/order || echo web >>/shared/order; echo web >/tmp/name; exec httpd -f -h /tmp"]
    depends_on: {db: {condition: service_healthy}}
    links: ["db:linked"]
    env_file: app.env
    environment: {OWN: own, OVERRIDDEN: early, EMPTY: "", UNSET: null, NUMBER: 15}
    volumes: ["shared:/shared", "./conf:/conf:ro", "./motd:/motd:ro", "./data:/data"]
    secrets: [password, empty]
    configs: [{source: page, target: /page}]
    ports: ["8080:80"]
    expose: [80]
    labels: {tier: front}
    logging: {driver: json-file}
  strict:
    <<: *server
    command: [sleep, 1d]
    hostname: fixed
    user: "1000:1001"
    group_add: ["2000"]
    working_dir: /etc
    read_only: true
    tmpfs: ["/scratch:size=2m,mode=1777"]
    shm_size: 8m
    cap_drop: [ALL]
    cap_add: [NET_BIND_SERVICE]
    security_opt: ["no-new-privileges:true"]
    ulimits: {nofile: {soft: 500, hard: 600}}
    sysctls: {net.core.somaxconn: 77}
    oom_score_adj: 500
    mem_limit: 64m
    pids_limit: 99
    cpus: 0.5
    extra_hosts: ["mail:192.0.2.7"]
    dns_search: [shop.test]
    dns_opt: ["attempts:3"]
    networks: [back]
  reader: {<<: *server, command: [sleep, 1d], volumes_from: [db]}
  helper: {<<: *server, command: [sleep, 1d], network_mode: "service:web"}
  idle: {<<: *server, command: [sleep, 1d], profiles: [never]}
networks: {back: {}}
volumes: {shared: {}}
secrets: {password: {file: password}, empty: {file: empty}}
configs: {page: {content: "inline ${FROM_DOTENV}"}}
YAML

# It runs in each container.
cat >"$WORK/probe" <<'SH'
b=busybox
echo "process: $($b tr '\0' ' ' </proc/1/cmdline), in $($b readlink /proc/1/cwd)"
$b tr '\0' '\n' </proc/1/environ | $b grep -Ev '^(HOSTNAME|HOME|SHLVL|PWD|_)=' | $b sort
$b grep -E '^(Uid|Gid|CapBnd|NoNewPrivs)' /proc/1/status
echo groups: $($b id -G | $b tr ' ' '\n' | $b sort -u)
for path in /declared /anonymous /shared /data /conf /motd /page /run/secrets/password /run/secrets/empty /scratch /; do
    [ -e $path ] || continue
    state=read-only
    if [ -d $path ]; then (: >$path/.probe) 2>/dev/null && state=writable && $b rm $path/.probe; fi
    echo "$path: $($b stat -c '%u:%g %a' $path), $state"
done
for file in /declared/* /anonymous/* /shared/* /data/* /conf/* /motd /page /run/secrets/*; do
    [ ! -f $file ] || echo $file: $(cat $file)
done
if [ $(hostname) = fixed ]; then
    $b grep 'open files' /proc/1/limits
    cat /proc/1/oom_score_adj /proc/sys/net/core/somaxconn
    cd /sys/fs/cgroup
    if [ -e memory.max ]; then cat memory.max pids.max cpu.max; else cat memory/memory.limit_in_bytes pids/pids.max cpu/cpu.cfs_quota_us; fi
    $b df -k /dev/shm /scratch | $b awk '{print $2, $6}'
    $b grep -Eo 'shop.test|attempts:3' /etc/resolv.conf
    $b awk '/mail/ {print $1, $2}' /etc/hosts
fi
SH
CONTAINERS=(db web strict reader helper)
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
expect_exit 0 shoal 1 stack deploy
expect_match 'compose.override.yml is read too'
expect_match 'other values .*: QUOTED, LITERAL, JOINED, LINES$'
expect_absent 'two words' echo "$OUT$ERR"
expect_prints 'no changes' shoal 1 stack diff
expect_exit 0 on_h2 "$COMPOSE" up -d --pull never

say "-- the same names lead to the same services"
for name in db shop-sql store linked; do expect_reaches web $name db; done
for name in web shop-web-1; do expect_reaches db $name web; done
expect_reaches strict db db
expect_reaches helper 127.0.0.1 web
for i in 1 2; do expect_match_within 60 web host client curl -sf -m 5 "http://$(address $i):8080/name"; done

say "-- processes, variables, users, limits, files, and the order of start"
for service in "${CONTAINERS[@]}"; do expect_same "$service" "$(cat "$WORK/probe")"; done

say "-- what is left after a restart"
for run in in_docker in_shoal; do
    expect_exit 0 $run db 'echo kept | busybox tee /declared/file /anonymous/file; hostname >/declared/.name'
    expect_exit 0 $run web 'echo kept | busybox tee /declared/file /data/file; hostname >/declared/.name'
done
expect_exit 0 on_h2 "$COMPOSE" restart --no-deps db web
expect_exit 0 on_h2 "$COMPOSE" restart --no-deps helper
for service in db web; do expect_exit 0 shoal 1 service update --force "shop_$service"; done
expect_reaches web db db
expect_reaches db web web
for service in db web; do expect_same $service '[ "$(hostname)" = "$(cat /declared/.name)" ] && echo the same name'; done
for service in db web reader; do expect_same $service "$(cat "$WORK/probe")"; done
expect_prints 1 on_h2 sh -c "'$COMPOSE' logs once | grep -c done"
expect_prints 1 sh -c "'$SHOAL' --socket '$WORK/1/run/shoal.sock' service logs shop_once | grep -c done"

say "-- each key that Compose accepts and Shoal ignores is named at the deploy, and in the manual"
cat >"$WORK/ignored.yaml" <<'YAML'
x-shoal: {survive: true}
services:
  all:
    image: app:1
    annotations: {a: b}
    blkio_config: {weight: 300}
    cgroup: private
    cgroup_parent: a
    cpu_count: 1
    cpu_percent: 50
    cpu_period: 1000
    cpu_quota: 1000
    cpu_rt_period: 1000
    cpu_rt_runtime: 1000
    cpu_shares: 2
    cpuset: "0"
    credential_spec: {file: a}
    develop: {watch: []}
    device_cgroup_rules: ["c 1:3 mr"]
    domainname: shop.test
    external_links: [other]
    gpus: all
    ipc: private
    mac_address: "02:00:00:00:00:01"
    mem_swappiness: 1
    memswap_limit: 1g
    oom_kill_disable: true
    pid: host
    platform: linux/amd64
    post_start: [{command: a}]
    pre_stop: [{command: a}]
    pull_policy: never
    runtime: runc
    storage_opt: {size: 1G}
    use_api_socket: true
    userns_mode: host
    uts: host
YAML
expect_exit 0 on_h2 "$COMPOSE" -f "$WORK/ignored.yaml" config -q
expect_exit 0 shoal 1 stack diff -c "$WORK/ignored.yaml" other
for key in $(sed -n '5,$s/^ *\([a-z_]*\):.*/\1/p' "$WORK/ignored.yaml"); do
    expect_match ": $key: ignored"
    grep -q "\`$key\`" "$SHOAL_SOURCE/docs/reference/compose.md" || fail "the manual lacks $key"
done
say "Compose and Shoal agree"
