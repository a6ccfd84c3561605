# shellcheck shell=bash
# Machines whose laptop has Shoal as a package, without a daemon. Source it after lib_machines.sh.
need cpack dpkg dpkg-deb

VERSION=$("$SHOAL" --version | cut -d ' ' -f 2)
# shellcheck disable=SC1091
PACKAGE=shoal_$VERSION~$(. /etc/os-release && echo "$ID$VERSION_ID")_$(dpkg --print-architecture).deb

setup_up() { # COUNT: the package is also in /tmp of the laptop
    machines_up "$1"
    (cd "$SHOAL_BUILD" && cpack -G DEB -B "$WORK" -D "CPACK_DEBIAN_FILE_NAME=$PACKAGE" \
        -D CPACK_DEBIAN_COMPRESSION_TYPE=none -D CPACK_DEBIAN_PACKAGE_SHLIBDEPS=OFF) >"$WORK/cpack" 2>&1 || fail "$(cat "$WORK/cpack")"
    machine_put laptop "$WORK/$PACKAGE" "/tmp/$PACKAGE"
    expect_exit 0 machine laptop dpkg --no-triggers --unpack "/tmp/$PACKAGE"
}

# The program NAME of a machine runs this script instead, until machine_unwrap.
machine_wrap() { machine_put "$1" <(printf '#!/bin/sh\n%s\n' "$3") "/usr/local/sbin/$2"; } # I NAME SCRIPT
machine_unwrap() { machine "$1" rm "/usr/local/sbin/$2"; }

logins() { local i; for i in "$@"; do machine "$i" grep -c Accepted /var/log/sshd.log; done | xargs; } # I..
expect_bare() { machine "$1" test ! -e /usr/bin/shoal || fail "machine $1 was changed"; }
