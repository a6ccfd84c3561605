# shellcheck shell=bash
# Bare machines with an sshd, and a laptop whose user can log in to them. Source it after lib_cluster.sh.
#
#   machines_up COUNT         machines 1 to COUNT (h1.. at `address I`), and the laptop
#   machine I COMMAND..       as root on a machine; I may be "laptop"
#   laptop COMMAND..          as the ordinary user of the laptop, in that user's home
#   machine_put I FILE PATH   copies a file to a machine, readable by all
#   machine_reset I           cuts the power and boots again
#
# A machine has its own network, processes, host name and root: a copy of this machine's root without
# Shoal, to which it writes in memory. /var/lib/shoal is $WORK/I/state, and the output of all its units is
# in $WORK/I/log. Once a daemon runs there, `shoal I`, `api I` and the questions of lib_cluster.sh work.
#
# The laptop's user logs in as ssh://root@hI, as ssh://admin@hI, who has sudo without a password, and as
# ssh://guest@hI, who has none. sshd listens on 22 and 2222. The laptop has no Shoal either.
#
# The machines do not run systemd, which would change this machine's control groups and kernel settings.
# lib_machines_init.sh is their first process, systemctl and systemd-run; its head says what it imitates.
need jq ss ssh ssh-keygen /usr/sbin/sshd sudo socat pivot_root setpriv

MACHINES_INIT=$(realpath "$(dirname "${BASH_SOURCE[0]}")/lib_machines_init.sh")
MACHINES_PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

machine() {
    nsenter -t "$(cat "$WORK/$1/mounts.pid")" -m -u -n -p env -i "PATH=$MACHINES_PATH" HOME=/root "${@:2}"
}
laptop() {
    machine laptop setpriv --reuid 61000 --regid 61000 --clear-groups env -C /home/me HOME=/home/me USER=me "$@"
}
machine_put() { machine "$1" sh -c 'cat >"$0" && chmod 755 "$0"' "$3" <"$2"; }
machine_is_up() { machine "$1" test -e /run/units/booted; }
machine_reset() {
    local pid
    pid=$(cat "$WORK/$1/mounts.pid")
    kill -9 "$pid"
    within 30 ended "$pid" && within 60 machine_is_up "$1" || fail "machine $1 does not boot"
}

