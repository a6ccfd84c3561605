#!/usr/bin/env bash
# `shoal stack restore` into an empty cluster against `restic restore` of the stack's volume and images, in rounds of
# alternating order. The time of a first deploy is subtracted, as the application's start.
# MEGABYTES sets the size, ROUNDS their number, and SURVIVE=false makes the volume a plain one.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_volume.sh
. ./lib_restore.sh

need jq restic rsync
MEGABYTES=${MEGABYTES:-2000} ROUNDS=${ROUNDS:-3}
declare -A took

timed() { # NAME COMMAND..
    local start
    sync -f "$WORK"
    start=$(milliseconds)
    expect_exit 0 "${@:2}"
    took[$1]=$(($(milliseconds) - start))
}

by_restic() {
    as_daemon $((round + 1)) restic -q --no-cache -r repository/_stacks -p password restore --no-lock --target plain "$IMAGES" &&
        as_daemon $((round + 1)) restic -q --no-cache -r repository/shop_data -p password restore --no-lock --target plain latest && sync -f plain
}

cluster_up $((ROUNDS + 1))
make_small_image
cd "$WORK"
for i in $(seq $((ROUNDS + 1))); do expect_exit 0 shoal "$i" init --advertise-addr eth0; done
expect_exit 0 shoal 1 image import image.tar app:1
mkdir repository
echo word >password
cat >compose.yaml <<END
x-shoal: {survive: ${SURVIVE:-true}}
services:
  app: {image: "app:1", command: [httpd, -f], ports: ["8080:80"], stop_signal: KILL, volumes: ["data:/data"]}
volumes: {data: {}}
secrets: {password: {file: password}}
END
timed start shoal 1 stack deploy -c compose.yaml shop
for part in $(seq $((MEGABYTES / 10))); do
    expect_within 120 dd if=/dev/urandom of="/proc/$(cat 1/pid)/root$(volumes_of 1)/shop_data/_data/$part" bs=1MB count=10 conv=fsync
done
sed -i "1s|}|, backup: {repository: $WORK/repository, password-secret: password}}|" compose.yaml
expect_exit 0 shoal 1 stack deploy -c compose.yaml shop
expect_within 600 shoal 1 operation wait stack-backup:shop:1
IMAGES=$(restic --no-cache -r repository/_stacks -p password dump latest stack.json | jq -r .ImagesSnapshot)
host_kill 1

for round in $(seq "$ROUNDS"); do
    [ $((round % 2)) = 1 ] || timed restic by_restic
    { within 600 host client curl -s -m 1 -o /dev/null --noproxy '*' "http://$(address $((round + 1))):8080/" && milliseconds >opened; } &
    timed shoal shoal $((round + 1)) stack restore --repository "$WORK/repository" --password-file password
    wait $!
    took[late]=$(($(milliseconds) - $(cat opened)))
    [ $((round % 2)) = 0 ] || timed restic by_restic
    host_kill $((round + 1))
    rm -r plain
    say "round $round: shoal ${took[shoal]} ms, of which the start ${took[start]} ms, and ${took[late]} ms with open ports; restic ${took[restic]} ms"
    echo $(((took[shoal] - took[start]) * 100 / took[restic])) >>percents
done
say "restore of a stack with $MEGABYTES MB, in percent of restic's time (at most 150): $(sort -n percents | xargs)"
