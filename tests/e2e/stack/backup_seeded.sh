#!/usr/bin/env bash
# Stacks made at random from every kind of mount and source of images are backed up. Then the cluster, the project, the
# host's folders and the registry are lost. Only caches and the host's read-only folders are left out, and the restore names them.
# All else must be equal. Each seed gives one stack; SEEDS="$(seq 30)" is the long run.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh
. ../lib_backup.sh
need jq restic rsync docker-registry skopeo
needs_mirrors
SEEDS=${SEEDS:-1 9 17} REGISTRY=$(address 100):5000
MOUNTS=(named read_only external shared per_replica cache anonymous host project project_read_only)
IMAGES=(imported untagged built built_with_volume pulled pinned)
MODES=(one opted_out replicas global stopped)
declare -A MODE_OF SURVIVES
unset {HTTP,HTTPS,ALL,NO}_PROXY {http,https,all,no}_proxy
echo "{\"insecure-registries\": [\"$REGISTRY\"]}" >"$WORK/registries.json"
DAEMON_OPTIONS+=(--registries "$WORK/registries.json")
cluster_up 2
HOSTS=1 cluster_join 1
make_small_image
cd "$WORK"
mkdir repository projects folders
echo word >password
echo "{version: 0.1, storage: {filesystem: {rootdirectory: $WORK/registry}}, http: {addr: '$REGISTRY'}}" >registry.yml
host client env OTEL_TRACES_EXPORTER=none docker-registry serve registry.yml </dev/null >registry.log 2>&1 &
expect_within 30 host client curl -sf "http://$REGISTRY/v2/"
expect_exit 0 shoal 1 image import image.tar base:1
expect_exit 0 shoal 1 volume create shared
inside() { shoal "$1" exec "$2" sh -c "$3" </dev/null; } # MANAGER TASK COMMAND
tasks_of() { # STACK
    case ${MODE_OF[$1]} in
    replicas) echo "$1_app.1" "$1_app.2" ;;
    global) echo "$1_app" ;;
    *) echo "$1_app.1" ;;
    esac
}

make_stack_image() { # STACK SOURCE: sets IMAGE to the service's key. The image has the file /image.
    echo "$1" | tee root/image >"projects/$1/image"
    tar -C root -cf stack.tar .
    case $2 in
    imported) IMAGE="image: '$1:1'" && expect_exit 0 shoal 1 image import stack.tar "$1:1" ;;
    untagged) IMAGE="image: $1" && expect_exit 0 shoal 1 image import stack.tar "$1:latest" ;;
    built*)
        IMAGE='build: .'
        printf 'FROM base:1\nCOPY image /\n' >"projects/$1/Dockerfile"
        [ "$2" = built ] || { echo 'VOLUME /declared' >>"projects/$1/Dockerfile" && [ "${MODE_OF[$1]}" = stopped ] || note "$1" declared '/declared|declared-'; }
        ;;
    *)
        expect_exit 0 host client skopeo --insecure-policy copy -q --dest-tls-verify=false --digestfile digest "tarball:$WORK/stack.tar" "docker://$REGISTRY/$1:1"
        IMAGE="image: '$REGISTRY/$1$([ "$2" = pulled ] && echo :1 || echo "@$(cat digest)")'"
        ;;
    esac
}

note() { echo "$2 $3" >>"$1.mounts"; } # STACK KIND PATTERN: the stack has /KIND, which a warning would name so

fill() { expect_exit 0 shoal 1 container run --rm --volume "$3:/v" base:1 sh -c "echo $1 $2 >/v/$1"; } # STACK KIND VOLUME

add_mount() { # STACK KIND: appends to SERVICE_VOLUMES and TOP_VOLUMES
    local source=$2 mode=rw top="$2: {}" name=$1_$2
    [[ ${MODE_OF[$1]} != stopped || $2 =~ ^(named|read_only|external|shared|project_read_only)$ ]] || return 0
    [ "${MODE_OF[$1]}.$2" != global.per_replica ] || return 0
    case $2 in
    read_only) mode=ro && fill "$1" "$2" "$name" ;;
    external) source=$name top="$name: {external: true}" && expect_exit 0 shoal 1 volume create "$name" ;;
    shared) top='shared: {external: true}' name=shared ;;
    per_replica) top="$2: {name: '$name-{{.Task.Slot}}'}" ;;
    cache) top="$2: {labels: {shoal.volume.cache: 'true'}}" ;;
    anonymous) source='' top='' name='/anonymous' ;;
    host) source=$WORK/folders/$1 top='' name=$WORK/folders/$1 && mkdir "$source" ;;
    project*)
        source=./$2 top='' name=$1/$2
        mkdir "projects/$1/$2"
        [ "$2" = project ] || { mode=ro && echo "$1 $2" >"projects/$1/$2/$1"; }
        ;;
    esac
    [[ ${MODE_OF[$1]} != stopped || $2 = *read_only ]] || fill "$1" "$2" "$name"
    SERVICE_VOLUMES+="'${source:+$source:}/$2${source:+:$mode}', " TOP_VOLUMES+=${top:+$top, }
    note "$1" "$2" "$name"
}

