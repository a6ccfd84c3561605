#!/usr/bin/env bash
# lib_fetch.sh debian12|debian13|oldest: unpacks that kernel from this machine's Debian mirror, unless the cache
# has it, and prints its folder.
set -euo pipefail
. "$(dirname "$0")/../support/lib_apt.sh"
cache=${XDG_CACHE_HOME:-$HOME/.cache}/shoal-kernel
case $1 in
debian12) suite=bookworm choose='tail' ;;
debian13) suite=trixie choose='tail' ;;
oldest) suite=bookworm choose='head' ;; # Debian 11 has Linux 5.10, on which a node cannot run
*) echo "unknown kernel '$1': choose debian12, debian13 or oldest" >&2 && exit 2 ;;
esac
mkdir -p "$cache"
exec 9>"$cache/$1.lock"
flock 9
if [ ! -d "$cache/$1" ]; then
    work=$(mktemp -d "$cache/download.XXXXXX")
    trap 'rm -rf "$work"' EXIT
    cd "$work"
    apt_of_suite "$suite" amd64
    package=$(apt-cache "${apt[@]}" pkgnames linux-image- | grep -E '^linux-image-[0-9].*-cloud-amd64$' | sort -V | $choose -n 1)
    apt-get "${apt[@]}" download "$package" >&2
    dpkg-deb -x ./*.deb files
    mkdir -p kernel/lib
    mv files/boot/vmlinuz-* kernel/vmlinuz
    mv "$(find files -maxdepth 3 -path '*/lib/modules')" kernel/lib
    find kernel -name '*.ko.xz' -exec xz -d {} + # which is slow in an emulated processor
    depmod -b kernel "$(ls kernel/lib/modules)"
    mv kernel "$cache/$1"
fi
echo "$cache/$1"
