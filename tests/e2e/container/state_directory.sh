#!/usr/bin/env bash
# Other users of the host do not reach volumes, whatever modes the daemon finds on its directories.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need setpriv
STATE=$WORK/1/state RUN=$WORK/1/run
as_other() { setpriv --reuid 65534 --regid 65534 --clear-groups "$@"; }
once() { shoal 1 container run --rm --network none -v data:/data "$@"; }
expect_closed() {
    expect_prints $'0 700\n0 711\n0 700' stat -c '%u %a' "$STATE/runtime" "$RUN" "$RUN/runtime"
    expect_error 'Permission denied' as_other cat "$STATE/runtime/volumes/data/_data/file"
    expect_prints "$STATE/neighbour" as_other find "$STATE" -mindepth 1 -maxdepth 1 -readable
    expect_exit 0 as_other test -S "$RUN/shoal.sock"
}

say "-- a directory that was there before the first start, and is not only Shoal's"
install -d -m 755 "$WORK/1" "$STATE" "$STATE/neighbour"
chmod 711 "$WORK"
cluster_up 1
make_small_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
expect_exit 0 once web:1 sh -c 'echo private >/data/file'
expect_closed

say "-- a state that is open, and belongs to another user"
daemon_stop 1
chmod 755 "$STATE" "$STATE/runtime" "$RUN" "$RUN/runtime"
chown 65534 "$STATE" "$STATE/runtime" "$RUN" "$RUN/runtime"
expect_prints private as_other cat "$STATE/runtime/volumes/data/_data/file"
daemon_start 1
expect_closed
expect_prints private once --user 65534 web:1 cat /data/file
say "ok"
