#!/usr/bin/env bash
# `logs --tail` and `--since` make the daemon read little of a long log: of a container that has exited, and of a
# running task whose files are rotated. `shoal` prints both streams whole and in order.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq python3
[ -e /proc/self/io ] && python3 -c 'import os, sys; os.setxattr(sys.argv[1], "user.test", b"")' "$WORK" ||
    skip "the kernel lacks /proc/self/io, or extended attributes in /tmp"
cluster_up 1
cluster_join 1
make_small_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null

bytes_read() { awk '/^rchar/ { print $2 }' "/proc/$(cat "$WORK/1/pid")/io"; }
reads_little() { # COMMAND..: it prints the last line, for less than a fifth of the log's 5 MB
    local before
    before=$(bytes_read)
    "$@" | tail -n 1 | grep -qx last && [ $(($(bytes_read) - before)) -lt 1000000 ]
}
check() { # container|service NAME
    local since
    expect_within 60 reads_little shoal 1 "$1" logs --tail 3 "$2"
    since=$(shoal 1 "$1" logs -t --tail 1 "$2" | cut -d ' ' -f 1)
    expect_within 60 reads_little shoal 1 "$1" logs --since "$since" "$2" # logs are marked in the background
    shoal 1 "$1" logs "$2" | cmp - <(seq 100000; echo last) || fail "the whole log of the $1"
}

shoal 1 container run --name ended web:1 sh -c 'seq 100000; echo last' >/dev/null
check container ended
shoal 1 service create -d --name running --log-opt max-size=1m --log-opt max-file=20 --stop-grace-period 0s \
    web:1 sh -c 'seq 100000; echo last; exec sleep 1d' >/dev/null
expect_within 60 compgen -G "$WORK/1/state/runtime/containers/*/log.1"
check service running

shoal 1 container run --name both web:1 sh -c 'for i in $(seq 500); do echo "out $i"; echo "err $i" >&2; done' >/dev/null 2>&1
expect_prints "$(seq -f 'out %g' 500)" shoal 1 container logs both
expect_errors "$(seq -f 'err %g' 500)"
say ok
