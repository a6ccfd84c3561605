#!/usr/bin/env bash
# lib_boot.sh DIRECTORY CGROUP DEBIAN-PACKAGES SHOAL-PACKAGES DENIED-CAPABILITIES: becomes the systemd of the root in
# DIRECTORY/root. lib_debian.sh runs it as the first process of new namespaces.
#
# What the kernel does not keep per namespace stays out of reach: /sys and /proc/sys are read-only, /dev has no
# disk, and the control groups end at CGROUP.
set -euo pipefail
[ $$ = 1 ] || { echo "lib_boot.sh: not in namespaces of its own" >&2; exit 1; }
dir=$1 group=$2 debian_packages=$3 shoal_packages=$4 denied=$5
read -r pid _ </proc/self/stat # as this machine numbers it
trees=$(awk '$3 ~ /^cgroup2?$/ && $2 ~ "^/sys/fs/cgroup" { print $2, $3, $4 }' /proc/mounts)

if [ -z "${HAS_OWN_CGROUPS:-}" ]; then
    while read -r tree type _; do
        for level in "${group%/*}" "$group"; do
            mkdir -p "$tree$level"
            [ "$type" = cgroup2 ] || [ ! -e "$tree/cpuset.cpus" ] || cp "$tree"/cpuset.{cpus,mems} "$tree$level"
        done
        [ "$tree" != /sys/fs/cgroup ] ||
            sed 's/[^ ]*/+&/g' "$tree${group%/*}/cgroup.controllers" >"$tree${group%/*}/cgroup.subtree_control"
        echo 0 >"$tree$group/cgroup.procs"
    done <<<"$trees"
    HAS_OWN_CGROUPS=1 exec unshare -C bash "$0" "$@"
fi

mount --bind "$dir/root" "$dir/root"
cd "$dir/root"
mount --bind -o ro "$debian_packages" srv/debian
mount --bind -o ro "$shoal_packages" srv/shoal
mount -t tmpfs -o mode=755 none run

mount -t tmpfs -o mode=755 none dev
mkdir dev/pts dev/shm
cp -a /dev/{null,zero,full,random,urandom,tty} dev/
mount -t devpts -o newinstance,ptmxmode=666,mode=620,gid=5 none dev/pts
ln -s pts/ptmx dev/ptmx
[ ! -e /dev/net/tun ] || cp -a --parents /dev/net/tun .
if [ -n "${DEBIAN_MIRRORS:-}" ]; then # no udev makes the loop devices, whose numbers mirror/ext4.c chooses
    cp -a /dev/{fuse,loop-control} dev/
    for i in {7000..7127}; do mknod -m 600 "dev/loop$i" b 7 "$i"; done
fi

mount -t proc none proc
mount --bind -o ro proc/sys proc/sys
mount --bind proc/sys/net proc/sys/net
mount -o remount,bind,rw proc/sys/net
for file in proc/{sysrq-trigger,kmsg}; do [ ! -e "$file" ] || mount --bind dev/null "$file"; done
cat /proc/sys/kernel/random/uuid >run/boot_id
mount --bind run/boot_id proc/sys/kernel/random/boot_id

mount -t sysfs -o ro none sys
grep -q '^/sys/fs/cgroup ' <<<"$trees" || mount -t tmpfs -o mode=755 none sys/fs/cgroup
while read -r tree type options; do
    mkdir -p ".$tree"
    mount -t "$type" -o "$options" none ".$tree"
done <<<"$trees"
find /sys/fs/cgroup -maxdepth 1 -type l -exec cp -P {} sys/fs/cgroup \; # such as cpu, for cpu,cpuacct

mkdir run/old
pivot_root . run/old # not chroot: a process that enters a mount namespace would leave that
hash -r
echo "$pid" >"/run/old$dir/init.pid"
umount -l /run/old
rmdir /run/old
mount --make-rshared / # as systemd does on a real machine
exec setsid setpriv --bounding-set "$denied" env -i container=shoal-test /sbin/init
