# shellcheck shell=bash
# Standalone containers on one machine: what needs a real boot or a stock kernel. Sourced by run.sh.

# --- Restart policies

# A web server that answers with its name, and exits with EXIT (0) when it is stopped.
serve() { # NAME [OPTION..]
    gives 0 "shoal run -d --network own --name $* web:1 sh -c \
        'mkdir -p /www; echo $1 >/www/index.html; trap \"exit ${EXIT:-0}\" TERM; httpd -f -h /www & wait'"
}
answers() { [ "$(ask 1 "$1")" = "$2" ]; } # PORT NAME
running_names() { on "shoal container ps --format json" | jq -r .NAME | sort | xargs; }
runs_only() { [ "$(running_names)" = "$*" ]; } # NAME..: sorted

has_policies() {
    gives 0 'shoal network create --driver bridge --subnet 192.168.77.0/24 own'
    serve always --restart always -p 8081:80 --ip 192.168.77.10
    serve unless --restart unless-stopped -p 8082:80
    serve never -p 8083:80
    serve succeeds --restart on-failure
    EXIT=3 serve fails --restart on-failure
    serve always-stopped --restart always
    serve unless-stopped --restart unless-stopped
    serve removed --rm
    gives 0 "shoal run -d --name default --restart always --stop-timeout 0 -p 8084:80 web:1 sh -c \
        'mkdir -p /www; echo default >/www/index.html; exec httpd -f -h /www'"
    within 10 answers 8083 never
    within 10 answers 8084 default
    gives 0 'shoal container stop always-stopped unless-stopped'
}

are_back() { # NAME..: sorted
    within 30 runs_only "$@" || complain "running: $(running_names); expected: $*"
    within 10 answers 8081 always
    within 10 answers 8082 unless
    within 10 answers 8084 default
    gives 0 'shoal container exec unless sh -c "nslookup -type=a always; wget -q -O - http://192.168.77.10/"'
    says 'Address: 192.168.77.10'
    [ "$(tail -n 1 <<<"$OUT")" = always ] || complain "no answer on the network: $OUT"
    gives 0 'shoal container exec unless ping -c 1 10.99.0.254'
    ! ask 1 8083 || complain "the port of a stopped container answers"
    gives 1 'shoal container inspect removed'
    runs_only "$@" || complain "started later: $(running_names)"
}

return_after_reboot() {
    vm_reboot 1 >/dev/null
    are_back always always-stopped default fails unless
}

# A container that was running counts as failed.
return_after_power_failure() {
    vm_wait 1
    are_back always always-stopped default fails succeeds unless
}

# --- Volumes on file servers, which run on the machine itself

uses_volume() { # TYPE OPTIONS DEVICE: of the directory /srv/TYPE
    gives 0 "echo from-server >/srv/$1/in; shoal volume create -o type=$1 -o o=$2 -o device=$3 far"
    gives 0 'shoal run --rm --network none -v far:/far web:1 sh -c "cat /far/in >/far/out; grep /far /proc/mounts"'
    says "/far $1"
    gives 0 "shoal volume rm far && cat /srv/$1/out && rm /srv/$1/out"
    says from-server
    gives 1 'grep -h volumes/far /proc/[0-9]*/mounts 2>/dev/null | grep .'
}

mounts_nfs() {
    gives 0 'mkdir -p /srv/nfs; echo "/srv/nfs 127.0.0.1(rw,no_root_squash,no_subtree_check)" >/etc/exports
        nfsconf --set nfsd grace-time 10; systemctl start nfs-server'
    uses_volume nfs addr=localhost,nfsvers=4 :/srv/nfs
    uses_volume nfs addr=127.0.0.1,nfsvers=3,nolock :/srv/nfs
    uses_volume nfs nfsvers=4 127.0.0.1:/srv/nfs # through mount.nfs
}

