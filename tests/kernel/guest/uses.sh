#!/bin/bash
# Touches each of Shoal's uses of the kernel once, on two hosts. A change that adds a system call, an ioctl, a
# module or a file of /sys adds a line here.
# shellcheck disable=SC2016 # containers expand
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_volume.sh

sleep() { command sleep 1; } # for `within`: idle time is skipped here, and each question is expensive
# Loading the program's libraries takes most of a command's time here, and the static client has none. A command
# that itself uses the kernel for more than a socket runs in the whole program.
shoal() { /build/client --socket "$WORK/$1/run/shoal.sock" "${@:2}"; }
whole_shoal() { "$SHOAL" --socket "$WORK/$1/run/shoal.sock" "${@:2}"; }
create() { shoal 1 service create --update-monitor 100ms "$@"; }
run() { shoal 1 container run --rm "$@"; }
in_limited() { shoal 1 container exec limited "$@"; }
expect_limit() { expect_success "^$2" cat /sys/fs/cgroup/"$GROUP"/h1/docker-"$LIMITED"/"$1"; } # FILE PATTERN

cluster_up 2
mkdir -p "$WORK"/root/{bin,etc}
cp /bin/busybox "$WORK/root/bin"
for applet in sh sleep echo cat dd tty mkdir hostname httpd wget nslookup seq; do ln -s busybox "$WORK/root/bin/$applet"; done
tar -C "$WORK/root" -cf "$WORK/image.tar" .
cluster_join 1
for i in 1 2; do expect_exit 0 whole_shoal "$i" image import "$WORK/image.tar" web:1; done
expect_absent 'module|mirror' whole_shoal 1 doctor
expect_success '^VmLck:\s+[1-9]' cat "/proc/$(cat "$WORK/1/pid")/status"

say "-- a slow disk of the lab"
slow_disk "$WORK/slow" 16M 1000 250
expect_exit 0 dd if=/bin/busybox of="$WORK/slow/file" bs=1M oflag=direct count=1
expect_exit 0 umount "$WORK/slow"
rmdir "$WORK/slow" # and with it any copy of the mount

