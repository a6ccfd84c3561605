#!/usr/bin/env bash
# The name that stays on a volume's former holder is no volume: no command shows it, or takes its removal for the volume's.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
need docker
cluster_up 2
make_small_image
cluster_join 1
export DOCKER_CONFIG=$WORK/docker-config
db_create 1 'sleep 1d'
echo rows >"$(data_on 1)/rows"

has_left() { [ -e "$(data_on "$1")/../retired" ]; } # HOST
expect_no_stand_in() { # HOST ADVICE
    expect_error "volume data is on node h$((3 - $1)); .*shoal volume create data" \
        docker_on "$1" create --network none -v /anonymous -v data:/data web:1 sh
    expect_error "$2" docker_on "$1" volume rm -f data
}
# expect_no_volume_on HOST ADVICE: both while a stopped container refers to the name, and afterwards.
expect_no_volume_on() {
    expect_within 60 has_left "$1"
    expect_within 60 prints_no "^data +h$1" shoal 1 volume ls --cluster
    expect_absent '^data$' docker_on "$1" volume ls -q
    expect_exit 0 api "$1" GET /system/df
    expect_json 'all(.Volumes[]; .Name != "data")'
    expect_error '[Nn]o such volume' docker_on "$1" volume inspect data
    expect_error 'no such volume' shoal 1 volume inspect --node "h$1" data
    expect_error 'no such volume' shoal 1 volume rm --node "h$1" data
    expect_error '[Nn]o such volume' docker_on "$1" volume rm data
    expect_error "$2" docker_on "$1" volume rm -f data
    expect_no_stand_in "$1" "$2"
    expect_exit 0 shoal "$1" container prune
    expect_absent '^data$' shoal "$1" volume prune --protected
    expect_error "$2" docker_on "$1" volume rm -f data
}

say "-- a worker that has never had the volume"
expect_exit 0 shoal 2 image import "$WORK/image.tar" web:1
expect_error 'it is on node h1' docker_on 2 volume rm -f data
expect_no_stand_in 2 'it is on node h1'
expect_exit 0 docker_on 2 volume rm -f absent

say "-- the node of the standby copy"
expect_exit 0 shoal 1 volume standby --every 1h data h2
expect_no_stand_in 2 'it is on node h1'
expect_exit 0 shoal 1 volume standby --off data

say "-- a volume without a claim is removed only where it is, and each node may have its own"
expect_exit 0 docker_on 2 volume create cache
expect_match_within 30 '^cache +h2' shoal 1 volume ls --cluster
expect_error 'it is on node h2' docker_on 1 volume rm -f cache
expect_exit 0 shoal 1 run --rm --network none -v cache:/cache web:1 sh -c :
for i in 1 2; do expect_exit 0 docker_on $i volume rm -f cache; done
expect_within 30 prints_no '^cache' shoal 1 volume ls --cluster
for i in 1 2; do expect_exit 0 docker_on $i volume rm -f cache; done

say "-- a manager, after the move of a plain volume"
expect_exit 0 shoal 1 volume move data h2
expect_no_volume_on 1 'it is on node h2'
expect_success '"Node": *"h2"' shoal 1 volume inspect data

say "-- a worker, after the move of a mirrored volume"
expect_exit 0 shoal 1 volume mirror --size 64M data h1
expect_exit 0 shoal 1 volume move data h1
expect_no_volume_on 2 'on a manager'
expect_error 'on a manager' shoal 2 volume rm data

say "-- a holder that is cut off does not know whether it still is one"
expect_mirror_on 2
expect_no_stand_in 2 'it is on node h1'
expect_exit 0 shoal 1 volume move data h2
expect_mirror_on 1
expect_exit 0 shoal 1 service rm db
is_unused() { shoal 2 container prune >/dev/null && prints_no . shoal 2 container ps -aq; }
expect_within 60 is_unused
expect_volume 1 data Mirror.Mounted=true
daemon_stop 1
expect_error 'no manager has confirmed that this node holds it' docker_on 2 volume rm -f data
expect_error 'when the cluster has a leader' docker_on 2 volume rm -f absent
expect_exit 0 shoal 2 run --rm --network none -v own:/own web:1 sh -c :
daemon_start 1

say "-- the former holder's command removes the volume where it is"
expect_ready 1 2
expect_volume 1 data Mirror.Mounted=true Node=h2
expect_success 'removed data from h2' shoal 1 volume rm data
expect_within 60 prints_no '^data .*held' shoal 1 volume ls --cluster
expect_within 60 has_no_images 1
expect_exit 0 docker_on 1 volume rm -f data
say "the volume was removed, or the command failed"
