#!/usr/bin/env bash
# root.sh debianN[-NAME] COMMAND..: runs the command in a root file system of Debian 11, 12 or 13, in /src.
# That is this repository, read-only, with the root's own build directory. All mounts end with the command.
# A root without a NAME has the compiler and CMake of toolchain.sh.
#
# The root comes from this machine's Debian mirror at its first use, and stays in build/distros.
set -euo pipefail
[ -n "${HAS_OWN_MOUNTS:-}" ] || HAS_OWN_MOUNTS=1 exec unshare -m --propagation private bash "$0" "$@"
repository=$(realpath "$(dirname "$0")/..")
root=$repository/build/distros/$1
declare -A suites=([debian11]=bullseye [debian12]=bookworm [debian13]=trixie)

if [ ! -e "$root.made" ]; then
    # shellcheck disable=SC2016 # apt expands
    site=$(apt-get indextargets --format '$(SITE)' 'Label: Debian' | sed -n 1p)
    rm -rf --one-file-system "$root"
    mkdir -p "$root"
    unshare -m debootstrap --variant=minbase "${suites[${1%%-*}]}" "$root" "${site:?apt has no Debian mirror}"
    touch "$root.made"
fi

mount --bind "$root" "$root"
cd "$root"
if [[ $1 != *-* ]]; then
    tools=$(sh "$repository/packaging/toolchain.sh" --own)
    mkdir -p opt/toolchain
    mount --bind -o ro "${tools%/*}" opt/toolchain
fi
mkdir -p src build host
cp --remove-destination /etc/resolv.conf /etc/hosts etc/
mount --bind -o ro "$repository" src
mount --bind build src/build
for dir in proc sys dev; do mount --rbind "/$dir" "$dir"; done
mount -t tmpfs none run
pivot_root . host # not chroot: a process that enters a mount namespace would leave that
hash -r
umount -l /host
cd /src
PATH=/opt/toolchain/tools:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C exec "${@:2}"
