# shellcheck shell=bash
# Large clusters: three managers, and workers that all join at once. Source it after lib_cluster.sh.

scale_up() { # COUNT: the managers are a cluster, the workers' daemons run
    local limit
    limit=$(cat /proc/sys/net/ipv4/neigh/default/gc_thresh3) # for all namespaces together
    [ "$limit" -ge $(($1 * $1)) ] || skip "$1 hosts on one machine need sysctl net.ipv4.neigh.default.gc_thresh3=$(($1 * $1))"
    cluster_up "$1"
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

scale_deploy() {
    expect_exit 0 shoal 1 network create --driver overlay --subnet 10.200.0.0/16 wide
    expect_exit 0 shoal 1 service create -d --name everywhere --mode global --network wide small:1 busybox sleep 1d
    within 180 counts_all '/tasks?filters=%7B%22desired-state%22%3A%5B%22running%22%5D%7D' '"State":"running"' ||
        fail "the service does not run everywhere: $(shoal 1 service why everywhere | head)"
}