say "-- a mirrored volume: conversion, a freeze, growth under a mount, checksums, write-back, e2fsck and a failover"
expect_exit 0 shoal 2 volume create data
echo before >"$(data_on 2)/plain"
expect_match_within 30 '^data +h2 +local' shoal 1 volume ls --cluster
expect_exit 0 create --name db --stop-signal KILL --mount type=volume,source=data,target=/data web:1 sleep 1d
expect_success 'has a standby copy on h1' shoal 1 volume standby --every 1h data h1
expect_exit 0 shoal 1 volume standby --off data
expect_exit 0 shoal 1 volume mirror --size 32M data
expect_within 30 db_is_on 2
task=$(rows 1 db)
expect_exit 0 shoal 1 volume mirror --size 64M data
expect_prints "$task" rows 1 db
expect_success '^[3-6][0-9]{7}$' sh -c 'echo $(($(stat -fc "%b * %S" "$0")))' "$(mounted_on 2)"
echo after | dd of="$(mounted_on 2)/mirrored" conv=fsync status=none
expect_exit 0 shoal 1 cp "$WORK/root/etc" db.1:/data/copied # syncfs(), and fsync() of a directory
expect_exit 0 rmdir "$(mounted_on 2)/copied"
expect_success 'both copies of volume data are intact$' shoal 1 volume verify data
expect_exit 0 dd if="$(echo "$(volumes_of 2)"/.mirrors/*/image)" iflag=direct bs=4k count=1 of=/dev/null # as after a read error
expect_exit 0 shoal 1 volume mirror --writes sync data
expect_success ' rw,sync,' cat "/proc/$(cat "$WORK/2/mounts.pid")/mountinfo"
expect_exit 0 shoal 1 volume mirror --writes async data
expect_match_within 30 'unsynced writes reach the mirror within' shoal 1 volume status data
device=/sys/dev/block/$(stat -c %Hd:%Ld "$(mounted_on 2)")
[ ! -e "$device/bdi/strict_limit" ] || expect_prints 1 cat "$device/bdi/strict_limit" # since Linux 6.2
is_throttled_after_burst() {
    dd if=/dev/zero of="$(mounted_on 2)/burst" bs=1M count=20 && rm "$(mounted_on 2)/burst" &&
        grep -qx 3600000 /sys/fs/ext4/loop*/msg_ratelimit_interval_ms && grep -qs '^fanotify sdev' /proc/[0-9]*/fdinfo/*
}
[ -e "$device/bdi/strict_limit" ] || expect_within 30 is_throttled_after_burst
expect_within 30 prints_no 'nodiratime| rw,sync,' cat "/proc/$(cat "$WORK/2/mounts.pid")/mountinfo"
expect_exit 0 shoal 1 service update -d --volume-write-delay 50s db
expect_match_within 90 'reach the mirror within (50|100) s' shoal 1 volume status data
expect_exit 0 shoal 1 service update -d --label-rm shoal.volume.write-delay db
expect_prints $'128\n256\n1024\nwrite through\n1' cat "$device"/{queue/{nr_requests,max_sectors_kb,read_ahead_kb,write_cache},loop/dio}
# The holder uses AIO and direct I/O. The mirror, which takes over in the end, gets no AIO from now on, and uses threads.
uses_aio() { grep -q '/\[aio\]' "/proc/$(mirror_pid "$1")/maps"; }
uses_threads() { grep -qE '^Threads:.([2-9]|[1-9][0-9])$' "/proc/$(mirror_pid "$1")/status" && ! uses_aio "$1"; }
expect_exit 0 uses_aio 2
expect_success 'flags:.*[4-7][0-7]{4}$' grep flags "/proc/$(mirror_pid 2)/fdinfo/4"
echo 0 >/proc/sys/fs/aio-max-nr
kill -KILL "$(mirror_pid 1)"
expect_within 60 uses_threads 1
expect_match_within 90 'both copies of volume data are intact$' shoal 1 volume verify data
mkdir "$(mounted_on 2)/sqlite" # fanotify names a new file, and its directory becomes synchronous
: >"$(mounted_on 2)/sqlite/db-journal"
expect_match_within 30 '^-*D' lsattr -d "$(mounted_on 2)/sqlite"
echo planted >"$(echo /sys/fs/ext4/loop*)/trigger_fs_error"
expect_match_within 30 '"Outcome": *"(clean|repaired)"' shoal 1 volume status --format json data

say "-- points: the undo log, the mount of a past state, and a rewind"
expect_exit 0 shoal 1 service update --volume-rewind 1h db
expect_match_within 30 'can go back to' shoal 1 volume status data
expect_prints before shoal 1 volume extract data /plain
expect_exit 0 shoal 1 volume diff --from 0s --to 0s data
device=$(realpath "/sys/dev/block/$(stat -c %Hd:%Ld "$(mounted_on 2)")")
exec {held}<"/dev/${device##*/}" # or the next mount would take the device again
expect_exit 0 shoal 1 volume rewind --yes --to 0s data
expect_prints 'write back' cat "$device/queue/write_cache"
exec {held}<&-
expect_within 60 db_is_on 2
blank=$(date -u +%FT%T.%NZ) # a rewind over so much blank space asks the point's file system for its free blocks
expect_exit 0 sh -c 'yes rubbish | dd of="$0" bs=1M count=20 iflag=fullblock conv=fsync' "$(mounted_on 2)/added"
expect_exit 0 shoal 1 volume rewind --yes --to "$blank" data
expect_within 60 db_is_on 2
expect_exit 0 test -e "$(mounted_on 2)/plain" -a ! -e "$(mounted_on 2)/added"
expect_exit 0 grep -qaF rubbish "$(volumes_of 2)"/.mirrors/*/image
expect_exit 0 grep -qaF shoal_lineage "$(volumes_of 2)"/.mirrors/*/image

say "-- networks with and without encryption, names, rules, a published port and a floating address"
expect_exit 0 shoal 1 network create encrypted
expect_exit 0 shoal 1 network create -o encrypted=false unencrypted
for network in encrypted unencrypted; do
    expect_exit 0 create --name "web-$network" --network "$network" --constraint node.hostname==h2 \
        --stop-signal KILL --allow client:80 web:1 sh -c "$(web_server "$network")"
