# shellcheck shell=bash
# The service db with the volume "data". Source it after lib_cluster.sh.

volumes_of() { echo "$WORK/$1/state/runtime/volumes"; }
data_on() { echo "$(volumes_of "$1")/data/_data"; }
db_is_on() { rows 1 db | grep -qw "h$1"; }
has_no_copies() { [ -z "$(ls -A "$(volumes_of "$1")/.copies" 2>/dev/null)" ]; }

# db_create HOST COMMAND: the task goes to the volume that is made there.
db_create() {
    expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
    expect_exit 0 shoal "$1" volume create --label kind=rows data
    expect_match_within 30 "^data +h$1 +local" shoal 1 volume ls --cluster
    expect_exit 0 shoal 1 service create -d --name db --stop-signal KILL --restart-delay 100ms \
        --mount type=volume,source=data,target=/data web:1 sh -c "$2"
    expect_within 60 db_is_on "$1"
}

# Before cluster_up. While $WORK/hold exists, an rsync that finds CONDITION true writes $WORK/held and waits.
rsync_holds_if() { # CONDITION
    mkdir "$WORK/bin"
    cat >"$WORK/bin/rsync" <<T
#!/bin/sh
if [ -e "$WORK/hold" ] && $1; then
    : >"$WORK/held"
    while [ -e "$WORK/hold" ]; do sleep 0.05; done
fi
exec $(command -v rsync) "\$@"
T
    chmod +x "$WORK/bin/rsync"
    PATH=$WORK/bin:$PATH
}

# tree_fill DIR makes DIR/kinds, with every kind of file and attribute; tree_describe DIR prints all about it.
tree_fill() {
    mkdir "$1/kinds"
    python3 - "$1/kinds" <<'P'
import os, stat, struct, sys
os.chdir(sys.argv[1])
open("file", "w").write("rows")
os.chown("file", 70, 71); os.chmod("file", 0o2750); os.link("file", "twin")
os.setxattr("file", "user.kind", b"rows"); os.setxattr("file", "trusted.kind", b"\0\1")
entries = [(1, 7, 0), (2, 4, 77), (4, 0, 0), (16, 5, 0), (32, 0, 0)]
acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *e) for e in entries)
os.setxattr("file", "system.posix_acl_access", acl)
os.symlink("/etc/passwd", "link"); os.lchown("link", 72, 73); os.mkfifo("pipe")
os.mknod("device", stat.S_IFCHR | 0o600, os.makedev(1, 3)); os.mkdir("sticky", 0o1777)
open(b"odd \n\xff", "w").close()
with open("hole", "w") as f:
    f.write("head"); f.seek(10 << 20); f.write("middle"); f.truncate(20 << 20)
os.chmod("hole", 0o4755)
os.setxattr("hole", "security.capability", struct.pack("<5I", 0x2000001, 1 << 10, 0, 0, 0))
for kind in "access", "default":
    os.setxattr(".", "system.posix_acl_" + kind, acl)
P
}
tree_describe() {
    python3 - "$1/kinds" <<'P'
import os, stat, sys, zlib
os.chdir(sys.argv[1])
for name in sorted(os.listdir(b".")) + ["."]:
    s = os.lstat(name)
    attrs = {a: os.getxattr(name, a, follow_symlinks=False).hex() for a in sorted(os.listxattr(name, follow_symlinks=False))
             if not a.startswith("trusted.SGI_ACL_")}  # XFS shows each ACL twice
    print(name, oct(s.st_mode), s.st_uid, s.st_gid, s.st_rdev, s.st_mtime_ns, s.st_blocks > 1000, attrs,
          os.readlink(name) if os.path.islink(name) else "",
          (s.st_nlink, zlib.crc32(open(name, "rb").read())) if stat.S_ISREG(s.st_mode) else "")
P
}

# Before cluster_up: a file system of its own.
disk() { # DIRECTORY SIZE TYPE
    local image device try PATH=$PATH:/usr/sbin:/sbin
    need "mkfs.$3"
    image=$(mktemp "$WORK/disk.XXXXXX")
    mkdir -p "$1"
    truncate -s "$2" "$image"
    expect_exit 0 "mkfs.$3" -q "$image"
    [ -c /dev/loop-control ] || skip "the kernel lacks loop devices"
    # The kernel names a free device without reserving it. `mount -o loop` gives up if another program removes or
    # clears that device before it is opened, as mirrored volumes do.
    for try in {1..10}; do
        device=$(losetup --find --show "$image") && break
        [ "$try" -lt 10 ] || fail "cannot get a loop device"
    done
    mount -t "$3" "$device" "$1" || true
    losetup --detach "$device" # takes effect when it is unmounted
    mountpoint -q "$1" && return
    grep -qw "$3" /proc/filesystems || skip "the kernel lacks $3"
    fail "cannot mount $3 on $1"
}