# Makes the root in the current directory that of a machine on which Shoal never was.
machine_furnish() { # NAME
    local user id=61000 i
    rm -rf usr/{,local/}bin/shoal {usr/,usr/local/,}lib/systemd/system/shoal*.service etc/shoal opt/shoal \
        etc/systemd/system/{*.wants,shoal*} usr/sbin/policy-rc.d usr/bin/system{ctl,d-run} etc/sudoers.d/* \
        var/lib/man-db/auto-update
    install -m 755 "$MACHINES_INIT" usr/sbin/machine-init
    ln -s /usr/sbin/machine-init usr/bin/systemctl
    ln -s /usr/sbin/machine-init usr/bin/systemd-run
    echo "$1" >etc/hostname
    echo "/$GROUP $1" >etc/machine-cgroup
    echo "127.0.0.1 localhost" >etc/hosts
    for i in $(seq 1 "$HOSTS"); do echo "$(address "$i") h$i"; done >>etc/hosts
    : >etc/resolv.conf

    mount -t tmpfs -o mode=700 none root
    mount -t tmpfs -o mode=755 none home
    sed -i 's|^root:.*|root:*:0:0::/root:/bin/sh|; /^\(me\|admin\|guest\):/d' etc/passwd
    sed -i '/^\(root\|me\|admin\|guest\):/d' etc/shadow
    printf '%s:*:::::::\n' root me admin guest >>etc/shadow
    for user in me admin guest; do
        echo "$user:*:$id:$id::/home/$user:/bin/sh" >>etc/passwd
        install -d -o $id -g $id "home/$user"
        id=$((id + 1))
    done
    printf '%s\n' "Defaults secure_path=$MACHINES_PATH" 'root ALL=(ALL) ALL' 'admin ALL=(ALL) NOPASSWD: ALL' >etc/sudoers

    install -m 600 "$WORK/keys/host" etc/ssh/machine_key
    install -m 644 "$WORK/keys/user.pub" etc/ssh/authorized_keys
    printf '%s\n' 'Port 22' 'Port 2222' 'HostKey /etc/ssh/machine_key' 'AuthorizedKeysFile /etc/ssh/authorized_keys' \
        'AuthenticationMethods publickey' 'KexAlgorithms curve25519-sha256' 'StrictModes no' 'PidFile none' >etc/ssh/sshd_config
    : >etc/ssh/ssh_config
    install -d -m 700 -o 61000 home/me/.ssh
    install -m 600 -o 61000 "$WORK/keys/user" home/me/.ssh/id_ed25519
    echo "* $(cat "$WORK/keys/host.pub")" | install -m 600 -o 61000 /dev/stdin home/me/.ssh/known_hosts
}

# In new namespaces of mounts and processes, of which it is the first.
machine_boot() { # DIRECTORY
    local pid link
    read -r pid _ </proc/self/stat # as this machine numbers it
    for link in $(ip -j link | jq -r '.[].ifname' | grep -vxE 'lo|eth0'); do ip link del "$link" 2>/dev/null || true; done
    nft flush ruleset
    cd "$1/root" || exit
    mount --rbind /dev dev
    mount --rbind /sys sys
    mount -t proc none proc
    mount -t tmpfs -o mode=755 none run
    mount -t tmpfs none tmp
    cat /proc/sys/kernel/random/uuid >run/boot_id
    mount --bind run/boot_id proc/sys/kernel/random/boot_id
    ln -sfn "/proc/$pid/root/run/shoal" "$1/run"
    mkdir run/old
    pivot_root . run/old
    echo "$pid" >"/run/old$1/mounts.pid"
    umount -l /run/old
    exec env -i "PATH=$MACHINES_PATH" /usr/sbin/machine-init
}

# In a namespace of mounts that outlasts the machine's boots.
machine_power() { # DIRECTORY NAME
    mount -t tmpfs none "$1/written"
    mkdir -m 755 "$1/written/upper" "$1/written/work"
    mount -t overlay -o "lowerdir=/,upperdir=$1/written/upper,workdir=$1/written/work" none "$1/root"
    cd "$1/root" || exit
    machine_furnish "$2"
    mkdir -p var/lib/shoal
    mount --bind "$1/state" var/lib/shoal
    while [ -d "$1/state" ]; do
        unshare -m -p -f --kill-child bash -ec 'machine_boot "$0"' "$1" || sleep 0.2
    done
}

machine_start() { # I NAME ADDRESS
    wire "$1" "$3"
    mkdir -p "$WORK/$1"/{root,written,state}
    (
        export -f address machine_furnish machine_boot machine_power
        export HOSTS MACHINES_INIT MACHINES_PATH
        exec setsid nsenter --net="/run/netns/$CLUSTER-$1" unshare -m -u --propagation private \
            bash -ec 'machine_power "$0" "$1"' "$WORK/$1" "$2"
    ) </dev/null >>"$WORK/$1/log" 2>&1 &
    disown
}

machines_up() {
    local i
    sweep
    HOSTS=$1
    echo "$GUARD $CLUSTER $HOSTS" >"$WORK/owner"
    mkdir "$WORK/keys"
    for i in host user; do ssh-keygen -q -t ed25519 -N '' -f "$WORK/keys/$i"; done
    switch_up
    wire client 10.99.0.100
    machine_start laptop laptop 10.99.0.101
    for i in $(seq 1 "$HOSTS"); do machine_start "$i" "h$i" "$(address "$i")"; done
    for i in laptop $(seq 1 "$HOSTS"); do within 60 machine_is_up "$i" || fail "machine $i does not boot"; done
}
