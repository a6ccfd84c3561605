#!/usr/bin/env bash
# Empty texts in a service, as a stack file with an unset variable has them: it runs, or it is refused.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 1
make_small_image
cluster_join 1
IMAGE=127.0.0.1:9/web:1 # a registry that refuses at once
shoal 1 image import "$WORK/image.tar" $IMAGE >/dev/null

create() { # NAME MEMBERS_OF_CONTAINER [STATUS]
    expect_exit 0 api 1 POST /services/create '{"Name":"'"$1"'","TaskTemplate":{
        "ContainerSpec":{"Image":"'$IMAGE'","Command":["sleep","1d"],"StopGracePeriod":0,'"$2"'},
        "RestartPolicy":{"Condition":"none"},"Placement":{"Preferences":[{"Spread":{"SpreadDescriptor":""}}]}}}'
    expect_errors "${3:-201}"
}

create label '"Mounts":[{"Type":"volume","Source":"data","Target":"/data","VolumeOptions":{"Labels":{"backup":""}}}]'
create option '"Mounts":[{"Type":"volume","Source":"memory","Target":"/data",
    "VolumeOptions":{"DriverConfig":{"Options":{"type":"tmpfs","device":"tmpfs","o":""}}}}]'
create variable '"Env":[""]' 400
expect_match 'ContainerSpec\.Env\[0\]'
create target '"Mounts":[{"Type":"tmpfs","Target":"/tmp"},{"Type":"tmpfs","Target":""}]' 400
expect_match 'ContainerSpec\.Mounts\[1\]\.Target'
expect_running 1 label 1
expect_exit 0 api 1 GET /volumes/data
expect_json '.Labels.backup == ""'
expect_running 1 option 1
