#!/usr/bin/env bash
# A stack's backup has the volumes without a claim: each node's of a global service, and those that an image declares.
# A node that cannot save them fails the backup, which still saves the rest.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_backup.sh
. ../lib_volume.sh
need jq restic rsync
cluster_up 3
HOSTS=2 cluster_join 1
make_small_image
cd "$WORK"
expect_exit 0 shoal 1 image import image.tar base:1
mkdir repository db
printf '%s\n' 'FROM base:1' 'VOLUME /declared' >db/Dockerfile
echo word >password
cat >shop.yaml <<END
x-shoal: {backup: {repository: $WORK/repository, password-secret: password, keep-last: 1, trial: {schedule: "0 5 1 1 *"}}}
x-idle: &idle {command: [sleep, 1d], stop_signal: KILL}
services:
  db:
    {<<: *idle, build: db, volumes: [/unnamed], x-shoal: {backup: {trial: {cmd: "cat /declared/rows /unnamed/rows"}}},
     deploy: {placement: {constraints: [node.role == manager]}, update_config: {monitor: 100ms}}}
  agent: {<<: *idle, image: "base:1", volumes: ["state:/state"], deploy: {mode: global, update_config: {monitor: 100ms}}}
volumes: {state: {}}
secrets: {password: {file: password}}
END
expect_exit 0 shoal 1 stack deploy -c shop.yaml shop
expect_exit 0 shoal 1 exec shop_db.1 sh -c 'echo orders >/declared/rows; echo carts >/unnamed/rows'
for i in 1 2; do echo "h$i" >"$(volumes_of $i)/shop_state/_data/node"; done
expect_absent 'without|left out' shoal 1 stack backup shop
expect_absent '_part-|shop_[^ .]* +[^ ]+ +held' shoal 1 volume ls --cluster # the first trial has claims
expect_absent '_part-' shoal 1 operation ls
expect_success 'were healthy$' shoal 1 stack trial shop
# The retention spares the backup of the trial anyway. This one stays only as the last with the worker's volume.
echo later >"$(volumes_of 2)/shop_state/_data/last"
expect_absent 'without|left out' shoal 1 stack backup shop
complete=$(api 1 GET /stacks/shop | jq -r .Backups.GoodAt)

say "-- a worker has another folder at the repository's path, or cannot write there"
on_worker() { nsenter -t "$(cat "$WORK/2/mounts.pid")" -m "$@"; }
expect_exit 0 on_worker mount -t tmpfs other "$WORK/repository"
expect_error 'lacks some data.*its node did not see the same storage' shoal 1 stack backup shop
expect_exit 0 on_worker mount -o remount,ro "$WORK/repository"
expect_error 'lacks some data.*saving shop_state has failed on node h2' shoal 1 stack backup shop
expect_match_within 30 'backups of stack shop fail: .*leave out shop_state on node h2' shoal 1 doctor
expect_exit 0 on_worker umount "$WORK/repository"
expect_success 'leave out shop_state on node h2' shoal 1 stack restore --as copy --at 0s shop
expect_match "shop_state on node h2 is no longer saved.*--at ${complete:0:19}Z"

say "-- all comes back on one machine"
host_kill 1
host_kill 2
expect_exit 0 shoal 3 init --advertise-addr "$(address 3)"
expect_success 'is restored as shop_state.on-h[12], which no service mounts' \
    shoal 3 stack restore --repository "$WORK/repository" --password-file password --at "$complete" shop
expect_prints $'orders\ncarts' shoal 3 exec shop_db.1 cat /declared/rows /unnamed/rows
expect_prints $'h1\nh2' sort "$(volumes_of 3)"/shop_state*/_data/node
expect_prints later cat "$(volumes_of 3)"/shop_state*/_data/last
expect_success '^h[12]$' shoal 3 exec shop_agent cat /state/node
expect_absent 'shop_state .*held' shoal 3 volume ls --cluster

say "-- the file keeps the restored volumes, and they are saved again"
expect_success '^no changes' shoal 3 stack deploy -c shop.yaml shop
expect_exit 0 shoal 3 exec shop_db.1 sh -c 'echo later >/declared/rows'
expect_absent 'without|left out' shoal 3 stack backup shop
expect_prints later restic --no-cache -r repository/shop_db-declared_volume -p password dump latest /data/rows

say "-- a volume that gets a claim continues its backups"
sed -i 's/mode: global/replicas: 1/' shop.yaml
expect_exit 0 shoal 3 service rm shop_agent
expect_exit 0 shoal 3 stack deploy -c shop.yaml shop
expect_settled
run_command api 3 GET /cluster/volumes/shop_state
expect_json '.Protection | .SavedWithStack and .AwaitsRestore != true'
say "volumes without a claim come back"
