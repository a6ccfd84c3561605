#!/usr/bin/env bash
# A stack goes back in time with all its volumes, also after the loss of their holder, and can look without going back.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
need restic docker
for i in 1 2 3; do disk "$WORK/$i/state" 1G ext4; done # small, so that the volumes begin small
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 3
make_image
cluster_join
cd "$WORK"

# The writer syncs `first` before it writes `second`, so no instant has `second` ahead.
write_file() { # VERSION FIRST_COMMAND [VOLUME]
    cat >compose.yaml <<YAML
x-shoal: {survive: true}
services:
  db:
    image: web:1
    stop_signal: KILL
    environment: {VERSION: "$1"}
    volumes: ["db:/db", "uploads:/uploads"${3:+, $3:/$3}]
    ports: ["8080:80"]
    deploy: {update_config: {monitor: 1s}, restart_policy: {delay: 200ms}}
    command: [sh, -c, '$2; cp /db/first /tmp/first; cp /uploads/second /tmp/second;
      while :; do echo x >>/db/first; busybox sync /db/first; echo x >>/uploads/second; busybox sync /uploads/second; sleep 0.05; done']
volumes: {uploads: {}, db: {}${3:+, $3: null}}
YAML
}
in_db() { shoal "$at" exec "${STACK:-blog}_db.1" sh -c "$1"; }
table_is() { [ "$(in_db 'cat /db/table /uploads/photo 2>/dev/null || true' | xargs)" = "$1" ]; }
set_table() { expect_within 60 in_db "echo $1 >/db/table; echo $1 >/uploads/photo; busybox sync /db/table /uploads/photo"; }
point_of_deploy() { api "$at" GET /stacks/blog | jq -er '.Revisions[-1].PointAt'; }
on_backups() { RESTIC_PASSWORD=hidden-word restic -q --no-cache -r repository/blog_db "$@"; }
expect_backup() { # HAS_PARENT TABLE
    expect_exit 0 shoal "$at" volume backup blog_db
    expect_exit 0 on_backups snapshots --json
    expect_json "(max_by(.time) | has(\"parent\")) == $1"
    expect_prints "$2" on_backups dump latest /data/table
}
at=1
expect_exit 0 shoal 1 image import image.tar web:1

say "-- a deploy takes a point, and its rollback can take the data along, though the older version fails on the newer data"
write_file 1 '[ ! -e /db/migrated ] || exit 1'
printf 'services: {db: {deploy: {labels: {shoal.volume.rewind: 0s}}}}\n' >without-points.yaml
expect_exit 0 shoal 1 stack deploy -c compose.yaml -c without-points.yaml blog
expect_exit 0 shoal 1 stack deploy blog
expect_match_within 30 'it can go back to about .*, and keeps its past for 24h' shoal 1 volume status blog_db
oldest=$(shoal 1 volume status blog_db | sed -n 's/.*it can go back to about \(.*\), and keeps.*/\1/p')
expect_success 'gets the data of' shoal 1 volume rewind --dry-run --to "$oldest" blog_db
set_table one
write_file 2 'rm -f /db/table; : >/db/migrated' added
expect_exit 0 shoal 1 stack deploy blog
before=$(point_of_deploy)
expect_within 30 table_is one
expect_success 'before deploying' shoal 1 volume points blog_db
expect_error 'no point was saved before the deploy' shoal 1 stack rollback --with-data --yes --to 1 blog
expect_error 'confirm with --yes' shoal 1 stack rollback --with-data blog </dev/null
expect_match 'VERSION=1'
expect_success 'volume blog_uploads gets the data of' shoal 1 stack rollback --with-data --yes blog
expect_match 'volume blog_added did not exist then, and stays as it is'
expect_exit 0 api 1 GET /stacks/blog
expect_json '.Revisions[-1].State == "done"'
expect_within 60 table_is 'one one'
expect_prints 1 in_db 'echo $VERSION'
# shellcheck disable=SC2016
expect_exit 0 in_db 'ahead=$(($(wc -l </tmp/first) - $(wc -l </tmp/second))); [ $ahead = 0 ] || [ $ahead = 1 ]'

say "-- what is refused changes nothing"
expect_error 'can go back only to' shoal 1 stack rewind --yes --to 2h blog
expect_error 'lies in the future' shoal 1 stack rewind --yes --to 2099-01-01T00:00:00Z blog
expect_error 'must be a time such as' shoal 1 stack rewind --to noon blog
expect_error 'exactly one of --to TIME, --undo and --present' shoal 1 volume rewind blog_db
expect_error 'stack shop not found' shoal 1 stack rewind --to 1m shop
expect_success 'ID' api 1 POST /volumes/rewind '{"Volumes":[{"Name":"blog_db","Time":"2020-01-01T00:00:00Z"}]}'
expect_match_within 30 'last rewind failed: volume blog_db: the volume has no saved state from 2020' shoal 1 volume status blog_db

say "-- files and a second stack come from a point, while the first goes on"
set_table two
for node in 1 2 3; do expect_prints one shoal "$node" volume extract --at "$before" blog_db /table; done
expect_exit 0 shoal 1 volume extract --at "$before" -o uploads.tar blog_uploads /
expect_success photo tar tf uploads.tar
expect_success 'audit: GET /cluster/volumes/blog_uploads/points/file.* status=200' cat "$WORK/1/log"
expect_error 'had no file /../image' shoal 1 volume extract --at "$before" blog_db /../image
expect_exit 0 shoal 1 stack clone --at "$before" blog old
STACK=old table_is 'one one' || fail "the clone lacks the data of the point"
expect_exit 0 shoal 1 service inspect old_db
expect_json '[.. | .PublishedPort? // empty] == []'
STACK=old expect_absent default in_db 'busybox ip route'
expect_error 'stack old exists' shoal 1 stack clone blog old
expect_exit 0 shoal 1 stack rm old
expect_error 'volume old_.* exists' shoal 1 stack clone blog old
table_is 'two two' || fail "looking has changed the stack"

say "-- neither going back nor looking may use up the space that the points need"
budget_is() { api 1 GET /cluster/volumes/blog_db | holds ".Mirror.Points.Budget == $1"; }
write_large() { expect_exit 0 in_db "busybox dd if=/dev/urandom of=/db/large bs=1M count=$1 conv=notrunc,fsync"; } # MEGABYTES
expect_exit 0 shoal 1 service update -d --volume-rewind-space 32M blog_db
expect_within 30 budget_is $((32 << 20))
expect_exit 0 shoal 1 volume points --free blog_db
write_large 33
expect_exit 0 shoal 1 stack rewind --yes --to "$before" blog
expect_within 60 table_is 'one one'
expect_exit 0 shoal 1 stack rewind --yes --undo blog
expect_within 60 table_is 'two two'
undone=$(date -u +%FT%T.%NZ) disk=$WORK/$(holder_of blog_db "$at")/state
write_large 14
sync -f "$disk"
# The 14 MB would just fit above the reserve of 10 MB, but the next writes would then cost the points.
fallocate -l $(($(df -m --output=avail "$disk" | tail -n 1) - 30))M "$disk/filler"
expect_error 'too little disk space for the temporary file .* --disk-min-free' shoal 1 volume extract --at "$undone" blog_db /table
rm "$disk/filler"
sync -f "$disk"
expect_prints two shoal 1 volume extract --at "$undone" blog_db /table
expect_exit 0 in_db 'rm /db/large'
expect_exit 0 shoal 1 service update -d --label-rm shoal.volume.rewind-space blog_db
expect_within 30 budget_is null

say "-- a backup reads a point, with what was not synced"
mkdir repository
expect_exit 0 shoal 1 secret create word - <<<"hidden-word"
since=$(date +%s)
expect_exit 0 shoal 1 volume backup --repository "$WORK/repository" --password-secret word --hook 'echo dumped >/db/dump' blog_db
expect_prints dumped on_backups dump latest /data/dump
expect_success ' backup [0-9a-f]{8}$' shoal 1 volume points blog_db
expect_absent pause docker_on "$(holder_of blog_db "$at")" events --since "$since" --until "$(date +%s)"

say "-- an undo reverts only the last rewind"
expect_success 'ID' api 1 POST /volumes/rewind \
    '{"Volumes":[{"Name":"blog_db","Time":"2020-01-01T00:00:00Z"},{"Name":"blog_uploads","Time":"2020-01-01T00:00:00Z"}]}'
expect_volume 1 blog_db 'Mirror.Points.Rewind.Error=.+'
expect_success 'volume blog_db gets the data of [0-9: -]+ [A-Z]+$' shoal 1 stack rewind --dry-run --undo blog
expect_match 'volume blog_uploads gets the data of'
expect_exit 0 shoal 1 volume rewind --yes --to 0s blog_uploads
expect_success 'volume blog_db was not part of the last rewind' shoal 1 stack rewind --dry-run --undo blog
expect_exit 0 api 1 GET /cluster/volumes/blog_db/points/marks
expect_json '.Marks[-1] | .Cause == "rewind" and .ForOtherVolume'

say "-- the points survive the loss of the holder, and going back can be undone"
expect_match_within 60 '^blog survives|fails over' shoal 1 survival blog
expect_exit 0 shoal "$at" volume backup blog_db
expect_exit 0 shoal "$at" volume move blog_db "$(shoal "$at" volume status --format json blog_db | jq -er .Mirror.Set.Mirror.NodeID)"
expect_within 60 table_is 'two two'
expect_backup true two
expect_match_within 60 '^blog survives|fails over' shoal 1 survival blog
lost=$(holder_of blog_db "$at")
host_kill "$lost"
at=$((lost % 3 + 1))
expect_within 90 running_off "$at" blog_db 1 "$lost"
expect_within 30 table_is 'two two'
expect_backup false two # a crash may leave new contents with old times
expect_backup true two
expect_exit 0 shoal "$at" stack rewind --yes --to "$before" blog
expect_within 60 table_is 'one one'
expect_backup false one
expect_exit 0 shoal "$at" stack rewind --yes --undo blog
expect_within 60 table_is 'two two'
expect_success 'has no errors' shoal "$at" volume fsck blog_db
say "the stack goes back in time"
