#!/usr/bin/env bash
# What containers share with the host and each other: devices, privileges, namespaces.
# shellcheck disable=SC2016 # the shells inside expand
set -eu
cd "$(dirname "$0")"
. ../lib_container.sh

[ -c /dev/loop-control ] || skip "the kernel lacks loop devices" # a device that containers do not have
host_up
on_host sh -ec 'mount -t tmpfs none /run; mkdir /run/cdi; mount -t tmpfs none /dev/shm; echo host >/dev/shm/note'
echo 'nameserver 127.0.0.1' >"$WORK/resolv.conf"
on_host sh -ec 'to=$(realpath -m /etc/resolv.conf)
    case $to in /run/*) install -D /dev/null "$to" ;; esac
    mount --bind "$0" "$to"' "$WORK/resolv.conf"
daemon_restart 1 TERM
mkdir -p "$WORK/devices/sub"
mknod "$WORK/devices/sub/zero" c 1 5
echo library >"$WORK/library"
on_host tee /run/cdi/gpu.yaml >/dev/null <<END
cdiVersion: 0.7.0
kind: nvidia.com/gpu
devices:
- name: 0
  containerEdits: {deviceNodes: [{path: /dev/gpu0, hostPath: /dev/loop-control}]}
- name: all
  containerEdits: {deviceNodes: [{path: /dev/gpus, type: c, major: 1, minor: 5}]}
containerEdits:
  env: [GPU=yes]
  additionalGids: [44]
  mounts: [{hostPath: $WORK/library, containerPath: /opt/library, options: [ro, bind]}]
  hooks: [{hookName: createContainer, path: /bin/sh, args: [sh, -c, "cat >/dev/null; echo ran >>$WORK/hook"]}]
END

namespace() { once "${@:2}" web:1 busybox readlink "/proc/self/ns/$1"; } # KIND [OPTION..]
open_new='busybox mknod /dev/new c 10 237 && : </dev/new'

story() {
    say "-- devices"
    expect_error 'not permitted' once web:1 sh -c "$open_new"
    expect_exit 0 once --device-cgroup-rule 'c 10:* rm' web:1 sh -c "$open_new"
    start device --device /dev/loop-control:/dev/own:r --device "$WORK/devices:/dev/all"
    expect_exit 0 docker exec device sh -c ': </dev/own && [ -c /dev/all/sub/zero ]'
    expect_error 'not permitted' docker exec device sh -c ': >/dev/own'
    expect_has device '.HostConfig.Devices[0] | .PathInContainer == "/dev/own" and .CgroupPermissions == "r"'

    say "-- its own control group"
    divide='cd /sys/fs/cgroup; [ ! -d pids ] || cd pids; busybox mkdir part'
    expect_error Read-only once --security-opt writable-cgroups=false web:1 sh -c "$divide"
    expect_exit 0 once --security-opt writable-cgroups=true web:1 sh -c "$divide"
    expect_error 'leave one out' once --privileged --security-opt writable-cgroups=false web:1 echo
    expect_error 'invalid --security-opt' once --security-opt writable-cgroups=some web:1 echo

    say "-- CDI"
    rm -f "$WORK/hook"
    start gpu --gpus '"device=0,all"' # --device with a name: tests/clients/containers.sh
    expect_prints 'yes library 0 44' docker exec gpu sh -c ': </dev/gpu0 </dev/gpus; echo $GPU $(cat /opt/library) $(busybox id -G)'
    expect_prints ran cat "$WORK/hook"
    expect_has gpu '.HostConfig.DeviceRequests[0].DeviceIDs == ["0", "all"]'

    say "-- privileged"
    start root --privileged -t
    expect_exit 0 docker exec root sh -c ': </dev/loop-control; busybox mount -t tmpfs none /tmp && cat /proc/1/status /proc/mounts'
    expect_match "$(grep CapBnd /proc/self/status | sed s/Bnd/Eff/)"
    expect_match "$(grep Seccomp: /proc/self/status)"
    expect_match ' /sys sysfs rw'
    expect_has root .HostConfig.Privileged

    say "-- namespaces of the host"
    for kind in pid ipc uts cgroupns; do
        expect_prints "$(readlink "/proc/$(cat "$WORK/1/pid")/ns/${kind%ns}")" namespace "${kind%ns}" "--$kind" host
    done
    expect_exit 0 namespace cgroup --cgroupns private
    [ "$OUT" != "$(readlink /proc/self/ns/cgroup)" ] || fail "the cgroup namespace is not private"
    expect_exit 0 once --cgroupns host --cgroup-parent /docker/buildx web:1 cat /proc/self/cgroup
    expect_match ":/$GROUP/h1/_parents/docker/buildx/docker-[0-9a-f]{64}"
    expect_error 'CgroupParent.*must be' once --cgroup-parent a/../.. web:1 echo
    expect_prints host once --ipc host web:1 cat /dev/shm/note
    expect_exit 0 once --pid host web:1 sh -c 'sleep 4321 & exit 0'
    within 20 runs_no_command 1 'sleep 4321' || fail "a process outlives its container"

    say "-- namespaces of another container"
    start donor --ipc shareable
    docker exec donor sh -c 'echo donor >/dev/shm/note'
    expect_prints donor on_host cat "$WORK/1/run/runtime/containers/$(docker inspect -f '{{.Id}}' donor)/shm/note"
    start guest --pid container:donor --ipc container:donor
    look='cat /dev/shm/note; busybox readlink /proc/self/ns/pid; busybox readlink /proc/self/ns/ipc'
    expect_prints "$(docker exec donor sh -c "$look")" docker exec guest sh -c "$look"
    expect_has guest ".HostConfig.PidMode == \"container:$(docker inspect -f '{{.Id}}' donor)\""
    expect_error non-shareable once --ipc container:root web:1 echo
    expect_exit 0 docker stop -t 0 guest donor
    expect_error 'not running' docker start guest
    expect_exit 0 docker rm -f device gpu root donor guest
    expect_prints '' find "$WORK/1/run" -name shm
}
with_each_runtime story

say "-- our own client, and bad input"
expect_prints '7 8' shoal 1 container run --rm --network none --device nvidia.com/gpu=0 --user 7:8 web:1 busybox stat -c '%u %g' /dev/gpu0
expect_exit 0 shoal 1 container run --rm --network none --device /dev/zero:/dev/own:r --device nvidia.com/gpu=0 web:1 sh -c ': </dev/own </dev/gpu0'
expect_error 'adding custom device "/dev/none"' once --device /dev/none web:1 echo
expect_error 'not a device node' once --device "$WORK/library" web:1 echo
expect_exit 0 api 1 GET /info
expect_json 'any(.DiscoveredDevices[]; . == {Source: "cdi", ID: "nvidia.com/gpu=0"})'
expect_error 'unresolvable CDI device nvidia.com/gpu=none' once --gpus device=none web:1 echo
expect_error 'No such container' once --pid container:none web:1 echo
expect_error 'invalid IPC mode: odd' shoal 1 container run --ipc odd web:1 echo
mkdir -p "$WORK/devices/$(seq -s / 16)"
expect_error 'more than 16 levels' once --device "$WORK/devices" web:1 echo
seq -f '# %g' 20000 >>"$WORK/resolv.conf"
expect_error 'resolv.conf.* 64 KiB' once web:1 echo
