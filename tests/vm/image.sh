#!/usr/bin/env bash
# image.sh DIR: DIR/disk, DIR/vmlinuz and DIR/initrd of a Debian 12 as users have it, with systemd,
# its own kernel, and Shoal as `cmake --install` lays it down. Besides what Debian calls the minimum
# it has the packages that shoal-daemon(8) names, and what a test needs: TEST_PACKAGES.
#
# The part without Shoal is made once and kept in DIR/base: it comes from the Debian mirror that this
# machine is set up with. KERNEL (linux-image-cloud-amd64) is the package with the kernel.
#
# image.sh DIR PACKAGE: the same for the architecture of that package, with only its dependencies. Run
# it in a mount namespace of its own.
set -euo pipefail
dir=$1 package=${2:-} arch=amd64
[ -z "$package" ] || arch=$(dpkg-deb -f "$package" Architecture)
base=$dir/base
KERNEL=${KERNEL:-linux-image-cloud-$arch}
SYSTEM_PACKAGES="apparmor systemd-sysv dbus udev kmod iproute2 procps"
TEST_PACKAGES="man-db busybox-static curl nfs-kernel-server samba"

mirror() {
    apt-get indextargets --format '$(SITE) $(CODENAME)' 'Created-By: Packages' |
        awk '$2 == "bookworm" { print $1; exit }'
}

# The packages of the libraries that a program is linked to: those that it names, not theirs.
libraries() {
    local name path
    objdump -p "$1" | awk '$1 == "NEEDED" { print $2 }' | while read -r name; do
        path=$(ldd "$1" | awk -v name="$name" '$1 == name { print $3 }')
        [ -z "$path" ] || dpkg-query -S "*${path#/usr}" | sed 's/:.*//'
    done | sort -u
}

