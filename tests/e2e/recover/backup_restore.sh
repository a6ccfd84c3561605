#!/usr/bin/env bash
# All managers are lost. A new machine with another address restores the cluster from a backup, and the worker
# returns with its containers, although the gossip key has changed since.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 5
HOSTS=3 cluster_join 2
make_image
restore() { shoal "$1" restore "${@:2}" "$WORK/backup" <"$WORK/key"; }
join() { # HOST ROLE MANAGER
    shoal "$1" join --token "$(shoal "$3" token "$2" -q)" --advertise-addr "$(address "$1")" "$(address "$3"):2377"
}
shoal 3 image import "$WORK/image.tar" web:1 >/dev/null
# Host 4 has the image too: fetching it would open a link to the worker, which the restore must do by itself.
curl -sf --unix-socket "$WORK/3/run/shoal.sock" -o "$WORK/saved.tar" http://shoal/images/web:1/get
curl -sf --unix-socket "$WORK/4/run/shoal.sock" --data-binary "@$WORK/saved.tar" http://shoal/images/load >/dev/null
echo hidden | shoal 1 secret create key - >/dev/null
shoal 1 service create -d --name web --mode global -p 8080:80 --stop-grace-period 0s web:1 \
    sh -c "$(web_server v1)" >/dev/null
expect_running 1 web 3
for i in 1 2 3 4 5; do # more than other requests may have
    head -c 900000 /dev/urandom | shoal 1 config create "large$i" - >/dev/null
done
shoal 1 service create -d --name db --constraint node.hostname==h3 --stop-signal KILL --restart-delay 100ms \
    --mount type=volume,source=data,target=/data web:1 sh -c 'echo row >>/data/rows; exec sleep 1d' >/dev/null
has_rows() { [ "$(wc -l <"$WORK/3/state/runtime/volumes/data/_data/rows")" -ge "$1" ]; }
expect_within 60 has_rows 1
expect_match_within 30 '^data +h3 +held' shoal 1 volume ls --cluster
kept=$(containers 3)

say "-- A follower makes a backup"
shoal 1 backup-key >"$WORK/key"
expect_exit 0 shoal 2 backup "$WORK/backup"
expect_match 'Nodes: 3, services: 2, .*secrets: 1, configs: 5'
expect_error 'not an active manager' shoal 3 backup "$WORK/other"

say "-- The cluster changes afterwards"
expect_exit 0 join 5 worker 1
expect_exit 0 shoal 5 leave
expect_exit 0 shoal 1 node rm --force h5
within 90 grep -q 'key 2 in use (only key)' "$WORK/3/log" || fail "the gossip key is not replaced"
shoal 1 service create -d --name late --constraint node.hostname==h3 --stop-grace-period 0s web:1 sleep 4242 >/dev/null
expect_running 1 late 1

say "-- No restore while a manager runs, on a member, or without confirmation"
host_kill 2
expect_error "$(address 1):2377 still accepts connections" restore 4 --yes
expect_error 'already part of a cluster' restore 3 --yes
expect_error 'confirm with --yes' restore 4

say "-- Without a majority, only a stale backup is possible"
expect_error 'leader' shoal 1 backup "$WORK/other"
expect_exit 0 shoal 1 backup --stale "$WORK/other"
expect_match 'services: 3'

say "-- A new machine restores it"
host_kill 1
expect_exit 0 restore 4 --yes
expect_exit 0 shoal 4 config inspect large5
within 60 runs_no_command 3 'sleep 4242' || fail "the worker does not follow the restored manager"
expect_ready 4 3 4
within 60 runs_command 4 httpd || fail "the manager's task does not run again"
within 60 node_is 4 1 down || fail "the lost manager is not down"
within 60 running_off 4 web 2 1 || fail "the service does not run on the two nodes"
[ "$(containers 3)" = "$kept" ] || fail "the worker's container was replaced"
shoal 4 service create -d --name new --constraint node.hostname==h4 --secret key -p 8081:80 web:1 \
    sh -c "$(web_server "\$(cat /run/secrets/key)")" >/dev/null
answers() { ask 3 8081 | grep -q ^hidden; }
within 60 answers || fail "a task on the manager does not answer with the secret through the worker"

say "-- The claim is restored, and follows its volume when the worker joins again"
expect_match_within 30 '^data +h3 +held' shoal 4 volume ls --cluster
expect_exit 0 shoal 3 leave --force # db may run only there, so no node can take its volume
expect_exit 0 shoal 4 service update -d --constraint-rm node.hostname==h3 db
expect_match_within 60 'waiting for volume data on h3' shoal 4 service why db
expect_exit 0 join 3 worker 4
expect_within 60 has_rows 2

say "-- It survives a restart, and a new manager gets the state"
daemon_kill 4
daemon_start 4
within 30 leads 4 4 || fail "no leader after the restart"
expect_exit 0 shoal 4 node rm --force h1
expect_exit 0 shoal 4 volume create spare
expect_match_within 30 '^spare +h4' shoal 4 volume ls --cluster
expect_exit 0 api 4 POST /swarm/init "{\"ForceNewCluster\":true,\"AdvertiseAddr\":\"$(address 4)\"}"
expect_match '200$'
expect_exit 0 join 5 manager 4
within 30 shoal 5 secret inspect key || fail "the new manager does not have the secret"
expect_exit 0 shoal 4 volume ls --cluster
expect_match '^spare +h4' # a recovery with an address keeps the node's list
echo "ok"
