#!/usr/bin/env bash
# A laptop that still remembers a lost cluster brings back a stack, and then the cluster's own state, each with one
# command on a bare machine. The stack comes from an SFTP server, although its client is killed on the way.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_backup.sh
. ../lib_machines.sh
. ../lib_setup.sh
need restic rsync
setup_up 3
make_small_image
sftp_start
give() { laptop tee "$1" >/dev/null; } # FILE <CONTENT
give image.tar <"$WORK/image.tar"
give key <"$WORK/user"
give password <<<word
give compose.yaml <<END
name: shop
x-shoal:
  backup: {repository: "$SFTP_PLACE", host-key: "$SFTP_HOST_KEY", password-secret: password, credentials-secret: key}
services:
  web:
    image: web:1
    command: [sh, -c, '[ -e /data/index.html ] || hostname >/data/index.html; exec httpd -f -h /data']
    volumes: ["data:/data"]
    ports: ["8080:80"]
    deploy: {update_config: {monitor: 100ms}}
volumes: {data: {}}
secrets: {password: {file: password}, key: {file: key}}
END
page() { host laptop curl -sf -m 5 --noproxy '*' "http://$(address "$1"):8080/"; }

expect_exit 0 laptop shoal init ssh://root@h1
expect_exit 0 laptop shoal image import image.tar web:1
expect_exit 0 laptop shoal stack deploy
command=$(sed -n 's/^ *\(shoal stack restore.*\)HOST$/\1h2/p' <<<"$OUT")
expect_within 180 has_backup 1 shop
expect_exit 0 laptop sh -c 'shoal backup-key >cluster.key && shoal backup cluster.backup'
written=$(page 1)
ip -n "$CLUSTER-1" link set eth0 down
# The keys return from a password manager on Windows.
expect_exit 0 laptop sh -c 'sed "s/\$/\r/" key >CREDENTIALS; printf word >PASSWORD; rm compose.yaml image.tar key password'

say "-- the printed command restores the stack"
expect_error 'needs --credentials-file' laptop sh -c "${command/--credentials-file CREDENTIALS/}"
expect_bare 2
laptop sh -c "echo \$\$ >pid; exec $command" >"$WORK/first" 2>&1 &
expect_within 180 grep -q 'restoring stack shop' "$WORK/first"
# shellcheck disable=SC2016
laptop sh -c 'kill -9 $(cat pid)'
expect_match_within 120 "^$written\$" page 2
expect_success 'stack shop is restored' laptop sh -c "$command"
expect_prints ssh://root@h2 laptop shoal cluster show -q
expect_prints ssh://root@h1 laptop shoal --context default cluster show -q

say "-- one command restores the cluster"
expect_error 'manager of another cluster' laptop sh -c 'shoal restore -y cluster.backup ssh://root@h2 <cluster.key'
expect_success 'Commands now go to cluster default' laptop sh -c 'shoal restore -y cluster.backup ssh://root@h3 <cluster.key'
expect_prints ssh://root@h3 laptop shoal cluster show -q
expect_success shop_web laptop shoal service ls
say "bare machines are restored"