done
expect_exit 0 create --name client --network encrypted --network unencrypted -p 8080:80 -p 8081:81 -p 8081:81/udp \
    --constraint node.hostname==h1 --stop-signal KILL web:1 sh -c "$(web_server published)"
CLIENT=$(shoal 1 service ps -q client)
for network in encrypted unencrypted; do
    expect_match_within 30 "^$network " shoal 1 container exec "$CLIENT" sh -c \
        'busybox timeout 2 wget -qO- "$(nslookup -type=a "$0" | busybox sed -n "s/^Address: //p")"' "web-$network"
done
expect_match_within 30 '^published ' ask 2
# shellcheck disable=SC2016 # the container's shell expands it
expect_exit 0 shoal 1 container exec "$CLIENT" sh -c 'mkdir /own; echo own >/own/index.html; httpd -h /own -p "$(busybox hostname -i | busybox cut -d " " -f 1):81"'
expect_match_within 30 '^own$' ask 1 8081 # the rules for TCP and UDP are loaded together
nsenter --net="/run/netns/$CLUSTER-client" /build/client --socket "$WORK/1/run/shoal.sock" service forward client 8000:80 >/dev/null &
forward=$!
expect_match_within 30 '^published ' ip netns exec "$CLUSTER-client" curl -sf -m 5 http://127.0.0.1:8000/
kill $forward
expect_exit 0 shoal 1 container run -d -p '[::1]:8082:80' --stop-signal KILL web:1 sh -c "$(web_server loopback)"
expect_match_within 30 '^loopback ' ip netns exec "$CLUSTER-1" curl -sf -m 5 'http://[::1]:8082/'
expect_exit 0 shoal 1 address create front 10.99.0.50
expect_match_within 30 '^published ' ask 50
ip -n "$CLUSTER-client" addr add 198.51.100.2/32 dev eth0 # only a rule for the published address leads there
ip -n "$CLUSTER-1" route add default via "$(address 100)" table 100
ip -n "$CLUSTER-1" rule add from "$(address 1)" to 198.51.100.2 lookup 100
expect_match_within 30 '^published ' ip netns exec "$CLUSTER-client" curl -sf -m 5 --interface 198.51.100.2 "http://$(address 1):8080/"
ip -n "$CLUSTER-2" route add 10.98.0.0/24 dev eth0
expect_success 'held by h2' shoal 1 address create routed 10.98.0.50
expect_success '^published ' run web:1 wget -qO- "$(address 2):8080"
expect_exit 0 shoal 1 service update --force client
expect_exit 0 shoal 1 service update --args "sh -c 'httpd -p 81; exec httpd -f -p 80'" client
expect_exit 0 shoal 1 service update -d --args "sh -c 'httpd -p 127.0.0.1:81; exec httpd -f -p 80'" client
expect_match_within 30 'does not listen on port 81' shoal 1 service why client # it has seen port 80, and loopback does not count
expect_exit 0 shoal 1 service rollback client

say "-- a share moves aside under a running task when its volume becomes local"
on_share() { # SERVICE MOUNT_OPTIONS
    create --name "$1" --constraint node.hostname==h1 --stop-signal KILL \
        --mount "source=share,target=/share,volume-label=com.docker.stack.namespace=app$2" web:1 sleep 1d
}
in_service() { shoal 1 container exec "$(shoal 1 service ps -q "$1")" sh -c "$2"; }
expect_exit 0 on_share former ,volume-opt=type=tmpfs,volume-opt=device=tmpfs
expect_exit 0 in_service former 'echo shared >/share/file'
expect_exit 0 on_share local ''
expect_exit 0 in_service local '[ ! -e /share/file ]'
expect_exit 0 on_share beside ,volume-opt=type=tmpfs,volume-opt=device=tmpfs
expect_prints shared in_service beside 'cat /share/file'
expect_exit 0 shoal 1 service rm former local beside

