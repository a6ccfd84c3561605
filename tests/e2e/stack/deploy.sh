#!/usr/bin/env bash
# `shoal stack`: order, diff, rollback by hand and after a failure; the stock client's stacks.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq docker
export DOCKER_CONFIG=$WORK/docker-config DOCKER_HOST=unix://$WORK/1/run/shoal.sock
cluster_up 1
make_small_image
cluster_join 1
docker import "$WORK/image.tar" localhost/web:latest >/dev/null
cp "$SHOAL_SOURCE/tests/fuzz/node/client/cli/corpus/stack_file/docker.yaml" "$WORK"
cd "$WORK"
# Debian 12's client reads the format up to 3.9, without jobs; `./dev clients` compares the whole file.
[[ $(docker --version) != *"version 20."* ]] || sed -i 's/"3.13"/"3.9"/; s/, start_interval: 5s//; s/mode: replicated-job, //' docker.yaml

stack() { timeout 150 "$SHOAL" stack "$@"; }
answer() { [ "$(ask 1)" = "$1" ]; }
answers() { within 30 answer "$1" || fail "the shop answers '$(ask 1)', not '$1'"; }
objects() { for kind in service network secret config; do docker $kind ls --format '{{.Name}}' | sort; done; }
empty=$(objects)

say "-- a stack of the stock client has no changes, and both make the same specs"
printf one >word
printf 'QUOTED="as is"\nB=file\n' >app.env
# The stock client sends the image's platforms; ours leaves them to the manager, which does not show them.
specs() { docker service inspect old_all old_agent old_job | jq -S '.[].Spec | del(.. | .SecretID?, .ConfigID?) |
    del(.TaskTemplate | .Networks[].Target, .Placement.Platforms) | walk(if type == "object" then map_values(select(. != {})) else . end)'; }
expect_exit 0 docker stack deploy -c docker.yaml old
specs >by-docker
expect_exit 0 docker service update -d old_all # sends the defaults back
expect_exit 0 stack deploy -d -c docker.yaml old
expect_output "no changes"
expect_error "no earlier version" stack rollback old
expect_exit 0 stack rm old
expect_exit 0 stack deploy -d --start-empty outside -c docker.yaml old
specs | diff by-docker - || fail "the specs differ from those of docker stack deploy"
expect_exit 0 docker stack rm old

say "-- in order: the job fails without a healthy db, and the page needs the job's file"
echo COLOUR=blue >.env
cat >compose.yaml <<'FILE'
name: shop
x-base: &base {image: localhost/web, stop_signal: SIGKILL, volumes: ["data:/data"]}
services:
  web:
    <<: *base
    command: sh -c 'echo $$(cat /data/schema /run/secrets/word) $COLOUR >/tmp/index.html; ${WEB:-exec httpd -f -h /tmp}'
    ports: ["8080:80"]
    secrets: [word]
    depends_on: {migrate: {condition: service_completed_successfully}}
    deploy: {update_config: {monitor: "${MONITOR:-100ms}"}, restart_policy: {delay: 100ms}}
  migrate:
    <<: *base
    command: sh -c 'test -e /data/up && sleep 1 && ${JOB:-echo v1} >/data/schema'
    depends_on: {db: {condition: service_healthy}}
  db:
    <<: *base
    command: sh -c 'sleep 2; echo >/data/up; exec sleep 1d'
    healthcheck: {test: cat /data/up, interval: 300ms, retries: 1000}
  extra: {<<: *base, command: sleep 1d, profiles: [more], networks: [other], container_name: extra}
networks: {other: }
volumes: {data: }
secrets: {word: {file: word}}
FILE
JOB=false expect_error "shop_migrate failed" stack deploy
[ "$(objects)" = "$empty" ] || fail "a failed first deploy left: $(objects)"
within 30 docker volume rm shop_data || fail "the volume stays in use"
expect_within 30 prints_match '^\+ volume shop_data \(new, empty, on h1\)' stack diff
expect_exit 0 stack deploy
answers "v1 one blue"
expect_exit 0 stack ls
expect_match '^shop +3 +2/2'
expect_exit 0 stack services shop
expect_match 'shop_migrate +replicated job'
expect_exit 0 stack ps shop
expect_match 'shop_web\.1 .*running'
expect_exit 0 stack diff --exit-code
db=$(rows 1 shop_db)

say "-- a spec that the managers refuse changes nothing, and a diff tells"
echo 'services: {db: {environment: {V: other}}, web: {deploy: {resources: {limits: {memory: 1k}}}}}' >refused.yaml
expect_error 'service shop_web: invalid memory value' stack diff -c compose.yaml -c refused.yaml
expect_error 'service shop_web: invalid memory value' stack deploy -c compose.yaml -c refused.yaml
expect_prints "$db" rows 1 shop_db

say "-- a new secret, command and service, and back as a whole"
printf swordfish >word
echo COLOUR=red >.env
expect_exit 3 stack diff --exit-code --show-values --profile more
expect_match '^    \+ Args: .* red '
expect_match 'compose.yaml:19: container_name: ignored'
expect_exit 0 stack deploy --profile more
answers "v1 swordfish red"
expect_exit 0 stack diff --exit-code --profile more
expect_exit 0 stack diff --prune
expect_output "- service shop_extra"
expect_exit 0 stack rollback shop
answers "v1 one blue"
expect_error "not found" shoal 1 service ps shop_extra
record=$(api 1 GET /stacks/shop 2>/dev/null; api 1 GET "/stacks/shop/revisions/$(api 1 GET /stacks/shop 2>/dev/null | jq .RollbackTo)" 2>/dev/null)
[[ $record == *shop_word.2* && $record != *swordfish* && $record != *c3dvcmRmaXNo* ]] || fail "the revision: $record"

say "-- a failed update takes the rest of the deploy with it"
before=$(objects)
printf three >word
WEB=false MONITOR=2m expect_error "stack shop was rolled back" stack deploy --profile more
answers "v1 one blue"
[ "$(objects)" = "$before" ] || fail "the failed deploy left: $(objects)"
echo 'services: {a: {image: localhost/web, command: sh -c "sleep 1; false", deploy: {update_config: {monitor: 2m}}}}' >crash.yaml
expect_error "other_a made no progress" stack deploy -c crash.yaml --timeout 2s other
expect_exit 0 stack rollback shop # reverts the first rollback
answers "v1 swordfish red"
[ "$(rows 1 shop_db)" = "$db" ] || fail "the task of an unchanged service was replaced"

say "-- an error that no retry can mend ends the deploy, although it has no timeout"
while IFS='|' read -r keys error; do
    echo "services: {a: {image: localhost/web, $keys}}" >hopeless.yaml
    expect_error "other_a failed: its task cannot start on h1: .*$error" stack deploy -c hopeless.yaml --timeout 0s other </dev/null
done <<'ROWS'
command: sleep 1d, volumes: [./missing:/data]|bind source path does not exist
command: missing|executable file not found
command: /missing|no such file
command: /bin|cannot execute
command: sleep 1d, user: missing|unable to find user
ROWS

say "-- replicas of an autoscaled service are the managers' choice; a scheduled job is not awaited"
cat >auto.yaml <<'FILE'
services:
  a:
    image: localhost/web
    command: sleep 1d
    deploy:
      labels: [shoal.autoscale.min=2, shoal.autoscale.max=3, shoal.autoscale.cpu=0.5]
      update_config: {monitor: 100ms}
  b: {image: localhost/web, command: echo, deploy: {mode: replicated-job, labels: [shoal.schedule=0 3 1 1 *]}}
FILE
expect_exit 0 stack deploy -c auto.yaml auto
[[ $OUT != *completed* ]] || unexpected "reported a run that has not happened"
expect_exit 0 stack diff --exit-code -c auto.yaml auto
expect_exit 0 stack rm auto

say "-- a tag that has moved is a change"
docker import -c 'ENV NEW=1' image.tar localhost/web:latest >/dev/null
expect_exit 0 stack diff
expect_match '^    - Image: "localhost/web.*@sha256'
expect_exit 0 stack rm shop
[ "$(objects)" = "$empty" ] || fail "stack rm left: $(objects)"
expect_error "stack shop not found" stack rm shop
say "stacks deploy in order and roll back as a whole"
