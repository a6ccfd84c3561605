#!/usr/bin/env bash
# Backups to OpenSSH's SFTP server are restored exactly, and each mistake in the settings is named.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_backup.sh
. ../lib_volume.sh
need restic rsync ssh /usr/sbin/sshd python3
cluster_up 1
make_image
cluster_join 1
db_create 1 'exec sleep 1d'
tree_fill "$(data_on 1)"
# restic 0.14 loses both the target and the xattr of this link.
ln -s $'caf\xe9' "$(data_on 1)/kinds/latin"
chown -h 74:75 "$(data_on 1)/kinds/latin"
python3 -c 'import os, sys; os.setxattr(sys.argv[1], "trusted.kind", b"\0link", follow_symlinks=False)' "$(data_on 1)/kinds/latin"
tree_describe "$(data_on 1)" >"$WORK/before"

sftp_start
ssh-keygen -q -t ed25519 -N '' -C '' -f "$WORK/stranger"
expect_exit 0 shoal 1 secret create word - <<<hidden
sed -i 's/$/\r/' "$WORK/user" # as saved on Windows
for key in user stranger; do expect_exit 0 shoal 1 secret create $key "$WORK/$key"; done
back_up() { # PORT KEY HOST-KEY
    shoal 1 volume backup --repository "sftp://root@$(address 100):$1/$WORK/store" --password-secret word \
        --credentials-secret "$2" --host-key "$(cut -d ' ' -f 1,2 "$WORK/$3.pub")" data
}

expect_error 'Connection refused' back_up 2201 user server
expect_error 'does not match --host-key' back_up 2200 user stranger
expect_error 'Permission denied' back_up 2200 stranger server
expect_exit 0 back_up 2200 user server
expect_exit 0 shoal 1 volume restore --as again data
tree_describe "$(volumes_of 1)/again/_data" | diff "$WORK/before" - || fail "the restored files differ"
say "backups to SFTP work"
