#!/usr/bin/env bash
# enter.sh ROOT COMMAND..: runs the command in a root file system of run.sh, in /src. That is this
# repository, read-only, with the root's own build directory. All mounts end with the command.
set -euo pipefail
[ -n "${HAS_OWN_MOUNTS:-}" ] || HAS_OWN_MOUNTS=1 exec unshare -m --propagation private bash "$0" "$@"
repository=$(realpath "$(dirname "$0")/../..")

mount --bind "$1" "$1"
cd "$(realpath "$1")"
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
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C exec "${@:2}"
