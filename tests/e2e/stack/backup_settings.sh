#!/usr/bin/env bash
# A changed backup setting restarts nothing, and whatever ends the backups of a stack says so.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_backup.sh
. ../lib_volume.sh
need jq restic rsync
cluster_up 1
cluster_join 1
make_small_image
cd "$WORK"
expect_exit 0 shoal 1 image import image.tar base:1
mkdir repository
echo word >password
deploy() { # TOP-LEVEL-KEY KEEP-LAST [WORD]
    cat >shop.yaml <<END
$1: {backup: {repository: $WORK/repository, password-secret: password, keep-last: $2}}
x-quick: &quick {image: "base:1", stop_signal: KILL, volumes: ["data:/data"], deploy: {update_config: {monitor: 100ms}}}
services:
  migrate: {<<: *quick, command: [sh, -c, "echo ${3:-migrated} >>/data/rows"], restart: "no"}
  seed: {<<: *quick, command: [sh, -c, "echo seeded >>/data/seeds"], restart: "no"}
  db: {<<: *quick, command: [sleep, 1d], depends_on: {migrate: {condition: service_completed_successfully}}}
volumes: {data: {}}
secrets: {password: {file: password}}
END
    shoal 1 stack deploy -c shop.yaml shop
}
tasks() { api 1 GET /tasks | jq -r '.[].ID' | sort; }
keeps() { api 1 GET /stacks/shop | jq .Backups.Settings.KeepLast; }
expect_exit 0 deploy x-shoal 5
expect_within 120 has_backup 1 shop
expect_settled
before=$(tasks)

say "-- another setting"
expect_exit 0 deploy x-shoal 6
! grep -q 'shop_db: ' <<<"$OUT" || fail "the deploy has waited for a service: $OUT"
expect_match_within 30 '^6$' keeps
expect_success 'no changes' deploy x-shoal 6
expect_exit 0 shoal 1 stack rollback shop
expect_match_within 30 '^5$' keeps
expect_prints "$before" tasks
expect_prints $'migrated\nseeded' shoal 1 exec shop_db.1 cat /data/rows /data/seeds

say "-- a job that changes too runs again"
expect_exit 0 deploy x-shoal 7 again
expect_prints $'migrated\nagain' shoal 1 exec shop_db.1 cat /data/rows

say "-- the end of backups"
expect_exit 0 shoal 1 service update --label-rm shoal.backup.stack shop_db
expect_match 'no longer backed up with stack shop'
expect_exit 0 deploy x-shaol 7 again
expect_match 'this ends the backups of stack shop'
expect_match_within 30 'stack shop is no longer backed up' shoal 1 doctor
expect_exit 0 deploy x-shoal 7 again
expect_prints null jq .Backups.StoppedAt <(api 1 GET /stacks/shop)
expect_prints $'migrated\nagain\nseeded' shoal 1 exec shop_db.1 cat /data/rows /data/seeds
expect_success 'this ends the backups of stack shop' shoal 1 stack rm shop
expect_match_within 30 'volumes of stack shop are no longer backed up' shoal 1 doctor
say "backup settings change by themselves"
