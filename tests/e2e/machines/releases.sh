#!/usr/bin/env bash
# Machines of different systems are set up and upgraded from a URL of release files.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_machines.sh
. ../lib_setup.sh
. ../lib_maintenance.sh
need patchelf
setup_up 3

NEWER=8${VERSION:1} URL=http://10.99.0.100:8000
publish() { cp "$1" "$WORK/www" && (cd "$WORK/www" && sha256sum shoal* >SHA256SUMS); }
mkdir "$WORK/www"
for version in "$VERSION" "$NEWER"; do echo other >"$WORK/www/shoal-$version-linux-riscv64.tar.gz"; done
make_package "$NEWER"
publish "$WORK/$PACKAGE"
publish "$(package_of "$NEWER")"
host client busybox httpd -f -p 8000 -h "$WORK/www" &
expect_within 30 laptop curl -f "$URL/SHA256SUMS"
machine laptop sh -c "mkdir -p /usr/share/shoal; echo $URL/ >/usr/share/shoal/releases"

say "-- a wrong URL, a wrong sum and a missing program change nothing"
expect_error "cannot download $URL/none/SHA256SUMS: .*404" laptop env "SHOAL_RELEASES=$URL/none" shoal init root@h1
echo >>"$WORK/www/$PACKAGE"
expect_error 'checksum is not the one in SHA256SUMS' laptop shoal init root@h1
publish "$WORK/$PACKAGE"
machine 1 mv /usr/bin/tar /root
expect_error 'h1: it lacks programs .*: tar' laptop shoal init root@h1
machine 1 mv /root/tar /usr/bin
expect_bare 1

say "-- the first machine gets the client's version, and a slow step shows that it goes on"
machine_wrap 1 mktemp 'until [ -e /run/go ]; do sleep 0.05; done; exec /usr/bin/mktemp "$@"'
laptop shoal init root@h1 >"$WORK/printed" 2>&1 &
expect_match_within 60 "h1: sending $PACKAGE \([0-9]+ s, [0-9.]+ of [0-9.]+ MiB\)" cat "$WORK/printed"
machine 1 touch /run/go
wait $! || fail "$(cat "$WORK/printed")"
expect_absent riscv64 cat "$WORK/printed"

say "-- another system gets an archive, here of the laptop's package"
machine 3 sh -c 'printf "%s\n" ID=rocky VERSION_ID=9.4 >/etc/os-release'
machine_wrap 3 getenforce 'echo Enforcing'
machine_wrap 3 apt-get true
expect_success "h3: sending shoal-$VERSION-linux-$(uname -m).tar.gz" laptop shoal node add root@h3
expect_match 'h3: SELinux is enforcing.*untested'
expect_error "needs shoal-VERSION-linux" laptop shoal upgrade "$URL"
expect_exit 0 shoal 1 node rm --force h3

say "-- an upgrade takes the newest version, logs in once, and prints no error"
echo >>"$WORK/www/$(basename "$(package_of "$NEWER")")"
expect_error 'checksum is not the one in SHA256SUMS' laptop shoal upgrade "$URL"
publish "$(package_of "$NEWER")"
before=$(logins 1)
expect_exit 0 laptop shoal upgrade "$URL"
! grep -E 'cannot connect|riscv64' <<<"$OUT$ERR" || unexpected "printed that"
expect_prints $((before + 1)) logins 1

say "-- a new machine gets the cluster's version"
expect_error "the cluster's version $NEWER" laptop env SHOAL_RELEASES=/tmp shoal node add root@h2
expect_error "the cluster runs Shoal $NEWER, and /tmp has only $VERSION" laptop shoal node add --package /tmp root@h2
expect_bare 2
expect_success "h2: ready as a worker with Shoal $NEWER" laptop shoal node add root@h2
say "release files come from a URL"
