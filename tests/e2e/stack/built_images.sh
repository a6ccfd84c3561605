#!/usr/bin/env bash
# The images that deploys build go from all nodes when nothing needs them; a prune takes ended tasks and spares base images.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq docker
# shellcheck disable=SC2034 # lib_cluster.sh uses it
DAEMON_OPTIONS=(--image-min-age 1s)
cluster_up 3
cluster_join 2
shell_tar | shoal 1 image import - localhost/base:1 >/dev/null
for name in tools unused; do
    echo $name >"$WORK/name"
    tar -C "$WORK" -c name | shoal 1 image import - localhost/$name:1 >/dev/null
done
mkdir "$WORK/app"
cd "$WORK/app"
printf 'FROM localhost/tools:1 AS tools\nFROM localhost/base:1\nRUN --mount=from=tools,target=/tools true\nCOPY release /release\n' >Dockerfile
cat >compose.yaml <<'END'
services:
  web:
    build: .
    command: [sh, -c, "cat /release; exec sleep 1000"]
    stop_signal: KILL
    deploy: { update_config: { monitor: 1ms }, placement: { constraints: [node.hostname == h3] } }
END
deploy() { echo "$1" >release && shoal 1 stack deploy "${@:2}"; }
images() { api "$1" GET /images/json | jq '[.[] | select(.RepoTags + .RepoDigests | any(startswith("shoal.alt/")))] | length'; }
has_images() { [ "$(images 1) $(images 2) $(images 3)" = "$1" ]; }
expect_images() { within 40 has_images "$1" || fail "the hosts have $(images 1), $(images 2) and $(images 3) built images, not $1"; }
steps() { api 1 GET /system/df | jq '[.BuildCache[] | select(.Type == "regular")] | length'; }
has_steps() { [ "$(steps)" = "$1" ]; }

say "-- the images of kept revisions stay, and so does one whose deploy is yet to come"
expect_exit 0 deploy one
expect_exit 0 deploy two
for _ in 1 2; do
    sleep 1 # layers record times in seconds, so two builds in one second would have equal layers, and keep each other's steps
    expect_exit 0 deploy two --build -c compose.yaml -c <(echo '{ services: { web: { build: { no_cache: true } } } }')
done
expect_error 'needs the secret' deploy three -c compose.yaml \
    -c <(echo '{ services: { web: { secrets: [s] } }, secrets: { s: { external: true } } }')
sleep 7 # three passes of the collector, which must remove nothing
expect_images '5 5 4'

say "-- a prune removes the containers of ended tasks, and the service's log still works"
expect_success '[0-9a-z]{25}' api 3 POST /containers/prune
expect_prints '' docker_on 3 ps -q --filter status=exited
expect_running 1 app_web 1
expect_success two shoal 1 service logs app_web
daemon_restart 3 TERM
expect_running 1 app_web 1
expect_absent failed shoal 1 service ps app_web

say "-- without a leader nothing goes"
expect_exit 0 shoal 1 service create --name last --replicas 0 "$(shoal 1 service inspect app_web | jq -r '.[0].Spec.TaskTemplate.ContainerSpec.Image')"
expect_within 30 shoal 3 image ls
expect_settled
sleep 5 # two passes, in which host 3 learns again what is needed; nothing shows that it has
expect_exit 0 shoal 1 stack rm app
daemon_stop 2 KILL
sleep 7 # three passes again
expect_prints 5 images 1
daemon_start 2

say "-- with one, what nothing needs goes, with its steps in the build cache"
expect_within 60 prints_match '^2$' images 1
expect_within 60 prints_match '^1$' images 3
expect_within 20 has_steps 3

say "-- a prune spares the bases of all stages of an image that a service needs"
expect_exit 0 shoal 1 image prune --all
expect_error . shoal 1 image inspect localhost/unused:1
expect_exit 0 shoal 1 image inspect localhost/tools:1
expect_exit 0 shoal 1 image inspect localhost/base:1
expect_exit 0 shoal 1 service rm last
expect_exit 0 shoal 1 image prune --all
for name in base tools; do expect_error . shoal 1 image inspect localhost/$name:1; done

say "-- a build on an attachable network of the cluster"
expect_exit 0 docker_on 1 network create -d overlay --attachable shared
shell_tar | shoal 1 image import - localhost/base:1 >/dev/null
expect_exit 0 shoal 1 service create --name peer --network shared --constraint node.hostname==h3 --endpoint-mode dnsrr \
    --stop-signal KILL localhost/base:1 sleep 1000
printf 'FROM localhost/base:1\nRUN busybox ping -c 1 -w 20 peer\n' >Dockerfile
expect_exit 0 shoal 1 image build --network shared .
expect_error 'not manually attachable' shoal 1 image build --network ingress .
say "ok"
