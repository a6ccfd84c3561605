#!/usr/bin/env bash
# Commands by a service's name, from a machine that has only a saved cluster: run, exec, cp, logs, forward, and
# volumes of other nodes; who may use them; and followed logs while a node and a manager are lost.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
need jq script
cluster_up 3
cluster_join 3
make_image
cd "$WORK"

mkdir -p config/shoal
printf '{"Cluster":"%s","Managers":["%s","%s"]}' "$(api 1 GET /swarm 2>/dev/null | jq -r .ID)" \
    "$WORK/1/run/shoal.sock" "$WORK/2/run/shoal.sock" >config/shoal/cluster.json
export XDG_CONFIG_HOME=$WORK/config
laptop() { host client "$SHOAL" "$@"; }
laptop_alone() { exec nsenter --net="/run/netns/$CLUSTER-client" "$SHOAL" "$@"; } # for the background
audited() { grep -qE -- "audit: $1" "$WORK/1/log" || fail "the audit log lacks /$1/"; }
no_run_is_left() { prints_no -run- shoal 1 service ls && prints_no -run- shoal 3 ps -a; }

shoal 1 image import image.tar web:1 >/dev/null
shoal 1 network create back >/dev/null
printf word | shoal 1 secret create password - >/dev/null
shoal 1 service create -d --name db --network back --allow web --constraint node.hostname!=h2 --stop-grace-period 0s web:1 sh -c "$(web_server db)" >/dev/null
shoal 1 service create -d --name web --network back --secret password --env A=1 --constraint node.hostname==h3 \
    --mount 'type=volume,src={{.Service.Name}}-data,dst=/data' --publish 8080:80 --stop-grace-period 0s \
    web:1 sh -c "echo kept >/data/file; echo started; $(web_server web)" >/dev/null
expect_running 1 db 1
expect_running 1 web 1

say "-- a one-off command"
# shellcheck disable=SC2016 # the container's shell expands them
expect_exit 7 laptop service run -e B=2 web sh -c 'echo $A$B $(cat /run/secrets/password /data/file); echo warning >&2; exit 7'
expect_output '12 wordkept'
expect_errors warning
expect_absent -run- shoal 1 service ls
expect_success '^db ' laptop service run web curl -sf -m 20 http://db/
head -c 3000000 /dev/urandom >random
laptop service run -i web cat <random >echoed
cmp random echoed || fail "input or output was changed"
expect_success /dev/pts/ script -qec "nsenter --net=/run/netns/$CLUSTER-client $SHOAL service run -it web busybox tty" /dev/null </dev/null
expect_exit 127 laptop service run web no-such-program
expect_exit 125 laptop service run nothing echo
expect_exit 2 laptop service run web

say "-- it gets no requests, and ends with its client"
laptop_alone service run web sh -c "$(web_server one-off)" 2>/dev/null &
client=$!
expect_match_within 20 '-run-.* 1/1' shoal 1 service ls
for _ in 1 2 3 4 5 6; do
    expect_success '^web ' ask 1
    expect_success '^web ' laptop exec db curl -sf http://web/
done
kill -9 $client
expect_within 30 no_run_is_left

say "-- a command that is stopped does not look like one that never ran"
laptop_alone service run web sh -c 'echo begun; exec sleep 1d' >stopped 2>&1 &
client=$!
expect_match_within 20 begun cat stopped
expect_exit 0 shoal 1 service rm "$(shoal 1 service ls | grep -oE '[^ ]+-run-[^ ]+')"
status=0
wait $client || status=$?
[ $status -gt 128 ] || fail "a stopped command has the status $status: $(cat stopped)"
expect_within 30 no_run_is_left

say "-- a drain stops a command, and does not run it again"
shoal 1 service create -d --name idle --replicas 0 --constraint node.hostname==h2 --stop-grace-period 0s web:1 sleep 1d >/dev/null
laptop_alone service run idle sh -c 'echo begun; exec sleep 1d' >drained 2>&1 &
client=$!
expect_match_within 60 begun cat drained
expect_exit 0 shoal 1 node update --availability drain h2
expect_within 60 no_run_is_left
status=0
wait $client || status=$?
[ $status -gt 128 ] || fail "a command on a drained node has the status $status: $(cat drained)"
expect_exit 0 shoal 1 node update --availability active h2
expect_exit 0 shoal 1 service rm idle

say "-- exec, cp and logs by the service's name"
expect_prints kept laptop exec web cat /data/file
expect_exit 0 laptop cp random web:/www/random
expect_exit 0 laptop cp web:/data/file copied
expect_prints kept cat copied
expect_success started laptop logs web
task=$(shoal 1 service ps web | awk '$2 == "web.1" { print $1; exit }')
for name in "$task" web.1; do
    expect_success started laptop logs "$name"
    expect_success started laptop service logs "$name"
    expect_success started shoal 3 logs "$name"
done
expect_error 'web.2' laptop logs web.2
expect_success started laptop logs --since '2020-02-02 20:20:20.202+02' web
expect_success '^404$' api 1 GET /containers/web/json
expect_exit 0 shoal 1 container run -d --network none --name web web:1 sh -c 'echo alone >/tmp/who; exec sleep 1d'
expect_match_within 30 alone laptop exec web cat /tmp/who
expect_exit 0 shoal 1 container rm -f web

