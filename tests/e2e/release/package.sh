#!/usr/bin/env bash
# The Debian package on a copy of this machine's root: it installs, is upgraded while a container runs,
# stops its containers before it is removed, keeps the node's state until it is purged, and then leaves
# nothing behind. tests/machine/package.sh installs it on a bare Debian with systemd.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq mkdocs cpack dpkg dpkg-deb dpkg-shlibdeps pivot_root
inside() { nsenter -t "$(cat "$WORK/1/mounts.pid")" -m -u -n "$@"; } # the host, with this machine's root
debian() { nsenter -t "$(cat "$WORK/1/debian.pid")" -m -u -n "$@"; }   # the host, with the copy as its root

make_packages() { # version 1 and, of the same files, version 2
    PYTHONDONTWRITEBYTECODE=1 expect_exit 0 mkdocs build -f ../../../docs/site/mkdocs.yml -d "$WORK/site"
    (cd "$SHOAL_BUILD" && cpack -G DEB -B "$WORK" -D CPACK_SHOAL_SITE="$WORK/site" -D CPACK_DEBIAN_PACKAGE_VERSION=1 \
        -D CPACK_DEBIAN_COMPRESSION_TYPE=none) >"$WORK/cpack" 2>&1 ||
        fail "$(cat "$WORK/cpack")"
    mv "$WORK"/shoal_1_*.deb "$WORK/shoal_1.deb"
    dpkg-deb -R "$WORK/shoal_1.deb" "$WORK/unpacked"
    sed -i 's/^Version: .*/Version: 2/' "$WORK/unpacked/DEBIAN/control"
    dpkg-deb --root-owner-group -Znone -b "$WORK/unpacked" "$WORK/shoal_2.deb" >/dev/null
}

# The host sees this machine's files, and writes to memory. What it wrote is then in $WORK/1/written.
make_root() {
    local root=$WORK/1/root
    mkdir -p "$root" "$WORK/1/written"
    inside sh -ec "
        mount -t tmpfs none '$WORK/1/written'
        mkdir '$WORK/1/written/upper' '$WORK/1/written/work'
        mount -t overlay -o 'lowerdir=/,upperdir=$WORK/1/written/upper,workdir=$WORK/1/written/work' none '$root'
        mount --rbind /dev '$root/dev'
        mount --rbind /sys '$root/sys'
        mount -t proc none '$root/proc'
        mount -t tmpfs none '$root/run'
        mount -t tmpfs none '$root/tmp'
        mkdir -p '$root/var/lib/shoal'
        mount -t tmpfs none '$root/var/lib/shoal'
        cp '$WORK/image.tar' '$WORK'/shoal_[12].deb '$root/tmp/'"
    # A namespace of mounts with this root, not chroot: the daemon changes namespaces.
    inside unshare -m sh -ec "
        cd '$root' && mkdir run/old && pivot_root . run/old
        echo \$\$ >'/run/old$WORK/1/debian.pid' && umount -l /run/old && rmdir /run/old
        exec sleep infinity" </dev/null >>"$WORK/1/log" 2>&1 &
    within 30 test -s "$WORK/1/debian.pid" || fail "the copy does not become a root"
    within 30 debian test ! -e /run/old || fail "the old root stays"
}
start_daemon() { # as systemd would
    nsenter -t "$(cat "$WORK/1/debian.pid")" -m -u -n \
        /usr/bin/shoal daemon --cgroup-parent "/$GROUP/h1" </dev/null >>"$WORK/1/log" 2>&1 &
    echo $! >"$WORK/1/pid"
    within 30 debian shoal version || fail "the daemon does not answer"
}
state_of() { debian shoal container inspect stays | jq -r ".[0].State.$1"; }
written() { inside find "$WORK/1/written/upper" ! -type d | sed "s|$WORK/1/written/upper||" | sort; }

echo "$GUARD $CLUSTER 1" >"$WORK/owner"
make_packages
switch_up
wire 1 "$(address 1)"
wire client 10.99.0.100
host_start 1
make_small_image
make_root
debian sh -c 'mkdir -p /etc/shoal && echo "hostname = configured" >/etc/shoal/daemon.conf'
before=$(written)

