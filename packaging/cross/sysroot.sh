#!/usr/bin/env bash
# sysroot.sh DIR PACKAGE..: unpacks this Debian's packages for arm64, and those that they need, unless DIR has them.
# `DIR/as-target COMMAND..` lets dpkg, ldd and uname answer as they would there, for the scripts that pack.
set -euo pipefail
. "$(dirname "$0")/lib.sh"
root=$(realpath -m "$1")
shift
[ "$(cat "$root/packages" 2>/dev/null)" != "$*" ] || exit 0
rm -rf "$root"
mkdir -p "$root"/{usr/lib,dpkg/info,dpkg/updates,tools}
cd "$root"
ln -s usr/lib lib
own_apt "$root/apt" deb arm64
apt-get install -qq --download-only "$@"

for file in apt/archives/*.deb; do
    name=$(dpkg-deb -f "$file" Package)
    dpkg-deb --fsys-tarfile "$file" | tar -xv --keep-directory-symlink |
        sed "/\/\$/d; s|^\./lib/|./usr/lib/|; s|^\.|$root|" >"dpkg/info/$name.list"
    dpkg-deb --ctrl-tarfile "$file" | tar -x -C dpkg/info --transform "s|^\./\(.\)|$name.\1|"
    { grep -v '^Multi-Arch:' "dpkg/info/$name.control" && printf 'Status: install ok installed\n\n'; } >>dpkg/status
done
rm -r apt
find usr/lib -lname '/*' | while read -r link; do ln -sfn "$root$(readlink "$link")" "$link"; done

script() { printf '#!/bin/sh\n%s\n' "$2" | install /dev/stdin "$1"; }
libraries=$root/usr/lib/aarch64-linux-gnu
script tools/uname "$(command -v uname) \"\$@\" | sed s/$(uname -m)/aarch64/"
script tools/ldd "for file; do
    qemu-aarch64 '$libraries/ld-linux-aarch64.so.1' --library-path '$libraries' --list \"\$file\" | sed 's/.* => //'
done"
script as-target "SYSROOT='$root' DPKG_ADMINDIR='$root/dpkg' DEB_HOST_ARCH=arm64 PATH='$root/tools':\$PATH exec \"\$@\""
echo "$*" >packages
