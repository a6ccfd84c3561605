#!/usr/bin/env bash
# A restored stack serves its host names at once, without the ACME server. Its backup has no key of another name, and a
# pipeline cannot send it to another repository.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_acme.sh
. ../lib_backup.sh
need jq restic caddy openssl pebble pebble-challtestsrv
cluster_up 3
HOSTS=2 cluster_join 1
make_small_image caddy
cd "$WORK"
expect_exit 0 shoal 1 image import image.tar web:1
acme_start "$(address 1)"
for name in own foreign; do
    certificate $name "DNS:*.$name.example"
    cat $name.crt $name.key | shoal 1 secret create $name - >/dev/null
done
expect_exit 0 shoal 1 config create acme-ca acme.crt
expect_exit 0 shoal 1 https enable --image web:1 --acme "https://$ACME:14000/dir" --acme-ca acme-ca --certificate own \
    --certificate foreign --constraint node.hostname==h2
echo word | tee password | shoal 1 secret create password - >/dev/null
mkdir repository theirs
cat >compose.yaml <<'END'
name: shop
x-shoal: {backup: {repository: "${PLACE}", password-secret: password}}
services:
  web:
    image: web:1
    command: [sh, -c, 'echo ${WORD} >/tmp/index.html; exec httpd -f -h /tmp']
    stop_signal: KILL
    deploy: {update_config: {monitor: 100ms}}
    x-shoal: {https: {hosts: [shop.example.com, www.own.example]}}
secrets: {password: {external: true}}
END
export PLACE=$WORK/repository WORD=first
page() { host client curl -fsS -m 10 --noproxy '*' --cacert "$3" --connect-to "::$(address "$1"):" "https://$2/"; } # HOST NAME CA
TOKEN=$(shoal 1 access grant ci --role deploy --stack shop --image web --host-name shop.example.com --host-name www.own.example \
    --backup-repository "$WORK/theirs" --token)
ci() { SHOAL_ACCESS_TOKEN=$TOKEN shoal 1 "$@"; }

expect_exit 0 shoal 1 stack deploy
expect_match_within 120 '^first$' page 1 shop.example.com trusted.crt

say "-- a pipeline keeps the repository, but cannot choose one"
WORD=second expect_exit 0 ci stack deploy
PLACE=$WORK/theirs expect_error 'only an admin may choose' ci stack deploy
expect_exit 1 ci stack restore --as shop-copy shop
expect_prints '' ls theirs

say "-- nor can it shorten the life of backups, though its requests succeed"
sed 's/password-secret: password/&, keep-last: 1/' compose.yaml >short.yaml
sed '/^x-shoal/d' compose.yaml >none.yaml
for file in none short; do WORD=second expect_success 'keeps some of its backup settings' ci stack deploy -c $file.yaml shop; done
expect_success 'keeps some of its backup settings' ci service update -d --backup-keep-last 1 shop_web
expect_absent keep-last shoal 1 service inspect shop_web

say "-- the backup has the certificates of the stack alone"
expect_exit 0 shoal 1 service update -d --update-monitor 5s shoal-https # that long, a task without the routes serves too
expect_exit 0 shoal 1 stack backup shop
expect_exit 0 restic --no-cache -r repository/_stacks -p password dump --tag stack-shop latest /stack.json
expect_json '([.Secrets[].Name] | sort) == ["own", "password"] and (tostring | contains("SHOAL_HTTPS_KEY=") | not)'

say "-- a new cluster serves them"
host_kill 1
host_kill 2
host client nft 'add table inet t; add chain inet t c { type filter hook input priority 0; }; add rule inet t c tcp dport 14000 drop'
expect_exit 0 shoal 3 init --advertise-addr "$(address 3)"
expect_exit 0 shoal 3 stack restore --repository "$PLACE" <password
for _ in 1 2 3; do
    expect_prints second page 3 shop.example.com trusted.crt
    expect_prints second page 3 www.own.example own.crt
done
say "certificates come back"