make_stack() { # SEED
    RANDOM=$1
    set -- "s$1"
    local source=${IMAGES[RANDOM % ${#IMAGES[@]}]} survives=$((RANDOM % 2)) kind own='' scale=''
    SERVICE_VOLUMES='' TOP_VOLUMES='' MODE_OF[$1]=${MODES[RANDOM % ${#MODES[@]}]} SURVIVES[$1]=$survives
    case ${MODE_OF[$1]} in
    opted_out) own='x-shoal: {survive: false},' survives=1 SURVIVES[$1]=1 ;;
    replicas) scale='replicas: 2,' ;;
    global) scale='mode: global,' ;;
    stopped) scale='replicas: 0,' ;;
    esac
    mkdir "projects/$1"
    : >"$1.mounts"
    make_stack_image "$1" "$source"
    for kind in "${MOUNTS[@]}"; do ((RANDOM % 3)) || add_mount "$1" "$kind"; done
    say "-- $1: survive=$survives, ${MODE_OF[$1]}, image $source, mounts $(cut -d ' ' -f 1 "$1.mounts" | xargs)"
    cat >"projects/$1/compose.yaml" <<END
x-shoal: {$( ((survives)) && echo 'survive: true, ')backup: {repository: $WORK/repository, password-secret: password}}
services:
  app: {$IMAGE, command: [sleep, 1d], stop_signal: KILL, volumes: [$SERVICE_VOLUMES], $own
        deploy: {$scale update_config: {monitor: 100ms}}}
volumes: {$TOP_VOLUMES}
secrets: {password: {file: $WORK/password}}
END
    expect_exit 0 shoal 1 stack deploy -c "projects/$1/compose.yaml" "$1"
}

# Each task writes a file of its name, so replicas cannot change places.
write_stack() { # STACK
    local kind task
    expect_within 180 has_backup 1 "$1" # which pauses the task
    [ "${MODE_OF[$1]}" != stopped ] || return 0
    for task in $(tasks_of "$1"); do
        while read -r kind _; do
            [[ $kind = *read_only ]] || expect_exit 0 inside 1 "$task" "echo $1 $kind >/$kind/$task"
        done <"$1.mounts"
    done
}

check_stack() { # STACK
    local kind pattern warnings task file
    expect_exit 0 shoal 2 stack restore --repository "$WORK/repository" --password-file password "$1"
    warnings=$ERR
    [ "${MODE_OF[$1]}" != stopped ] || expect_exit 0 shoal 2 service scale "$1_app=1"
    for task in $(tasks_of "$1"); do
        expect_prints "$1" inside 2 "$task" 'cat /image'
        while read -r kind pattern; do
            [[ $kind = *read_only || ${MODE_OF[$1]} = stopped ]] && file=$1 || file=$task
            case $kind.${SURVIVES[$1]} in
            cache.* | project_read_only.0) grep -qE "leave out [^ ]*($pattern)" <<<"$warnings" || fail "$1: $kind is not named: $warnings" ;;
            *)
                ! grep -E "leave out [^ ]*($pattern)" <<<"$warnings" || fail "$1: $kind is left out"
                expect_prints "$1 $kind" inside 2 "$task" "cat /$kind/$file"
                ;;
            esac
        done <"$1.mounts"
    done
}

for n in $SEEDS; do make_stack "$n"; done
for n in $SEEDS; do write_stack "s$n"; done
for n in $SEEDS; do expect_exit 0 shoal 1 stack backup "s$n"; done

say "-- only the repository and its password are left; the owner makes the host's folders again"
host_kill 1
find projects folders -type f -delete
rm -rf registry
expect_exit 0 shoal 2 init --advertise-addr "$(address 2)"
for n in $SEEDS; do check_stack "s$n"; done
say "all ${#MODE_OF[@]} stacks are back"
