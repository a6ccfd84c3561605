#!/usr/bin/env bash
# Options of containers and volumes that Debian 12's client does not have.
# shellcheck disable=SC2016 # the shells inside expand
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_container.sh
. ./lib_clients.sh

[ -c /dev/loop-control ] || skip "the kernel lacks loop devices" # a device that containers do not have
host_up
mkdir -p "$WORK/dir/below"
on_host sh -ec "mount -t tmpfs none /run; mkdir /run/cdi; mount -t tmpfs none $WORK/dir/below
    touch $WORK/dir/below/inner; mount --make-shared $WORK/dir/below"
daemon_restart 1 TERM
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

story() {
    local bind=type=bind,src=$WORK/dir,dst=/m
    say "-- CDI names"
    rm -f "$WORK/hook"
    start gpu --gpus 1 --device nvidia.com/gpu=all
    expect_prints 'yes library 0 44' docker exec gpu sh -c ': </dev/gpu0 </dev/gpus; echo $GPU $(cat /opt/library) $(busybox id -G)'
    expect_prints ran cat "$WORK/hook"
    expect_has gpu '.HostConfig.DeviceRequests | any(.Count == 1) and any(.DeviceIDs == ["nvidia.com/gpu=all"])'
    expect_exit 0 docker rm -f gpu

    say "-- bind-recursive"
    if [ $# = 0 ] && crun --version | grep -qE '^crun version (0|1\.[0-3])\b'; then
        say "skipped: crun before 1.4 has no recursive read-only mounts"
        return
    fi
    expect_error 'Read-only' once --mount "$bind,ro,bind-recursive=readonly,bind-propagation=rprivate" web:1 sh -c ': >/m/below/inner'
    expect_exit 0 once --mount "$bind,ro,bind-recursive=writable" web:1 sh -c ': >/m/below/inner'
    expect_prints '' once --mount "$bind,bind-recursive=disabled" web:1 busybox ls /m/below
}
with_each_runtime story

say "-- volume prune takes named volumes only with --all"
expect_exit 0 docker volume create kept
expect_exit 0 docker volume prune -f
expect_prints kept docker volume ls -q
expect_exit 0 docker volume prune -af
expect_prints '' docker volume ls -q