make_base() { # PACKAGES
    local site
    site=$(mirror)
    [ -n "$site" ] || { echo "vm: apt has no mirror of Debian 12 (bookworm)" >&2; exit 1; }
    rm -rf --one-file-system "$base" "$base.list"
    echo "vm: making a Debian 12 from $site; this is done once" >&2
    unshare -m debootstrap --arch="$arch" --variant=minbase --include="${SYSTEM_PACKAGES// /,},initramfs-tools" bookworm \
        "$base" "$site" >"$dir/debootstrap.log" 2>&1 || { tail -n 20 "$dir/debootstrap.log" >&2; exit 1; }
    mkdir -p "$base/etc/initramfs-tools/conf.d"
    echo MODULES=list >"$base/etc/initramfs-tools/conf.d/vm"
    printf '%s\n' virtio_pci virtio_blk ext4 >"$base/etc/initramfs-tools/modules"
    printf '#!/bin/sh\nexit 101\n' >"$base/usr/sbin/policy-rc.d"
    chmod +x "$base/usr/sbin/policy-rc.d"
    # shellcheck disable=SC2086
    DEBIAN_FRONTEND=noninteractive unshare -m sh -c "mount -t proc proc $base/proc; exec chroot $base apt-get install -y -q --no-install-recommends \
        $KERNEL $1" >>"$dir/debootstrap.log" 2>&1 ||
        { tail -n 20 "$dir/debootstrap.log" >&2; exit 1; }
    rm -rf "$base/usr/sbin/policy-rc.d" "$base"/var/cache/apt/*.bin "$base"/var/cache/apt/archives/*.deb \
        "$base"/var/lib/apt/lists/*
}

# Carries out what comes in over a virtual serial port: NUMBER COMMAND -> NUMBER STATUS OUTPUT.
make_shell() {
    cat >"$base/usr/local/sbin/vm-shell" <<'SHELL'
#!/bin/bash
until [ -e /dev/virtio-ports/shell ]; do sleep 2; done # udev may be slow
exec 3<>/dev/virtio-ports/shell
while read -r number command <&3; do
    output=$(base64 -d <<<"$command" | timeout -k 5 600 bash 2>&1 3>&-)
    printf '%s %s %s\n' "$number" $? "$(base64 -w 0 <<<"$output")" >&3
done
SHELL
    chmod +x "$base/usr/local/sbin/vm-shell"
    cat >"$base/etc/systemd/system/vm-shell.service" <<'UNIT'
[Unit]
Description=Commands of the test outside
StartLimitIntervalSec=0

[Service]
ExecStart=/usr/local/sbin/vm-shell
Environment=HOME=/root
KillMode=process
Restart=always

[Install]
WantedBy=multi-user.target
UNIT
}

configure() {
    local i
    : >"$base/etc/machine-id" # each machine makes one of its own
    echo '/dev/vda / ext4 defaults 0 1' >"$base/etc/fstab"
    echo shoal >"$base/etc/hostname"
    rm -f "$base/etc/resolv.conf"
    echo 'nameserver 10.99.0.254' >"$base/etc/resolv.conf"
    for i in 1 2 3; do
        printf '[Match]\nMACAddress=52:54:00:99:00:0%d\n[Network]\nAddress=10.99.0.%d/24\nGateway=10.99.0.254\n' \
            $i $i >"$base/etc/systemd/network/host$i.network"
    done
    make_shell
    chroot "$base" systemctl enable -q vm-shell systemd-networkd systemd-networkd-wait-online
}

# A root file system with a shell and a web server, as people would make one.
make_web() {
    local root=$dir/web applet
    rm -rf "$root"
    mkdir -p "$root"/{bin,etc,proc,sys,dev,tmp,run}
    cp "$base/bin/busybox" "$root/bin/busybox"
    for applet in sh sleep echo httpd wget ping nslookup ip cat grep hostname mkdir seq dd head true; do
        ln -s busybox "$root/bin/$applet"
    done
    echo 'root:x:0:0:root:/:/bin/sh' >"$root/etc/passwd"
    tar -C "$root" -cf "$base/root/web.tar" .
}

install_shoal() {
    echo '127.0.0.1 localhost h1 h2 h3' >"$base/etc/hosts"
    chroot "$base" systemctl disable -q nfs-server nfs-client.target rpcbind.{service,socket} smbd nmbd samba-ad-dc # cases start them
    rm -rf "$base"/usr/local/{bin/shoal,lib/systemd,share/man}
    DESTDIR=$base cmake --install "$SHOAL_BUILD" --prefix /usr/local >"$dir/install.log" ||
        { cat "$dir/install.log" >&2; exit 1; }
}

# With systemd, the package qemu-user-static has done that.
emulate_arm64() {
    local formats=/proc/sys/fs/binfmt_misc
    [ -e $formats/register ] || mount -t binfmt_misc none $formats
    [ -e $formats/qemu-aarch64 ] || cat /usr/lib/binfmt.d/qemu-aarch64.conf >$formats/register
}

mkdir -p "$dir"
[ "$arch" = amd64 ] || emulate_arm64
if [ -n "$package" ]; then
    needed="busybox-static $(dpkg-deb -f "$package" Depends | tr , '\n' | awk '{ print $1 }' | xargs)"
else
    needed="$TEST_PACKAGES ${RUN_PACKAGES:?} rsync e2fsprogs"
    needed+=" $({ libraries "${SHOAL_BUILD:?}/shoal" && libraries "$SHOAL_BUILD/shoal-mirror"; } | sort -u | xargs)"
fi
if [ "$(cat "$base.list" 2>/dev/null)" != "$KERNEL $SYSTEM_PACKAGES $needed" ]; then
    make_base "$needed"
    echo "$KERNEL $SYSTEM_PACKAGES $needed" >"$base.list"
fi
configure
make_web
[ -n "$package" ] || install_shoal
cp "$(ls "$base"/boot/vmlinuz-*)" "$dir/vmlinuz"
cp "$(ls "$base"/boot/initrd.img-*)" "$dir/initrd"
rm -f "$dir/disk"
truncate -s 8G "$dir/disk"
mkfs.ext4 -q -d "$base" "$dir/disk"