mounts_cifs() {
    gives 0 'mkdir -pm 777 /srv/cifs; printf "[share]\npath = /srv/cifs\nread only = no\n" >/etc/samba/smb.conf
        printf "secret\nsecret\n" | smbpasswd -s -a root && systemctl start smbd'
    within 10 on 'ss -ltn | grep -q :445'
    uses_volume cifs username=root,password=secret //localhost/share
    gives 0 'shoal volume create -o type=cifs -o o=username=root,password=mistyped -o device=//localhost/share denied'
    gives 125 'shoal run --rm --network none -v denied:/far web:1 true'
    says 'volume denied: cannot mount it: permission denied'
    [[ $OUT != *mistyped* ]] || complain "the error shows the password"
}

# --- Confinement

has_apparmor() {
    local mount='--network none --cap-add SYS_ADMIN web:1 busybox mount -t tmpfs none /tmp'
    gives 0 'shoal run --rm --network none web:1 cat /proc/self/attr/current'
    says 'shoal-default (enforce)'
    gives 0 "! shoal run --rm $mount"
    says denied
    gives 0 "shoal run --rm --security-opt apparmor=unconfined $mount"
}

has_dockers_limits() {
    gives 0 'shoal run --rm --network none web:1 sh -c "ulimit -Sn; ulimit -Hn; ulimit -u; ulimit -c" | xargs'
    says '1024 524288 unlimited unlimited'
}

ignores_memory_limit() {
    gives 0 'shoal run --rm --network none -m 32m web:1 true'
    gives 0 'journalctl -b -u shoal -o cat'
    says cgroup_enable=memory
}

# --- The watchdog, with a shorter limit than the unit's

daemon_pid() { on 'systemctl show -P MainPID shoal'; }
is_replaced() { on 'systemctl is-active shoal' && [ "$(daemon_pid)" != "$1" ]; } # PID

spares_idle_daemon() {
    local limit=$((3 * SLOW)) daemon
    gives 0 "mkdir -p /run/systemd/system/shoal.service.d
        printf '[Service]\nWatchdogSec=$limit\n' >/run/systemd/system/shoal.service.d/watchdog.conf
        systemctl daemon-reload && systemctl restart shoal"
    gives 0 'shoal run -d --name watched --network none web:1 sleep 1d'
    daemon=$(daemon_pid)
    gives 0 "sleep $((3 * limit))"
    [ "$(daemon_pid)" = "$daemon" ] || complain "an idle daemon was restarted"
}

restarts_stuck_daemon() {
    local daemon container
    daemon=$(daemon_pid) container=$(pid_of watched)
    gives 0 "kill -STOP $daemon"
    within 30 is_replaced "$daemon" || complain "the daemon was not restarted"
    within 10 on 'journalctl -b -u shoal -o cat | grep "Watchdog timeout"'
    [ "$(pid_of watched)" = "$container" ] || complain "its container is another process"
    gives 0 'shoal container exec watched true && shoal container rm -f watched'
    gives 0 'rm -r /run/systemd/system/shoal.service.d && systemctl daemon-reload && systemctl restart shoal'
}

standalone() {
    say "== One machine in no cluster, cgroup v2"
    vm_start 1
    case_of "starts" vm_wait 1 || { vms_off; return; }
    case_of "systemctl enable --now shoal" starts_as_unit v2
    case_of "an image" gives 0 'shoal image import /root/web.tar web:1'
    case_of "AppArmor confines containers" has_apparmor
    case_of "limits of open files, processes and core dumps are Docker's" has_dockers_limits
    case_of "watchdog: an idle daemon keeps running" spares_idle_daemon
    case_of "watchdog: a stuck daemon is restarted; containers stay" restarts_stuck_daemon
    case_of "volumes on NFS 3 and 4" mounts_nfs
    case_of "volumes on CIFS" mounts_cifs
    case_of "containers with each restart policy" has_policies
    case_of "reboot: containers, networks and ports return by policy" return_after_reboot
    case_of "stopped containers start by hand" gives 0 'shoal container start never succeeds && sync'
    vm_cut 1
    vm_start 1 cgroup_disable=memory # as Raspberry Pi OS
    case_of "power failure: containers, networks and ports return by policy" return_after_power_failure
    case_of "without the memory controller a limit is ignored" ignores_memory_limit
    vms_off
}
