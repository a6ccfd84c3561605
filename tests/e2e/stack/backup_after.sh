#!/usr/bin/env bash
# After a restore, finished work is not repeated, images have their names, and two clusters that back up one stack are noticed.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_backup.sh
. ../lib_volume.sh
need jq restic rsync
cluster_up 2
HOSTS=1 cluster_join 1
make_small_image
cd "$WORK"
expect_exit 0 shoal 1 image import image.tar base:latest
expect_exit 0 shoal 2 init --advertise-addr "$(address 2)"
mkdir repository
echo word >password
cat >shop.yaml <<END
x-shoal: {backup: {repository: $WORK/repository, password-secret: password}}
x-quick: &quick {image: base, stop_signal: KILL, volumes: ["data:/data"], deploy: {update_config: {monitor: 100ms}}}
services:
  seed: {<<: *quick, command: [sh, -c, "echo seeded >>/data/rows"], restart: "no"}
  db: {<<: *quick, command: [sleep, 1d], depends_on: {seed: {condition: service_completed_successfully}}}
volumes: {data: {}}
secrets: {password: {file: password}}
END
restore() { shoal 2 stack restore --repository "$WORK/repository" --password-file password "$@"; }
expect_exit 0 shoal 1 stack deploy -c shop.yaml shop
expect_within 120 has_backup 1 shop

say "-- a rehearsal beside production"
expect_exit 0 restore
expect_prints seeded shoal 2 exec shop_db.1 cat /data/rows
expect_exit 0 shoal 2 image inspect base:latest
expect_exit 0 shoal 1 exec shop_db.1 sh -c 'echo friday >>/data/rows'
expect_exit 0 shoal 1 stack backup shop
expect_prints null jq .Backups.OtherClusterAt <(api 1 GET /stacks/shop)
friday=$(api 1 GET /stacks/shop | jq -r '.Backups.GoodAt[:19]')Z
expect_exit 0 shoal 2 stack backup shop
expect_match_within 30 'another cluster also backs up stack shop' shoal 2 doctor

say "-- a restore does not guess which of them is meant"
expect_error "or .--at $friday. for that of the other" restore --as copy
expect_exit 0 restore --as copy --at "$friday"
expect_prints $'seeded\nfriday' shoal 2 exec copy_db.1 cat /data/rows
say "a restore leaves one line of backups"
