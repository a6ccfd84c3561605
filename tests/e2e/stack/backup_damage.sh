#!/usr/bin/env bash
# The storage loses and changes files of a repository. The next backup stores again what the machine still has, and a
# restore of a damaged backup names the files that it lacks.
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
mkdir repository
echo word >password
cat >shop.yaml <<END
x-shoal: {backup: {repository: $WORK/repository, password-secret: password, keep-last: 2}}
services:
  web: {image: "base:1", command: [sleep, 1d], stop_signal: KILL, volumes: ["data:/data"], deploy: {update_config: {monitor: 100ms}}}
volumes: {data: {}}
secrets: {password: {file: password}}
END
expect_exit 0 shoal 1 stack deploy -c shop.yaml shop
expect_within 120 has_backup 1 shop
data=$(volumes_of 1)/shop_data/_data
largest() { find "repository/$1/data" -type f -printf '%s %p\n' | sort -n | sed -n '$s/.* //p'; } # REPOSITORY
change() { expect_exit 0 dd if=/dev/zero of="$1" bs=1k seek=200 count=1 conv=notrunc; }           # FILE
restore() { shoal 2 stack restore --repository "$WORK/repository" --password-file password "$@"; }
head -c 400000 /dev/urandom | tee photo >"$data/photo"
expect_absent 'lost data' shoal 1 stack backup shop

say "-- a lost file of the volume, and one of the images"
rm "$(largest shop_data)" "$(largest _stacks)"
expect_success 'earlier backups may be incomplete.*\(volume shop_data\)' shoal 1 stack backup shop
expect_match_within 30 'is backed up, but the repository has lost data' shoal 1 doctor
expect_exit 0 cmp photo <(restic --no-cache -r repository/shop_data -p password dump latest /data/photo)
expect_exit 0 shoal 1 stack trial shop

say "-- a changed file"
change "$(largest shop_data)"
echo orders >"$data/rows"
expect_success 'earlier backups may be incomplete' shoal 1 stack backup shop
expect_exit 0 cmp photo <(restic --no-cache -r repository/shop_data -p password dump latest /data/photo)

say "-- the remark goes with the last damaged backup"
expect_exit 0 shoal 1 stack trial shop # the backup that has passed stays
expect_exit 0 shoal 1 stack backup shop
expect_absent 'lost data' shoal 1 stack backup shop

say "-- an entry of the catalog that cannot be read may be the newest"
host_kill 1
expect_exit 0 shoal 2 init --advertise-addr "$(address 2)"
entry=repository/_stacks/snapshots/$(printf 'a%.0s' $(seq 64))
head -c 300 /dev/urandom >"$entry"
expect_error 'aaaaaaaa cannot be read, and may be the newest' restore
rm "$entry"

say "-- all that is left of a damaged backup"
change "$(largest shop_data)"
expect_error 'the backup is damaged; --skip-damaged' restore
expect_success 'missing or incomplete: photo$' restore --skip-damaged
expect_prints orders shoal 2 exec shop_web.1 cat /data/rows
expect_error 'These files cannot be read: photo' shoal 2 volume restore --as first shop_data
expect_success 'missing or incomplete: photo$' shoal 2 volume restore --skip-damaged --as second shop_data
say "damage is found, healed and named"