say "-- install"
expect_exit 0 debian dpkg --no-triggers -i /tmp/shoal_1.deb
for file in /usr/bin/shoal /usr/share/man/man1/shoal.1.gz /usr/share/man/man8/shoal-daemon.8.gz \
    /usr/share/bash-completion/completions/shoal /usr/share/zsh/vendor-completions/_shoal \
    /usr/share/fish/vendor_completions.d/shoal.fish /usr/share/doc/shoal/html/{index.html,reference/openapi.json}; do
    debian test -s "$file" || fail "$file is not installed"
done
debian grep -q '^ExecStart=/usr/bin/shoal daemon$' /usr/lib/systemd/system/shoal.service || fail "the unit"
debian test -L /etc/systemd/system/multi-user.target.wants/shoal.service || fail "the unit is not enabled"
expect_exit 0 debian bash -c '. /usr/share/bash-completion/completions/shoal
    COMP_WORDS=(shoal service cr) COMP_CWORD=2; _shoal; echo "${COMPREPLY[*]}"'
expect_output create

say "-- upgrade while a container runs"
start_daemon
debian shoal image import /tmp/image.tar web:1 >/dev/null
debian shoal container run -d --name stays web:1 sh -c \
    'trap "exit 3" TERM; while :; do sleep 0.1; done' >/dev/null
pid=$(state_of Pid)
debian shoal init --advertise-addr "$(address 1)" >/dev/null
expect_success configured debian shoal node ls
debian shoal network create back >/dev/null
debian shoal service create -d --name web --network back -p 8080:80 --stop-grace-period 0s web:1 \
    sh -c "$(web_server web)" >/dev/null
within 20 ask 1 || fail "the service does not answer"
expect_exit 0 debian dpkg --no-triggers -i /tmp/shoal_2.deb
[ "$(state_of Pid)" = "$pid" ] || fail "the upgrade touched a container"
kill -TERM "$(cat "$WORK/1/pid")"
within 10 ended "$(cat "$WORK/1/pid")" || fail "the daemon does not stop"
ask 1 >/dev/null || fail "the service does not answer without the daemon"
start_daemon
[ "$(state_of Pid)" = "$pid" ] || fail "the new daemon did not take over the container"

say "-- remove: containers stop, the state stays"
expect_exit 0 debian dpkg --no-triggers -r shoal
ended "$(cat "$WORK/1/pid")" || fail "the daemon still runs"
ended "$pid" || fail "the container still runs"
debian test ! -e /run/shoal || fail "/run/shoal is still there"
expect_exit 0 inside ip -br link
! grep -vE '^(lo|eth0@)' <<<"$OUT" || fail "interfaces are left"
expect_absent . inside nft list tables
expect_exit 0 debian dpkg --no-triggers -i /tmp/shoal_2.deb
start_daemon
[ "$(state_of ExitCode)" = 3 ] || fail "the container did not stop by its signal, or was forgotten"
within 20 ask 1 || fail "the node does not return to its cluster"

say "-- purge: only the volumes are left, and nothing if there are none"
debian sh -ec 'mkdir -p /var/lib/shoal/runtime/volumes/kept/_data; cd /var/lib/shoal/runtime/volumes/kept; : >meta; echo row >_data/rows'
expect_success 'volumes are kept in /var/lib/shoal/runtime/volumes' debian dpkg --no-triggers --purge shoal
expect_prints $'runtime\nvolumes\nrow' debian sh -c 'cd /var/lib/shoal; ls -A; ls -A runtime; cat runtime/volumes/kept/_data/rows'
debian rm -r /var/lib/shoal/runtime/volumes/kept
expect_exit 0 debian dpkg --no-triggers -i /tmp/shoal_2.deb
expect_exit 0 debian dpkg --no-triggers --purge shoal
expect_absent . debian sh -c '[ ! -e /var/lib/shoal ] || ls /var/lib/shoal'
left=$(comm -13 <(echo "$before") <(written) | grep -vE '^/var/(lib/(dpkg|systemd)|log|cache)/' || true)
[ -z "$left" ] || fail "files are left: $left"
expect_exit 0 debian cat /etc/shoal/daemon.conf
expect_output "hostname = configured"
say "the package comes and goes"
