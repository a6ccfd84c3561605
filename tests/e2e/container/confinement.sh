#!/usr/bin/env bash
# What a container may do by default, and profiles of the user's.
# shellcheck disable=SC2016 # the shells inside expand
set -eu
cd "$(dirname "$0")"
. ../lib_container.sh

host_up
hard=$(ulimit -Hn)
[ "$hard" -le 524288 ] || hard=524288
cat >"$WORK/profile.json" <<'END'
{"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [
  {"names": ["mkdir", "mkdirat"], "action": "SCMP_ACT_ERRNO", "args": null, "excludes": {"caps": ["CAP_NET_ADMIN"]}}]}
END

story() {
    expect_prints "1024 $hard" once web:1 sh -c 'echo $(ulimit -Sn) $(ulimit -Hn)'
    expect_prints '2000 unlimited' once --ulimit nofile=2000 --ulimit cpu=-1 web:1 sh -c 'echo $(ulimit -n) $(ulimit -t)'
    expect_error 'not permitted' once --security-opt "seccomp=$WORK/profile.json" web:1 mkdir /a
    expect_exit 0 once --security-opt "seccomp=$WORK/profile.json" --cap-add NET_ADMIN web:1 mkdir /a
}
say "-- limits of processes, seccomp profiles"
with_each_runtime story

say "-- a container that is refused leaves the volumes of others in use"
expect_exit 0 docker create --name holder -v kept:/data web:1 echo
expect_error 'AppArmor profile no-such' docker create -v kept:/data --security-opt apparmor=no-such web:1 echo
expect_error 'in use' docker volume rm kept

say "-- a service without AppArmor; its monitor does not inherit the store"
cluster_join
expect_exit 0 api 1 POST /services/create '{"Name": "app", "TaskTemplate": {"ContainerSpec":
    {"Image": "web:1", "Command": ["sleep", "1000"], "Privileges": {"AppArmor": {"Mode": "disabled"}}}}}'
expect_running 1 app 1
expect_has "$(docker ps -q)" '.HostConfig.SecurityOpt == ["apparmor=unconfined"] and .AppArmorProfile == ""'
expect_prints '' find "/proc/$(cat "$(find "$WORK/1/run" -name conmon.pid)")/fd" -lname '*.mdb'

say "-- a kernel that is too old is named"
expect_exit 1 grep 'Linux .* is not supported' "$WORK/1/log"
printf '#!/bin/sh\nexec setarch --uname-2.6 "%s" "$@"\n' "$SHOAL" | install /dev/stdin "$WORK/on-old-kernel"
SHOAL=$WORK/on-old-kernel daemon_restart 1 TERM
within 30 grep 'Linux 2\.6.* is not supported.* install 5.12' "$WORK/1/log" || fail "no warning"
daemon_restart 1 TERM

say "-- the default AppArmor profile"
parser=$(command -v apparmor_parser) || { say "skipped: apparmor is not installed"; exit 0; }
if ! grep -qs Y /sys/module/apparmor/parameters/enabled; then
    say "skipped: the kernel lacks AppArmor: the profile is compiled, not loaded"
    on_host sh -ec 'mount -t tmpfs none /sys/module; mkdir -p /sys/module/apparmor/parameters
        echo Y >/sys/module/apparmor/parameters/enabled'
    mkdir "$WORK/bin"
    printf '#!/bin/sh\nexec %s --skip-kernel-load "$@"\n' "$parser" >"$WORK/bin/apparmor_parser"
    chmod +x "$WORK/bin/apparmor_parser"
    PATH=$WORK/bin:$PATH daemon_restart 1 TERM
else
    expect_prints 'shoal-default (enforce)' once web:1 cat /proc/self/attr/current
    expect_error 'denied' once --cap-add SYS_ADMIN web:1 busybox mount -t tmpfs none /tmp
    expect_exit 0 once --cap-add SYS_ADMIN --security-opt apparmor=unconfined web:1 busybox mount -t tmpfs none /tmp
fi
expect_exit 0 docker info -f '{{.SecurityOptions}}'
expect_match name=apparmor
expect_has holder '.AppArmorProfile == "shoal-default"'
