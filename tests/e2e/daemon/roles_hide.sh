#!/usr/bin/env bash
# What users put into environments, arguments, secrets, configs and options is in no answer to a role
# below admin, and what programs print is in none to discover. The routes are read from their table.
# shellcheck disable=SC2016 # the shells inside expand
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
need jq restic
cluster_up 2
cluster_join 1
make_small_image

HIDDEN=hidden0marker PRINTED=printed0marker
PRINT='echo printed0"marker"' # so that the command is not the text
ENCODED=$(printf %s $HIDDEN | base64)
declare -A TOKEN
for role in discover read admin; do TOKEN[$role]=$(shoal 1 access grant $role --role $role --token); done

get() { # ROLE PATH..: each answer is followed by a line with its status
    local wanted=("${@:2}")
    curl -gs -m 60 -w '\n%{http_code}\n' -H "Authorization: Bearer ${TOKEN[$1]}" \
        --unix-socket "$WORK/1/run/shoal.sock" "${wanted[@]/#/http://shoal/}" | tr -d '\0'
}
create() { expect_exit 0 api 1 POST "$1" "$2"; [[ $ERR == 20? ]] || unexpected "created nothing"; } # PATH JSON

say "-- markers in all places"
expect_exit 0 shoal 1 image import "$WORK/image.tar" plain:1
create "/containers/create?name=solo" "$(jq -n --arg m $HIDDEN --arg print "$PRINT" '{
    Image: "plain:1", Entrypoint: ["sh", "-c"], Cmd: ["\($print); exec sleep 600", $m], Env: ["KEY=\($m)"],
    Shell: [$m], OnBuild: [$m], Labels: {"traefik.enable": "true"},
    Healthcheck: {Test: ["CMD", "sh", "-c", $print, $m], Interval: 1000000000},
    HostConfig: {NetworkMode: "none", Annotations: {key: $m}, LogConfig: {Type: "json-file", Config: {env: "KEY", labels: $m}}}}')"
create /containers/solo/start ''
create "/containers/create?name=mounting" "$(jq -n --arg m $HIDDEN '{Image: "plain:1", Cmd: [$m], HostConfig: {NetworkMode: "none",
    Mounts: [{Type: "volume", Source: "share", Target: "/share",
              volumeoptions: {driverconfig: {options: {type: "tmpfs", device: "tmpfs", o: "password=\($m)"}}}}]}}')"
create "/containers/create?name=absent" "$(jq -n --arg m $PRINTED '{Image: "plain:1", Cmd: [$m], HostConfig: {NetworkMode: "none"}}')"
expect_error $PRINTED shoal 1 container start absent
expect_exit 0 shoal 1 exec solo echo $HIDDEN
create "/commit?container=solo&repo=made&tag=1&pause=0&comment=$HIDDEN" '{}'
printf %s $HIDDEN | shoal 1 secret create key >/dev/null
printf %s $HIDDEN | shoal 1 config create settings >/dev/null
expect_exit 0 shoal 1 network create back
expect_exit 0 shoal 1 identity enable https://id.example.com
cat >"$WORK/stack.yml" <<END
services:
  web:
    image: plain:1
    command: [sh, -c, '$PRINT; exec sleep 600', $HIDDEN]
    environment: { KEY: $HIDDEN }
    stop_grace_period: 0s
    healthcheck: { test: '$PRINT # $HIDDEN', interval: 1s }
    logging: { driver: json-file, options: { env: KEY, labels: $HIDDEN, labels-regex: shoal } }
    volumes: ["data:/data"]
    secrets: [key]
    configs: [settings]
    labels:
      traefik.enable: "true"
      shoal.readiness.cmd: "echo $HIDDEN >/dev/null"
      shoal.readiness.interval: 1s
      shoal.sidecars: '[{"Name": "side", "ContainerSpec": {"Image": "plain:1", "Command": ["sleep", "600"], "Env": ["KEY=$HIDDEN"], "StopGracePeriod": 0}}]'
    deploy:
      labels: { prometheus.job: web }
      placement: { constraints: [node.hostname==h1] }
      update_config: { monitor: 100ms }
volumes: { data: {} }
secrets: { key: { external: true } }
configs: { settings: { external: true } }
END
expect_exit 0 shoal 1 stack deploy -c "$WORK/stack.yml" shop
expect_exit 0 shoal 1 service create -d --name broken --restart-condition none --constraint node.hostname==h2 \
    --env KEY=$HIDDEN plain:1 $PRINTED
expect_task_error broken $PRINTED
expect_exit 0 shoal 1 service create -d --name changed --replicas 0 --env KEY=$HIDDEN plain:1 sleep 600
expect_exit 0 shoal 1 service update -d --env-rm KEY --canary 1 --canary-check "echo $HIDDEN" changed
expect_match_within 30 $PRINTED get admin containers/solo/json
# A failed backup and a failed list leave two texts: one of Shoal's own, and one that quotes restic.
expect_error "$HIDDEN" shoal 1 volume backup --repository "$WORK/$HIDDEN" --password-secret key --hook "echo $HIDDEN" shop_data
mkdir "$WORK/$HIDDEN-other"
expect_error "$HIDDEN-other/shop_data/config" shoal 1 volume backups --repository "$WORK/$HIDDEN-other" --password-secret key shop_data
JOIN=$(shoal 1 token worker -q)
TASKS=$(get admin tasks | head -n 1 | jq -r '.[].ID')
LOCAL=$(get admin 'containers/json?all=1' | head -n 1 | jq -r '.[].Id')

