#!/usr/bin/env bash
# ./dev bench requests [PART]..: requests that planned changes lose, on
# three managers in network namespaces of this machine. ROUNDS (12): updates of each kind. FROM: the program
# of an earlier version, which the cluster runs until the part "upgrade". EQUAL=1: a daemon has no more weight
# in the scheduler than the containers. IMAGE: an archive of `docker save` for the part "gap", whose image has
# `sleep`; by default one is made. GAPS (3): its rounds.
#
# nginx in six replicas; clients through the published port of every node, and through the virtual IP from a
# container of every node, each with a connection per request ("new") and with open ones ("kept").
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh

need jq nginx
ROUNDS=${ROUNDS:-12}
PARTS="upgrade idle updates ports checked scale drain restart leader rotation thirty gap power"
chosen=${*:-$PARTS}
CURRENT=$SHOAL SHOAL=${FROM:-$SHOAL}
LOAD=$SHOAL_BUILD/bench_requests_load
PORT_RANGE=/proc/sys/net/ipv4/ip_local_port_range
LOST=0 REQUESTS=0
declare -a NODES LOADS
declare -A IDLE_P99

web_config() { # the answer names the container
    mkdir -p "$WORK/root/etc" "$WORK/root/var/log/nginx" "$WORK/root/var/lib/nginx"
    echo 'root:x:0:' >"$WORK/root/etc/group"
    cat >"$WORK/root/etc/nginx.conf" <<'END'
daemon off; user root; worker_processes 1; pid /tmp/nginx.pid; error_log stderr;
events { worker_connections 1024; }
http { access_log off; server { listen 80; location / { return 200 "$hostname\n"; } } }
END
}

# The client's container of a host: its namespace is where the load through the virtual IP runs.
client_pid() {
    api 1 GET '/tasks?filters=%7B%22service%22%3A%5B%22client%22%5D%7D' 2>/dev/null |
        jq -er --arg node "${NODES[$1]}" \
            '[.[] | select(.NodeID == $node and .Status.State == "running").Status.ContainerStatus.PID][0] // empty'
}

load() { # NAME COMMAND..: until load_end
    local name=$1
    shift
    "$@" >"$WORK/load/$name" 2>"$WORK/load/$name.lost" &
    LOADS+=("$!")
}

load_begin() { # [HOST]: without clients on that host
    local mode i pid
    LOADS=()
    rm -rf "$WORK/load" && mkdir "$WORK/load"
    for mode in new kept; do
        load "port.$mode" ip netns exec "$CLUSTER-client" "$LOAD" $mode 3 10.99.0.{1,2,3}:8080
        for i in 1 2 3; do
            [ "$i" != "${1:-}" ] || continue
            within 30 client_pid "$i" || fail "host $i has no client"
            pid=$(client_pid "$i")
            load "vip.$mode.$i" nsenter -t "$pid" -n "$LOAD" $mode 1 "$VIP:80"
        done
    done
}

