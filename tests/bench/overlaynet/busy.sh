# Round trips while containers keep all cores busy. Sourced by run.sh.
#
# The control groups are those of an installed node, as they decide who gets a core:
#   SLICE/a, SLICE/b   the nodes, with the weight of packaging/shoal.service; stands for system.slice
#   PARENT/NAME        each container: client, server, and a busy one for each core; stands for /shoal
# shellcheck shell=bash
CPU_TREE=/sys/fs/cgroup/cpu
[ -e $CPU_TREE/cpu.shares ] || CPU_TREE=/sys/fs/cgroup
SLICE=$CPU_TREE/$LAB-system PARENT=$CPU_TREE/$LAB-shoal

join_group() { # GROUP PID
    mkdir -p "$1"
    echo "$2" >"$1/cgroup.procs"
}
groups_up() {
    weight=$(sed -n 's/^CPUWeight=//p' "$SHOAL_SOURCE/packaging/shoal.service")
    mkdir "$SLICE" "$PARENT"
    if [ ! -e "$SLICE/cpu.shares" ]; then
        for group in "$CPU_TREE" "$SLICE" "$PARENT"; do echo +cpu >"$group/cgroup.subtree_control"; done
    fi
    for h in a b; do
        join_group "$SLICE/$h" "$(cat "$LAB_DIR/$h/pid")"
        if [ -e "$SLICE/cpu.shares" ]; then
            echo $((weight * 1024 / 100)) >"$SLICE/$h/cpu.shares"
        else
            echo "$weight" >"$SLICE/$h/cpu.weight"
        fi
    done
    for server in "$LAB_DIR"/pids/rtt.*; do join_group "$PARENT/server" "$(cat "$server")"; done
}
groups_down() {
    cat "$SLICE"/*/cgroup.procs "$PARENT"/*/cgroup.procs 2>/dev/null |
        while read -r pid; do echo "$pid" >$CPU_TREE/cgroup.procs; done
    rmdir "$SLICE"/*/ "$PARENT"/*/ "$SLICE" "$PARENT" 2>/dev/null
}

busy_start() {
    for core in $(seq "$(nproc)"); do
        sh -c 'while :; do :; done' &
        echo $! >"$LAB_DIR/pids/busy.$core"
        join_group "$PARENT/busy$core" $!
    done
}
busy_stop() {
    for file in "$LAB_DIR"/pids/busy.*; do
        kill "$(cat "$file")"
        wait "$(cat "$file")" || true
        rm "$file"
    done
}
contained_round_trip() ( # SYSTEM
    join_group "$PARENT/client" $BASHPID
    round_trip "$1"
)
busy_round_trips() {
    groups_up
    busy_start
    round_trips "real, all cores busy" contained_round_trip
    busy_stop
}
