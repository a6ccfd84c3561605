#!/usr/bin/env bash
# shoal and docker reach a node through a real sshd. The node has no docker client.
set -eu
cd "$(dirname "$0")"
. ./lib_cluster.sh
. ./lib_remote.sh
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

expect_remote_works by_shoal
say "-- errors name their cause"
KEY=unknown expect_error 'Permission denied' by_shoal node ls
expect_match "no answer from $URL"
URL=$URL/run/absent.sock expect_error 'cannot connect to /run/absent.sock' by_shoal node ls
URL='ssh://-v' expect_error 'must be .*ssh://\[USER@\]HOST' by_shoal node ls

command -v docker >/dev/null || skip "docker is not installed; the commands of shoal passed"
say "-- docker needs a key with a forced command, or a link named docker"
expect_error 'not found' by_docker node ls
KEY=restricted expect_exit 0 by_docker node ls
ln -s shoal "$WORK/node-bin/docker"
expect_remote_works by_docker
URL=$URL$WORK/1/run/shoal.sock expect_exit 0 by_docker node ls
say "the API works over SSH"
