# shellcheck shell=bash
# What tests of backups share. Source it after lib_cluster.sh.

# An SFTP server on the client's host, for root with the key $WORK/user. Sets SFTP_PLACE and SFTP_HOST_KEY.
sftp_start() {
    local key
    for key in server user; do ssh-keygen -q -t ed25519 -N '' -C '' -f "$WORK/$key"; done
    mkdir -p /run/sshd "$WORK/store"
    cat >"$WORK/sshd_config" <<END
ListenAddress $(address 100):2200
HostKey $WORK/server
AuthorizedKeysFile $WORK/user.pub
AuthenticationMethods publickey
KexAlgorithms curve25519-sha256
PidFile none
StrictModes no
DisableForwarding yes
Subsystem sftp internal-sftp
ForceCommand internal-sftp
END
    host client /usr/sbin/sshd -D -e -f "$WORK/sshd_config" </dev/null >"$WORK/sshd.log" 2>&1 &
    expect_within 30 grep -q 'Server listening' "$WORK/sshd.log"
    # shellcheck disable=SC2034
    SFTP_PLACE=sftp://root@$(address 100):2200/$WORK/store SFTP_HOST_KEY=$(cut -d ' ' -f 1,2 "$WORK/server.pub")
}

has_backup() { api "$1" GET "/stacks/$2" | holds '.Backups.GoodAt != null' >/dev/null; } # MANAGER STACK