say "-- a volume's protective options hold in the container"
expect_exit 0 shoal 1 volume create -o type=tmpfs -o device=tmpfs -o o=noexec,nosuid,nodev guarded
expect_success ' /guarded tmpfs rw,nosuid,nodev,noexec' run -v guarded:/guarded web:1 cat /proc/mounts

say "-- the files of a project: the mount of an image, and trusted attributes in a volume"
mkdir -p "$WORK/project/conf"
echo read | busybox tee "$WORK/project/conf/file" >"$WORK/project/settings"
echo '{x-shoal: {survive: true}, services: {app: {image: "web:1", command: [sleep, 1d], stop_signal: KILL, x-shoal: {survive: false},
    deploy: {update_config: {monitor: 100ms}, placement: {constraints: [node.hostname==h1]}},
    volumes: ["./conf:/conf", "./settings:/settings:ro"]}}}' >"$WORK/project/compose.yaml"
expect_exit 0 shoal 1 stack deploy -c "$WORK/project/compose.yaml" project
expect_prints $'read\nread' in_service project_app 'cat /conf/file /settings'

say "-- each limit"
expect_exit 0 api 1 POST '/containers/create?name=limited' '{"Image": "web:1", "Cmd": ["sleep", "1d"], "HostConfig": {
    "Init": true, "ReadonlyRootfs": true, "Memory": 33554432, "MemorySwap": 33554432, "MemoryReservation": 16777216,
    "NanoCpus": 900000000, "CpuShares": 2, "CpusetCpus": "0", "PidsLimit": 20, "Sysctls": {"net.core.somaxconn": "99"},
    "Ulimits": [{"Name": "nofile", "Soft": 77, "Hard": 77}], "Binds": ["/etc:/host:ro"],
    "BlkioDeviceWriteBps": [{"Path": "/dev/ram0", "Rate": 1048576}]}}'
LIMITED=$(jq -r .Id <<<"$OUT")
expect_exit 0 shoal 1 container start limited
expect_limit memory.max '33554432$'
expect_limit memory.swap.max '0$'
expect_limit memory.low '16777216$'
expect_limit cpu.max '90000 100000$'
expect_limit cpu.weight '1$'
expect_limit cpuset.cpus '0$'
expect_limit pids.max '20$'
expect_limit io.max '1:0 .*wbps=1048576 '
expect_exit 0 api 1 POST /containers/limited/update '{"PidsLimit": 30}'
expect_limit pids.max '30$'
expect_prints $'99\n77' in_limited sh -c 'cat /proc/sys/net/core/somaxconn; ulimit -n'
expect_success 'local_address' in_limited cat /proc/self/net/tcp /proc/self/net/udp6 /proc/self/uid_map # for `stack import`
expect_error 'Read-only' in_limited mkdir /host/new
expect_success '"PROCESSES":"2"' shoal 1 container stats --format json limited

say "-- exec: its confinement, a terminal, and whom the OOM killer chooses"
expect_success 'Seccomp:.2' in_limited cat /proc/self/status
expect_success '^/dev/pts/' whole_shoal 1 container exec -t limited tty
expect_prints 0 in_limited cat /proc/self/oom_score_adj
expect_exit 137 in_limited dd if=/dev/zero of=/dev/null bs=100M count=1
expect_limit memory.events 'oom_kill 1$'
expect_match_within 90 'container limited on h1 ran out of memory' shoal 1 history
expect_success '"Kind": *"node"' shoal 1 usage --format json

say "-- a pause, and a restart of the daemon"
expect_exit 0 shoal 1 container pause limited
expect_limit cgroup.events 'frozen 1$'
expect_exit 0 shoal 1 container unpause limited
daemon_restart 1 TERM
expect_exit 0 in_limited echo
expect_exit 0 shoal 1 container rm -f limited

say "-- a build, whose layers add and remove files"
mkdir "$WORK/app"
printf 'FROM web:1\nRUN echo built >/new && busybox rm /bin/seq\n' >"$WORK/app/Dockerfile"
expect_exit 0 whole_shoal 1 image build -t built "$WORK/app"
expect_prints built run built sh -c '[ ! -e /bin/seq ] && cat /new'