samples() { # PATTERN: what its first wildcard stands for
    case $1 in
    containers/*) echo "$LOCAL $TASKS shop_web.1.side" ;;
    services/*) echo shop_web broken changed ;;
    tasks/*) echo "$TASKS" ;;
    images/*) echo plain:1 made:1 ;;
    volumes/* | cluster/volumes/*) echo share shop_data ;;
    nodes/*) echo h1 ;;
    networks/*) echo back shop_default ;;
    secrets/*) echo key ;;
    configs/*) echo settings ;;
    stacks/*) echo shop ;;
    operations/*) echo update:broken deploy:shop backup:shop_data ;;
    overview/usage/*) get admin services | head -n 1 | jq -r '.[].ID' ;;
    *) echo none ;;
    esac
}
query() { # PATTERN
    case $1 in
    */logs) echo '?stdout=1&stderr=1&details=1' ;;
    */stats) echo '?stream=0&one-shot=1' ;;
    events) echo '?since=1&until=0s' ;;
    containers/json) echo '?all=1' ;;
    esac
}
paths() { # PATTERN
    local sample path second=1
    [[ $1 != 'nodes/*/volumes/*' ]] || second=share
    if [[ $1 != *'*'* ]]; then echo "$1$(query "$1")"; return; fi
    for sample in $(samples "$1"); do
        path=${1/'**'/*}
        path=${path/'*'/$sample}
        echo "${path/'*'/$second}$(query "$1")"
    done
}

say "-- every route that a role below admin may use"
ROUTES=$(tr -d '\n' <../../../node/daemon/api/routes/routes.c | grep -oE '\{ "GET", +"[^"]+",[^{}]*ACCESS_(DISCOVER|READ) +\}' | cut -d '"' -f 4)
REVEALING=' '
set -f # patterns have stars
for pattern in $ROUTES; do
    mapfile -t asked < <(paths "$pattern")
    for role in discover read admin; do get $role "${asked[@]}" >"$WORK/$role"; done
    ! grep -aE "$HIDDEN|$ENCODED|$JOIN|$PRINTED" "$WORK/discover" || fail "GET /$pattern reveals a marker to discover"
    ! grep -aE "$HIDDEN|$ENCODED|$JOIN" "$WORK/read" || fail "GET /$pattern reveals a marker to read"
    ! grep -qaE "$HIDDEN|$ENCODED|$JOIN" "$WORK/admin" || REVEALING+="$pattern "
    # There are no plugins, and a link leads to the same answer as a name.
    grep -qax 200 "$WORK/read" || [[ $pattern == plugins/* || $pattern == 'containers/*/*/json' ]] ||
        fail "GET /$pattern was never answered with 200: give it an object in samples()"
done
for pattern in events swarm services 'services/*' 'services/*/logs' tasks 'tasks/*' configs 'configs/*' 'stacks/*/revisions/*' \
    containers/json 'containers/*/json' 'containers/*/logs' 'images/**/json' volumes 'volumes/*' 'cluster/volumes/*' system/df \
    'operations/*' 'nodes/*/volumes/*'; do
    [[ $REVEALING == *" $pattern "* ]] || fail "an admin finds no marker in GET /$pattern, so nothing was tested there"
done

say "-- read sees output and errors; proxies and monitors see their labels"
for path in tasks containers/solo/json containers/absent/json 'services/shop_web/logs?stdout=1'; do
    expect_success $PRINTED get read "$path"
done
for path in health/cluster cluster/volumes/shop_data operations/backup:shop_data; do
    expect_success 'node h1: the directory of its repository is missing' get read "$path"
done
expect_absent $HIDDEN get admin operations overview
expect_success "its last backup failed: .*$HIDDEN" shoal 1 volume status shop_data
expect_success '"prometheus.job":"web"' get discover services
expect_success '"traefik.enable":"true"' get discover containers/solo/json
expect_success '"Status":"healthy"' get discover containers/solo/json

say "-- no filter confirms a guess"
for path in services tasks containers/json events; do
    expect_success 'needs the role admin' get discover "$path?filters={\"label\":[\"shoal.readiness.cmd=x\"]}"
done
guess="events?since=1&until=0s&filters={\"event\":[\"exec_start:%20echo%20$HIDDEN\"]}"
expect_success exec_start get admin "$guess"
expect_absent exec_start get discover "$guess"
expect_success '"Action":"exec_start"' get discover 'events?since=1&until=0s&filters={"event":["exec_start"]}'
say "no marker is in the answers of $(wc -w <<<"$ROUTES") routes"
