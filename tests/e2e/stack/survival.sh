#!/usr/bin/env bash
# `shoal survival` says "survives" only when the nodes have confirmed each part, and the loss then costs what it said.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

HOSTS=3
echo "$GUARD $CLUSTER $HOSTS" >"$WORK/owner"
switch_up
for i in 1 2 3; do # each host sees a folder of its own at $WORK/settings
    mkdir -p "$WORK/settings" "$WORK/$i/settings"
    wire $i "$(address $i)"
    host_start $i
    nsenter -t "$(cat "$WORK/$i/mounts.pid")" -m mount --bind "$WORK/$i/settings" "$WORK/settings"
    daemon_start $i
done
make_small_image
cluster_join
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
mkdir "$WORK/db"
printf '%s\n' 'FROM web:1' 'VOLUME /declared' >"$WORK/db/Dockerfile"
expect_exit 0 shoal 1 image build -t db:1 "$WORK/db"
touch "$WORK/1/settings/app.conf"

create() { # NAME IMAGE [OPTION..]
    expect_exit 0 shoal 1 service create --name "$1" --label shoal.survive=true --stop-signal KILL "${@:3}" "$2" sleep 1d
}
verdict_on() { shoal 1 survival --format json "$1" | jq -r '.Stacks[0].Verdict'; }
says() { shoal 1 survival "$1" || true; }
for i in 2 3; do expect_exit 0 shoal 1 node update --availability pause "h$i"; done
create reader web:1 --mount "type=bind,src=$WORK/settings/app.conf,dst=/app.conf,readonly"
create db db:1
create front web:1 --publish 8080:80
for i in 2 3; do expect_exit 0 shoal 1 node update --availability active "h$i"; done

say "-- a volume that only the image declares is data"
expect_error 'h1 +data +the image of service db declares a volume at /declared' shoal 1 survival db

say "-- clients need a way in, and the owner's word is one"
expect_match_within 60 'h1 +seconds +service front restarts' says front
expect_success 'front +8080/tcp +not known' shoal 1 survival front
expect_match 'it is not known whether front would survive'
expect_match_within 30 '^note: service front may be unreachable' sh -c "'$SHOAL' --socket '$WORK/1/run/shoal.sock' doctor || true"
expect_error 'none, balancer, tunnel or dns' shoal 1 update --way-in proxy
expect_exit 0 shoal 1 update --way-in balancer
expect_success 'front +8080/tcp +your own balancer' shoal 1 survival front
expect_prints survives verdict_on front

say "-- a file counts once another node has it"
expect_match_within 60 "h1 +outage +service reader needs $WORK/settings/app.conf, which h[23] lacks" says reader
expect_exit 1 shoal 1 survival reader
touch "$WORK/3/settings/app.conf"
expect_match_within 60 '^survives' verdict_on reader
expect_success 'h1 +seconds +service reader restarts on h3' shoal 1 survival reader

host_kill 1
expect_within 90 running_off 2 reader 1 1
expect_match_within 30 ' h3$' rows 2 reader
expect_within 60 running_off 2 front 1 1

say "-- a drain takes such a volume along"
expect_exit 0 shoal 2 service rm reader front
expect_within 60 running_off 2 db 1 1
expect_exit 0 shoal 2 exec db.1 sh -c 'echo row >/declared/rows'
expect_match_within 30 '^db\.1\..* held' shoal 2 volume ls --cluster
expect_exit 0 shoal 2 node update --availability drain --wait "$(rows 2 db | cut -d ' ' -f 2)"
expect_match_within 60 '^row$' shoal 2 exec db.1 cat /declared/rows
