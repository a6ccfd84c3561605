#!/usr/bin/env bash
# Changes of existing containers.
set -eu
cd "$(dirname "$0")"
. ../lib_container.sh

host_up

say "-- rename"
start first
expect_exit 0 docker create --name other web:1 echo
expect_exit 0 docker rename first second
expect_has second '.Name == "/second" and .State.Running'
expect_error 'No such container' docker rename first third
expect_error 'already in use' docker rename second other
expect_error 'same name' docker rename second second
expect_error 'Invalid container name' docker rename second 'a b'
expect_exit 0 shoal 1 container rename other first
expect_exit 0 docker events --since 1 --until "$(($(date +%s) + 1))" --filter event=rename
expect_match 'name=second, oldName=/first'
id=$(api 1 POST /containers/second/exec '{"Cmd": ["echo"]}' | jq -r .Id)
expect_exit 0 api 1 POST "/exec/$id/start" '{"Detach": true}'
has_ended_with_pid() { api 1 GET "/exec/$id/json" | jq -e '.ExitCode == 0 and .Pid > 0'; }
within 30 has_ended_with_pid || fail "a detached command has lost its pid"
daemon_restart 1 KILL
expect_prints $'first\nsecond' docker ps -a --format '{{.Names}}'

# As the container sees it, in either version of cgroups: limit V2-FILE V1-FILE
limit() { docker exec limited sh -c "cd /sys/fs/cgroup; cat $1 2>/dev/null || cat $2" | sed 's/ .*//; s/^-1$/max/'; }
limits() { echo "$(limit memory.max memory/memory.limit_in_bytes) $(limit cpu.max cpu/cpu.cfs_quota_us) $(limit pids.max pids/pids.max)"; }
cpu=$(sed -n 's/^Cpus_allowed_list:\s*\([0-9]*\).*/\1/p' /proc/self/status)

story() {
    start limited -m 32m --cpu-quota 25000 --cpu-period 50000 --pids-limit 50
    expect_prints '33554432 25000 50' limits
    expect_has limited '.HostConfig | .CpuQuota == 25000 and .CpuPeriod == 50000'
    expect_exit 0 docker update -m 256m --cpus 0.8 --cpuset-cpus "$cpu" limited
    expect_prints '268435456 40000 50' limits
    expect_prints "$cpu" docker exec limited sed -n 's/^Cpus_allowed_list:.//p' /proc/1/status
    expect_exit 0 shoal 1 container update -m 64m --cpu-quota=-1 --pids-limit 0 limited
    expect_prints '67108864 max max' limits
    expect_has limited '.HostConfig.CpuQuota == -1'
    expect_error 'CPUs are not available' docker update -m 1g --cpuset-cpus 60000 limited
    expect_error 'must be a list' docker update --cpuset-cpus 1-0 limited
    expect_error 'at least as large' docker update --memory-swap 8m limited
    expect_exit 0 docker stop -t 0 limited
    expect_exit 0 docker update --pids-limit 70 limited
    daemon_restart 1 KILL "$@"
    expect_exit 0 docker start limited
    expect_prints '67108864 max 70' limits
    expect_has limited ".HostConfig | .Memory == 67108864 and .CpusetCpus == \"$cpu\""
    expect_exit 0 docker rm -f limited
}
say "-- update"
expect_exit 0 docker rm -f first second
expect_error 'CPUs are not available' docker create --cpuset-cpus 60000 web:1 echo
with_each_runtime story

say "-- rates of disks"
start slow --device-read-bps /dev/null:1mb
expect_match 'limit of /dev/null has no effect'
disk=$(lsblk -dnpo NAME | sed -n 1p)
rates() { docker exec slow sh -c 'cd /sys/fs/cgroup; cat io.max 2>/dev/null || cat blkio/*throttle.*s_device' | grep -oE '[0-9]{5,}' | xargs; }
if [ -b "$disk" ]; then
    rate() { echo "\"BlkioDevice$1\": [{\"Path\": \"${3:-$disk}\", \"Rate\": $2}]"; }
    expect_exit 0 api 1 POST /containers/slow/update "{$(rate ReadBps 90000000), $(rate WriteIOps 80000)}"
    expect_prints '90000000 80000' rates
    expect_exit 0 api 1 POST /containers/slow/update "{$(rate ReadBps 1 /dev/none)}"
    expect_json '.Warnings[0] | contains("not a block device")'
    expect_prints 80000 rates
    expect_exit 0 docker restart -t 0 slow
    expect_prints 80000 rates
    expect_has slow '.HostConfig.BlkioDeviceWriteIOps[0].Rate == 80000'
else
    say "skipped: the kernel lacks a disk"
fi

say "-- a host without the memory controller"
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
    sed 's/memory *//' /sys/fs/cgroup/cgroup.controllers >"$WORK/controllers"
    on_host mount --bind "$WORK/controllers" /sys/fs/cgroup/cgroup.controllers
else
    on_host mount --bind /dev/null /sys/fs/cgroup/memory/memory.limit_in_bytes
fi
daemon_restart 1 TERM
start unlimited -m 8m
expect_match 'memory limits are ignored.*cgroup_enable=memory'
expect_exit 0 docker exec unlimited busybox dd if=/dev/zero of=/dev/null bs=40M count=1
expect_prints false docker info -f '{{.MemoryLimit}}'
