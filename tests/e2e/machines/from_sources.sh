#!/usr/bin/env bash
# A computer's own installation sets up a server that is unlike Debian, and later upgrades it.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_machines.sh
. ../lib_setup.sh
need patchelf cmake
machines_up 1
NEWER=8${VERSION:1}

install_on_laptop() { # VERSION
    DESTDIR=$WORK/$1 expect_exit 0 cmake --install "$SHOAL_BUILD" --prefix /usr/local --strip
    rename_version "$WORK/$1/usr/local/bin/shoal" "$VERSION" "$1"
    tar -C "$WORK/$1" -c usr/local | machine laptop tar -C / -x
}

say "-- sudo's PATH lacks /usr/local/bin, the init program is outside PATH, and there is no rsync"
expect_exit 0 machine 1 sh -ec 'sed -i "s|secure_path=.*|secure_path=/usr/sbin:/usr/bin|" /etc/sudoers
    install -D /usr/bin/tini-static /usr/libexec/catatonit/catatonit
    rm -f /usr/bin/apt-get /usr/bin/rsync /usr/bin/tini* /usr/bin/catatonit /usr/*bin/docker-init'
install_on_laptop "$VERSION"
expect_exit 0 laptop shoal init ssh://admin@h1
expect_match_within 30 'node h1 lacks the program rsync' shoal 1 doctor
expect_exit 0 shoal 1 node inspect h1
expect_json '.[0].Description.Problems | .MissingPrograms == ["rsync"] and .LacksRsync'
make_small_image
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_prints hello shoal 1 container run --rm --init web:1 echo hello
expect_error '[Dd]ocker' laptop shoal stack import --dry-run shop

say "-- the upgrade"
install_on_laptop "$NEWER"
expect_exit 2 laptop shoal upgrade --local /tmp
expect_success "^all nodes run $NEWER" laptop shoal upgrade --local
