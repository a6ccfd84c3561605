#!/usr/bin/env bash
# docker cp, diff and export on a manager, with a task of another node.
set -eu
cd "$(dirname "$0")"
. ../lib_local.sh

local_up 2
cluster_join 1
expect_exit 0 docker service create -d --name app --constraint node.hostname==h2 web:1 sleep 1d
expect_running 1 app 1
cd "$WORK"
mkdir tree
head -c 5000000 /dev/urandom >tree/large
echo latin >tree/$'\xe9'
ln -s large tree/link

say "-- in and out"
expect_exit 0 docker cp tree app.1:/tmp
expect_prints "$(md5sum <tree/large)" docker exec app.1 sh -c 'busybox md5sum </tmp/tree/large'
expect_exit 0 docker cp app.1:/tmp/tree back
expect_exit 0 diff -r --no-dereference tree back
expect_exit 0 docker cp -L app.1:/tmp/tree/link followed
expect_exit 0 cmp followed tree/large
expect_exit 0 docker diff app.1
expect_match '^A /tmp/tree/large$'
docker export app.1 | tar -xO tmp/tree/large | cmp - tree/large || fail "the export differs"

say "-- a sidecar has its own files"
expect_exit 0 shoal 1 service create -d --name pair --constraint node.hostname==h2 --sidecar 'name=side,image=web:1,args=sleep 1d' web:1 sleep 1d
expect_running 1 pair 1
expect_exit 0 docker cp tree/link pair.1.side:/tmp
expect_prints link docker exec pair.1.side busybox ls /tmp
expect_prints '' docker exec pair.1 busybox ls /tmp

say "-- errors"
expect_error 'Could not find the file /none|No such container:path: app.1:/none' docker cp app.1:/none .
expect_error 'invalid tar archive' docker cp - app.1:/tmp <tree/large
expect_exit 0 docker service create -d --name nowhere --constraint node.hostname==h9 web:1 sleep 1d
expect_within 30 docker container inspect nowhere.1
expect_error 'has no node yet' docker cp nowhere.1:/tmp .

say "-- a client that disconnects stops the copy"
expect_exit 0 docker exec app.1 busybox truncate -s 1000G /endless
is_idle() { prints_no . find "/proc/$(cat 2/pid)/fd" -lname '*endless'; }
docker cp app.1:/endless - | head -c 1000000 >/dev/null
expect_within 30 is_idle

say "-- a lost node is an error, not a short archive"
{ docker cp app.1:/endless - || : >failed; } | { head -c 1 >begun && within 100 test -e lost && cat >/dev/null; } &
expect_within 30 test -s begun
daemon_stop 2 TERM
: >lost
wait $!
[ -e failed ] || fail "an incomplete copy succeeded"
