#!/usr/bin/env bash
# A stack's backup has the folders and files of hosts, and fails unless a share is included or excluded.
# A trial and a restore put them into volumes, and write nothing to a host.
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
expect_exit 0 shoal 1 image import image.tar base:1
mkdir -p repository srv/data/sub srv/share
ln -s data srv/link
echo word >password
echo setting >srv/file
write_file() { # FURTHER_BACKUP_SETTINGS
    cat >shop.yaml <<END
x-shoal: {backup: {repository: $WORK/repository, password-secret: password, keep-last: 1, $1}}
x-idle: &idle {image: "base:1", command: [sleep, 1d], stop_signal: KILL, deploy: {update_config: {monitor: 100ms}}}
services:
  db:
    {<<: *idle, volumes: ["$WORK/srv/link:/data", "$WORK/srv/file:/file", "media:/media"],
     x-shoal: {backup: {trial: {cmd: "grep -q orders /data/sub/rows && grep -q photo /media/photo && echo trial >/file"}}}}
  reader: {<<: *idle, volumes: ["$WORK/srv/link/sub:/sub:ro"]}
volumes: {media: {driver_opts: {type: none, o: bind, device: $WORK/srv/share}}}
secrets: {password: {file: password}}
END
    sed -i "s|x-shoal: {backup: {trial|x-shoal: {mounts: [/media=share], backup: {trial|" shop.yaml
}
all_files() { shoal "$1" exec shop_db.1 cat /data/sub/rows /file && shoal "$1" exec shop_reader.1 cat /sub/rows; }

say "-- a name that matches nothing is refused"
write_file 'include: [medai]'
expect_error 'backup.include: medai matches nothing' shoal 1 stack deploy -c shop.yaml shop

say "-- a share that nobody has named fails the backup, which saves the rest"
write_file ''
expect_success 'leave out shop_media .* and fail, because it is a share' shoal 1 stack deploy -c shop.yaml shop
expect_exit 0 shoal 1 exec shop_db.1 sh -c 'echo orders >/data/sub/rows; echo photo >/media/photo'
expect_error 'lacks some data.*shop_media.*backup.include' shoal 1 stack backup shop
expect_match_within 30 'backups of stack shop fail: it lacks some data' shoal 1 doctor
expect_success '\(incomplete\)' shoal 1 stack backups shop
expect_prints orders restic --no-cache -r repository/shop_*link_folder-* -p password dump latest /data/sub/rows
expect_error 'the newest backup lacks some data.*--at ' shoal 1 stack restore --as copy shop

say "-- with the share, the backup and its trial pass"
write_file 'include: [media]'
expect_exit 0 shoal 1 stack deploy -c shop.yaml shop
expect_exit 0 shoal 1 stack backup shop
expect_absent incomplete shoal 1 stack backups shop
expect_exit 0 shoal 1 stack trial shop
expect_prints setting cat srv/file

say "-- a folder with a mount inside it is not saved without that"
mkdir srv/data/disk
expect_exit 0 nsenter -t "$(cat 1/mounts.pid)" -m mount -t tmpfs disk "$WORK/srv/data/disk"
expect_error 'lacks some data.*another file system is mounted inside it' shoal 1 stack backup shop
good=$(api 1 GET /stacks/shop | jq -r .Backups.GoodAt)

say "-- another machine gets volumes, and the file keeps them"
host_kill 1
echo newer >srv/data/sub/rows
expect_exit 0 shoal 2 init --advertise-addr "$(address 2)"
expect_success 'srv/link of node h1 is restored as the volume shop_.*, which its services mount' \
    shoal 2 stack restore --repository "$WORK/repository" --password-file password --at "$good" shop
expect_match 'shop_media of node h1 is restored as .*, which no service mounts'
expect_prints $'orders\nsetting\norders' all_files 2
expect_prints newer cat srv/data/sub/rows
expect_success '^no changes' shoal 2 stack deploy -c shop.yaml shop
expect_exit 0 shoal 2 stack backup shop
expect_exit 0 shoal 2 stack rm shop
expect_exit 0 shoal 2 stack deploy -c shop.yaml shop
expect_prints $'orders\nsetting\norders' all_files 2
say "the folders of hosts come back"
