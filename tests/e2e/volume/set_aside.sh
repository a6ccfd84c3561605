#!/usr/bin/env bash
# A deploy without the key, a client that ignores the key, and the removal of a volume can each be undone.
# shellcheck disable=SC2016 # the messages quote commands
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
need docker
for i in 1 2; do disk "$WORK/$i/state" 1G ext4; done # small, so that the volumes begin small
DAEMON_OPTIONS+=(--disk-min-free 50m)
cluster_up 2
make_small_image
cluster_join 1
cd "$WORK"
for i in 1 2; do expect_exit 0 shoal $i image import image.tar web:1; done

write_file() { # VERSION [KEY]
    cat >compose.yaml <<YAML
version: "3.8"
${2:-}
services:
  db:
    image: web:1
    stop_signal: KILL
    command: [sleep, 1d]
    volumes: ["data:/data"]
    deploy: {update_config: {monitor: 100ms}, labels: {version: "$1"}}
volumes: {data: {}}
YAML
}
deploy() { write_file "$@" && shoal 1 stack deploy shop; }
in_db() { shoal 1 exec shop_db.1 sh -c "$1"; }
set_table() { expect_within 60 in_db "echo $1 >/data/table && busybox sync /data/table"; }
table_is() { [ "$(in_db 'cat /data/table')" = "$1" ]; }
claim_has() { api 1 GET /cluster/volumes/shop_data | holds "$1"; }
label_is() { api 1 GET /services/shop_db | holds ".Spec.Labels[\"shoal.survive\"] == $1"; }
key='x-shoal: {survive: true}'

say "-- a deploy without the key sets the points aside, and they return with the key"
expect_exit 0 deploy 1 "$key"
expect_within 60 has_points shop_data
set_table good
expect_success 'points are set aside for 24h.*`shoal volume points --free shop_data`' deploy 2
before=$(api 1 GET /stacks/shop | jq -er '.Revisions[-1].PointAt')
set_table dropped
expect_match_within 30 'its points are set aside until' shoal 1 volume status shop_data
expect_prints good shoal 1 volume extract --at "$before" shop_data /table
expect_success 'volume shop_data gets the data of' shoal 1 stack rollback --with-data --dry-run shop
expect_exit 0 deploy 3 "$key"
expect_within 30 claim_has '.Mirror.Points | .Keep > 0 and .SetAside == null'
expect_exit 0 shoal 1 stack rewind --yes --to "$before" shop
expect_within 60 table_is good

say "-- a service's rollback to a higher limit returns the points, and one to a lower limit warns"
expect_success 'volume shop_data loses points' shoal 1 service update -d --volume-rewind 1s shop_db
expect_within 30 claim_has '.Mirror.Points.SetAside.Keep > .Mirror.Points.Keep'
expect_exit 0 shoal 1 service update -d --label-rm shoal.volume.rewind shop_db
expect_within 30 claim_has '.Mirror.Points.SetAside == null'
expect_success 'volume shop_data loses points' shoal 1 service rollback -d shop_db
expect_exit 0 deploy 4 "$key"
expect_prints good shoal 1 volume extract --at "$before" shop_data /table

say "-- a client that ignores the key does not remove it"
# The request of Shoal's older clients has no User-Agent, and no member KnowsSurvive.
status=$(api 1 GET /stacks/shop)
api 1 GET "/stacks/shop/revisions/$(jq '.Revisions[-1].Revision' <<<"$status")" |
    jq --argjson status "$status" '{Services, Parts, Sequence: $status.Sequence}
        | .Services[].Spec.Labels |= del(.["shoal.survive"]) + {version: "5"}' >request.json
expect_success 'this client is too old' curl -s -m 30 --unix-socket "$WORK/1/run/shoal.sock" \
    -H 'User-Agent:' -H 'Content-Type: application/json' --data-binary @request.json http://shoal/stacks/shop/deploy
