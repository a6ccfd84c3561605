#!/usr/bin/env bash
# Keys work as editors save them, and a repository that was made with the bytes of a password in UTF-16 opens.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_backup.sh
. ../lib_volume.sh
need restic rsync iconv ssh /usr/sbin/sshd
cluster_up 1
make_small_image
cluster_join 1
db_create 1 'exec sleep 1d'
cd "$WORK"
sftp_start
echo hidden >plain
printf 'hidden\r\n' | iconv -t UTF-16 >wide
{ cat wide; echo; } >undecoded
echo hidden | iconv -t UTF-16LE >unmarked
sed 's/$/ \r/' user | iconv -t UTF-16 >key
for secret in wide unmarked key; do expect_exit 0 shoal 1 secret create $secret $secret; done
opens() { restic --no-cache -r "$1/data" -p "$2" cat config; } # PLACE PASSWORD

say "-- a new repository opens with the plain password"
expect_exit 0 shoal 1 volume backup --repository "$SFTP_PLACE" --host-key "$SFTP_HOST_KEY" --password-secret wide --credentials-secret key data
expect_exit 0 opens store plain

say "-- an existing repository takes backups, and lists them"
expect_exit 0 restic --no-cache -r marked/data -p undecoded init
expect_error 'wrong password' opens marked plain
expect_exit 0 shoal 1 volume backup --repository "$WORK/marked" --password-secret wide data
expect_exit 0 shoal 1 volume backups --repository "$WORK/marked" --password-secret wide data
expect_exit 0 restic --no-cache -r bytes/data -p unmarked init
expect_exit 0 shoal 1 volume backup --repository "$WORK/bytes" --password-secret unmarked data

say "-- credentials in UTF-16 need their mark"
expect_error 'unmarked:1: .*UTF-16 without a byte-order mark' shoal 1 volume backup --repository "$SFTP_PLACE" --host-key "$SFTP_HOST_KEY" \
    --password-secret wide --credentials-secret unmarked data

say "-- a key on standard input"
expect_exit 0 shoal 1 backup cluster.backup
{ echo; shoal 1 backup-key; } | sed 's/$/\r/' | iconv -t UTF-16 >backup-key
expect_error 'confirm with --yes' shoal 1 restore cluster.backup <backup-key
say "keys are read as editors save them"
