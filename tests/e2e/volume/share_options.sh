#!/usr/bin/env bash
# A task mounts a share as its own spec says, whatever an earlier spec has left on the node. Bind mounts stand in for NFS.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq
cluster_up 1
cluster_join 1
shell_tar | shoal 1 image import - localhost/base:1 >/dev/null
mkdir "$WORK/"{app,old,new}
echo old >"$WORK/old/where"
echo new >"$WORK/new/where"
cd "$WORK/app"

write_file() { # ORDER [FOLDER]: without a folder, the volume is local
    cat >compose.yaml <<END
services:
  web:
    image: localhost/base:1
    command: [sleep, "1000"]
    stop_signal: KILL
    volumes: ["data:/data"]
    deploy: { replicas: 2, update_config: { order: $1, monitor: 1ms }, rollback_config: { monitor: 1ms } }
volumes:
  data: { ${2:+driver_opts: { type: none, o: bind, device: $WORK/$2 \}} }
END
}
inside() { for task in $(rows 1 "$1" | cut -d ' ' -f 1); do shoal 1 exec "$task" sh -c "$2" </dev/null; done | xargs; } # SERVICE SCRIPT
sees() { [ "$(inside "${2:-app_web}" 'cat /data/where 2>/dev/null || echo nothing')" = "$1" ]; }
mounts() { cat "/proc/$(cat "$WORK/1/pid")"/task/*/mountinfo | grep -E "$WORK/1/state/runtime/(shares|volumes)/" | sort -u; }
has_mounts() { [ "$(mounts | wc -l)" = "$1" ]; }
expect_mounts() { within 20 has_mounts "$1" || fail "not $1 mounts: $(mounts)"; }

say "-- a share moves while a task with the former options runs, and moves back"
write_file stop-first old
expect_exit 0 shoal 1 stack deploy
write_file start-first new
expect_exit 0 shoal 1 stack deploy
expect_within 20 sees 'new new'
daemon_restart 1 TERM
expect_within 30 sees 'new new'
expect_exit 0 shoal 1 service update --force app_web
expect_within 20 sees 'new new'
expect_exit 0 shoal 1 stack rollback app
expect_within 20 sees 'old old'
expect_mounts 1

say "-- an external mount takes the share as it is"
write_file stop-first
sed -i 's/^  data: .*/  data: { external: true, name: app_data }/' compose.yaml
expect_exit 0 shoal 1 stack deploy
expect_within 20 sees 'old old'
expect_exit 0 shoal 1 stack rollback app

say "-- the change to local data is named, and the share keeps its files"
write_file start-first
expect_success 'volume app_data changes from a share to local data' shoal 1 stack diff
expect_success 'volume app_data changes from a share to local data' shoal 1 stack deploy
expect_within 20 sees 'nothing nothing'
inside app_web 'echo local >/data/where'
expect_prints old cat "$WORK/old/where"
expect_mounts 0

say "-- so is the change to a share, and the local data is there again afterwards"
write_file stop-first new
expect_success 'volume app_data changes from local data to a share' shoal 1 stack deploy
expect_within 20 sees 'new new'
expect_prints local cat "$WORK/1/state/runtime/volumes/app_data/_data/where"
expect_exit 0 shoal 1 stack rollback app
expect_within 20 sees 'local local'

say "-- a share that a user has made stays as it is, and only a task may ask for other options"
expect_exit 0 shoal 1 volume create -o type=none -o o=bind -o "device=$WORK/old" mine
other=type=volume,source=mine,target=/data,volume-opt=type=none,volume-opt=o=bind,volume-opt=device=$WORK/new
expect_exit 0 shoal 1 service create --name other --stop-signal KILL --mount "$other" localhost/base:1 sleep 1000
expect_exit 0 shoal 1 service create --name plain --stop-signal KILL --mount source=mine,target=/data localhost/base:1 sleep 1000
expect_within 20 sees new other
expect_within 20 sees old plain
expect_error 'exists with other options' shoal 1 container run --mount "$other" localhost/base:1 true

say "-- nothing stays mounted"
expect_exit 0 shoal 1 service rm other plain app_web
expect_mounts 0
expect_within 20 shoal 1 volume rm app_data
expect_prints '' ls "$WORK/1/state/runtime/shares"
expect_prints $'old\nnew' cat "$WORK/"{old,new}/where
say "ok"
