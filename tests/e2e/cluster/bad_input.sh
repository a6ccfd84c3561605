#!/usr/bin/env bash
# Mistakes are answered with an error that names the object, or with a reason on the task. A service that
# cannot run does not affect the others.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
create() { local i=$1; shift; shoal "$i" service create -d --stop-grace-period 0s "$@"; }
expect_status() { # STATUS HOST METHOD PATH [BODY]: an error, which has a message
    expect_exit 0 api "${@:2}"
    expect_errors "$1"
    expect_json '.message | length > 0'
}

cluster_up 4
shoal 1 init --advertise-addr "$(address 1)" >/dev/null
shoal 4 init --advertise-addr "$(address 4)" >/dev/null # another cluster
token=$(shoal 1 token worker -q)
make_small_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null

say "-- who may join"
expect_error SHTKN-1- shoal 2 join --token nonsense "$(address 1):2377"
expect_error 'token' shoal 2 join --token "${token%?????}aaaaa" "$(address 1):2377"
expect_error 'another cluster.*does not match fingerprint' shoal 2 join --token "$(shoal 4 token worker -q)" "$(address 1):2377"
expect_error 'already part of a swarm' shoal 4 join --token "$token" "$(address 1):2377"
expect_error "$(address 77)" timeout 30 "$SHOAL" --socket "$WORK/2/run/shoal.sock" join --token "$token" "$(address 77):2377"
old=$token
token=$(shoal 1 token worker -q --rotate)
expect_error 'join token is necessary' shoal 2 join --token "$old" "$(address 1):2377"
shoal 2 join --token "$(shoal 1 token manager -q)" "$(address 1):2377" >/dev/null || fail "join after refusals"
shoal 3 join --token "$token" "$(address 1):2377" >/dev/null || fail "join after refusals"
expect_ready 1 1 2 3
expect_error 'not a swarm manager' shoal 3 node ls

say "-- names and references"
shoal 1 network create back >/dev/null
echo x | shoal 1 secret create key - >/dev/null
create 1 --name web --network back -p 8080:80 --secret key web:1 sh -c "$(web_server web)" >/dev/null
expect_error 'name conflicts|already exists|in use' create 1 --name web web:1
expect_error 'already exists|conflict' shoal 1 network create back
expect_error 'key' sh -c "echo y | '$SHOAL' --socket '$WORK/1/run/shoal.sock' secret create key -"
expect_error 'nowhere.*not found' create 1 --name lost --network nowhere web:1
expect_error 'nothing' create 1 --name lost --secret nothing web:1
expect_error '8080' create 1 --name late -p 8080:80 web:1
expect_error 'in use' shoal 1 secret rm key
expect_error 'in use' shoal 1 network rm back
expect_error 'nobody' shoal 1 service rm nobody
expect_error 'valid|name' create 1 --name 'not/a name' web:1
expect_error 'constraint|==' create 1 --name odd --constraint 'node.hostname like h1' web:1

say "-- tasks that cannot run say why"
create 1 --name noimage "$(address 1):5000/not-there:9" >/dev/null # where nobody listens
create 1 --name nowhere --constraint node.labels.disk==ssd web:1 sleep 1d >/dev/null
create 1 --name greedy --reserve-cpu 900 web:1 sleep 1d >/dev/null
create 1 --name nocommand --restart-condition none web:1 /no/such/program >/dev/null
expect_task_error nowhere 'no suitable node.*constraint'
expect_task_error greedy 'no suitable node.*insufficient resources'
expect_task_error nocommand '/no/such/program'
expect_task_error noimage 'No such image: .*not-there:9' # a registry is tried a few times
expect_running 1 web 1
shoal 1 node update --label-add disk=ssd h3 >/dev/null
expect_running 1 nowhere 1

say "-- malformed requests"
expect_status 400 1 POST /services/create '{"Name": "broken"'
expect_status 400 1 POST /services/create '{"Name":"r","TaskTemplate":{"ContainerSpec":{"Image":"web:1"}},"Mode":{"Replicated":{"Replicas":"many"}}}'
expect_match Replicas
expect_status 400 1 POST /services/create '[]'
expect_status 400 1 GET '/services?filters=%7B'
expect_status 404 1 GET /no/such/thing
expect_match 'page not found'
expect_status 503 3 POST /configs/create '{"Name":"c","Data":"eA=="}'
expect_match 'not a swarm manager'
head -c 20000000 /dev/zero | curl -s -m 10 -o "$WORK/answer" -w '%{http_code}' --unix-socket "$WORK/1/run/shoal.sock" \
    -H 'Content-Type: application/json' --data-binary @- http://shoal/services/create >"$WORK/status" || true
grep -qE '^(400|413)$' "$WORK/status" || fail "20 MB of nothing: $(cat "$WORK/status" "$WORK/answer")"

say "-- a dead manager"
runs_on=$(rows 1 web | sed 's/.* h//')
daemon_kill 2
expect_error "$WORK/2/run/shoal.sock" shoal 2 node ls
# One of two managers cannot decide anything, and answers so in bounded time.
expect_error 'manager|leader|majority|quorum|timed out' timeout 40 "$SHOAL" --socket "$WORK/1/run/shoal.sock" service scale -d web=2
within 5 ask "$runs_on" || fail "what runs does not go on without a majority"
daemon_start 2
within 20 sh -c "'$SHOAL' --socket '$WORK/1/run/shoal.sock' service scale -d web=2" || fail "the majority does not come back"
expect_running 1 web 2
say "every mistake is answered"
