#!/usr/bin/env bash
# docker cp, diff and export.
set -eu
cd "$(dirname "$0")"
. ../lib_container.sh

host_up
cd "$WORK"
mkdir -p tree/sub/empty shared frozen outside
echo one >one
echo mounted >single
echo host >outside/file
head -c 1000000 /dev/urandom >tree/sub/größe
echo latin >tree/$'\xe9'
ln tree/sub/größe tree/twin
ln -s sub/größe tree/link
mkfifo tree/fifo
chown 12:34 tree/twin
chmod 4750 tree/twin
find tree -exec touch -h -d 2020-01-01 {} +

described() { (cd "$1" && find . -printf '%p %y %m %U:%G %n %T@ %l\n' | sort); }
contents() { docker cp "$@" - | tar -xO; }
put() { api 1 PUT "/containers/$1/archive?path=$2" "@$3"; }

story() { # CONTAINER
    local dir
    for dir in /tmp /data; do
        expect_exit 0 docker cp tree "$1:$dir"
        mkdir back
        docker cp "$1:$dir/tree" - | tar -C back -xp --warning=no-unknown-keyword
        expect_prints "$(described tree)" described back/tree
        cmp tree/twin back/tree/twin || fail "the contents differ"
        rm -r back
    done
    expect_prints "$WORK/1/state/runtime/volumes/$1/_data" docker volume inspect -f '{{.Mountpoint}}' "$1" # as in each release
    cmp tree/twin "$(docker volume inspect -f '{{.Mountpoint}}' "$1")/tree/twin" || fail "not in the volume"
    expect_exit 0 docker cp one "$1:/data/shared/$1"
    expect_prints one cat "shared/$1"
    expect_prints mounted contents "$1:/etc/single"
    expect_error 'read-only' docker cp one "$1:/frozen"
    expect_error 'mount point' docker cp one "$1:/etc/single"
    expect_error "Could not find the file /none|No such container:path: $1:/none" docker cp "$1:/none" .
}
mounts=(-v "$WORK/shared:/data/shared" -v "$WORK/frozen:/frozen:ro" -v "$WORK/single:/etc/single")

say "-- a running container, and one that was never started"
start up "${mounts[@]}" -v up:/data --tmpfs /run
story up
expect_exit 0 docker create --name new --network none -u 7:8 "${mounts[@]}" -v new:/data web:1 busybox stat -c %u:%g /one
story new
expect_exit 0 docker cp -a one new:/
expect_prints 7:8 docker start -a new
expect_exit 0 docker cp one up:/run/
expect_prints one docker exec up cat /run/one
expect_exit 0 docker create --name fixed --read-only -v /data web:1 echo
expect_error 'read-only' docker cp one fixed:/tmp
expect_exit 0 docker cp one fixed:/data

say "-- forms of paths"
expect_exit 0 docker cp up:tmp/tree/sub/. flat
expect_prints $'empty\ngröße' ls flat
expect_exit 0 docker cp -L up:/data/tree/link followed
cmp followed tree/twin || fail "-L does not follow the link"
expect_exit 0 docker cp up:/ whole
expect_prints one cat whole/run/one
expect_prints '' ls whole/proc
expect_error 'cannot be copied' docker cp up:/proc/version .

say "-- links stay inside the container"
docker exec up sh -c "mkdir -p $WORK/outside; echo container >$WORK/outside/file
    busybox ln -s $WORK/outside /absolute; busybox ln -s ../../../../../../../..$WORK/outside /relative"
for link in absolute relative; do
    expect_prints container contents "up:/$link/file"
    tar -czf through.tar --transform "s,^,$link/$link-," one
    expect_exit 0 docker cp - up:/ <through.tar
    expect_prints one docker exec up cat "$WORK/outside/$link-one"
done
expect_prints file ls outside

say "-- bad archives change nothing"
tar -Pcf parent.tar --transform 's,^,../,' one
expect_error 'must stay inside' docker cp - up:/tmp <parent.tar
expect_error 'invalid tar archive' docker cp - up:/tmp <tree/twin
tar -c --transform 's,.*,one,' tree/twin | head -c 5000 >cut.tar
expect_error 'invalid tar archive' docker cp - up:/run <cut.tar
expect_prints $'one\none' docker exec up sh -c 'busybox ls -A /run; cat /run/one'
tar -cf etc.tar --transform 's,one,etc,' one
expect_error 'cannot overwrite directory' docker cp - up:/ <etc.tar
expect_exit 0 put up / etc.tar
expect_match 'mount point'
expect_exit 0 put up /run/one etc.tar
expect_errors 400

say "-- diff and export"
expect_exit 0 docker run --name changed --network none -v up:/run web:1 sh -c \
    'echo >>/etc/passwd; mkdir /new; echo a >/new/a; busybox rm /bin/seq'
expect_prints $'C /bin\nD /bin/seq\nC /etc\nC /etc/passwd\nA /new\nA /new/a' docker diff changed
docker export changed | docker import - again:1 >/dev/null
expect_prints a once again:1 sh -c '[ ! -e /bin/seq ] && [ ! -e /run/tree ] && cat /new/a'

say "-- the same with shoal"
own() { shoal 1 container "$@"; }
expect_prints "$(docker diff changed)" own diff changed
expect_exit 0 own export -o changed.tar changed
expect_error 'No such container' own export -o changed.tar typo
expect_prints a tar -xOf changed.tar new/a
expect_exit 0 own cp tree up:/renamed
expect_exit 0 own cp -a up:/renamed returned
expect_prints "$(described tree)" described returned
expect_exit 0 own cp up:/renamed/twin returned/sub
expect_prints 0:0 stat -c %u:%g returned/sub/twin
mkdir rights
install -m 6755 one rights/program
mknod rights/null c 1 3
expect_exit 0 own cp rights up:/rights
expect_exit 0 own cp up:/rights plain
expect_prints '755 plain/program' sh -c 'stat -c "%a %n" plain/*'
expect_exit 0 own cp tree/sub/. up:/absolute
expect_exit 0 own cp up:/absolute/. merged
expect_prints $'absolute-one\nempty\nfile\ngröße\nrelative-one' ls merged
expect_exit 0 own cp -L up:/renamed/link merged
expect_exit 0 cmp merged/link tree/twin
own cp up:/run/one - | own cp - changed:/new
expect_prints one contents changed:/new/one
expect_error 'cannot copy a directory to a file' own cp up:/renamed one
expect_error 'no such directory' own cp one up:/none/
expect_error 'Could not find the file /none' own cp up:/none .
expect_error 'No such container' own cp one typo:/tmp/
expect_error 'read-only' own cp tree up:/frozen
expect_exit 2 own cp one two

say "-- a client that does not read delays neither a stop nor a removal, and gets an error"
docker exec up busybox truncate -s 1G /large
{ docker export up 2>/dev/null || : >failed; } | { head -c 1 >begun && within 100 test -e removed && cat >/dev/null; } &
within 30 test -s begun || fail "the export does not begin"
expect_exit 0 docker stop -t 0 up
expect_prints container contents up:/absolute/file
expect_exit 0 docker rm up
: >removed
wait $!
[ -e failed ] || fail "an incomplete export succeeded"
expect_prints '' find "$WORK/1/run" -name rootfs

say "-- a task"
cluster_join
expect_exit 0 docker service create -d --name app web:1 sleep 1000
expect_running 1 app 1
task=$(docker ps -q --filter name=app)
expect_exit 0 docker cp one "$task:/tmp/"
expect_prints one contents "$task:/tmp/one"
