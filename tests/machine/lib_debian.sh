# shellcheck shell=bash
# shellcheck disable=SC2016 # the machines expand
# Bare Debian machines that boot systemd, each in namespaces of its own. Source it after lib_cluster.sh.
#
#   debian_up                 makes the package of this build, and what the machines share
#   debian_start NAME ADDRESS boots a machine; it boots again after `systemctl reboot`
#   debian_unplug NAME        it is gone at once, but its page cache is not; debian_plug NAME ADDRESS boots it again
#   on NAME COMMAND           a line of bash, as root in /root of that machine
#   root_of NAME              its files
#
# DEBIAN_EXTRAS lists more packages for their source, with commas. DEBIAN_HOSTNAME replaces NAME as the host name.
# DEBIAN_MIRRORS, if exported, gives them the devices for mirrored volumes.
#
# A machine has Debian's minimum, systemd, an sshd and apt's default settings. It reaches only the switch, so its
# package source is a folder, with what apt on this machine has downloaded for a machine like it. The release is
# this machine's, because the package is for the system that it is built on.
need jq debootstrap apt-get cpack dpkg-deb dpkg-scanpackages pivot_root setpriv flock

SUITE=$(. /etc/os-release && echo "${VERSION_CODENAME:-}")
DEBIAN=${XDG_CACHE_HOME:-$HOME/.cache}/shoal-machine/$SUITE # shared by all clones of a user
DEBIAN_BOOT=$(realpath "$(dirname "${BASH_SOURCE[0]}")/lib_boot.sh")
DEBIAN_PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
# The kernel is this machine's: no modules, clock, devices, security policies or kernel log.
DEBIAN_DENIED=-sys_module,-sys_time,-sys_rawio,-mac_admin,-mac_override,-syslog,-wake_alarm,-audit_control,-audit_read

step() { say "-- $* (after $SECONDS s)"; }
quietly() { "$@" >"$WORK/said" 2>&1 || fail "$*: $(tail -n 30 "$WORK/said")"; }

# --- Packages

package_file() { echo "shoal_$1_$(dpkg --print-architecture).deb"; } # VERSION

make_package() { # VERSION: $WORK/packages/$(package_file VERSION), of the files in $WORK/deb
    rm -f "$WORK/deb/DEBIAN/md5sums"
    sed -i "s/^Version: .*/Version: $1/" "$WORK/deb/DEBIAN/control"
    quietly dpkg-deb --root-owner-group -Znone -b "$WORK/deb" "$WORK/packages/$(package_file "$1")"
}

# The program in $WORK/deb then reports $NEWER.
make_newer() { rename_version "$WORK/deb/usr/bin/shoal" "$VERSION" "$NEWER"; }

make_built_package() { # sets VERSION, NEWER and SYSTEM
    VERSION=$("$SHOAL" --version | cut -d ' ' -f 2)
    NEWER=8${VERSION:1} # as long, to replace it in the program
    SYSTEM=$(. /etc/os-release && echo "$ID${VERSION_ID:-}")
    mkdir "$WORK/packages"
    quietly env -C "$SHOAL_BUILD" cpack -G DEB -B "$WORK/cpack" -D CPACK_DEBIAN_COMPRESSION_TYPE=none \
        -D CPACK_DEBIAN_PACKAGE_VERSION="$VERSION~$SYSTEM"
    dpkg-deb -R "$WORK"/cpack/shoal_*.deb "$WORK/deb"
    mv "$WORK"/cpack/shoal_*.deb "$WORK/packages/$(package_file "$VERSION~$SYSTEM")"
}

# --- What is kept for the next run

