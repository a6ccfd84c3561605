#!/usr/bin/env bash
# packaging/shoal-install on bare machines, with a package on h1 and the archive on h2, which lacks
# Shoal's libraries: install, repeat, upgrade, an interruption, a daemon that exits, and the way back.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_machines.sh
need openssl cpack dpkg-deb patchelf rsync restic tini

installer() { machine "$1" sh -s "${@:2}" <"$SHOAL_SOURCE/packaging/shoal-install"; } # MACHINE ARGUMENT..
send() { machine_put "$1" "$WORK/$2" "/tmp/$2"; }                                     # MACHINE FILE
daemon_of() { machine "$1" systemctl show -p MainPID --value shoal; }
container_of() { machine "$1" shoal container inspect stays | jq -r '.[0].State | select(.Running).Pid'; }
expect_installed() { # MACHINE KIND VERSION
    expect_success "^installed=$2\$" installer "$1" system
    expect_match "^version=$3\$"
}

make_deb() { # VERSION, of the files in $WORK/deb
    sed -i "s/^Version: .*/Version: $1~$system/" "$WORK/deb/DEBIAN/control"
    dpkg-deb --root-owner-group -Znone -b "$WORK/deb" "$WORK/deb-$1" >/dev/null
}
make_archive() { # VERSION, of the files in $WORK/archive
    mv "$WORK"/archive/* "$WORK/archive/shoal-$1-linux-$(uname -m)"
    tar -C "$WORK/archive" -czf "$WORK/archive-$1" .
}
# The system's link to a library leads to a file that no package owns, as after the installation of a newer compiler.
archive_beside_foreign_library() {
    mkdir "$WORK/upper" && mount -t tmpfs upper "$WORK/upper" && mkdir "$WORK"/upper/{files,work}
    { cat "$LIBRARIES/libzstd.so.1" && echo foreign; } >"$WORK/upper/files/libzstd.so.1.99"
    ln -s libzstd.so.1.99 "$WORK/upper/files/libzstd.so.1"
    mount -t overlay -o "lowerdir=$LIBRARIES,upperdir=$WORK/upper/files,workdir=$WORK/upper/work" libraries "$LIBRARIES"
    bash "$SHOAL_SOURCE/packaging/archive.sh" "$SHOAL_BUILD" 1 "$WORK"
}
make_files() {
    (cd "$SHOAL_BUILD" && cpack -G DEB -B "$WORK" -D CPACK_DEBIAN_COMPRESSION_TYPE=none -D CPACK_DEBIAN_PACKAGE_SHLIBDEPS=OFF) \
        >"$WORK/cpack" 2>&1 || fail "$(cat "$WORK/cpack")"
    dpkg-deb -R "$WORK"/shoal_*.deb "$WORK/deb"
    rm -r "$WORK/deb/usr/share/man" # indexing them takes long
    sed -i 's/^Depends: /&no-such-package | libc6 (>= 2.17), /' "$WORK/deb/DEBIAN/control"
    make_deb 1
    make_deb 2
    install /bin/false "$WORK/deb/usr/bin/shoal"
    make_deb 3

    LIBRARIES=/usr/lib/$(uname -m)-linux-gnu
    export -f archive_beside_foreign_library
    expect_exit 0 env "WORK=$WORK" "LIBRARIES=$LIBRARIES" unshare -m bash -ec archive_beside_foreign_library
    mv "$OUT" "$WORK/archive-1"
    expect_exit 0 cmp <(tar -xOf "$WORK/archive-1" --wildcards '*/libzstd.so.1') "$LIBRARIES/libzstd.so.1"
    expect_success '^libzstd.so.1 libzstd1 libzstd=' tar -xOf "$WORK/archive-1" --wildcards '*/libraries/README'
    mkdir "$WORK/archive"
    tar -C "$WORK/archive" -xf "$WORK/archive-1" --exclude='*.so*'
    rm "$WORK"/archive/*/bin/shoal
    install /bin/false "$(echo "$WORK"/archive/*/bin)/shoal"
    make_archive 3
}

