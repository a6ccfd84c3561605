#!/usr/bin/env bash
# A holder that has lost its mirror and the managers serves no client, and serves again if nobody has replaced it.
# shellcheck disable=SC2016 # containers expand
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
need nft
cluster_up 3
make_small_image
cluster_join 3
mkdir "$WORK/outside"
LOG=$WORK/outside/log
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 3 volume create data
expect_match_within 30 '^data +h3 +local' shoal 1 volume ls --cluster
expect_exit 0 shoal 1 service create --name db --stop-signal KILL --update-monitor 100ms --publish 8080:80 \
    --env 'ID={{.Task.ID}}' --label shoal.mounts=/outside=cache --mount "type=bind,source=$WORK/outside,target=/outside" \
    --mount type=volume,source=data,target=/data web:1 \
    sh -c 'echo $ID >/tmp/index.html; httpd -p 80 -h /tmp; while :; do echo $ID >>/outside/log; sleep 0.05; done'
expect_exit 0 shoal 1 volume mirror --size 64M data h2
expect_mirror_on 2
expect_within 60 ask 3
first=$(ask 3)
: >"$LOG"

cut_off() { # HOST: from the other nodes, but not from the client
    host "$1" nft -f - <<NFT
table inet cut {
    chain in { type filter hook prerouting priority -400; ip saddr 10.99.0.1-10.99.0.9 iifname eth0 drop; }
    chain out { type filter hook postrouting priority 400; ip daddr 10.99.0.1-10.99.0.9 oifname eth0 drop; }
}
NFT
}
reconnect() { host "$1" nft delete table inet cut; }
is_frozen() { compgen -G "$WORK/$1/run/runtime/containers/*/fenced" >/dev/null; }
is_silent() { ! ask "$1"; }

say "-- no part has a quorum, so nobody replaces the holder"
cut_off 3
cut_off 1
expect_within 30 is_silent 3
reconnect 3
expect_match_within 30 "^$first\$" ask 3
reconnect 1
expect_ready 1 1 2 3
expect_mirror_on 2
expect_settled
expect_prints "$first" ask 3

say "-- the holder stops serving before its mirror takes over"
cut_off 3
expect_within 60 running_off 1 db 1 3
expect_within 30 prints_no "$first" ask 2
expect_exit 0 is_silent 3
reconnect 3
expect_within 60 runs_no_command 3 /outside/log
expect_mirror_on 3
[ "$(uniq "$LOG" | wc -l)" = 2 ] || fail "two tasks ran at once: $(uniq -c "$LOG")"

say "-- and it needs no daemon for that"
second=$(ask 2)
daemon_kill 2
expect_within 60 running_off 1 db 1 2
expect_within 30 is_frozen 2
expect_within 30 prints_no "$second" ask 3
daemon_start 2
expect_within 60 runs_no_command 2 /outside/log

say "-- a host's folder shows as an obstacle before the holder is lost"
expect_mirror_on 2
expect_exit 0 shoal 1 service update -d --label-rm shoal.mounts db
expect_match_within 60 'cannot fail over: its task also has data in db\.1:' shoal 1 volume status data

say "-- the mirror does not take over from a task that may still write to a share"
expect_exit 0 shoal 1 service update -d --label-add shoal.mounts=/outside=share db
expect_within 60 prints_no 'also has data' shoal 1 volume status data
expect_settled
third=$(ask 3)
daemon_stop 3
expect_match_within 90 'cannot fail over: its task may still write to a share' shoal 1 volume status data
expect_prints "$third" ask 3
say "no former holder served"
