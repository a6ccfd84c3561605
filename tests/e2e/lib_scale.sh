# shellcheck shell=bash
# Large clusters: three managers, and workers that all join at once. Source it after lib_cluster.sh.

# Each host knows the MAC addresses of the others. A switch floods requests for them in hardware; on
# one machine they would cost processor time with the cube of the number of hosts.
introduce_hosts() {
    local i mac
    for i in $(seq "$HOSTS"); do
        read -r _ _ mac _ < <(ip -n "$CLUSTER-$i" -br link show eth0)
        echo "neigh replace $(address "$i") lladdr $mac dev eth0"
    done >"$WORK/neighbours"
    for i in $(seq "$HOSTS"); do ip -n "$CLUSTER-$i" -batch "$WORK/neighbours"; done
}

scale_up() { # COUNT: the managers are a cluster, the workers' daemons run
    cluster_up "$1"
    introduce_hosts
    ip -n "$CLUSTER-client" addr flush dev eth0 # it has the address of host 100
    HOSTS=3 cluster_join
    mkdir -p "$WORK/root/bin"
    cp "$(command -v busybox)" "$WORK/root/bin/"
    tar -C "$WORK/root" -cf "$WORK/image.tar" .
    expect_exit 0 shoal 1 image import "$WORK/image.tar" small:1
}

# Asks seldom: what waits runs on the same cores as the cluster.
counts_all() { # PATH PATTERN: the answer has the pattern once for each host
    [ "$(api 1 GET "$1" | grep -o "$2" | wc -l)" = "$HOSTS" ] || { sleep 0.5 && false; }
}

scale_join() {
    local i token joins=()
    token=$(shoal 1 token worker -q)
    for i in $(seq 4 "$HOSTS"); do
        shoal "$i" join --token "$token" --advertise-addr "$(address "$i")" "$(address 1):2377" >"$WORK/$i/join" 2>&1 &
        joins[i]=$!
    done
    for i in "${!joins[@]}"; do
        wait "${joins[i]}" || fail "host $i did not join: $(cat "$WORK/$i/join")"
    done
    within 180 counts_all /nodes '"State":"ready"' || fail "not all nodes are ready"
}

scale_deploy_on_wide() { # NAME: a global service
    expect_exit 0 shoal 1 service create -d --name "$1" --mode global --network wide small:1 busybox sleep 1d
    within 180 counts_all "/tasks?filters=%7B%22service%22%3A%5B%22$1%22%5D%2C%22desired-state%22%3A%5B%22running%22%5D%7D" \
        '"State":"running"' || fail "the service does not run everywhere: $(shoal 1 service why "$1" | head)"
}

scale_deploy() {
    expect_exit 0 shoal 1 network create --driver overlay --subnet 10.200.0.0/16 wide
    scale_deploy_on_wide everywhere
}
