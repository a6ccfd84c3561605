#!/bin/bash
# The first process of the machine: mounts what a Debian with cgroup v2 has, and runs the script that SCRIPT names.
export PATH=/bin HOME=/ SHOAL_BUILD=/build

if [ $# = 0 ] && [ "$SCRIPT" = pressure ]; then
    mount -t devtmpfs none /dev && modprobe -a virtio_pci virtio_blk crc32c && mkfs.ext4 -q /dev/vda
    mkdir /new && mount /dev/vda /new && mkdir /new/dev && cp -a /{bin,sbin,build,etc,init,lib*,proc,run,sys,tests,tmp,usr} /new
    exec busybox switch_root /new /init moved
elif [ $# = 0 ]; then # the kernel refuses pivot_root, which containers need, on its initial file system
    mkdir /new && busybox mount --bind / /new && cd /new && busybox mount --move . / && exec chroot . /init moved
fi
mount -t proc none /proc
mount -t sysfs none /sys
mount -t devtmpfs none /dev
mount -t cgroup2 none /sys/fs/cgroup
mkdir /dev/pts && mount -t devpts none /dev/pts
ln -s /proc/self/fd /dev/fd && ln -s fd/0 /dev/stdin && ln -s fd/1 /dev/stdout && ln -s fd/2 /dev/stderr
mount -t tmpfs none /run
[ "$SCRIPT" = pressure ] || { modprobe brd rd_nr=1 rd_size=6000000 && mkfs.ext4 -q -N 65536 -J size=16 /dev/ram0 && mount /dev/ram0 /tmp; }
mount --make-rshared /
modprobe -a fuse loop tun # udev would make their devices, and the first use would load them
cat /etc/daemon-oom-score >/proc/self/oom_score_adj

dmesg -n 1 # a host that the script kills causes I/O errors
echo "Linux $(uname -r)"
bash "/tests/kernel/guest/$SCRIPT.sh" 2>&1 | cat
echo "the script has exited with ${PIPESTATUS[0]}"
sleep 1 # for the serial port
busybox poweroff -nf
