#!/usr/bin/env bash
# MinIO has a certificate of a private authority, which is appended to the credentials. A stack is backed up, and
# comes back on a bare machine, with Debian's restic and with a current one.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_cluster.sh
. ../e2e/lib_volume.sh
. ../e2e/lib_backup.sh
need jq minio openssl restic /usr/bin/restic rsync
unset {HTTP,HTTPS,ALL,NO}_PROXY {http,https,all,no}_proxy
SERVER=$(address 100):9000
mkdir "$WORK/bin" "$WORK/certs"
ln -s "$(type -P restic)" "$WORK/bin/restic"
PATH=$WORK/bin:$PATH cluster_up 2
HOSTS=1 cluster_join 1
make_small_image
cd "$WORK"
expect_exit 0 shoal 1 image import image.tar base:1
new_key=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2)
expect_exit 0 "${new_key[@]}" -subj /CN=authority -keyout ca.key -out ca.crt
expect_exit 0 "${new_key[@]}" -subj /CN=store -CA ca.crt -CAkey ca.key -addext "subjectAltName=IP:$(address 100)" \
    -keyout certs/private.key -out certs/public.crt
host client env HOME="$WORK" MINIO_UPDATE=off MINIO_BROWSER=off MINIO_ROOT_USER=shop MINIO_ROOT_PASSWORD=hunter2222 \
    minio server --quiet --certs-dir certs --address "$SERVER" store </dev/null >minio.log 2>&1 &
expect_within 60 host client curl -sf --cacert ca.crt "https://$SERVER/minio/health/cluster"
echo word >password
printf '[default]\naws_access_key_id=shop\naws_secret_access_key=hunter2222\n' >keys
cat >shop.yaml <<END
x-shoal: {backup: {repository: "s3:https://$SERVER/backups", password-secret: password, credentials-secret: keys}}
services:
  web: {image: "base:1", command: [sh, -c, "echo started >>/data/rows; sleep 1d"], stop_signal: KILL, volumes: ["data:/data"],
        deploy: {update_config: {monitor: 100ms}}}
volumes: {data: {}}
secrets: {password: {file: password}, keys: {file: keys}}
END
expect_error "append that authority's certificate" shoal 1 stack deploy -c shop.yaml shop
cat ca.crt >>keys
expect_exit 0 shoal 1 stack deploy -c shop.yaml shop
expect_within 240 has_backup 1 shop

ln -sf /usr/bin/restic bin/restic
expect_exit 0 shoal 2 init --advertise-addr "$(address 2)"
expect_exit 0 shoal 2 stack restore --repository "s3:https://$SERVER/backups" --password-file password --credentials-file keys shop
expect_match_within 30 '^2$' grep -c started "$(volumes_of 2)/shop_data/_data/rows"
say "a private authority works"
