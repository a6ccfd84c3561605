#!/usr/bin/env bash
# Options of mounts and volumes, and what inspections say about them.
set -eu
cd "$(dirname "$0")"
. ../lib_container.sh

host_up
mkdir -p "$WORK/dir/below" "$WORK/kept" "$WORK/bin"
echo single >"$WORK/single"
on_host mount -t tmpfs none "$WORK/dir/below"
on_host touch "$WORK/dir/below/inner"
on_host mount --make-shared "$WORK/dir/below"
on_host sh -ec "mkdir $WORK/dir/below/deep; mount -t tmpfs none $WORK/dir/below/deep; echo deep >$WORK/dir/below/deep/file"
daemon_restart 1 TERM

story() {
    local bind=type=bind,src=$WORK/dir,dst=/m
    expect_error 'Read-only' once -v "$WORK/single:/etc/single:ro" web:1 sh -c 'cat /etc/single; : >/etc/single'
    expect_output single
    if [ $# = 0 ] && crun --version | grep -qE '^crun version (0|1\.[0-3])\b'; then
        expect_exit 0 grep 'stay writable; use crun 1.4' "$WORK/1/log"
        return
    fi
    expect_error 'Read-only' once --mount "$bind,ro" web:1 sh -c ': >/m/below/inner'
}
say "-- bind mounts"
with_each_runtime story

say "-- the working directory"
expect_exit 0 docker create --name fresh --network none -w /new/dir/ web:1 echo
expect_has fresh '.Config.WorkingDir == "/new/dir"'
expect_exit 0 docker cp "$WORK/single" fresh:/new/dir/
expect_error 'not a directory' once -w /bin/busybox web:1 echo

say "-- a copy leaves the host's shared mounts in place"
expect_exit 0 docker create --name idle --network none -v "$WORK/dir:/m" web:1 cat /m/below/deep/file
expect_exit 0 docker cp idle:/m/below/deep/file "$WORK/copied"
expect_prints deep docker start -a idle

say "-- a volume's protective options hold in the container"
expect_exit 0 docker volume create -o type=tmpfs -o device=tmpfs -o o=noexec,nosuid,nodev guarded
for mode in rw ro; do
    expect_success " $mode,nosuid,nodev,noexec" once -v guarded:/guarded:$mode web:1 sed -n '/guarded/p' /proc/mounts
done
expect_exit 0 docker volume rm guarded

say "-- inspections, volumes of another container"
expect_exit 0 docker run --name owner --network none -v /data -v /named -v named:/named/:nocopy --tmpfs /run:exec,size=1m \
    --mount type=tmpfs,dst=/tmp,tmpfs-size=4096 web:1 sh -c 'echo data >/data/file'
expect_has owner '.HostConfig | .Binds == ["named:/named/:nocopy"] and .Tmpfs == {"/run": "exec,size=1m"} and
    .Mounts == [{Type: "tmpfs", Target: "/tmp", TmpfsOptions: {SizeBytes: 4096}}]'
expect_prints data cat "$(jq -r '.[0].Mounts[] | select(.Destination == "/data").Source' <<<"$OUT")/file"
expect_error 'Read-only' docker run --name heir --network none -v /data/ --volumes-from owner:ro web:1 sh -c 'cat /data/file; : >/data/file'
expect_output data
expect_has heir '.HostConfig.VolumesFrom == ["owner:ro"] and .HostConfig.Binds == [] and [.Mounts[].RW] == [false, false]'

expect_has owner '[.Mounts[] | [.Destination, .Mode]] | sort == [["/data", ""], ["/named", "nocopy"], ["/tmp", ""]]'
expect_exit 0 docker run --name second --network none -v /data -v emptied:/lib web:1 sh -c 'busybox rm -r /lib/*'
volume=$(docker inspect second | jq -r '.[0].Mounts[] | select(.Destination == "/data").Name')
expect_prints '/data/* /lib/*' \
    docker run --name last --network none --volumes-from owner --volumes-from second web:1 sh -c 'echo /data/* /lib/*'
expect_exit 0 docker rm second
expect_prints "$volume" docker volume ls -q -f dangling=false -f "name=$volume"
expect_exit 0 docker rm -v last
expect_error '[Nn]o such volume' docker volume inspect "$volume"
expect_prints emptied docker volume ls -q -f dangling=true

say "-- a part of a volume is filled from the image"
expect_exit 0 once -v parts:/v web:1 mkdir /v/settings
expect_exit 0 shoal 1 run --rm --network none --mount src=parts,dst=/etc,volume-subpath=settings web:1 cat /etc/nsswitch.conf /.dockerenv

say "-- mounts pass both ways through a shared mount, which the daemon has not seen at its start"
mkdir -p "$WORK/media"
on_host sh -ec "mount -t tmpfs none $WORK/media; cd $WORK/media; mount --make-shared .; mkdir old in; mount -t tmpfs none old"
start slave -v "$WORK/media:/media:rslave"
expect_exit 0 once --privileged -v "$WORK/media:/media:rshared" web:1 sh -c 'busybox mount -t tmpfs none /media/in; echo in >/media/in/file'
expect_prints in on_host cat "$WORK/media/in/file"
expect_prints in docker exec slave cat /media/in/file
expect_exit 0 docker rm -f slave
expect_exit 0 on_host mountpoint "$WORK/media/old"
expect_exit 0 on_host mountpoint "$WORK/media/in"

say "-- images"
mkdir -p "$WORK/pages/en"
echo hello >"$WORK/pages/en/index"
tar -C "$WORK/pages" -c . | docker import - pages:1 >/dev/null
pages=type=image,src=pages:1,dst=/m
expect_prints hello shoal 1 run --rm --network none --mount "$pages,image-subpath=en" web:1 cat /m/index
expect_error 'Read-only' once --mount "$pages" web:1 mkdir /m/de
expect_error 'subpath de of the image' shoal 1 run --rm --network none --mount "$pages,image-subpath=de" web:1 echo
expect_error 'absent:1 is not on this node' once --mount type=image,src=absent:1,dst=/m web:1 echo
expect_exit 0 docker create --name reader --network none --mount "$pages" web:1 busybox ls /m
daemon_restart 1 TERM
expect_error 'being used' docker rmi pages:1
expect_exit 0 docker tag web:1 pages:1
expect_exit 0 docker image prune -f
expect_prints en docker start -a reader
expect_exit 0 docker rm reader
expect_prints '' find "$WORK/1/run" -name 'image.*'

say "-- drivers and their options"
expect_error 'not found' docker volume create -d other odd
expect_error 'not supported' once --mount dst=/m,src=odd,volume-driver=other web:1 echo
expect_error 'not supported' once --volume-driver other -v odd:/m web:1 echo
expect_error 'invalid option "size"' docker volume create -o size=1g odd
expect_prints '' docker volume ls -q -f name=odd
expect_exit 0 docker volume create -o type=none -o o=bind -o "device=$WORK/kept" kept
expect_exit 0 docker run --name writer --network none -v kept:/m web:1 sh -c ': >/m/file'
expect_exit 0 docker cp "$WORK/single" writer:/m
expect_exit 0 docker rm writer
expect_exit 0 docker volume rm kept
expect_prints $'file\nsingle' ls "$WORK/kept"

say "-- NFS and CIFS, with a mount(8) that only prints its arguments"
printf '#!/bin/sh\necho "$* <$(cat /proc/self/fd/0)$PASSWD>"\nexit 1\n' >"$WORK/bin/mount"
chmod +x "$WORK/bin/mount"
PATH=$WORK/bin:$PATH daemon_restart 1 TERM
network() { once -v "$(docker volume create -o "type=$1" -o "o=$2" -o "device=$3"):/m" web:1 echo; }
expect_error '-i -t nfs -o clientaddr=::1,addr=127.0.0.1,ro -- :/export ' network nfs clientaddr=::1,addr=localhost,ro :/export
expect_error 'the server must be' network nfs ro :/export
[ -x /sbin/mount.cifs ] ||
    expect_error '-i -t cifs -o addr=127.0.0.1,username=a -- //localhost/share ' network cifs username=a //localhost/share
expect_error '<.*hunter22.*>' network cifs username=a,password=hunter22 //localhost/share
! grep 'hunter22.*<' <<<"$ERR" || fail "the password is on the command line"
