#!/usr/bin/env bash
# Containers, images and volumes without a cluster, through the commands and the stock client.
# shellcheck disable=SC2016 # the shells inside expand
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

c() { shoal 1 container "$@"; }

need jq
cluster_up 1
make_image

say "== Images"
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 image ls
expect_match web:1
expect_exit 0 shoal 1 image save -o "$WORK/saved.tar" web:1
expect_error missing shoal 1 image save -o "$WORK/saved.tar" missing:1
expect_success manifest.json tar -tf "$WORK/saved.tar" # the earlier archive stays
expect_exit 0 shoal 1 image save -o /dev/null web:1
expect_exit 0 shoal 1 image save -o "$WORK/$(printf %0255d 0)" web:1
# shellcheck disable=SC2016 # the inner shell expands them
expect_exit 0 unshare -m sh -c 'mount --bind "$1" "$1" && "$2" --socket "$3" image save -o "$1" web:1' \
    - "$WORK/saved.tar" "$SHOAL" "$WORK/1/run/shoal.sock"
expect_exit 125 c run missing:1 echo
expect_match missing

say "== Run"
expect_exit 7 c run --name one -e COLOR=blue -w /tmp web:1 sh -c 'pwd; echo $COLOR; echo bad >&2; exit 7'
expect_match /tmp
expect_match blue
expect_match bad
expect_exit 0 c ps -a
expect_match 'Exited \(7\)'
expect_exit 125 c run --name one web:1 echo
expect_match one
expect_exit 1 shoal 1 image rm web:1 # a container uses it
expect_exit 0 c rm one
expect_exit 2 c run --memory lots web:1 echo
expect_match --memory
expect_exit 125 c run --network somewhere web:1 echo
expect_match "network somewhere not found"
expect_exit 0 c run --rm web:1 echo
expect_exit 0 c ps -aq
[ -z "$OUT$ERR" ] || fail "--rm leaves $OUT$ERR"

say "== A container that stays"
expect_exit 0 shoal 1 volume create -l use=test data
expect_exit 0 c run -d --name stays -v data:/data -m 64m --log-opt max-size=1m web:1 \
    sh -c 'trap "exit 3" TERM; echo up; while :; do sleep 0.1; done'
within 30 sh -c "'$SHOAL' --socket '$WORK/1/run/shoal.sock' container logs stays | grep -q up" ||
    fail "its logs"
expect_exit 5 c exec -e WHO=me stays sh -c 'echo hello $WHO; echo trouble >&2; exit 5'
expect_match "hello me"
expect_match trouble
piped() { echo through | c exec -i stays cat; }
expect_exit 0 piped
expect_match through
expect_exit 0 c exec -w /tmp stays sh -c 'pwd; echo kept >/data/file'
expect_match /tmp
expect_exit 0 c stats stays
expect_match stays
expect_exit 0 c inspect stays
expect_match '"Memory": 67108864'
expect_exit 1 c rm stays
expect_match 'stop the container before'
expect_exit 1 shoal 1 volume rm data
expect_exit 0 c pause stays
expect_exit 0 c ps
expect_match Paused
expect_exit 0 c unpause stays

say "== The daemon goes and comes back"
daemon_kill 1
expect_exit 0 c logs --offline --state-dir "$WORK/1/state" stays
expect_match up
expect_exit 0 c logs --offline --state-dir "$WORK/1/state" --since 1s stays
[[ $ERR == *'--since and --timestamps have no effect'* ]] || unexpected "ignored an option in silence"
daemon_start 1
expect_exit 0 c exec stays echo
expect_exit 0 c stop stays
expect_exit 0 c wait stays
expect_match 3
expect_exit 0 c start stays
expect_exit 0 c exec stays cat /data/file
expect_match kept
expect_exit 0 c kill stays
within 30 sh -c "'$SHOAL' --socket '$WORK/1/run/shoal.sock' container wait stays | grep -q 137" ||
    fail "killed, it must have ended with 137"
expect_exit 0 c rm stays
expect_exit 0 shoal 1 volume ls
expect_match data
expect_exit 0 shoal 1 volume rm data

say "== Its image comes back from the archive"
expect_exit 0 shoal 1 image tag web:1 second:1
expect_exit 0 shoal 1 image inspect web:1
expect_exit 0 shoal 1 image rm "$(jq -r '.. | .Id? // empty' <<<"$OUT")" # with both names
expect_exit 1 shoal 1 image inspect web:1
expect_exit 0 shoal 1 image load -i "$WORK/saved.tar"
expect_exit 0 c run --rm web:1 echo again
expect_match again
expect_exit 0 shoal 1 image prune

say "== What nobody uses goes"
expect_exit 0 c run --name ended web:1 sh -c :
expect_exit 0 shoal 1 container prune --until 1h
[ -z "$OUT$ERR" ] || fail "what has just ended is pruned: $OUT$ERR"
expect_exit 0 shoal 1 container prune
expect_exit 1 c inspect ended
expect_exit 0 shoal 1 volume create named
expect_exit 0 shoal 1 volume prune
[ -z "$OUT$ERR" ] || fail "a volume with a name is pruned: $OUT$ERR"
expect_exit 0 shoal 1 volume prune --all
expect_match named

if command -v docker >/dev/null; then
    say "== The stock client"
    export DOCKER_HOST=unix://$WORK/1/run/shoal.sock
    expect_exit 0 docker run -d --name stock web:1 sh -c 'trap "exit 0" TERM; echo up; while :; do sleep 0.1; done'
    expect_exit 0 docker ps
    expect_match stock
    expect_exit 0 docker exec stock echo hello
    expect_match hello
    within 30 sh -c 'docker logs stock | grep -q up' || fail "docker logs"
    expect_exit 0 docker stats --no-stream stock
    expect_exit 0 docker inspect stock
    expect_exit 0 docker stop stock
    expect_exit 0 docker rm stock
    expect_exit 0 docker run -d --rm web:1 echo
    within 30 prints_no . docker ps -aq || fail "--rm leaves a container"
    expect_exit 125 docker run -d -p 80:80/sctp web:1 echo
    expect_match "tcp or udp"
    expect_exit 125 docker run -d --cpu-rt-period 100 web:1 echo
    expect_match CpuRealtimePeriod
else
    say "skipped: docker is not installed"
fi
say "ok"
