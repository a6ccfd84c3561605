#!/usr/bin/env bash
# shoal and docker reach a node through a real sshd. The node has no docker client.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_remote.sh
. ../lib_ssh.sh

expect_remote_works by_shoal
say "-- errors name their cause"
KEY=unknown expect_error 'Permission denied' by_shoal node ls
expect_match "no answer from $URL"
URL=$URL/run/absent.sock expect_error 'cannot connect to /run/absent.sock' by_shoal node ls
URL='ssh://-v' expect_error 'must be .*ssh://\[USER@\]HOST' by_shoal node ls

say "-- a key with a grant has its role, whatever the client asks ssh to run"
expect_error 'must be a file with one public key' shoal 1 access grant carol --role read --ssh-key "$WORK/ssh/unknown"
shoal 1 access grant carol --role read --ssh-key "$WORK/ssh/unknown.pub" >>"$WORK/ssh/authorized"
grep -qF -- "--ssh-key $(ssh-keygen -lf "$WORK/ssh/unknown.pub" | cut -d ' ' -f 2)\"" "$WORK/ssh/authorized" ||
    fail "the line lacks the key's fingerprint"
KEY=unknown expect_success h1 by_shoal node ls
KEY=unknown expect_error 'this client has the role read' by_shoal network create back
grep -q 'audit: POST /networks/create user=grant:carol ' "$WORK/1/log" || fail "the audit log does not name the grant"
KEY=unknown host client sh -c "echo \$\$ >'$WORK/ui.pid'; exec '$SHOAL' --host $URL ui --listen 127.0.0.1:0" >"$WORK/url" &
expect_within 30 test -s "$WORK/url"
page_gets() { host client curl -sS -m 60 --noproxy '*' --fail-with-body "$(cat "$WORK/url")$1"; }
for path in overview survival history timeline/1; do expect_exit 0 page_gets $path; done
expect_exit 0 shoal 1 access revoke carol
expect_error 'has no grant' page_gets overview
kill "$(cat "$WORK/ui.pid")"
KEY=unknown expect_error 'this ssh-key has no grant' by_shoal node ls

command -v docker >/dev/null || skip "docker is not installed; the commands of shoal passed"
say "-- docker needs a key with a forced command, or a link named docker"
expect_error 'not found' by_docker node ls
KEY=restricted expect_exit 0 by_docker node ls
ln -s shoal "$WORK/node-bin/docker"
expect_remote_works by_docker
say "the API works over SSH"
