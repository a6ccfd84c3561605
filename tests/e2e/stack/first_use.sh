#!/usr/bin/env bash
# A deploy says which volumes start empty. It is refused if one is external or has data in Docker, and warns of data on another node.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 2
make_small_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
cd "$WORK"
cat >compose.yaml <<'FILE'
name: shop
services:
  db: {image: "web:1", command: sleep 1d, stop_signal: KILL, volumes: ["${DATA:-data}:/data"], deploy: {update_config: {monitor: 100ms}}}
volumes: {data: {}}
FILE
# Each host gets empty directories in place of those in which this machine's own Docker may have files.
for h in 1 2; do
    nsenter -t "$(cat $h/mounts.pid)" -m sh -ec '
        for dir in /var/lib /etc/docker; do [ ! -d $dir ] || mount -t tmpfs tmpfs $dir; done
        mkdir -p /var/lib/docker/volumes/shop_data/_data
        seq 1000 >/var/lib/docker/volumes/shop_data/_data/orders
        cp -r /var/lib/docker/volumes/shop_data /var/lib/docker/volumes/lone'
done

expect_success '^\+ volume shop_data \(new, empty, on the node that gets its task\)' shoal 1 stack diff
expect_match 'warning: volume shop_data would start empty, although Docker on h[12] has .*kB, last written .*shoal stack import'
expect_error 'Docker on h[12] has .*--start-empty shop_data' shoal 1 stack deploy
expect_absent shop shoal 1 network ls
expect_success '^\+ volume shop_data \(new, empty, on the node that gets its task\)' shoal 1 stack deploy --start-empty shop_data
expect_match '^volume shop_data: new, empty, on h[12]$'
other=$((3 - $(sed -n 's/^volume shop_data: .* on h//p' <<<"$OUT")))

say "-- a volume that is in use is not mentioned; a bind in its place is"
sed -i 's/sleep 1d/sleep 2d/' compose.yaml
expect_exit 0 shoal 1 stack diff
[[ $OUT$ERR != *volume* ]] || unexpected "mentions the volume"
DATA=/srv expect_success 'warning: shop_db: /data changes from the volume shop_data to the bind /srv' shoal 1 stack diff

say "-- data that is copied in after a first try"
expect_exit 0 shoal 1 stack rm shop
expect_exit 0 shoal $other volume create shop_data
echo 1 >"$(shoal $other volume inspect shop_data | jq -r '.[0].Mountpoint')/orders"
expect_match_within 30 "has its data on h.*, but h$other has another .*volume adopt --node h$other shop_data" shoal 1 stack diff
expect_exit 0 shoal 1 volume adopt --node h$other shop_data

say "-- an external volume must exist"
sed 's/data: {}/data: {external: true, name: outside}/' compose.yaml >external.yaml
expect_error 'the external volume outside does not exist.*--start-empty outside' shoal 1 stack deploy -c external.yaml other
expect_exit 0 shoal 2 volume create outside
expect_exit 0 shoal 1 stack deploy -c external.yaml other

say "-- a single service is refused too"
create() { shoal 1 service create -d --name "$1" --stop-signal KILL --mount "source=$2,target=/data" web:1 sleep 1d; }
expect_error 'volume lone would start empty, although Docker on h[12] has .*shoal volume create lone' create lone lone
expect_exit 0 create plain unknown
expect_error 'volume lone would start empty' shoal 1 service update -d --mount-add source=lone,target=/more plain
expect_exit 0 shoal 1 volume create lone
expect_exit 0 create lone lone
say "no volume starts empty by surprise"
