# shellcheck shell=bash
# One manager behind a real sshd, without a docker client. Source it after lib_cluster.sh.
need jq ss ssh ssh-keygen /usr/sbin/sshd
cluster_up 1
cluster_join 1
make_image

mkdir "$WORK"/{ssh,node-bin,client-bin}
ln -s "$SHOAL" "$WORK/node-bin/shoal"
for key in host admin restricted unknown; do ssh-keygen -q -t ed25519 -N '' -f "$WORK/ssh/$key"; done
{
    cat "$WORK/ssh/admin.pub"
    echo "restrict,command=\"shoal system dial-stdio\" $(cat "$WORK/ssh/restricted.pub")"
} >"$WORK/ssh/authorized"
echo "[$(address 1)]:2222 $(cat "$WORK/ssh/host.pub")" >"$WORK/ssh/known"
printf '%s\n' "tester:*:0:0::$WORK/ssh:/bin/sh" 'sshd:*:100:65534::/run/sshd:/bin/false' >"$WORK/ssh/passwd"
cat >"$WORK/ssh/sshd_config" <<END
ListenAddress $(address 1):2222
HostKey $WORK/ssh/host
AuthorizedKeysFile $WORK/ssh/authorized
AuthenticationMethods publickey
KexAlgorithms curve25519-sha256
StrictModes no
PidFile none
SetEnv PATH=$WORK/node-bin
END
cat >"$WORK/client-bin/ssh" <<END
#!/bin/sh
exec $(command -v ssh) -F none -i "$WORK/ssh/\$KEY" -o IdentityAgent=none -o BatchMode=yes \\
    -o UserKnownHostsFile=$WORK/ssh/known "\$@"
END
chmod +x "$WORK/client-bin/ssh"
# With its own users and its own /run, where the daemon's socket has the default path.
host 1 unshare -m --propagation private sh -ec "mount -t tmpfs none /run; mkdir /run/sshd
    ln -s $WORK/1/run /run/shoal; mount --bind $WORK/ssh/passwd /etc/passwd
    exec /usr/sbin/sshd -D -e -f $WORK/ssh/sshd_config" >"$WORK/ssh/log" 2>&1 &
within 30 grep -q listening "$WORK/ssh/log" || fail "sshd does not start"

export PATH=$WORK/client-bin:$PATH KEY=admin
URL=ssh://tester@$(address 1):2222
by_shoal() { host client "$SHOAL" --host "$URL" "$@"; }
by_docker() { host client docker -H "$URL" "$@"; }
