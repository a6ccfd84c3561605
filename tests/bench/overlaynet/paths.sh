# For run.sh --paths: what relays and the choice of routes cost. All hosts are on one bridge.
#   direct          a to b
#   relayed         c to d, which are cut off from each other, through r
#   nebula-relayed  the same hosts with Debian's nebula; from host to host, as in peers.sh
# First, the direct pair is idle for IDLE_SECS (120). That counts the overlay only, not a whole daemon.
# shellcheck shell=bash

# run.sh finds the ends of every system at hosts a and b.
ends_are() { # SYSTEM NAMESPACE NAMESPACE
    echo "$2" >"$LAB_DIR/a/sandbox.$1"
    echo "$3" >"$LAB_DIR/b/sandbox.$1"
}

group_up() { # SYSTEM CLIENT SERVER [RELAY]
    local HOSTS="${*:2}"
    for h in $HOSTS; do
        # shellcheck disable=SC2086
        node_start "$h" ${THREADS:-threads=2}
        say "$h" net back 4096 10.0.9.0/24 - >/dev/null
    done
    all_know
    sandbox "$2" client back 10.0.9.1 -
    sandbox "$3" server back 10.0.9.2 -
    ends_are "$1" "$(cat "$LAB_DIR/$2/sandbox.client")" "$(cat "$LAB_DIR/$3/sandbox.server")"
    wait_for "an answer in the system $1" pings a "$1" 10.0.9.2
}

relayed_nebula_up() {
    local relay=10.202.0.3 number=0 role
    PEER_DIR=$OUT/peers
    mkdir "$PEER_DIR"
    if [ -x /usr/bin/nebula ]; then ln -s /usr "$PEER_DIR/usr"; else PEER_PACKAGES=nebula unpack_peers; fi
    (cd "$PEER_DIR" && peer_tool usr/bin/nebula-cert ca -name bench >/dev/null)
    for h in c d r; do
        number=$((number + 1))
        role="static_host_map: {\"$relay\": [\"$(host_ip r):4242\"]}
lighthouse: {hosts: [\"$relay\"], interval: 1}
relay: {relays: [\"$relay\"]}"
        [ $h != r ] || role="lighthouse: {am_lighthouse: true}
relay: {am_relay: true}"
        NEBULA_MTU=1408 nebula_start $h 10.202.0.$number "$role" # a relay adds 32 bytes
    done
    ends_are nebula-relayed "/run/netns/${LAB}c" "/run/netns/${LAB}d"
    for h in c d; do wait_for "nebula's relay from $h" on_host $h ping -q -c 1 -W 1 $relay; done
    wait_for "an answer through nebula's relay" pings a nebula-relayed "$(peer_address nebula)"
}

idle_counts() { # HOST..: nanoseconds on a processor, packets and bytes sent
    for h in "$@"; do
        awk '{ print $1, 0, 0 }' /proc/"$(cat "$LAB_DIR/$h/pid")"/task/*/schedstat
        ip -n "$LAB$h" -s -j link show w0 | jq -r '.[0].stats64.tx | "0 \(.packets) \(.bytes)"'
    done | awk '{ t += $1; p += $2; b += $3 } END { printf "%.0f %.0f %.0f\n", t, p, b }'
}
own_kb() { awk '/^RssAnon:/ { print $2 }' /proc/"$(cat "$LAB_DIR/$1/pid")"/status; } # HOST
idle_row() { # SYSTEM COUNTS_BEFORE COUNTS_AFTER KILOBYTES
    echo "$2 $3" | awk -v name="$1" -v n=$((2 * IDLE_SECS)) -v kb="$4" \
        '{ printf "| %s | %.1f | %.2f | %.0f | %d |\n", name, ($4 - $1) / 1000 / n, ($5 - $2) / n, ($6 - $3) / n, kb }'
}
measure_idle() {
    local ours
    IDLE_SECS=${IDLE_SECS:-120}
    sleep $((IDLE_SECS / 6)) # the searches for the MTU end, and the pairs count as idle
    ours=$(idle_counts a b)
    sleep "$IDLE_SECS"
    echo "| idle node with one peer, $IDLE_SECS s | CPU us/s | packets/s | bytes/s | anonymous memory, kB |"
    echo "|---|---|---|---|---|"
    idle_row direct "$ours" "$(idle_counts a b)" "$(own_kb a)"
    echo
}

paths_up() {
    lab_up a b c d r
    for h in $HOSTS wire; do
        on_host "$h" sh -c 'for k in iptables ip6tables arptables; do
            f=/proc/sys/net/bridge/bridge-nf-call-$k; [ -w $f ] && echo 0 >$f; done; true'
    done
    for h in c d; do on_host wire bridge link set dev $h isolated on; done
    group_up direct a b
    measure_idle
    group_up relayed c d r
    relayed_nebula_up
    for s in $SYSTEMS; do serve "$s"; done
}

check_relayed() { counter_is_at_least r relayed_bytes "$(counter d rx_bytes)" || fail "traffic has bypassed the relay"; }