make_bare_root() {
    local site
    [ ! -e "$DEBIAN/root.made" ] || return 0
    site=$(apt-get indextargets --format '$(SITE)' 'Label: Debian' | sed -n 1p)
    [ -n "$site" ] || skip "apt has no Debian mirror"
    rm -rf --one-file-system "$DEBIAN/root"
    quietly unshare -m debootstrap --variant=minbase --include=systemd-sysv,dbus,openssh-server,iproute2,procps \
        "$SUITE" "$DEBIAN/root" "$site"
    rm -f "$DEBIAN"/root/var/cache/apt/archives/*.deb "$DEBIAN"/root/var/lib/apt/lists/*_*
    touch "$DEBIAN/root.made"
}

download() { # DEPENDENCIES: with the recommended packages, and without, where apt may choose other alternatives
    local recommends
    for recommends in true false; do
        apt-get satisfy -qy --download-only -o APT::Install-Recommends=$recommends -o APT::Sandbox::User=root \
            -o "Dir::Cache::archives=$DEBIAN/packages" -o "Dir::State::status=$DEBIAN/root/var/lib/dpkg/status" \
            -o Dir::Cache::pkgcache= -o Debug::NoLocking=true "$1" || return
    done
}

# Files are only added, so another run may be using the folder.
make_package_source() {
    local needs made
    needs=$(sed -n 's/^\(Depends\|Recommends\): //p' "$WORK/deb/DEBIAN/control" | paste -sd ,)${DEBIAN_EXTRAS:+,$DEBIAN_EXTRAS}
    made=$DEBIAN/packages/$(sha256sum <<<"$needs" | cut -c -16).made
    [ ! "$made" -nt "$DEBIAN/root.made" ] || return 0
    mkdir -p "$DEBIAN/packages/partial"
    # A mirror drops the versions that old lists name.
    download "$needs" >"$WORK/said" 2>&1 || { quietly apt-get update && quietly download "$needs"; }
    quietly env -C "$DEBIAN/packages" sh -c 'dpkg-scanpackages --multiversion . >Packages.new && mv Packages.new Packages'
    touch "$made"
}

debian_up() {
    sweep
    echo "$GUARD $CLUSTER 0" >"$WORK/owner"
    make_built_package
    mkdir -p "$DEBIAN"
    { flock 9 && make_bare_root && make_package_source; } 9>"$DEBIAN/lock"
    switch_up
    wire client 10.99.0.100
}

# --- Machines

root_of() { echo "$WORK/$1/root"; }

on() {
    nsenter -t "$(cat "$WORK/$1/init.pid")" -m -u -i -n -p -C setpriv --bounding-set "$DEBIAN_DENIED" \
        env -i -C /root "PATH=$DEBIAN_PATH" HOME=/root DEBIAN_FRONTEND=noninteractive bash -ec "$2" </dev/null
}

has_booted() { on "$1" 'systemctl is-active multi-user.target'; }
expect_booted() { within 120 has_booted "$1" || fail "machine $1 does not boot"; }

# A copy, not an overlay: the layers of images cannot be on one, and /var/lib/shoal must be the package's to make.
debian_furnish() { # NAME
    local root unit
    root=$(root_of "$1")
    mkdir -p "$WORK/$1"
    cp -a --reflink=auto "$DEBIAN/root" "$root"
    echo "${DEBIAN_HOSTNAME:-$1}" >"$root/etc/hostname"
    echo "127.0.0.1 localhost" >"$root/etc/hosts"
    : >"$root/etc/resolv.conf"
    tr -d - </proc/sys/kernel/random/uuid >"$root/etc/machine-id"
    mkdir -p "$root/srv/debian" "$root/srv/shoal"
    echo 'deb [trusted=yes] file:/srv/debian ./' >"$root/etc/apt/sources.list"
    echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/no-power-cuts"
    for unit in systemd-{sysctl,modules-load,binfmt,udevd,udev-trigger,timesyncd,remount-fs,random-seed,pstore}.service \
        {apparmor,e2scrub_reap,console-getty,getty-static}.service {fstrim,e2scrub_all,apt-daily,apt-daily-upgrade}.timer \
        proc-sys-fs-binfmt_misc.{,auto}mount sys-kernel-{config,debug,tracing}.mount {dev-hugepages,sys-fs-fuse-connections}.mount \
        systemd-journald-audit.socket; do
        ln -sf /dev/null "$root/etc/systemd/system/$unit"
    done
}

# Each boot gets a new network namespace, so that it finds no interface, rule or setting of the last.
debian_power() { # NAME ADDRESS
    local status=129 # a reboot ends the first process of a namespace as if by SIGHUP
    while [ $status = 129 ]; do
        wire "$1" "$2"
        ip -n "$CLUSTER-$1" link set eth0 address "$(printf 02:00:00:00:00:%02x "${2##*.}")"
        status=0
        nsenter --net="/run/netns/$CLUSTER-$1" unshare -m -u -i -p -f --kill-child --propagation private \
            bash "$DEBIAN_BOOT" "$WORK/$1" "/$GROUP/$1" "$DEBIAN/packages" "$WORK/packages" "$DEBIAN_DENIED" || status=$?
        rm -f "$WORK/$1/init.pid"
        ip -n "$CLUSTER-sw" link del "p$1"
        ip netns del "$CLUSTER-$1"
        within 60 group_gone "/$GROUP/$1"
    done
}

debian_plug() { # NAME ADDRESS
    debian_power "$@" </dev/null >>"$WORK/$1/log" 2>&1 &
    expect_booted "$1"
}

debian_start() { # NAME ADDRESS: the packages of Shoal are in /srv/shoal
    debian_furnish "$1"
    debian_plug "$@"
    kernel_state "$1" >"$WORK/$1/bare"
}

debian_unplug() { # NAME
    ip -n "$CLUSTER-sw" link set "p$1" down
    kill -KILL "$(cat "$WORK/$1/init.pid")"
    expect_within 90 test ! -e "/run/netns/$CLUSTER-$1"
}

expect_bare() { # NAME: it has nothing that the package needs or recommends
    expect_prints '' on "$1" 'type -P shoal crun conmon nft restic rsync || true'
    expect_absent libuv on "$1" 'ldconfig -p'
}

# --- What a removal must not leave

kernel_state() { # NAME
    on "$1" 'ip -br link | sed "s,[@ ].*,,"; ip rule; ip -6 rule; ip route; sed -n "\|/srv/shoal|d; /shoal/p" /proc/mounts
        cd /proc/sys/net && grep . ipv4/ip_forward ipv?/conf/{all,default,eth0}/forwarding' && host "$1" nft --stateless list ruleset 2>&1
}

expect_nothing_runs() { # NAME
    expect_absent '^[^Z ]+ +(shoal|conmon|httpd|python3|postgres)' on "$1" 'ps -e -o stat=,comm='
    expect_prints "$(cat "$WORK/$1/bare")" kernel_state "$1"
    expect_exit 0 on "$1" 'test ! -e /usr/bin/shoal && test ! -e /run/shoal'
}

expect_purge() { # NAME
    expect_exit 0 on "$1" 'apt-get purge -y shoal'
    expect_nothing_runs "$1"
    on "$1" 'cd /var/lib/shoal 2>/dev/null || exit 0; [ "$(echo * runtime/*)" = "runtime runtime/volumes" ] && rm -r /var/lib/shoal' ||
        fail "the purge has kept more than the volumes"
    expect_prints '' on "$1" 'find / /run -xdev \( -path /srv/shoal -o -path /run/systemd \) -prune -o -iname "*shoal*" -print'
    expect_prints '' on "$1" 'systemctl list-units --all --no-legend "shoal*"'
}

# `fail` shows the end of each machine's log.
eval "plain_$(declare -f fail)"
fail() {
    local pid
    for pid in "$WORK"/*/init.pid; do
        [ ! -s "$pid" ] || on "$(basename "${pid%/*}")" 'journalctl -n 15 -u shoal -u shoal-containers' >>"${pid%/*}/log" 2>&1 || true
    done
    plain_fail "$@"
}
