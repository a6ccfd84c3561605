# shellcheck shell=bash
# Firewalls of Debian's packages on the hosts of lib_cluster.sh. They are unpacked over /usr and /etc in
# the host's own mount namespace, so its programs find them as if installed, and the machine does not.
# Source it after need().

DEBS=$SHOAL_BUILD/debs # packages are fetched once for each build directory
mkdir -p "$DEBS"

# packages_fetch NAME..
packages_fetch() {
    local name
    command -v apt-get >/dev/null && command -v dpkg-deb >/dev/null || skip "needs Debian's packages"
    for name in "$@"; do
        (flock 9 && cd "$DEBS" && package_fetch "$name") 9>"$DEBS/$name.lock" >"$WORK/apt.log" 2>&1 ||
            fail "package $name cannot be fetched: $(tail -n 1 "$WORK/apt.log")"
    done
}

# Leaves its files in NAME.tar, without compression: undoing that takes ten seconds for Docker.
package_fetch() { # NAME
    [ ! -e "$1.tar" ] || return 0
    rm -f "$1"_*.deb
    { apt-get download -qq "$1" || { apt-get update -qq && apt-get download -qq "$1"; }; } &&
        dpkg-deb --fsys-tarfile "$1"_*.deb >"$1.part" && mv "$1.part" "$1.tar" && rm "$1"_*.deb
}

on_machine() { local i=$1; shift; nsenter -t "$(cat "$WORK/$i/mounts.pid")" -m -u -n "$@"; }

packages_install() { # HOST NAME..
    local i=$1 root=$WORK/$1/packages name folder
    shift
    mkdir -p "$root"
    on_machine "$i" mount -t tmpfs none "$root"
    on_machine "$i" mkdir "$root/new"
    for name in "$@"; do
        on_machine "$i" tar -C "$root/new" -x <"$DEBS/$name.tar"
    done
    for folder in lib bin sbin; do # links into /usr
        on_machine "$i" sh -c "[ ! -d '$root/new/$folder' ] ||
            { mkdir -p '$root/new/usr/$folder' && cp -a '$root/new/$folder/.' '$root/new/usr/$folder/'; }"
    done
    for folder in usr etc; do
        on_machine "$i" mkdir -p "$root/new/$folder" "$root/changes/$folder" "$root/work/$folder"
        on_machine "$i" mount -t overlay overlay \
            -o "lowerdir=$root/new/$folder:/$folder,upperdir=$root/changes/$folder,workdir=$root/work/$folder" "/$folder"
    done
    on_machine "$i" mount -t tmpfs none /run
    on_machine "$i" mkdir -p /run/lock
}

# service_start HOST NAME COMMAND..: in the background, until service_stop; in a control group of the test,
# whose end takes it and what it started away.
service_start() {
    local i=$1 name=$2 group=/sys/fs/cgroup
    shift 2
    [ ! -d "$group/pids" ] || group=$group/pids
    group=$group/$GROUP/services
    mkdir -p "$group"
    setsid nsenter -t "$(cat "$WORK/$i/mounts.pid")" -m -u -n \
        sh -c 'echo $$ >"$0/cgroup.procs"; exec "$@"' "$group" "$@" >>"$WORK/$i/$name.log" 2>&1 &
    echo $! >"$WORK/$i/$name.service"
}
service_stop() { # HOST NAME
    kill "$(cat "$WORK/$1/$2.service")"
    within 30 ended "$(cat "$WORK/$1/$2.service")" || fail "$2 of host $1 does not stop"
}

ufw_install() { # HOST
    packages_install "$1" ufw
    on_machine "$1" sh -c 'mkdir -p /etc/ufw/applications.d && cp /usr/share/ufw/iptables/* /usr/share/ufw/ufw.conf /etc/ufw'
}

firewalld_bus() { # HOST: writes /run/bus.conf
    on_machine "$1" sh -c 'mkdir -p /run/dbus && cat >/run/bus.conf' <<'EOF'
<busconfig><type>system</type><listen>unix:path=/run/dbus/system_bus_socket</listen><auth>EXTERNAL</auth>
<policy context="default"><allow send_destination="*" eavesdrop="true"/><allow eavesdrop="true"/><allow own="*"/></policy></busconfig>
EOF
}
firewalld_install() { # HOST
    packages_install "$1" firewalld python3-firewall python3-nftables python3-cap-ng libnm0 gir1.2-nm-1.0
    firewalld_bus "$1"
    service_start "$1" bus dbus-daemon --config-file=/run/bus.conf --nofork --nopidfile
}
firewalld_start() { # HOST
    service_start "$1" firewalld /usr/bin/python3 /usr/sbin/firewalld --nofork --nopid
    within 30 on_machine "$1" firewall-cmd --state || fail "firewalld does not start"
}
