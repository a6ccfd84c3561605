#!/usr/bin/env bash
# Despite start-first, the only writer of a volume or a host path stops before its successor starts.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

cluster_up 1
make_small_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 secret create key <<<one
mkdir "$WORK/data"

create() { # NAME MOUNT
    expect_exit 0 shoal 1 service create --name "$1" --mount "$2,target=/data" --secret key \
        --update-order start-first --update-monitor 100ms --rollback-order start-first --rollback-monitor 100ms \
        web:1 sh -c 'trap "echo stop >>/data/log; exit" TERM; echo start >>/data/log; sleep 1d & wait'
}
expect_log() { expect_match_within 30 "^$2\$" log_of "$1"; } # SERVICE WORDS
log_of() { shoal 1 exec "$1.1" cat /data/log | xargs; }

create named type=volume,source=rows
create bound "type=bind,source=$WORK/data"

say "-- an update, a rollback and a rotation"
expect_success 'stops first .* only writer of volume rows' shoal 1 service update --env-add A=1 named
expect_success "stops first .* only writer of host path $WORK/data" shoal 1 service update --env-add A=1 bound
expect_success 'stops first' shoal 1 service rollback named
expect_success 'bound: the old task stops first' shoal 1 secret update key <<<two
expect_log named 'start stop start stop start stop start'
expect_log bound 'start stop start stop start'

say "-- the label allows two writers"
expect_exit 0 shoal 1 service update --label-add shoal.volume.two-writers=true --env-add A=2 bound
expect_errors ''
expect_log bound 'start stop start stop start start stop'