say "-- one replica: its log while it crashes, its restart, and its tasks"
mkdir mended
# shellcheck disable=SC2016 # the container's shell expands it
shoal 1 service create -d --name pair --replicas 2 --constraint node.hostname==h3 --restart-delay 1h --update-monitor 100ms \
    --hostname 'pair-{{.Task.Slot}}' --mount "type=bind,src=$WORK/mended,dst=/mended,readonly" --stop-grace-period 0s web:1 \
    sh -c 'echo $(hostname) $(busybox ls /mended); [ $(hostname) = pair-1 ] || [ -e /mended/yes ] || exit 1; exec sleep 1d' >/dev/null
expect_why pair 'pair\.2 .*backs_off'
expect_running 1 pair 1
expect_prints pair-2 shoal 2 service logs pair.2
expect_prints pair-2 shoal 3 logs pair.2
first=$(rows 1 pair)
: >mended/yes
expect_exit 0 shoal 2 service restart pair.2
expect_prints "$first" head -n 1 < <(rows 2 pair)
running 2 pair 2 || fail "the restart has not waited for its replica"
expect_prints $'pair-2\npair-2 yes' shoal 2 service logs pair.2
expect_error 'replica pair.3 not found' shoal 2 service restart pair.3
expect_success '^shoal_task_failures_total\{service="pair"\} 1$' api 2 GET /metrics
names() { shoal "$@" --format json | jq -r .NAME | sort | xargs; }
expect_prints pair.2 names 2 service ps pair -f name=pair.2 -f desired-state=running
expect_prints '' names 2 service ps pair web --filter node=self
expect_prints 'pair.1 pair.2' names 3 node ps -f desired-state=running -f name=pair
expect_prints web.1 names 1 node ps h2 h3 -f name=web. -f desired-state=running
expect_error 'colour' shoal 1 node ps -f colour=red
expect_exit 0 shoal 1 service rm pair

say "-- a forwarded port"
laptop_alone service forward web 8000:80 >forwarding 2>&1 &
forward=$!
laptop_alone service forward web 8001:81 >refusing 2>&1 &
refusing=$!
expect_match_within 30 '^127.0.0.1:8000 ' cat forwarding
expect_match_within 30 '^127.0.0.1:8001 ' cat refusing
host client curl -sf -m 60 --noproxy '*' http://127.0.0.1:8000/random >fetched
cmp random fetched || fail "the forwarded bytes differ"
! host client curl -sf -m 60 --noproxy '*' http://127.0.0.1:8001/ || fail "a closed port answers"
expect_success 'cannot connect to port 81 .*refused' cat refusing
expect_error 'choose another local port' laptop service forward web 8000:80
expect_exit 2 laptop service forward web 80:0
kill $forward $refusing

say "-- volumes of other nodes"
for i in 1 2 3; do shoal $i volume create twin >/dev/null; done
shoal 2 volume create single --label a=b >/dev/null
lists_all() { [ "$(shoal 1 volume ls --cluster | grep -cE '^(twin|single) ')" = 4 ]; }
expect_within 60 lists_all
expect_exit 0 laptop volume inspect single
expect_json '.[0] | .Node == "h2" and .Labels.a == "b"'
expect_error 'node h3: .*in use' laptop volume rm web-data
expect_error 'several nodes \(h1, h[23], h[23]\)' laptop volume rm twin
expect_success 'removed twin from h1; that name is also on' shoal 1 volume rm twin
expect_error 'several nodes' shoal 1 volume rm twin
expect_exit 0 laptop volume rm --node h3 twin
expect_success 'removed single from h2' laptop volume rm single
expect_absent single shoal 2 volume ls
expect_success twin shoal 2 volume ls

say "-- roles and the audit log"
audited 'POST /services/web/run .*status=201'
audited 'POST /services/web/forward .*status=101 name=80'
audited 'DELETE /nodes/h3/volumes/twin .*status=200'
for role in read 'deploy --stack web'; do
    # shellcheck disable=SC2086 # a role and its options
    token=$(shoal 1 access grant "${role%% *}" --role $role --token)
    for words in 'service run web echo' 'service forward web 80' 'exec web echo' 'cp web:/data/file denied' 'volume rm --node h2 twin'; do
        # shellcheck disable=SC2086 # a command and its arguments
        SHOAL_ACCESS_TOKEN=$token expect_error "role ${role%% *}" shoal 1 $words
    done
done
audited 'POST /services/web/run user=grant:read .*status=403'
audited 'DELETE /nodes/h2/volumes/twin user=grant:deploy .*status=403'

say "-- followed logs outlast a node's daemon and the manager"
# shellcheck disable=SC2016 # the container's shell expands it
shoal 1 service create -d --name counter --constraint node.hostname==h3 --stop-grace-period 0s \
    web:1 sh -c 'i=0; while :; do seq $((i + 1)) $((i + 3)); i=$((i + 3)); sleep 0.1; done' >/dev/null
laptop_alone logs -f counter >followed 2>notes &
follower=$!
has_lines() { [ "$(wc -l <followed)" -ge "$1" ]; }
read_all() { shoal 2 service logs counter >printed; }
has_caught_up() { expect_within 60 read_all; expect_within 90 has_lines $(($(wc -l <printed) + 3)); }
expect_within 30 has_lines 3
daemon_stop 3
expect_match_within 30 'cannot read the log of task' cat notes
daemon_start 3
has_caught_up
daemon_kill 1
expect_match_within 60 'using the manager' cat notes
has_caught_up
kill $follower
wait $follower || true
seq "$(wc -l <followed)" | diff - followed || fail "lines are repeated or missing: $(cat notes)"
say "the daily commands work by a service's name"
