#!/usr/bin/env bash
# A backup of two volumes is tried on another node, apart from the application. A damaged one fails, and the last good one stays.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

need jq python3 restic rsync

SERVER='[ "$(cat /data/rows)" != damaged ] || { echo "bad page 7"; exit 3; }
    echo start | tee -a /data/starts /wal/starts /host/starts /cache/starts; exec sleep 1d'
IS_APART='[ "$(ls /sys/class/net)" = lo ] && grep hidden /run/secrets/word && grep tuned /tuning && [ $(wc -l </wal/starts) = 2 ]'
IS_APART+=' && [ -e /programs/run ] && [ ! -e /pipes ] && [ ! -e /sockets ]'
backup() { shoal 1 volume backup --repository "$WORK/repository" --password-secret word --keep-last 1 "$@"; }
has_no_trial() { ! shoal "$1" container ls -a | grep -q shoal-trial && has_no_copies "$1"; }

mkdir -p "$WORK"/{repository,host,programs,pipes/deep,sockets}
touch "$WORK/programs/run"
mkfifo "$WORK/pipes/deep/orders"
python3 -c 'import socket, sys; socket.socket(socket.AF_UNIX).bind(sys.argv[1])' "$WORK/sockets/db"
for name in programs pipes sockets; do READ_ONLY+=(--mount "type=bind,source=$WORK/$name,target=/$name,readonly"); done
cluster_up 2
make_small_image
cluster_join 1
expect_exit 0 shoal 1 node update --availability pause h2
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 secret create word - <<<"hidden-word"
expect_exit 0 shoal 1 config create tuning - <<<"tuned"
expect_exit 0 shoal 1 service create -d --name db --stop-signal KILL --secret word --config tuning --publish 8080:80 \
    --mount source=data,target=/data --mount source=wal,target=/wal --mount source=cache,target=/cache \
    --mount "type=bind,source=$WORK/host,target=/host" "${READ_ONLY[@]}" web:1 sh -c "$SERVER"
expect_within 30 test -s "$(volumes_of 1)/cache/_data/starts"
expect_match_within 30 '^wal +h1 +held' shoal 1 volume ls --cluster
expect_exit 0 shoal 1 node update --availability active h2

say "-- a trial passes, and touches nothing of the application"
expect_error 'no schedule' backup --trial-cmd true data
expect_exit 0 backup wal
expect_exit 0 backup --trial-schedule @daily --trial-cmd "$IS_APART" --trial-timeout 30s data
expect_success 'restored and started' shoal 1 operation wait trial:data
expect_success '^shoal_volume_trial_timestamp_seconds\{volume="data"\} [1-9]' api 1 GET /metrics
expect_prints $'start\nstart\nstart' cat "$(data_on 1)/starts" "$WORK/host/starts" "$(volumes_of 1)/cache/_data/starts"
expect_within 30 has_no_trial 2
expect_prints '' ls "$(volumes_of 2)"

say "-- a damaged backup fails, and does not replace the good one"
echo damaged >"$(data_on 1)/rows"
expect_exit 0 backup --trial-schedule @daily --trial-cmd "grep start /cache/starts" data
expect_error 'node h2: the service exited .* code 3: .*bad page 7' shoal 1 operation wait trial:data
expect_match_within 30 'trial restore of volume data failed: node h2: the service exited on the restored data$' shoal 1 doctor
expect_success 'ago +restored and started, ' shoal 1 volume backups data
expect_match 'ago +failed, '

say "-- a trial begins again after a crash, and ends at its timeout"
echo mended >"$(data_on 1)/rows"
expect_exit 0 backup --trial-schedule @daily --trial-cmd 'echo not yet; false' --trial-timeout 4s data
expect_match_within 60 shoal-trial shoal 2 container ls
daemon_restart 2 KILL
expect_error 'did not pass .* within 4s: not yet' shoal 1 operation wait trial:data
expect_within 30 has_no_trial 2
