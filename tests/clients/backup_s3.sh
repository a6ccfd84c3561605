#!/usr/bin/env bash
# Backups to MinIO are restored exactly, with Debian's restic and with a current one. Each mistake in the settings
# is named within seconds, and the daemon's proxy is used.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_cluster.sh
. ../e2e/lib_volume.sh
. ../e2e/lib_backup.sh
need jq minio restic /usr/bin/restic rsync python3 socat
[ "$(restic version | cut -d . -f 2)" -ge 17 ] || skip "$(type -P restic) is older than 0.17"
CURRENT=$(type -P restic) SERVER=$(address 100)
mkdir "$WORK/bin"
ln -s "$CURRENT" "$WORK/bin/restic"
PATH=$WORK/bin:$PATH
# The proxy passes requests on as they are, and is the only way to the name that has no address.
unset {HTTP,HTTPS,ALL,NO}_PROXY {https,all}_proxy
http_proxy=http://$SERVER:3128 no_proxy=$SERVER cluster_up 1
make_image
cluster_join 1
db_create 1 'exec sleep 1d'
tree_fill "$(data_on 1)"
tree_describe "$(data_on 1)" >"$WORK/before"

host client env HOME="$WORK" MINIO_UPDATE=off MINIO_BROWSER=off MINIO_ROOT_USER=shop MINIO_ROOT_PASSWORD=hunter2222 \
    minio server --quiet --certs-dir "$WORK/certs" --address "$SERVER:9000" "$WORK/store" </dev/null >"$WORK/minio.log" 2>&1 &
expect_within 60 host client curl -sf --noproxy '*' "http://$SERVER:9000/minio/health/cluster"
expect_exit 0 shoal 1 secret create word - <<<hidden
expect_exit 0 shoal 1 secret create keys - <<<$'[default]\naws_access_key_id=shop\naws_secret_access_key=hunter2222'
expect_exit 0 shoal 1 secret create mistyped - <<<$'[default]\naws_access_key_id=shop\naws_secret_access_key=hunter2223'
back_up() { # PLACE KEYS
    timeout 120 "$SHOAL" --socket "$WORK/1/run/shoal.sock" volume backup --repository "s3:http://$1" \
        --password-secret word --credentials-secret "$2" data
}

for name in current debian; do
    say "-- $(restic version)"
    expect_error 'has refused.*signature' back_up "$SERVER:9000/$name" mistyped
    expect_error 'connection refused' back_up "$SERVER:9001/$name" keys
    [ $name = debian ] || expect_match 'restic tries again: .*connection refused'
    expect_exit 0 back_up "$SERVER:9000/$name" keys # it makes the bucket
    expect_exit 0 shoal 1 volume restore --as $name data
    tree_describe "$(volumes_of 1)/$name/_data" | diff "$WORK/before" - || fail "the restored files differ"
    ln -sf /usr/bin/restic "$WORK/bin/restic"
    hash -r
done

say "-- the current restic saves a stack, and Debian's restores it"
cat >"$WORK/shop.yaml" <<END
x-shoal: {backup: {repository: "s3:http://$SERVER:9000/stacks//prefix/", password-secret: word, credentials-secret: "\$KEYS"}}
services:
  web: {image: "web:1", command: [sh, -c, "hostname >>/data/names; sleep 1d"], volumes: ["data:/data"]}
volumes: {data: {}}
secrets: {word: {external: true}, keys: {external: true}, mistyped: {external: true}}
END
ln -sf "$CURRENT" "$WORK/bin/restic"
KEYS=mistyped expect_error signature shoal 1 stack deploy -c "$WORK/shop.yaml" shop
KEYS=keys expect_exit 0 shoal 1 stack deploy -c "$WORK/shop.yaml" shop
expect_within 180 has_backup 1 shop
ln -sf /usr/bin/restic "$WORK/bin/restic"
expect_exit 0 shoal 1 stack restore --as copy shop
expect_prints "$(cat "$(volumes_of 1)/shop_data/_data/names")" head -n 1 "$(volumes_of 1)/copy_data/_data/names"

say "-- through the proxy"
host client socat "TCP-LISTEN:3128,bind=$SERVER,fork,reuseaddr" "TCP:$SERVER:9000" </dev/null >/dev/null 2>&1 &
expect_within 30 host client curl -sf --noproxy '*' "http://$SERVER:3128/minio/health/cluster"
expect_exit 0 back_up s3.invalid/proxied keys
say "backups to S3 work"
