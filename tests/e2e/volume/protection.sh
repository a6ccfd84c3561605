#!/usr/bin/env bash
# A stack file protects a volume, and a new cluster is built from it and the repository, by
# docs/guides/backups.md. tests/bench/volumes/rebuild.sh does that with PostgreSQL.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need docker restic rsync

deploy() { shoal "$1" stack deploy -c "$WORK/app.yaml" app; }
expect_status() { expect_match_within 30 "$2" shoal "$1" volume status app_data; }

mkdir "$WORK/repository"
echo a-word >"$WORK/word"
cat >"$WORK/app.yaml" <<Y
services:
  db:
    image: web:1
    command: sleep 1d
    stop_signal: KILL
    volumes: ["data:/data"]
    x-shoal:
      backup: {repository: $WORK/repository, password-secret: word, schedule: "\${WHEN:-@every 24h}"}
      standby: {every: 1h}
volumes: {data: {}}
secrets: {word: {file: ./word}}
Y
cluster_up 3
make_small_image
HOSTS=2 cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1

say "-- the file sets backups and a standby copy, and a command overrides it"
expect_exit 0 deploy 1
expect_status 1 'standby copy of volume app_data was taken'
expect_absent 'cannot be applied' shoal 1 volume status app_data
expect_exit 0 shoal 1 exec app_db.1 sh -c 'echo kept >/data/rows'
expect_exit 0 shoal 1 volume backup app_data
expect_exit 0 shoal 1 volume standby --off app_data
expect_status 1 'a command overrides the labels for its standby copy'
expect_exit 0 shoal 1 volume protect app_data
expect_status 1 'its standby node is'
WHEN=@hourly run_command shoal 1 stack diff -c "$WORK/app.yaml" app
expect_match '\+ Labels.shoal.backup.schedule: "@hourly"'

say "-- a new cluster does not back up its empty volume, also not after a mistake with the password"
host_kill 1
host_kill 2
expect_exit 0 shoal 3 init --advertise-addr eth0
expect_exit 0 shoal 3 image import "$WORK/image.tar" web:1
echo another >"$WORK/word"
WHEN='@every 1s' expect_error 'app_data: its repository cannot be read .*wrong password' deploy 3
expect_success '^1 .* unprotected ' shoal 3 stack history app
WHEN='@every 1s' expect_error 'its data is not protected' deploy 3
expect_match '^no spec differs, but a volume is not protected'
echo a-word >"$WORK/word"
WHEN='@every 1s' expect_exit 0 deploy 3
expect_match_within 30 'shoal volume restore --replace app_data' shoal 3 doctor
expect_absent 'makes a backup now' shoal 3 doctor
expect_exit 0 shoal 3 volume restore --replace app_data
expect_match_within 30 '^kept$' shoal 3 exec app_db.1 cat /data/rows
expect_match_within 30 'app_data has a good backup' shoal 3 doctor
expect_exit 0 shoal 3 stack rm app

say "-- Docker's client carries the labels"
cat >"$WORK/docker.yaml" <<Y
version: "3.8"
services:
  db:
    image: web:1
    command: sleep 1d
    stop_signal: KILL
    volumes: ["data:/data"]
    deploy:
      labels: {shoal.backup.repository: $WORK/repository, shoal.backup.password-secret: word}
volumes: {data: {}}
secrets: {word: {file: ./word}}
Y
expect_exit 0 docker_on 3 stack deploy --resolve-image never -c "$WORK/docker.yaml" other
expect_match_within 30 '"PasswordSecret": *"other_word"' api 3 GET /cluster/volumes/other_data
expect_exit 0 docker_on 3 stack rm other
