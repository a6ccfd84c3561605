#!/usr/bin/env bash
# With keys for MinIO that may not delete, backups succeed and say that nothing was removed. Keys that may only read
# are enough for a restore.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_cluster.sh
. ../e2e/lib_volume.sh
. ../e2e/lib_backup.sh
need jq minio restic rsync
unset {HTTP,HTTPS,ALL,NO}_PROXY {http,https,all,no}_proxy
SERVER=$(address 100):9000
cluster_up 1
cluster_join 1
make_small_image
cd "$WORK"
expect_exit 0 shoal 1 image import image.tar base:1
host client env HOME="$WORK" MINIO_UPDATE=off MINIO_BROWSER=off MINIO_ROOT_USER=shop MINIO_ROOT_PASSWORD=hunter2222 \
    minio server --quiet --certs-dir certs --address "$SERVER" store </dev/null >minio.log 2>&1 &
expect_within 60 host client curl -sf "http://$SERVER/minio/health/cluster"
echo word >password

keys() { # FILE ACTIONS [STATEMENT]: temporary keys that allow the actions, as a JSON list
    local policy="{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":\"Allow\",\"Action\":$2,\"Resource\":[\"arn:aws:s3:::*\"]}${3:+,$3}]}"
    expect_success SessionToken host client curl -s --aws-sigv4 aws:amz:us-east-1:sts --user shop:hunter2222 \
        -d "Action=AssumeRole&Version=2011-06-15&Policy=$(jq -rn --arg p "$policy" '$p | @uri')" "http://$SERVER/"
    sed -nE 's|.*<AccessKeyId>(.*)</AccessKeyId>.*<SecretAccessKey>(.*)</SecretAccessKey>.*<SessionToken>(.*)</SessionToken>.*|[default]\naws_access_key_id=\1\naws_secret_access_key=\2\naws_session_token=\3|p' <<<"$OUT" >"$1"
}
READ='"s3:GetObject","s3:ListBucket","s3:GetBucketLocation"' WRITE='"s3:PutObject","s3:CreateBucket"'
keys reader "[$READ]"
keys strict "[$READ,$WRITE]"
keys locks "[$READ,$WRITE]" '{"Effect":"Allow","Action":["s3:DeleteObject"],"Resource":["arn:aws:s3:::*/locks/*"]}'

for name in locks strict; do
    say "-- the keys '$name', with $(restic version)"
    cat >$name.yaml <<END
x-shoal: {backup: {repository: "s3:http://$SERVER/$name", password-secret: password, credentials-secret: keys, keep-last: 1}}
services:
  web: {image: "base:1", command: [sleep, 1d], stop_signal: KILL, volumes: ["data:/data"], deploy: {update_config: {monitor: 100ms}}}
volumes: {data: {}}
secrets: {password: {file: password}, keys: {file: $name}}
END
    expect_exit 0 shoal 1 stack deploy -c $name.yaml $name
    expect_within 240 has_backup 1 $name
    echo orders >"$(volumes_of 1)/${name}_data/_data/rows"
    expect_success 'no old backup was removed, because the storage allows no deleting' shoal 1 stack backup $name
    expect_exit 0 shoal 1 stack restore --repository "s3:http://$SERVER/$name" --password-file password --credentials-file reader --as $name-copy
    expect_prints orders cat "$(volumes_of 1)/$name-copy_data/_data/rows"
done
say "storage that allows no deleting works"