comes_and_goes() { # MACHINE KIND
    local i=$1 kind=$2 daemon container saved
    say "-- $kind: install, and again"
    expect_installed "$i" none ''
    expect_error 'nothing to pack' installer "$i" repack /tmp/saved
    machine "$i" sh -c "head -c 100000 /tmp/$kind-1 >/tmp/cut"
    expect_error damaged installer "$i" install /tmp/cut
    expect_installed "$i" none ''
    expect_exit 0 installer "$i" install "/tmp/$kind-1"
    expect_installed "$i" "$kind" 1
    expect_prints enabled machine "$i" systemctl is-enabled shoal
    machine "$i" shoal image import /tmp/image.tar web:1 >/dev/null
    machine "$i" shoal container run -d --name stays --network none web:1 sleep 1d >/dev/null
    daemon=$(daemon_of "$i") container=$(container_of "$i")
    expect_prints '' installer "$i" install "/tmp/$kind-1"
    expect_prints "$daemon" daemon_of "$i"

    say "-- $kind: a version whose daemon exits, and back to what was packed before"
    machine "$i" sh -c 'mkdir -p /etc/shoal && echo "# mine" >/etc/shoal/daemon.conf'
    saved=$(installer "$i" repack /tmp/saved)
    expect_error 'could not install|does not start' installer "$i" install "/tmp/$kind-3"
    expect_exit 0 installer "$i" install "$saved"
    expect_installed "$i" "$kind" 1
    expect_prints "$container" container_of "$i"
    expect_prints '# mine' machine "$i" cat /etc/shoal/daemon.conf
}

system=$(sh "$SHOAL_SOURCE/packaging/shoal-install" system | sed -n 's/^system=//p')
machines_up 2
make_files
make_small_image
for file in image.tar deb-{1,2,3} archive-3; do send 1 "$file"; done
for file in image.tar deb-1 archive-{1,3}; do send 2 "$file"; done

comes_and_goes 1 deb
expect_prints "shoal_1~${system}_$(dpkg --print-architecture).deb" machine 1 ls -A /tmp/saved
expect_absent /etc/ machine 1 sh -c 'dpkg-deb -c /tmp/saved/*'
expect_error 'use the package' installer 1 install /tmp/archive-3

say "-- deb: an upgrade that was interrupted, and an older version"
daemon=$(daemon_of 1)
expect_exit 0 machine 1 dpkg --no-triggers --unpack /tmp/deb-2
expect_exit 0 installer 1 install /tmp/deb-2
expect_prints installed machine 1 dpkg-query -W -f '${db:Status-Status}' shoal
[ "$(daemon_of 1)" != "$daemon" ] || fail "the old daemon still runs"
expect_exit 0 installer 1 install /tmp/deb-1
expect_installed 1 deb 1

machine 2 bash -c 'rm /usr/lib/*/lib{uv,sodium,lmdb,microhttpd,cares}.so*'
machine 2 sh -c 'printf "%s: files\n" passwd group hosts >/etc/nsswitch.conf' # other modules are the system's
printf '#!/bin/sh\n[ ! -x "$2/bin/shoal" ] || echo "$*" >>/tmp/labelled\n' | machine 2 sh -c 'cat >/usr/sbin/restorecon && chmod +x /usr/sbin/restorecon'
comes_and_goes 2 archive
expect_prints '-R /usr/local/lib/shoal/1' machine 2 head -n 1 /tmp/labelled
expect_prints "shoal-1-linux-$(uname -m).tar.gz" machine 2 ls -A /tmp/saved
expect_prints 1 machine 2 ls -A /usr/local/lib/shoal
expect_error 'use the archive' installer 2 install /tmp/deb-1

say "-- archive: the daemon has only its own libraries, and what it starts has none of them"
libraries_of() { machine 2 awk '$6 ~ /\.so/ { print $6 }' "/proc/$1/maps" | sort -u; }
expect_success /libc.so libraries_of "$(daemon_of 2)"
! grep -v '^/usr/local/lib/shoal/1/' <<<"$OUT" || fail "the daemon has libraries of the system"
monitor=$(machine 2 awk '/^PPid:/ { print $2 }' "/proc/$(container_of 2)/status")
expect_absent /shoal/ libraries_of "$monitor"
expect_match /libc.so
expect_exit 0 machine 2 test -s /usr/local/lib/shoal/1/share/doc/shoal/libraries/libc6.copyright

say "-- archive: a registry is found by name, and checked against the CAs in Fedora's place"
machine 1 openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=h1 -keyout /tmp/key -out /tmp/crt 2>/dev/null
machine 1 systemd-run openssl s_server -www -accept 5443 -key /tmp/key -cert /tmp/crt
expect_match_within 30 :5443 machine 1 ss -ltn
bundle=/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem
machine 2 sh -c "install -D /etc/ssl/certs/ca-certificates.crt $bundle && rm -r /etc/ssl/certs"
expect_error 'its certificate is not trusted' machine 2 shoal image pull h1:5443/web:1
machine 1 cat /tmp/crt | machine 2 sh -c "cat >>$bundle"
expect_error manifest machine 2 shoal image pull h1:5443/web:1 # the server is no registry

say "-- archive: an installation that was interrupted before the daemon started"
machine 2 systemctl stop shoal
expect_prints 'starting the daemon' installer 2 install /tmp/archive-1
expect_exit 0 machine 2 shoal version
