#!/usr/bin/env bash
# In a stack with `survive`, a mounted docker.sock shows the tasks of all such stacks as Compose's containers.
# A worker gains nothing of another stack's tasks without a grant.
# shellcheck disable=SC2016 # jq and the containers expand
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 3
make_image
cluster_join 1
expect_exit 0 docker_on 1 import -c 'EXPOSE 80' "$WORK/image.tar" web:1
expect_exit 0 shoal 1 network create proxy

on() { echo "image: \"web:1\", restart: always, stop_signal: KILL, deploy: {update_config: {monitor: 100ms}, placement: {constraints: [node.hostname==h$1]}}"; }
deploy() { # STACK <SERVICES
    { echo "x-shoal: {survive: ${SURVIVE:-true}}"; echo 'networks: {default: {name: proxy, external: true}}'; echo services:; cat; } >"$WORK/$1.yaml"
    expect_exit 0 shoal 1 stack deploy -c "$WORK/$1.yaml" "$1"
}
SOCKET='command: [sleep, 1d], volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]'
deploy shop <<END
  web: {$(on 3), container_name: storefront, environment: [KEY=marker], labels: {traefik.enable: "true"}, expose: [9000], ports: ["8080:80"],
        command: [sh, -c, "echo shop >/tmp/index.html; echo logged; exec httpd -f -p 80 -h /tmp"]}
  behind: {image: "web:1", stop_signal: KILL, network_mode: "service:web", command: [sleep, 1d], labels: {traefik.enable: "true"}}
  near: {$(on 2), command: [sleep, 1d]}
END
deploy edge <<END
  proxy: {$(on 2), $SOCKET}
  granted: {$(on 2), $SOCKET, labels: {shoal.socket.control: "true"}}
  central: {$(on 1), $SOCKET}
  own: {$(on 3), command: [sleep, 1d]}
END
SURVIVE=false deploy plain <<END
  far: {$(on 3), command: [sleep, 1d]}
END
expect_exit 0 shoal 2 image import "$WORK/image.tar" solo:1
expect_exit 0 shoal 2 container run -d --name solo --network none --stop-signal KILL solo:1 sleep 1d

CURL=(curl -gsS -m 30 --unix-socket /var/run/docker.sock)
from() { shoal 1 exec "edge_$1.1" "${CURL[@]}" "${@:3}" "http://docker$2"; } # SERVICE PATH [OPTION..]
status_of() { from "$@" -o /dev/null -w '%{http_code}'; }
names() { from "$1" "/containers/json${2:-}" | jq -r '.[].Names[0]' | sort | xargs; } # SERVICE [QUERY]
run_in() { # SERVICE CONTAINER COMMAND
    local id json=(-H 'Content-Type: application/json')
    id=$(from "$1" "/containers/$2/exec" "${json[@]}" -d "{\"AttachStdout\": true, \"Tty\": true, \"Cmd\": [\"sh\", \"-c\", \"$3\"]}" | jq -r .Id)
    from "$1" "/exec/$id/start" "${json[@]}" -d '{"Tty": true}' | tr -d '\r'
    from "$1" "/exec/$id/json" | jq .ExitCode
}
starts() { # [QUERY]: the containers whose starts a new stream has, before a volume marks its end
    local mark=mark$RANDOM$RANDOM
    expect_exit 0 shoal 1 exec -d edge_proxy.1 sh -c "${CURL[*]} -Nv -o /tmp/$mark 'http://docker/events?${1:-}' 2>/tmp/$mark.head"
    expect_match_within 30 "200 OK" shoal 1 exec edge_proxy.1 cat /tmp/$mark.head
    expect_exit 0 shoal 2 volume create $mark
    expect_match_within 30 "\"ID\":\"$mark\"" shoal 1 exec edge_proxy.1 cat /tmp/$mark
    shoal 1 exec edge_proxy.1 cat /tmp/$mark | jq -r 'select(.Action == "start").Actor.Attributes.name' | sort | xargs
}

say "-- a container of another node that ran before the proxy has no event, which would displace the node's own"
expect_success shop-near-1 starts since=1
expect_absent storefront starts since=1

