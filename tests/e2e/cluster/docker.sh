#!/usr/bin/env bash
# The stock docker client tells the whole story: a swarm of three, networks, services from create to
# rollback, logs, secrets, configs and nodes; its tables say what a user of Swarm expects.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq docker
export DOCKER_CONFIG=$WORK/docker-config
d() { docker_on 1 "$@"; }

replicas() { [ "$(d service ls --filter "name=$1" --format '{{.Replicas}}')" = "$2" ]; }
settled() { within 30 replicas "$1" "$2" || { d service ps --no-trunc "$1"; fail "$1 does not reach $2"; }; }

cluster_up 3
make_small_image

say "-- swarm"
expect_error 'This node is not a swarm manager' d node ls
expect_success 'Swarm initialized: current node \([a-z0-9]{25}\) is now a manager' d swarm init --advertise-addr "$(address 1)"
expect_error 'already part of a swarm' d swarm init
expect_success "docker swarm join --token [^ ]+ $(address 1):2377" d swarm join-token worker
expect_success 'This node joined a swarm as a manager' docker_on 2 swarm join --token "$(d swarm join-token -q manager)" "$(address 1):2377"
expect_success 'This node joined a swarm as a worker' docker_on 3 swarm join --availability drain --token "$(d swarm join-token -q worker)" "$(address 1):2377"
expect_success '^drain$' d node inspect --format '{{.Spec.Availability}}' h3
expect_success '^h3$' d node update --availability active h3
expect_success 'Swarm: active' d info
expect_success 'docker swarm unlock' d swarm update --autolock=true
expect_success 'SWMKEY-1-' d swarm unlock-key
expect_success 'Swarm updated' d swarm update --autolock=false
expect_success 'Swarm updated' d swarm update --dispatcher-heartbeat 1s
expect_success 'Heartbeat Period: 1 second' d info
expect_success 'Task History Retention Limit: 5' d info
expect_error 'minimum certificate expiry time is 1h0m0s' d swarm update --cert-expiry 10m
expect_success 'Swarm updated' d swarm update --cert-expiry 48h
expect_success 'BEGIN PUBLIC KEY' d swarm ca
old_root=$(d swarm ca)
expect_success 'BEGIN PUBLIC KEY' d swarm ca --rotate
expect_exit 0 d swarm ca
[ "$OUT" != "$old_root" ] || fail "the root is the old one"
[ "$(d node ls --format '{{.TLSStatus}}' | sort -u)" = Ready ] || fail "nodes need rotation: $(d node ls --format '{{.Hostname}} {{.TLSStatus}}')"
expect_success 'Issuer Public Key' d node inspect --pretty self
for i in 1 2 3; do within 30 sh -c "DOCKER_HOST=unix://$WORK/1/run/shoal.sock docker node ls --format '{{.Hostname}} {{.Status}}' | grep -qx 'h$i Ready'" || fail "h$i is not ready"; done
expect_success '^[a-z0-9]{25} \* +h1 +Ready +Active +Leader +[0-9.]+' d node ls
expect_success '^[a-z0-9]{25} +h2 +Ready +Active +Reachable' d node ls
expect_success '^[a-z0-9]{25} +h3 +Ready +Active +[0-9.]+' d node ls
expect_success 'ID +HOSTNAME +STATUS +AVAILABILITY +MANAGER STATUS' docker_on 2 node ls
expect_error 'is not a swarm manager' docker_on 3 node ls
expect_success 'Leader:.*Yes' d node inspect --pretty self
expect_success 'Hostname:.*h3' d node inspect --pretty h3

say "-- images, networks, secrets, configs"
expect_success 'sha256:' d import "$WORK/image.tar" web:1
expect_exit 0 d tag web:1 web:2
expect_success '^web( +|:)2 ' d images
expect_success '[a-z0-9]{25}' d network create -d overlay --subnet 10.44.0.0/24 --attachable back
expect_success 'back +overlay +swarm' d network ls
expect_success '10.44.0.0/24' d network inspect back
expect_error 'already exists' d network create -d overlay back
printf 'swordfish' >"$WORK/secret"
expect_success '[a-z0-9]{25}' d secret create password "$WORK/secret"
expect_success '^[a-z0-9]{25} +password ' d secret ls
expect_success '[a-z0-9]{25}' d config create page "$WORK/secret"
expect_success '^swordfish' d config inspect --pretty page
expect_exit 0 d secret inspect password
expect_json '.[0].Spec | .Name == "password" and (.Data // "") == ""'

say "-- services"
web="mkdir -p /www; cat /run/secrets/password /page >/www/index.html; exec httpd -f -v -p 80 -h /www"
expect_success 'verify: Service ([a-z0-9]{25} )?converged' d service create --no-resolve-image --name web --replicas 3 \
    --network back -p 8080:80 --secret password --config page --update-order start-first \
    --update-monitor 1s --rollback-monitor 1s --stop-grace-period 1s web:1 sh -c "$web"