# The same with ext4, in memory, on a disk like a cloud volume: each request takes that long, and many can be under way.
slow_disk() { # DIRECTORY SIZE MICROSECONDS MIB_PER_SECOND
    local PATH=$PATH:/usr/sbin:/sbin
    need mke2fs "$SHOAL_BUILD/slow_disk"
    [ -c /dev/fuse ] && [ -c /dev/loop-control ] || skip "the kernel lacks FUSE or loop devices"
    mkdir -p "$1"
    # A relative name, because the guard kills what has $WORK on its command line, and the disk must outlast its mount.
    expect_exit 0 env -C "$(dirname "$1")" "$SHOAL_BUILD/slow_disk" "$(basename "$1")" "$(numfmt --from=iec "$2")" "$3" $(($4 << 20))
}

# Mirrored volumes. A mount is seen only in the namespace of its host.
needs_mirrors() {
    PATH=$PATH:/usr/sbin:/sbin
    need jq rsync python3 mkfs.ext4
    [ -c /dev/fuse ] && [ -c /dev/loop-control ] || skip "the kernel lacks FUSE or loop devices"
}
mounted_on() { echo "/proc/$(cat "$WORK/$1/mounts.pid")/root$(data_on "$1")"; }
mirror_pid() { pgrep -f "shoal-mirror serve $WORK/$1/"; }
has_no_images() { [ -z "$(ls -A "$(volumes_of "$1")/.mirrors" 2>/dev/null)" ]; }

# Prints a volume's status as lines such as Mirror.Set.InSync=true. Tests poll this, and jq is slow to start.
volume_fields() { # MANAGER VOLUME
    shoal "$1" volume status --format json "$2" | awk -F '"' '{
        depth = (match($0, /[^ ]/) - 1) / 4
        path[depth] = (depth > 1 ? path[depth - 1] "." : "") $2
        if (sub(/^ *"[^"]*": "?/, "")) { sub(/"?,?$/, ""); print path[depth] "=" $0 }
    }'
}
# Each pattern matches a whole line of one status, which stays in $FIELDS.
volume_has() { # MANAGER VOLUME PATTERN..
    local pattern
    FIELDS=$(volume_fields "$1" "$2")
    for pattern in "${@:3}"; do grep -qxE "$pattern" <<<"$FIELDS" || return; done
}
expect_volume() { within 60 volume_has "$@" || fail "volume $2 never has ${*:3}: $FIELDS"; }
holder_of() { ! volume_has "$2" "$1" State=held || sed -n 's/^Node=h//p' <<<"$FIELDS"; } # VOLUME MANAGER
has_points() { volume_has 1 "$1" 'Mirror.Points.Oldest=2.*'; }                           # VOLUME
synced_mirror_of() { # VOLUME MANAGER: prints the mirror's host, and fails unless it is in sync
    volume_has "$2" "$1" Mirror.Set.InSync=true || return
    shoal "$2" node inspect "$(sed -n 's/^Mirror.Set.Mirror.NodeID=//p' <<<"$FIELDS")" |
        sed -n 's/.*"Hostname": *"h\([0-9]*\)".*/\1/p' | grep .
}
expect_mirror_on() { # HOST [MANAGER]
    within 60 prints_match "^$1\$" synced_mirror_of data "${2:-1}" ||
        fail "h$1 has no mirror that is in sync: $(shoal "${2:-1}" volume status data)"
}

# PostgreSQL runs as the user 70, from this host's /usr.
# shellcheck disable=SC2034
PG=$(printf '%s\n' /usr/lib/postgresql/*/bin | tail -n 1)
make_postgres_image() {
    make_image
    echo 'postgres:x:70:70::/:/bin/sh' >>"$WORK/root/etc/passwd"
    chmod 1777 "$WORK/root/tmp"
    install -d -o 70 -g 70 "$WORK/root/data"
    tar -C "$WORK/root" -cf "$WORK/image.tar" .
}

# As host_kill, but the host also loses its mounts and /run, and its mirrors' processes flush nothing.
host_unplug() { # HOST
    local pid
    for pid in $(mirror_pid "$1"); do kill -STOP "$pid"; done
    host_kill "$1"
    for pid in $(WORK=$WORK/$1 processes_below); do kill -KILL "$pid" 2>/dev/null || true; done
    kill -KILL "$(cat "$WORK/$1/mounts.pid")"
    expect_within 30 group_gone "/$GROUP/h$1"
    rm -rf "$WORK/$1/mounts.pid" "$WORK/$1/run"
}
host_boot() { # HOST
    ip -n "$CLUSTER-sw" link del "p$1"
    ip netns del "$CLUSTER-$1"
    wire "$1" "$(address "$1")"
    daemon_start "$1"
}
