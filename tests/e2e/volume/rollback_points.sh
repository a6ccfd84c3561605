#!/usr/bin/env bash
# `stack rollback --with-data` refuses a revision that would delete the points before the rewind has used them.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
for i in 1 2; do disk "$WORK/$i/state" 1G ext4; done
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 2
make_small_image
cluster_join
cd "$WORK"
expect_exit 0 shoal 1 image import image.tar web:1

service() { # NAME LABELS
    echo "  $1: {image: 'web:1', stop_signal: KILL, command: [sleep, '1000'], volumes: ['data:/data'],"
    echo "    deploy: {update_config: {monitor: 1s}, labels: {$2}}}"
}
deploy() { # STACK SERVICES
    printf 'volumes: {data: {}}\nservices:\n%s\n' "$2" >compose.yaml
    expect_exit 0 shoal 1 stack deploy --prune "$1"
}
keeps_points() { shoal 1 volume status "$1_data" | grep -q 'it can go back to'; }
is_refused() { # STACK REASON
    expect_within 60 keeps_points "$1"
    expect_error "$2" shoal 1 stack rollback --with-data --yes "$1"
    keeps_points "$1" || fail "the refused rollback of $1 has deleted the points"
}
mirror='shoal.volume.mirror: 64M' points='shoal.volume.rewind: 1h'

say "-- the revision lacks the service that asks for points, and another service mounts the volume"
deploy a "$(service old "$mirror")"
deploy a "$(service old "$mirror" && service new "$mirror, $points")"
is_refused a 'volume a_data .* service a_old keeps no points'

say "-- the revision lacks only the label of the mirror"
deploy b "$(service db "$points")"
deploy b "$(service db "$mirror, $points")"
is_refused b 'service b_db asks for no mirror'

say "-- the revision keeps points for less time than has passed"
deploy c "$(service db "$mirror, shoal.volume.rewind: 5s")"
expect_within 60 keeps_points c
deploy c "$(service db "$mirror, $points")"
expect_exit 0 shoal 1 exec c_db.1 sh -c 'echo newer >/data/file; busybox sync /data/file'
sleep 6
is_refused c 'service c_db keeps points for too short a time'

say "-- a revision may lack a service, if the remaining one asks for the points"
deploy c "$(service db "$mirror, $points" && service added '')"
expect_success 'the data has gone back' shoal 1 stack rollback --with-data --yes c

# Answers yes once COMMAND has run, and expects a refusal before any service has changed.
is_refused_after() { # REASON COMMAND..
    rm -f dialogue
    # The command asks only on a terminal.
    { expect_within 30 grep -qs 'Go back with' dialogue && "${@:2}" >&2 && echo y; } |
        script -qec "$SHOAL --socket $WORK/1/run/shoal.sock stack rollback --with-data d" /dev/null >dialogue &&
        fail "the rollback has succeeded"
    expect_success "$1" cat dialogue
    ! grep 'd_db: updating' dialogue || fail "the services have gone back"
}
keep_for() { # TIME PATTERN: until a dry run prints the pattern
    expect_exit 0 shoal 1 service update --detach --label-add "shoal.volume.rewind=$1" d_db
    expect_match_within 60 'keeps only what its labels ask for' shoal 1 volume points --free d_data
    expect_match_within 60 "$2" shoal 1 stack rollback --with-data --dry-run d
}

say "-- the point comes close to expiring while the command waits for its answer"
deploy d "$(service db "$mirror, $points")"
expect_within 60 keeps_points d
deploy d "$(service db "$mirror, $points, version: newer")"
expect_exit 0 shoal 1 exec d_db.1 sh -c 'echo newer >/data/file; busybox sync /data/file'
is_refused_after 'that risk is new' keep_for 10m 'may expire'

say "-- the command warns of that before its question, and the point expires before the answer"
is_refused_after 'volume d_data no longer has its point' keep_for 1s 'can go back only to|has no points'
expect_success 'warning: the point of volume d_data may expire' sed '/Go back with/q' dialogue
say "a rollback keeps the points that it needs"