say "-- it lists the surviving stacks of all nodes, and what else its own node has"
expect_match_within 30 '^/edge-central-1 /edge-granted-1 /edge-own-1 /edge-proxy-1 /shop-behind-1 /shop-near-1 /solo /storefront$' names proxy
expect_prints '/shop-behind-1 /storefront' names proxy '?filters={"label":["traefik.enable=true"]}'
expect_prints '/shop-near-1' names proxy '?filters={"label":["com.docker.compose.service=near"]}'
expect_exit 0 from proxy '/containers/json?limit=2'
expect_json 'length == 2 and .[0].Names == ["/solo"]'
expect_exit 0 from proxy /containers/storefront/json
expect_json '(.Id | test("^[0-9a-f]{64}$")) and .State.Running and (.NetworkSettings.Networks | keys) == ["proxy"] and
    (.NetworkSettings.Ports | keys) == ["80/tcp", "9000/tcp"] and .Config.Labels["com.docker.compose.project"] == "shop"'
web=$(jq -r .Id <<<"$OUT") address=$(jq -r .NetworkSettings.Networks.proxy.IPAddress <<<"$OUT")
expect_match_within 30 '^shop$' shoal 1 exec edge_proxy.1 curl -s -m 2 "$address"
expect_success "\"IPAddress\":\"$address\"" from proxy /containers/shop-behind-1/json
expect_success '"Name":"/storefront"' from proxy "/containers/${web:0:12}/json"
expect_exit 0 from proxy /containers/shop-near-1/json
expect_json '.Name == "/shop-near-1" and (.NetworkSettings.Ports | keys) == ["80/tcp"]'
expect_success '"Name":"/solo"' from proxy /containers/solo/json
expect_success solo:1 from proxy /images/json

say "-- filters and networks know the containers of other nodes"
expect_prints /edge-central-1 names proxy '?filters={"volume":["/var/run/docker.sock"],"name":["central|own"]}'
expect_prints /edge-own-1 names proxy '?filters={"ancestor":["web:1"],"name":["own"]}'
expect_prints '' names proxy '?filters={"ancestor":["solo:1"],"name":["own"]}'
expect_prints /edge-own-1 names proxy '?filters={"since":["storefront"],"name":["own|behind"]}'
expect_prints /storefront names proxy '?filters={"before":["edge-proxy-1"],"network":["proxy"],"publish":["8080"]}'
expect_exit 0 from proxy /containers/edge-central-1/json
expect_json '.Mounts | map([.Type, .Destination, .RW]) == [["bind", "/var/run/docker.sock", false]]'
for viewer in proxy central; do
    expect_exit 0 from $viewer /networks/proxy
    expect_json '[.Containers[].Name] | sort == ["edge-central-1", "edge-granted-1", "edge-own-1", "edge-proxy-1", "shop-near-1", "storefront"]'
    expect_json ".Containers[\"$web\"].IPv4Address | startswith(\"$address/\")"
done

say "-- a proxy finds its own container, as docker-gen and caddy-docker-proxy do"
expect_exit 0 shoal 1 exec edge_proxy.1 cat /proc/1/cpuset /proc/self/cgroup /proc/self/mountinfo
own=$(grep -oE '(docker-|containers/)[0-9a-f]{64}|/[0-9a-f]{64}/hostname' <<<"$OUT" | grep -oE -m 1 '[0-9a-f]{64}') || unexpected "has no ID"
expect_success '"Name":"/edge-proxy-1"' from proxy "/containers/$own/json"

say "-- one connection may ask about several nodes"
expect_success '200200200' from granted /containers/solo/top -o /dev/null -o /dev/null -o /dev/null -w '%{http_code}' \
    http://docker/containers/storefront/top http://docker/_ping

say "-- without a grant, a worker gets no variable, log or control of another stack elsewhere"
expect_absent marker from proxy /containers/storefront/json
expect_absent marker from proxy '/containers/json?all=1'
for request in 'GET logs?stdout=1' 'GET archive?path=/' 'POST stop' 'POST start' 'POST restart' 'POST exec'; do
    expect_prints 403 status_of proxy "/containers/storefront/${request#* }" -X "${request% *}"
done
expect_success 'shoal\.socket\.control: true' from proxy /containers/storefront/top
expect_prints 403 status_of proxy /containers/edge-central-1/top
expect_prints $'near\n0' run_in proxy shop-near-1 'echo near'
expect_prints $'own\n3' run_in proxy edge-own-1 'echo own; exit 3'
far=$(rows 1 plain_far | cut -d ' ' -f 1)
expect_prints 404 status_of granted "/containers/$far/top"
expect_prints 503 status_of granted /services