expect_exit 0 label_is '"true"'
write_file 6 "$key"
expect_success 'the stack keeps `survive: true`' docker_on 1 stack deploy --resolve-image never -c compose.yaml shop
expect_exit 0 label_is '"true"'
expect_exit 0 docker_on 1 service update -d --label-rm shoal.survive shop_db
expect_exit 0 label_is null

say "-- freeing the points ends the mirror"
expect_within 30 claim_has '.Mirror.Points.SetAside != null'
expect_success 'keeps only the points within its configured retention period' shoal 1 volume points --free shop_data
expect_within 90 claim_has '.Mirror == null'
expect_within 60 table_is good

is_unused() { prints_no "^$1\$" docker_on 1 volume ls -qf dangling=false && prints_no "^$1\$" docker_on 2 volume ls -qf dangling=false; }
# Sets $aside to the volume that the removal has named.
remove() { # VOLUME
    expect_within 60 is_unused "$1"
    expect_success 'set aside for a day' shoal 1 volume rm "$1"
    aside=$(sed -n 's/.*`shoal volume adopt \([^`]*\)`\. To delete it now.*/\1/p' <<<"$OUT$ERR")
    expect_match_within 60 "^$aside " shoal 1 volume ls --cluster
}

say "-- the files of a removed mirrored volume are set aside, and can be adopted"
expect_exit 0 deploy 7 "$key"
set_table last
expect_exit 0 shoal 1 stack rm shop
remove shop_data
for i in 1 2; do expect_within 60 has_no_images $i; done
expect_match_within 30 "has set aside the data of a removed volume under the name $aside. The data will be deleted at" shoal 1 doctor
expect_exit 0 shoal 1 volume adopt "$aside"
expect_exit 0 deploy 8
expect_within 60 table_is last

say "-- if they do not fit on the disk, the image stays until the disk is full"
leave_free() { # HOST MEGABYTES
    sync -f "$WORK/$1/state"
    fallocate -l $(($(df -m --output=avail "$WORK/$1/state" | tail -n 1) - $2))M "$WORK/$1/state/filler$2"
}
expect_exit 0 deploy 9 "$key"
expect_within 60 in_db 'busybox dd if=/dev/urandom of=/data/large bs=1M count=40 conv=fsync'
holder=$(holder_of shop_data 1)
expect_exit 0 shoal 1 stack rm shop
expect_within 60 is_unused shop_data
leave_free "$holder" 60
expect_success 'copying waits for free space' shoal 1 volume rm shop_data
expect_within 60 grep -q 'stays there: its disk has no room' "$WORK/$holder/log"
expect_exit 1 has_no_images "$holder"
leave_free "$holder" 25
for i in 1 2; do expect_within 60 has_no_images $i; done
expect_absent shop_data.removed- ls "$(volumes_of "$holder")"
rm "$WORK/$holder/state/"filler*

say "-- a volume of another node is set aside with its labels, and a prune spares it"
make_on_h2() { # NAME
    expect_exit 0 shoal 2 volume create --label team=shop "$1"
    echo rows >"$(volumes_of 2)/$1/_data/rows"
    expect_match_within 60 "^$1 +h2" shoal 1 volume ls --cluster
}
make_on_h2 far
remove far
expect_exit 1 shoal 2 volume inspect far
expect_match_within 30 'holds the data of a removed volume' shoal 2 volume prune --all
expect_exit 0 shoal 1 volume adopt "$aside"
expect_prints rows cat "$(volumes_of 2)/far/_data/rows"
expect_exit 0 shoal 2 volume inspect far
expect_json '.[0].Labels == {team: "shop"}'

say "-- a second removal deletes the data, and so does a full disk"
make_on_h2 twice
remove twice
expect_exit 0 shoal 1 volume rm "$aside"
expect_absent twice ls "$(volumes_of 2)"
make_on_h2 crowded
remove crowded
leave_free 2 25
expect_within 90 test ! -e "$(volumes_of 2)/$aside"
expect_prints rows cat "$(volumes_of 2)/far/_data/rows"
say "each mistake could be undone"
