#!/usr/bin/env bash
# `./dev` removes no package, names each one that it installs, and starts no server, also when it is killed.
# shellcheck disable=SC2016 # the machine's shells expand
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_machines.sh
need apt-get dpkg-deb dpkg-scanpackages

offer() { # NAME [LINE OF ITS CONTROL FILE]: a package with a program of that name; POSTINST is its script
    local dir=$WORK/$1
    mkdir -p "$dir"/{DEBIAN,usr/bin}
    printf '%s\n' "Package: $1" 'Version: 1' 'Architecture: all' 'Maintainer: none' 'Description: none' "${@:2}" >"$dir/DEBIAN/control"
    printf '#!/bin/sh\n%s\n' "${POSTINST:-}" | install /dev/stdin "$dir/DEBIAN/postinst"
    printf '#!/bin/sh\necho this is %s\n' "$1" | install /dev/stdin "$dir/usr/bin/$1"
    dpkg-deb -Znone -b "$dir" "$dir.deb" >/dev/null
    machine_put laptop "$dir.deb" "/srv/$1.deb"
}
dev_needs() { # PACKAGE..: runs a copy of ./dev whose verb `docs` needs these, and then runs the first one's program
    for file in dev packaging/{needs,release}.sh tests/gate/gate.sh; do
        machine laptop mkdir -p "/srv/$(dirname $file)"
        machine_put laptop <(sed "s/^PACKAGES_DOCS=.*/PACKAGES_DOCS='$*'/; s/ mkdocs build .*/ $1/" "../../../$file") "/srv/$file"
    done
    machine laptop setsid -w sh -c 'echo $$ >/srv/pid; exec /srv/dev docs'
}
installed() { machine laptop dpkg-query -W -f '${db:Status-Status} ${Package}\n' | sed -n 's/^installed //p' | xargs; }

machines_up 0
offer owners 'Provides: x-runtime' 'Conflicts: x-runtime, x-shell, libx-dev'
for name in x-runtime x-shell libx-dev x-common; do offer $name; done
POSTINST='invoke-rc.d x start; deb-systemd-helper enable x' offer x-server 'Depends: x-common'
POSTINST='kill -s KILL -- "-$(cat /srv/pid)"' offer x-killer
for program in sbin/invoke-rc.d bin/deb-systemd-helper; do machine_put laptop <(echo ': >/srv/started') /usr/$program; done
expect_exit 0 machine laptop sh -ec 'rm -rf /etc/apt/sources.list.d/* /etc/apt/apt.conf.d/* /var/lib/apt/lists/*_*
    : >/var/lib/dpkg/status; : >/var/lib/dpkg/triggers/File
    echo "deb [trusted=yes] file:/srv ./" >/etc/apt/sources.list; cd /srv; install -D /dev/null packaging/shoal-install
    dpkg-scanpackages . >Packages; dpkg -i owners.deb'

say "-- a library that conflicts is refused"
expect_error 'apt would remove these for it: owners' dev_needs x-server libx-dev
expect_prints owners installed

say "-- what is provided counts, a program that conflicts is unpacked, and the rest is installed"
expect_success '^this is x-shell' dev_needs x-shell x-runtime x-server
expect_match '^dev: installing: x-common x-server $'
expect_prints 'owners x-common x-server' installed
expect_exit 1 machine laptop test -e /srv/started
expect_prints 'this is x-shell' dev_needs x-shell x-runtime x-server

say "-- a killed installation does not keep the owner's servers from starting"
expect_error 'installing: x-killer' dev_needs x-killer
expect_exit 1 machine laptop test -e /usr/sbin/policy-rc.d
