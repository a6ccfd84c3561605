#!/usr/bin/env bash
# stock.sh [debian12|debian13|oldest] [pressure|demo]: boots that kernel of Debian under qemu, and runs guest/uses.sh on it.
#
# The machine has no disk and no network card: its files are this machine's programs, in memory. Its clock counts
# the emulated instructions and skips idle time, so the load of this machine changes no timeout in it.
#
# With the second argument `pressure`, it runs guest/pressure.sh, which is a measurement. That machine has little memory,
# and its programs are on a disk, so that the kernel can evict them. Its clock is the real one, as a disk needs.
# With `demo`, it runs the demo, for a user without privileges.
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin
cd "$(dirname "$0")"
: "${SHOAL_BUILD:?build directory}"

PROGRAMS="bash busybox awk sed grep find xargs env timeout date sort stat dd rm cp cat ls ldd lsattr tar curl jq ip nft sysctl
    nsenter unshare setpriv setsid mount umount modprobe crun conmon tini-static rsync mkfs.ext4 e2fsck resize2fs tune2fs fsfreeze
    mke2fs numfmt pgrep"
[ "${2:-}" != demo ] || PROGRAMS+=" tcpdump strings sqlite3 comm"

skip() { echo "skipped: $*" && exit 77; }
[ "$(uname -m)" = x86_64 ] || skip "the kernel lacks the processor x86-64, whose programs the guest needs"
for program in qemu-system-x86_64 depmod cpio; do command -v $program >/dev/null || skip "$program is not installed"; done
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root

add_programs() { # DIRECTORY PROGRAM..: with their libraries
    cp -L "${@:2}" "$root$1"
    { LD_LIBRARY_PATH=/lib/x86_64-linux-gnu ldd "${@:2}" 2>/dev/null || true; } |
        grep -oP '\s\K/\S+' | sort -u | xargs cp -L --parents -t "$root"
}

# Only the modules that `shoal doctor` looks for, so the test fails if Shoal needs another one.
add_modules() {
    local release
    release=$(ls "$kernel/lib/modules")
    { grep -oP '^ +\{ "\K\w+' ../../node/shared/object/kernel_modules.c && echo brd crc32c virtio_pci virtio_blk; } |
        xargs modprobe -a -d "$kernel" -S "$release" -C /dev/null --show-depends | grep -oP 'lib/modules/\S+' | sort -u |
        (cd "$kernel" && xargs cp --parents -t "$root" "lib/modules/$release"/modules.{builtin,builtin.modinfo,order})
    depmod -b "$root" "$release"
}

make_root() {
    local applet
    mkdir -p "$root"/{bin,etc,proc,sys,dev,run,tmp,build,tests/kernel}
    ln -s bin "$root/sbin"
    # shellcheck disable=SC2046,SC2086 # lists of words
    add_programs /bin $(type -P $PROGRAMS)
    add_programs /build "$SHOAL_BUILD"/{shoal,shoal-mirror,slow_disk}
    if [ -x "$SHOAL_BUILD/client/shoal" ]; then cp "$SHOAL_BUILD/client/shoal" "$root/build/client"; else ln -s shoal "$root/build/client"; fi
    for applet in $(busybox --list); do [ -e "$root/bin/$applet" ] || ln -s busybox "$root/bin/$applet"; done
    mkdir -p "$root"/usr "$root/tests/e2e" && ln -s ../bin "$root/usr/bin"
    add_modules
    cp --parents /etc/{mke2fs.conf,protocols} "$root"
    printf '%s\n' root:x:0:0:root:/:/bin/sh tcpdump:x:1:1::/: >"$root/etc/passwd"
    cp ../e2e/lib_{cluster,volume}.sh "$root/tests/e2e"
    install -D ../e2e/cluster/demo.sh "$root/tests/e2e/cluster/demo.sh"
    cp -r guest "$root/tests/kernel"
    sed -n 's/^OOMScoreAdjust=//p' ../../packaging/shoal.service >"$root/etc/daemon-oom-score"
    install guest/init.sh "$root/init"
}

kernel=$(bash lib_fetch.sh "${1:-debian12}")
make_root
(cd "$root" && find . | cpio -o -R 0:0 -H newc --quiet) >"$work/initrd"
machine=(-m 2048 -icount 'shift=0,sleep=off' -rtc clock=vm)
if [ "${2:-}" = pressure ]; then
    truncate -s 8G "$work/disk"
    machine=(-m 512 -drive "file=$work/disk,format=raw,if=virtio,cache=unsafe,throttling.iops-total=1000,throttling.bps-total=100000000")
fi
# With random addresses, qemu would translate each program again at each of its starts.
timeout 2900 qemu-system-x86_64 -machine q35 -accel tcg -cpu Westmere,+rdrand "${machine[@]}" \
    -nodefaults -no-user-config -no-reboot -display none -serial stdio -kernel "$kernel/vmlinuz" \
    -initrd "$work/initrd" \
    -append "console=ttyS0 quiet norandmaps mitigations=off panic=-1 random.trust_cpu=on cryptomgr.notests SCRIPT=${2:-uses}" \
    </dev/null | sed -u 's/\r$//' | tee "$work/console"
grep -qx 'the script has exited with 0' "$work/console" || { echo "FAILED: see the console above" && exit 1; }
