# shellcheck shell=bash
# Machines that have Shoal as a Debian package, made of this build's program. Source it after lib_machines.sh.
need dpkg dpkg-deb strip flock

SOURCE=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
VERSION=$("$SHOAL" --version | cut -d ' ' -f 2)
# shellcheck disable=SC1091
SYSTEM=$(. /etc/os-release && echo "$ID${VERSION_ID:-}")

package_of() { echo "$WORK/shoal_$1~${SYSTEM}_$(dpkg --print-architecture).deb"; } # VERSION

# Without another program, the package has this build's, changed to report VERSION. That version must be as long as
# this build's. The package also has the `shoal-mirror` in the program's folder, if there is one.
make_package() { # VERSION [ANOTHER PROGRAM]
    local root=$WORK/package-$1 unit mirror
    mirror=$(dirname "${2:-$SHOAL}")/shoal-mirror
    mkdir -p "$root"/{DEBIAN,usr/bin,usr/lib/systemd/system}
    if [ $# = 2 ]; then
        cp "$2" "$root/usr/bin/shoal"
    else
        strip -o "$root/usr/bin/shoal" "$SHOAL"
        rename_version "$root/usr/bin/shoal" "$VERSION" "$1"
    fi
    chmod 755 "$root/usr/bin/shoal"
    [ ! -e "$mirror" ] || install -D "$mirror" "$root/usr/lib/shoal/shoal-mirror"
    for unit in shoal shoal-containers; do
        sed 's|@CMAKE_INSTALL_PREFIX@|/usr|' "$SOURCE/packaging/$unit.service" >"$root/usr/lib/systemd/system/$unit.service"
    done
    install -m 755 "$SOURCE"/packaging/p*{inst,rm} "$root/DEBIAN"
    printf '%s\n' 'Package: shoal' "Version: $1~$SYSTEM" "Architecture: $(dpkg --print-architecture)" \
        'Maintainer: Shoal maintainers <shoal@localhost>' 'Description: test' >"$root/DEBIAN/control"
    dpkg-deb --root-owner-group -Znone --build "$root" "$(package_of "$1")" >/dev/null
}

# The package of a released commit has that commit's units and maintainer scripts.
make_released_package() { # COMMIT VERSION PROGRAM
    mkdir "$WORK/source-$1"
    git -C "$SOURCE" archive "$1" packaging | tar -C "$WORK/source-$1" -x
    SOURCE=$WORK/source-$1 make_package "$2" "$3"
}

install_package() { # HOST VERSION
    machine_put "$1" "$(package_of "$2")" /tmp/shoal.deb
    machine "$1" dpkg --install /tmp/shoal.deb >>"$WORK/$1/log" 2>&1
}

# Three of the machines are managers. Without a version, they get this build.
packaged_cluster_up() { # COUNT [VERSION OF A PACKAGE THAT WAS MADE]
    local i
    machines_up "$1"
    [ $# = 2 ] || make_package "$VERSION"
    make_image
    for i in $(seq 1 "$1"); do install_package "$i" "${2:-$VERSION}" & done
    wait
    for i in $(seq 1 "$1"); do expect_within 60 shoal "$i" version; done
    cluster_join
    shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
}

# The hosts of the lines "hI: PHASE" in $OUT, in their order.
hosts_in_phase() { sed -n "s/^h\\([0-9]*\\): $1.*/\\1/p" <<<"$OUT" | paste -sd ' '; } # PHASE
