#!/usr/bin/env bash
# Keys work as editors save them, and a repository that an earlier release made with a password in UTF-16 still opens.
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
{ cat wide; echo; } >former # what restic got before 0.16
sed 's/$/ \r/' user | iconv -t UTF-16 >key
for secret in wide key; do expect_exit 0 shoal 1 secret create $secret $secret; done
opens() { restic --no-cache -r "$1/data" -p "$2" cat config; } # PLACE PASSWORD

say "-- a new repository opens with the plain password, and for earlier releases"
expect_exit 0 shoal 1 volume backup --repository "$SFTP_PLACE" --host-key "$SFTP_HOST_KEY" --password-secret wide --credentials-secret key data
for form in plain former; do expect_exit 0 opens store $form; done

say "-- an existing one is read, and gets the plain password with its next backup"
expect_exit 0 restic --no-cache -r old/data -p former init
expect_error 'wrong password' opens old plain
expect_exit 0 shoal 1 volume backups --repository "$WORK/old" --password-secret wide data
expect_exit 0 shoal 1 volume backup --repository "$WORK/old" --password-secret wide data
expect_exit 0 opens old plain

say "-- a key on standard input"
expect_exit 0 shoal 1 backup cluster.backup
{ echo; shoal 1 backup-key; } | sed 's/$/\r/' | iconv -t UTF-16 >backup-key
expect_error 'confirm with --yes' shoal 1 restore cluster.backup <backup-key
say "keys are read as editors save them"
