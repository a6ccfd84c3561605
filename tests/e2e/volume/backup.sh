#!/usr/bin/env bash
# A volume is backed up under a writer, and its cluster is rebuilt on new hosts by docs/guides/backups.md.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

need jq restic rsync python3

# No crash leaves z ahead of a.
WRITER='cd /data; [ ! -e z ] || exec sleep 1d; echo kept >rows; i=0
    while :; do i=$((i + 1)); echo $i >>a; echo $i >>z; sleep 0.02; done'
backup_to() { shoal 1 volume backup --repository "$1" --password-secret "$2" "${@:3}" data; }
restic_on_data() { RESTIC_PASSWORD=hidden-word restic -q --no-cache -r "$WORK/repository/data" "$@"; }

mkdir "$WORK/repository"
cluster_up 2
make_small_image
expect_exit 0 shoal 1 init --advertise-addr eth0
db_create 1 "$WRITER"
expect_within 30 test -s "$(data_on 1)/z"
chown 70:71 "$(data_on 1)"
expect_exit 0 shoal 1 secret create word - <<<"hidden-word"
expect_exit 0 shoal 1 secret create other - <<<"another"

say "-- a backup, and what can go wrong"
expect_error 'it has no repository' shoal 1 volume backup data
expect_error 'create or mount it' backup_to "$WORK/absent" word
expect_match_within 30 'no good backup; its backups fail' shoal 1 doctor
touch "$(data_on 1)/hold"
backup_to "$WORK/repository" word --schedule '@every 24h' \
    --hook 'echo dumped >/data/dump; while [ -e /data/hold ]; do sleep 0.1; done' >"$WORK/saving" 2>&1 &
saving=$!
expect_within 60 test -s "$(data_on 1)/dump"
expect_exit 0 shoal 1 volume backups data
expect_match 'this list was read before it began'
rm "$(data_on 1)/hold"
wait "$saving" || fail "the backup has failed: $(cat "$WORK/saving")"
expect_success 'is backed up' cat "$WORK/saving"
expect_match_within 30 'volume data has a good backup that is .* old' shoal 1 doctor
expect_success '^shoal_volume_backup_timestamp_seconds\{volume="data"\} [1-9]' api 1 GET /metrics
expect_error 'in use by the backups of volume data' shoal 1 secret rm word
expect_error 'h1 has its data; --replace' shoal 1 volume restore data
expect_exit 0 shoal 1 backup "$WORK/cluster.backup"
expect_exit 0 shoal 1 image save -o "$WORK/saved.tar" web:1
shoal 1 backup-key >"$WORK/key"
mv "$WORK/repository/data" "$WORK/unmounted"
expect_error 'earlier backups are not found' shoal 1 volume backup data
mv "$WORK/unmounted" "$WORK/repository/data"
expect_error 'wrong password' backup_to "$WORK/repository" other
expect_within 30 has_no_copies 1
! grep -q hidden-word "$WORK/1/log" || fail "the password is in the log"

say "-- on a new host, the service waits for its volume"
host_kill 1
expect_exit 0 shoal 2 restore --yes --force --advertise-addr eth0 "$WORK/cluster.backup" <"$WORK/key"
expect_match 'shoal volume restore data'
expect_match 'image web:1.* of service db'
expect_match_within 60 '"Code": *"waits_for_volume"' shoal 2 service why --format json db
[ ! -e "$(data_on 2)" ] || fail "an empty volume was created"
expect_exit 0 shoal 2 image load -i "$WORK/saved.tar"
expect_success '^[0-9a-f]{8} ' shoal 2 volume backups data
# The newest snapshot is another cluster's, and could not be restored.
restic_on_data backup --host shoal --tag cluster-other "$WORK/key"
expect_success 'is restored on h2' shoal 2 volume restore data
expect_running 2 db 1
expect_prints $'kept\ndumped' shoal 2 exec db.1 cat /data/rows /data/dump
expect_prints 70:71 stat -c %u:%g "$(data_on 2)"
ahead=$(($(wc -l <"$(data_on 2)/a") - $(wc -l <"$(data_on 2)/z")))
[ "$ahead" = 0 ] || [ "$ahead" = 1 ] || fail "a is $ahead lines ahead of z"
expect_success '"kind": *"rows"' shoal 2 volume inspect data

say "-- a restore over data keeps that data"
echo newer >"$(data_on 2)/rows"
expect_success 'is restored as old on h2' shoal 2 volume restore --as old data
expect_prints $'kept\nnewer' cat "$(volumes_of 2)/old/_data/rows" "$(data_on 2)/rows"
expect_error 'volume old (exists|has data)' shoal 2 volume restore --as old data
expect_success 'is set aside as volume data.diverged' shoal 2 volume restore --replace data
kept=$(basename "$(volumes_of 2)"/data.diverged-*)
expect_prints null jq '.[0].Labels["shoal.volume.expires"]' <(shoal 2 volume inspect "$kept")
expect_exit 0 shoal 2 volume prune --all
expect_prints newer cat "$(volumes_of 2)/$kept/_data/rows"
expect_exit 0 shoal 2 volume rm "$kept"
expect_success 'removed after a day' shoal 2 volume restore --replace --expire-replaced data
expect_success shoal.volume.expires shoal 2 volume inspect "$(basename "$(volumes_of 2)"/data.diverged-*)"
expect_exit 0 shoal 2 volume prune --all
expect_prints kept cat "$(volumes_of 2)"/data.diverged-*/_data/rows
expect_match_within 60 '^kept$' shoal 2 exec db.1 cat /data/rows
expect_within 30 has_no_copies 2

say "-- data that a restore has left incomplete is not used until another one has finished"
python3 -c 'import os, sys; os.setxattr(sys.argv[1], "trusted.shoal_incomplete", b"1")' "$(data_on 2)"
expect_error 'may have only a part' shoal 2 container run --rm --volume data:/data web:1 sh -c :
expect_error 'may have only a part' shoal 2 volume backup data
expect_exit 0 shoal 2 volume restore --replace data
expect_match_within 60 '^kept$' shoal 2 exec db.1 cat /data/rows

say "-- the retention spares another cluster's snapshots; a repository is listed without a claim"
expect_exit 0 shoal 2 volume backup --repository "$WORK/repository" --password-secret word --keep-last 1 data
mv "$WORK/repository/data" "$WORK/repository/former"
ids=$(shoal 2 volume backups --repository "$WORK/repository" --password-secret word former)
expect_prints 2 grep -cE '^[0-9a-f]{8} ' <<<"$ids"

say "-- a snapshot whose data is a link leads nowhere"
mv "$WORK/repository/former" "$WORK/repository/data"
mkdir "$WORK/linked"
ln -s "$WORK/repository" "$WORK/linked/data"
id=$(cd "$WORK/linked" && restic_on_data backup --json --host shoal data | jq -r '.snapshot_id // empty')
expect_error '/data must be a directory' shoal 2 volume restore --as linked data "$id"
