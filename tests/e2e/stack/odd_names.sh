#!/usr/bin/env bash
# A file of a project whose name is not UTF-8 is compared like any other.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
need jq
for i in 1 2 3; do disk "$WORK/$i/state" 8G ext4; done
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 3
make_small_image
cluster_join
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 image save -o "$WORK/saved.tar" web:1
for i in 2 3; do expect_exit 0 shoal $i image load -i "$WORK/saved.tar"; done

mkdir -p "$WORK/shop/data/photos"
cd "$WORK/shop"
cat >compose.yaml <<'YAML'
x-shoal: {survive: true}
services:
  app: {image: "web:1", restart: always, stop_signal: KILL, command: [sleep, 1d], deploy: {update_config: {monitor: 100ms}}, volumes: ["./data:/data"]}
YAML
latin=$(printf 'caf\xe9')
mkdir "data/$latin"
echo 1 >"data/$latin/$latin.txt"
echo 1 >data/app.conf
expect_app_has() { expect_match_within 90 "^$1 $2\$" shoal 1 exec shop_app.1 sh -c "echo \$(cat /data/app.conf /data/caf*/*)"; }
deploy_edit() {
    echo "$1" >data/app.conf
    expect_absent 'not sent|may need it' eval 'shoal 1 stack deploy 2>&1'
}

say "-- an unchanged file is not in doubt, and stays"
expect_exit 0 shoal 1 stack deploy
deploy_edit 2
expect_app_has 2 1

say "-- the same holds once the folder is large, and an edit arrives"
head -c 66M /dev/zero | tr '\0' x >data/photos/all.html
deploy_edit 3
deploy_edit 4
echo 2 >"data/$latin/$latin.txt"
deploy_edit 5
expect_app_has 5 2

say "-- such a link and such a file stay while they are in doubt, and so does a file beside them"
mkdir -p "$WORK/menu/etc/"{at,de}
cd "$WORK/menu"
sed 's|./data:|./etc:|' ../shop/compose.yaml >compose.yaml
echo 1 >etc/app.conf
echo wien >"etc/at/$latin.txt"
echo berlin >"etc/de/$latin.txt"
ln -s "at/$latin.txt" etc/current
expect_exit 0 shoal 1 stack deploy
rm -r etc/de
ln -s at etc/de
printf 'laptop\0' >etc/state.db
for version in 2 3; do
    echo $version >etc/app.conf
    expect_success 'not sent, .*: \./etc/de, ' shoal 1 stack deploy
    # shellcheck disable=SC2016 # the container expands
    expect_match_within 90 "^$version wien berlin wien\$" shoal 1 exec menu_app.1 sh -c 'cd /data; echo $(cat app.conf at/* de/* current)'
done