load_end() { # WHAT: a row for each way to the service
    local kind figures n lost p99
    kill "${LOADS[@]}"
    wait "${LOADS[@]}" || true
    for kind in port.new port.kept vip.new vip.kept; do
        figures=$(cat "$WORK/load/$kind"* | awk 'NF == 6 { n += $1; lost += $2; again += $3
            if ($4 > p50) p50 = $4; if ($5 > p99) p99 = $5; if ($6 > max) max = $6 }
            END { printf "%8d %6d %6d %8.2f %8.2f %8.1f", n, lost, again, p50, p99, max }')
        read -r n lost _ _ p99 _ <<<"$figures"
        [ "$1" != "nothing changes" ] || IDLE_P99[$kind]=$p99
        printf '%-44s %-10s %s %8s\n' "$1" "$kind" "$figures" \
            "$(awk -v p99="$p99" -v idle="${IDLE_P99[$kind]:-0}" 'BEGIN { if (idle) printf "%.1f", p99 / idle }')"
        REQUESTS=$((REQUESTS + n)) LOST=$((LOST + lost))
    done
    [ -z "${LOG:-}" ] || grep -H . "$WORK"/load/*.lost | sed "s|^$WORK/load/|$1: |" >>"$LOG" || true
}

has_replicas() { running 1 web "$1"; }
settled() { # COUNT
    within 60 has_replicas "$1" || { shoal 1 service why web; shoal 1 service logs web | tail; fail "not $1 replicas"; }
}

bench_idle() {
    load_begin
    sleep 10
    load_end "nothing changes"
}

updates_of() { # WHAT OPTION..
    local what=$1 i started
    shift
    shoal 1 service update --env-add KIND="$what" "$@" web >/dev/null
    load_begin
    started=$(milliseconds)
    for i in $(seq "$ROUNDS"); do
        shoal 1 service update --env-add ROUND="$what $i" web >/dev/null || fail "update"
    done
    load_end "$ROUNDS updates, $what"
    printf '%-44s %s ms each\n' "" $((($(milliseconds) - started) / ROUNDS))
}

bench_updates() {
    local order
    for order in stop-first start-first; do
        updates_of "$order" --update-order $order --no-healthcheck
    done
}

# The clients have few ports, so they use those of closed connections again while old backends are forgotten.
bench_ports() {
    local usual
    usual=$(nsenter -t "$(client_pid 1)" -n cat $PORT_RANGE)
    set_client_ports "40000 41000"
    updates_of "few client ports" --update-order stop-first --no-healthcheck
    set_client_ports "$usual"
}
set_client_ports() { # RANGE
    local i
    for i in 1 2 3; do nsenter -t "$(client_pid "$i")" -n tee $PORT_RANGE <<<"$1" >/dev/null; done
}

bench_checked() {
    local order
    for order in stop-first start-first; do
        updates_of "$order, health check" --update-order $order \
            --health-cmd 'wget -q -O /dev/null http://127.0.0.1/' --health-interval 1s --health-start-interval 1s
    done
}

bench_scale() {
    local count
    load_begin
    for count in 12 3 6; do
        shoal 1 service scale web=$count >/dev/null
        settled $count
    done
    load_end "scaled 6, 12, 3, 6"
}

bench_drain() {
    local i
    for i in 1 2 3; do
        load_begin "$i"
        shoal 1 node update --availability drain "h$i" >/dev/null
        within 60 running_off 1 web 6 "$i" || fail "tasks stay on host $i"
        within 30 empty_of_web "$i" || fail "containers stay on host $i"
        shoal 1 node update --availability active "h$i" >/dev/null
        within 30 client_pid "$i" || fail "host $i does not get its client back"
        load_end "host $i drained and active again"
    done
}
empty_of_web() { runs_no_command "$1" "nginx"; }

manager_restart() { # HOST SIGNAL
    daemon_restart "$@"
    within 30 node_is "$1" "$1" 'ready' || fail "host $1 is not ready"
    within 30 leader "$1" || fail "no leader"
}

restart_each() { # WHAT
    local i
    for i in 1 2 3; do
        load_begin
        manager_restart "$i" TERM
        settled 6
        load_end "daemon $i $1"
    done
}

bench_restart() { restart_each restarted; }

bench_upgrade() {
    [ "$SHOAL" != "$CURRENT" ] || { say "no upgrade: FROM names no other program" && return; }
    SHOAL=$CURRENT
    restart_each upgraded
}

bench_leader() {
    local lead
    lead=$(leader 1)
    load_begin
    manager_restart "$lead" KILL
    settled 6
    load_end "leader's daemon killed, started again"
}

# The gossip key changes when a node is removed.
bench_rotation() {
    local i
    load_begin
    shoal 1 ca --rotate >/dev/null || fail "the root CA key does not change"
    shoal 4 join --token "$(shoal 1 token worker -q)" --advertise-addr "$(address 4)" "$(address 1):2377" >/dev/null
    expect_ready 1 4
    shoal 4 leave >/dev/null
    within 30 shoal 1 node rm h4 || fail "host 4 cannot be removed"
    for i in 1 2 3; do
        within 30 grep -q 'gossip.* key 2 .*only' "$WORK/$i/log" || fail "host $i does not change its gossip key"
    done
    load_end "certificates and gossip key rotated"
}

# Without load. Its own end, so that programs of all versions are measured alike.
bench_thirty() {
    local started
    shoal 1 service create -d --name thirty --replicas 30 --network back -p 8081:80 --stop-signal SIGQUIT \
        --update-monitor 100ms web:1 nginx -c /etc/nginx.conf >/dev/null
    within 60 running 1 thirty 30 || fail "30 replicas do not start"
    started=$(milliseconds)
    shoal 1 service update -d --env-add ROUND=1 thirty >/dev/null
    within 180 is_updated thirty || fail "the update of 30 replicas does not end"
    printf '%-44s %s ms\n' "30 replicas updated, one at a time" $(($(milliseconds) - started))
    shoal 1 service rm thirty >/dev/null
}
is_updated() { api 1 GET "/services/$1" | grep -q '"State":"completed"'; }

# Without load. One replica on host 2 is updated stop-first to a real image that only host 1 has, and then
# again without a new image. The times are those that host 2 has recorded for the two containers.
bench_gap() {
    local image id round
    [ -n "${IMAGE:-}" ] || ../images/make_image.sh "$WORK/real.tar"
    image=$(shoal 1 image load <"${IMAGE:-$WORK/real.tar}" | sed -n 's/^Loaded image: //p' | head -n 1)
    id=$(shoal 1 image inspect "$image" | jq -r .Id)
    for round in $(seq "${GAPS:-3}"); do
        shoal 1 service create --name one --constraint node.hostname==h2 --network back --stop-signal KILL \
            --update-monitor 100ms --entrypoint sleep web:1 1d >/dev/null
        gap_of "one replica, new image" --image "$image"
        gap_of "one replica, same image" --env-add ROUND="$round"
        shoal 1 service rm one >/dev/null
        within 60 shoal 2 image rm "$id" || fail "host 2 keeps the image"
    done
}

gap_of() { # WHAT OPTION..
    local old started ended
    old=$(container_of one) started=$(milliseconds)
    shoal 1 service update "${@:2}" one >/dev/null || fail "update"
    ended=$(time_of "$(container_of one)" StartedAt)
    printf '%-44s gap %d ms; runs %d ms after the command\n' "$1" $((ended - $(time_of "$old" FinishedAt))) $((ended - started))
}
container_of() { # SERVICE
    api 1 GET "/tasks?filters=%7B%22service%22%3A%5B%22$1%22%5D%7D" 2>/dev/null |
        jq -er '.[] | select(.Status.State == "running").Status.ContainerStatus.ContainerID'
}
time_of() { date -d "$(api 2 GET "/containers/$1/json" 2>/dev/null | jq -er ".State.$2")" +%s%3N; } # CONTAINER MEMBER

# Not a planned change: it does not count in the total, and comes last.
bench_power() {
    local i off kind
    shoal 1 service update --force web >/dev/null # spreads the tasks again
    runs_command 3 nginx || fail "host 3 has no task"
    LOADS=()
    load power.port ip netns exec "$CLUSTER-client" "$LOAD" quick 2 10.99.0.{1,2}:8080
    for i in 1 2; do load "power.vip.$i" nsenter -t "$(client_pid "$i")" -n "$LOAD" quick 4 "$VIP:80"; done
    off=$EPOCHREALTIME
    host_kill 3
    within 60 running_off 1 web 6 3 || fail "the tasks of host 3 are not replaced"
    kill "${LOADS[@]}"
    wait "${LOADS[@]}" || true
    for kind in port:2 vip:8; do # and the number of clients
        cat "$WORK/load/power.${kind%:*}"*.lost | awk -v kind="${kind%:*}.new" -v clients="${kind#*:}" '
            { ms += $(NF - 1) }
            END { printf "%-44s %-10s %d failed, for %.2f s per client\n", "host 3 loses power", kind, NR, ms / 1000 / clients }'
    done
    [ -z "${LOG:-}" ] || sed "s/^/power off at $off: /" "$WORK"/load/power.*.lost >>"$LOG"
}

mkdir "$WORK/load"
cluster_up 4
HOSTS=3 cluster_join
web_config
make_image nginx
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
for i in 1 2 3; do NODES[i]=$(shoal 1 node inspect "h$i" | jq -r '.[0].ID'); done
shoal 1 network create back >/dev/null
shoal 1 service create -d --name client --mode global --network back --stop-grace-period 0s web:1 sleep 1d >/dev/null
shoal 1 service create -d --name web --replicas 6 --network back -p 8080:80 --stop-signal SIGQUIT \
    --update-monitor 100ms web:1 nginx -c /etc/nginx.conf >/dev/null
settled 6
network=$(shoal 1 network inspect back | jq -r '.[0].Id // .[0].ID')
VIP=$(shoal 1 service inspect web | jq -r --arg n "$network" '.[0].Endpoint.VirtualIPs[] | select(.NetworkID == $n) | .Addr | split("/")[0]')
printf '%-44s %-10s %8s %6s %6s %8s %8s %8s %8s\n' "" "clients" requests lost resent "p50 ms" "p99 ms" "max ms" "p99/idle"
for part in $chosen; do
    [[ " $PARTS " == *" $part "* ]] || fail "unknown part '$part'; there are: $PARTS"
    [ -z "${EQUAL:-}" ] || for i in 1 2 3; do echo 0 >"/proc/$(cat "$WORK/$i/pid")/autogroup"; done
    "bench_$part"
done
say "$LOST of $REQUESTS requests lost"