say "-- with the grant, or on a manager, a name works wherever its container runs"
for viewer in granted central; do
    expect_success KEY=marker from $viewer /containers/storefront/json
    expect_prints $'marker\n0' run_in $viewer storefront 'echo $KEY'
    expect_success logged from $viewer '/containers/storefront/logs?stdout=1'
    expect_success cpu_stats from $viewer '/containers/shop-behind-1/stats?stream=0&one-shot=1'
    # Dozzle follows a stream by the short ID.
    expect_exit 0 shoal 1 exec edge_$viewer.1 sh -c "${CURL[*]} -N http://docker/containers/${web:0:12}/stats?stream=1 | head -n 2"
    expect_json ".id == \"$web\" and .name == \"/storefront\" and .memory_stats.usage > 0"
done
expect_prints 200 status_of central /services

say "-- Docker's client works with a container of another node"
granted=$(rows 1 edge_granted | cut -d ' ' -f 1)
socket=$(echo "$WORK/2/run/task-api/$granted"*.view)
client() { DOCKER_HOST="unix://$socket" docker "$@"; }
expect_success "${web:0:12} storefront" client stats --no-stream --format '{{.ID}} {{.Name}}'
expect_exit 0 client kill --signal CONT storefront # docker-gen notifies so
expect_exit 0 client stop edge-own-1
expect_prints exited client ps -a --filter name=edge-own-1 --format '{{.State}}'
expect_exit 0 client start edge-own-1
expect_prints back client exec edge-own-1 echo back

say "-- a restart on another node is seen as events, also after this node's daemon has restarted"
FILTERS='{"scope":{"swarm":true,"local":true},"type":{"service":true,"container":true,"config":true,"network":true}}' # of caddy-docker-proxy
daemon_restart 2 TERM
expect_match_within 60 /storefront names proxy
expect_exit 0 shoal 1 exec -d edge_proxy.1 sh -c "${CURL[*]/#30/300} -Nv -o /tmp/events 'http://docker/events?filters=$FILTERS' 2>/tmp/head"
expect_match_within 30 "200 OK" shoal 1 exec edge_proxy.1 cat /tmp/head
expect_prints 204 status_of granted /containers/storefront/restart -X POST
expect_prints 204 status_of proxy /containers/shop-near-1/restart -X POST
actions_of() { shoal 1 exec edge_proxy.1 cat /tmp/events | jq -r --arg name "$1" 'select(.Actor.Attributes.name == $name).Action' | xargs; }
expect_match_within 60 'die.* start' actions_of storefront
expect_match_within 60 'die.* start' actions_of shop-near-1
expect_success "\"ID\":\"$web\"" shoal 1 exec edge_proxy.1 cat /tmp/events

say "-- a container that starts between a proxy's list and its request for events is not missed"
running_id() { from "$1" "/containers/$2/json" | jq -r 'select(.State.Running).Id'; } # SERVICE CONTAINER
is_new() { local now; now=$(running_id "$1" "$2") && [ -n "$now" ] && [ "$now" != "$3" ]; } # SERVICE CONTAINER ID
began=$(date +%s.%N)
expect_success /storefront names proxy
behind=$(running_id proxy shop-behind-1)
for name in storefront shop-near-1; do
    old=$(running_id proxy $name)
    expect_prints 204 status_of granted /containers/$name/restart -X POST
    expect_within 60 is_new proxy $name "$old"
done
expect_within 60 is_new proxy shop-behind-1 "$behind"
expect_prints 'shop-behind-1 shop-near-1 storefront' starts
expect_prints '' starts
expect_prints 'shop-behind-1 shop-near-1 storefront' starts "since=$began"
expect_absent storefront docker_on 2 events --since "$began" --until "$(date +%s.%N)"
expect_success /storefront names proxy
expect_prints '' starts

say "-- a stack that gets the key later is shown without a restart"
deploy plain <<END
  far: {$(on 3), command: [sleep, 1d]}
END
expect_match_within 30 /plain-far-1 names proxy
expect_prints "$far h3" rows 1 plain_far

say "-- a copy of a task, as Watchtower makes one, is refused"
expect_success 'copy of a task of service shop_web' from granted /containers/create -H 'Content-Type: application/json' \
    -d "$(from granted /containers/storefront/json | jq -c .Config)"

say "-- a container that Watchtower has killed and removed before that comes back"
own=$(running_id granted edge-own-1)
expect_prints 204 status_of granted "/containers/$own/kill?signal=SIGKILL" -X POST
expect_success '^(204|404)$' status_of granted "/containers/$own?force=1" -X DELETE
expect_within 60 is_new granted edge-own-1 "$own"

say "-- without a manager, the last view stays"
daemon_stop 1
proxy=$(docker_on 2 ps -q --filter name=edge_proxy)
expect_success /storefront shoal 2 exec "$proxy" "${CURL[@]}" http://docker/containers/json