say "-- a snapshot: as a guest agent does, freeze each mount of a disk from the newest to the oldest"
on_h2() { nsenter -t "$(cat "$WORK/2/mounts.pid")" -m "$@"; }
mkdir "$WORK/media"
on_h2 mount --bind "$WORK/media" "$WORK/media"
mounts=$(on_h2 awk '$3 !~ /^0:/ { print $5 }' /proc/self/mountinfo)
expect_success /_data echo "$mounts"
(for at in $(busybox tac <<<"$mounts"); do on_h2 fsfreeze -f "$at" 2>/dev/null || :; done; : >/run/frozen) &
within 60 test -e /run/frozen >/dev/null || { fsfreeze -u /tmp; fail "the freeze does not end"; }
fsfreeze -u /tmp || fail "the disk was not frozen in the end"
expect_exit 0 fsfreeze -u "$(mounted_on 2)"

say "-- the holder of the volume is lost"
expect_mirror_on 1
echo unsynced >"$(mounted_on 2)/unsynced"
sleep # the promised second
ip -n "$CLUSTER-sw" link set p2 down # the guard of its lease freezes the task
expect_within 30 sh -c "grep -qx 'frozen 1' /sys/fs/cgroup/$GROUP/h2/docker-*/cgroup.events"
host_kill 2
expect_within 60 db_is_on 1
expect_prints $'before\nafter\nunsynced' cat "$(mounted_on 1)"/{plain,mirrored,unsynced}

say "-- a thin volume: space that is allocated, limited, trimmed and filled again by a rewind"
expect_exit 0 create --name thin --label shoal.survive=true --stop-signal KILL --mount type=volume,source=thin,target=/data web:1 sleep 1d
thin=$(dirname "$(grep -lx thin "$(volumes_of 1)"/.mirrors/*/volume)")
in_thin() { shoal 1 exec thin.1 sh -c "$1"; }
takes_under() { [ "$(stat -c %b "$thin/image")" -lt $(($1 * 2048)) ]; } # MIB
expect_exit 0 grep -qvx 4096 "/sys/fs/ext4/$(basename "$(realpath "/sys/dev/block/$(stat -c %Hd:%Ld "$(mounted_on 1 | sed 's|/data/|/thin/|')")")")/reserved_clusters"
expect_exit 0 in_thin 'dd if=/dev/zero of=/data/large bs=1M count=72 conv=fsync'
takes_under 72 && fail "the image has no space for its data"
expect_exit 0 in_thin 'echo kept | dd of=/data/large bs=1M seek=71 conv=notrunc,fsync'
expect_exit 0 shoal 1 volume rewind --yes --to 0s thin # its undo point has the file
expect_within 60 in_thin true
expect_exit 0 in_thin 'busybox rm -f /data/large' # the last point may have had it too
expect_within 60 takes_under 40
expect_exit 0 shoal 1 volume rewind --yes --undo thin
expect_match_within 60 '^kept$' in_thin 'dd if=/data/large bs=1 skip=74448896 count=5 2>/dev/null'

say "-- restic has a host name of its own. A script stands in for it, because its keys take long to derive here"
printf '#!/bin/sh\nhostname >%s\nexit 1\n' "$WORK/restic-host" >/bin/restic
chmod +x /bin/restic
expect_exit 0 shoal 1 secret create word - <<<hidden
expect_exit 0 shoal 1 volume backup --detach --repository "$WORK" --password-secret word thin
expect_match_within 30 '^[a-z0-9]{8}-h1$' cat "$WORK/restic-host"
expect_exit 0 shoal 1 volume backup --off thin

say "-- doctor names a module that the kernel lacks, and a node that cannot mount a mirror"
modprobe -r nf_conntrack_netlink
sed -i '/nf_conntrack_netlink.ko:/d' /lib/modules/*/modules.dep
rm /dev/fuse /bin/rsync
daemon_restart 1 TERM
expect_match_within 30 'h1: its kernel lacks the module nf_conntrack_netlink' shoal 1 doctor
expect_match_within 30 'h1 cannot mount a mirrored volume: cannot use /dev/fuse' shoal 1 doctor
expect_success '"LacksRsync": true' shoal 1 node inspect h1
