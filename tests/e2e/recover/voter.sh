#!/usr/bin/env bash
# A voter in 128 MB gets no task, copy, image or address, and lets either of two machines fail over.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh
. ../lib_two_machines.sh

# Runs the command in a cgroup of 128 MB. What it starts stays there.
in_small_memory() (
    local limit=memory.max
    [ ! -d /sys/fs/cgroup/memory ] || limit=memory.limit_in_bytes
    echo 128000000 >"$SMALL/$limit"
    echo "$BASHPID" >"$SMALL/cgroup.procs"
    "$@"
)
join_voter() { shoal 3 join --voter --token "$(shoal 1 token "$1" -q)" --advertise-addr "$(address 3)" "${@:2}" "$(address 1):2377"; } # ROLE [OPTION..]
images_of() { shoal "$1" image ls | xargs; }
expect_only_votes() {
    expect_prints '' containers 3
    expect_prints '' shoal 3 image ls -q
    expect_exit 0 has_no_images 3
    expect_absent 10.99.0.50 host 3 ip addr
}

needs_mirrors
cluster_up 3
HOSTS=2 cluster_join 2
if [ -d /sys/fs/cgroup/memory ]; then
    SMALL=/sys/fs/cgroup/memory/$GROUP/small
    mkdir -p "$SMALL"
else
    SMALL=/sys/fs/cgroup/$GROUP/small
    mkdir -p "$SMALL"
    echo +memory >"$SMALL/../cgroup.subtree_control"
fi
daemon_stop 3
in_small_memory daemon_start 3

say "-- mistakes"
expect_exit 2 join_voter manager --availability active
expect_exit 2 shoal 1 node update --voter --role worker h2
expect_error 'the token was for workers' join_voter worker
expect_exit 0 shoal 3 leave
expect_exit 0 shoal 1 node rm --force h3

say "-- it gets nothing"
expect_exit 0 join_voter manager
expect_within 60 node_is 1 3 reachable
expect_error 'is for two machines' shoal 3 recover --take-over --yes
make_small_image
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 volume create data
mirrored_db 1 --label com.docker.stack.namespace=shop
expect_exit 0 shoal 1 service create --name agent --mode global --stop-signal KILL web:1 sleep 1d
expect_exit 0 shoal 1 address create public 10.99.0.50
expect_mirror_on 2
expect_within 60 survives 3 shop
expect_absent '^(warning|error|note).*h3' shoal 3 doctor
expect_only_votes

say "-- nor a built image, or a project's files"
mkdir -p "$WORK/site/"{app,data}
echo row >"$WORK/site/data/table"
printf '%s\n' 'FROM web:1' 'COPY Dockerfile /' >"$WORK/site/app/Dockerfile"
cat >"$WORK/site/compose.yaml" <<'END'
x-shoal: {survive: true}
services:
  web: {build: app, command: [sleep, 1d], stop_signal: KILL, volumes: ["./data:/data:ro"], deploy: {update_config: {monitor: 1ms}}}
END
expect_absent 'only one node' shoal 1 stack deploy -c "$WORK/site/compose.yaml" site
expect_success 'shoal.alt/site-project-files.*shoal.alt/site-web|shoal.alt/site-web.*shoal.alt/site-project-files' images_of 2
expect_only_votes
expect_exit 0 shoal 1 stack rm site

say "-- either machine may be lost"
for i in 1 2; do
    write_row 3 "row$i"
    host_unplug "$i"
    expect_volume 3 data State=held "Node=h$((3 - i))"
    expect_row 3 "row$i"
    expect_match_within 60 10.99.0.50 host $((3 - i)) ip addr
    expect_only_votes
    host_boot "$i"
    expect_mirror_on "$i" 3
done
expect_exit 0 grep -qx "$(cat "$WORK/3/pid")" "$SMALL/cgroup.procs"
say "   its daemon: $(grep VmHWM "/proc/$(cat "$WORK/3/pid")/status")"

say "-- another node becomes the voter"
expect_exit 0 shoal 1 node update --availability active h3
expect_exit 0 shoal 1 node update --voter --wait h2
expect_mirror_on 3
expect_success 'h2 +ready +drain' shoal 1 node ls

say "-- a voter does not stay the leader"
expect_exit 0 shoal 1 node update --availability active h2
voter=$(leader 1)
expect_exit 0 shoal 1 node update --voter "h$voter"
expect_within 90 node_is 1 "$voter" reachable