expect_success '^[a-z0-9]{12} +web +replicated +3/3 +web:1 +\*:8080->80/tcp' d service ls
expect_success '^[a-z0-9]{12} +web\.[123] +web:1 +h[123] +Running +Running .*ago' d service ps web
[ "$(d service ps --format '{{.Node}}' web | sort -u | wc -l)" = 3 ] || fail "not one on each node"
for i in 1 2 3; do
    [ "$(ask "$i")" = swordfishswordfish ] || fail "host $i answers '$(ask "$i")'"
done
expect_success 'Replicas:.*3' d service inspect --pretty web
expect_success '^web\.[123]\.[a-z0-9]+@h[123] +\| .*10\.99\.0\.100.* response:200' d service logs web
expect_success '"Name": "web"' d service inspect web
expect_error 'name conflicts with an existing object' d service create -d --no-resolve-image --name web web:1
expect_error 'is in use by service|in use' d network rm back
expect_error "in use by the following service: web" d secret rm password

expect_success 'scaled to 5' d service scale -d web=5
settled web 5/5
expect_success '^web$' d service update -d --no-resolve-image --image web:2 --env-add COLOUR=blue web
updated() { [ "$(d service inspect --format '{{.UpdateStatus.State}}' web)" = "$1" ]; }
within 60 updated completed || { d service ps web; fail "the update does not end"; }
expect_success '^[a-z0-9]{12} +web +replicated +5/5 +web:2' d service ls
expect_success '^[a-z0-9]{12} +\\_ web\.[1-5] +web:1 +h[123] +Shutdown' d service ps web
expect_success '^web$' d service rollback -d web
within 60 updated rollback_completed || { d service ps web; d service inspect web; fail "the rollback does not end"; }
expect_success '^[a-z0-9]{12} +web +replicated +5/5 +web:1' d service ls
expect_success '[a-z0-9]{25}' d service create -d --no-resolve-image --name all --mode global --stop-grace-period 1s web:1 sleep 1d
settled all 3/3
expect_success '^[a-z0-9]{12} +all +global +3/3' d service ls

say "-- nodes"
expect_success '^h3$' d node update --availability drain --label-add disk=ssd h3
expect_success 'h3 +Ready +Drain' d node ls
moved() { prints_no Running d node ps --filter desired-state=running --format '{{.Name}} {{.CurrentState}}' h3; }
within 20 moved || { d node ps h3; fail "h3 does not become empty"; }
settled web 5/5
settled all 2/2
expect_success 'disk=ssd' d node inspect --pretty h3
expect_success '^h3$' d node update --availability active h3
settled all 3/3
expect_success 'Node h3 promoted to a manager in the swarm' d node promote h3
manages() { [ "$(docker_on 3 info --format '{{.Swarm.ControlAvailable}}')" = "$1" ]; }
within 15 manages true || fail "h3 does not become a manager"
expect_success '^[a-z0-9]{25} \* +h3 +Ready +Active +Reachable' docker_on 3 node ls
expect_success 'h3 demoted in the swarm' d node demote h3
within 15 manages false || fail "h3 does not become a worker again"
expect_error 'is not down' d node rm h3
expect_success 'Node left the swarm' docker_on 3 swarm leave
left() { d node ls --format '{{.Hostname}} {{.Status}}' | grep -qx 'h3 Down'; }
within 20 left || { d node ls; fail "h3 left, and is not seen as down"; }
expect_success '^h3$' d node rm h3
[ "$(d node ls -q | wc -l)" = 2 ] || fail "h3 is still listed"
settled web 5/5

say "-- a stack"
echo kept >"$WORK/word"
cat >"$WORK/stack.yml" <<'STACK'
version: "3.8"
services:
  one:
    image: web:1
    command: ["sleep", "1d"]
    networks: [inner]
    secrets: [word]
    volumes: ["data:/data"]
    deploy: {replicas: 2, resources: {limits: {memory: 32M}}}
networks: {inner: {}}
volumes: {data: {}}
secrets: {word: {file: ./word}}
STACK
expect_success 'Creating service pile_one' d stack deploy -c "$WORK/stack.yml" pile
settled pile_one 2/2
expect_success '^pile +1' d stack ls
expect_success 'pile_one\.2 +web:1 .*Running' d stack ps pile
sed -i 's/replicas: 2/replicas: 1/' "$WORK/stack.yml"
expect_success 'Updating service pile_one' d stack deploy -c "$WORK/stack.yml" pile
settled pile_one 1/1
expect_exit 0 within 20 d stack rm pile # its network is in use until the last task has ended
unstacked() { prints_no . d stack ls --format '{{.Name}}' && prints_no . d network ls -qf name=pile_ && prints_no . d secret ls -qf name=pile_; }
within 20 unstacked || fail "something of the stack is left"

say "-- away with it"
expect_success '^web$' d service rm web
expect_success '^all$' d service rm all
expect_exit 0 within 20 d network rm back
expect_success '^password$' d secret rm password
expect_success '^page$' d config rm page
for kind in service secret config; do expect_absent . d $kind ls -q; done
gone() { [ -z "$(containers 1)$(containers 2)" ]; }
within 20 gone || fail "containers are left: $(containers 1) $(containers 2)"
expect_error 'You are attempting to leave the swarm on a node that is participating as a manager' docker_on 2 swarm leave
expect_success 'Node left the swarm' docker_on 2 swarm leave --force
say "the docker client is content"
