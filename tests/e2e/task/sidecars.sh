#!/usr/bin/env bash
# Sidecars on another node: order, what they share, logs, exec, updates, restarts and failures.
# shellcheck disable=SC2016 # expanded in containers
set -eu
cd "$(dirname "$0")"
. ../lib_task.sh

pair_up
expect_exit 0 shoal 1 image import "$WORK/image.tar" side:1
echo hidden | shoal 1 secret create key - >/dev/null
mkdir "$WORK/shared"
# NAME DELAY. The delays would reverse the order if the containers were stopped at the same time.
cat >"$WORK/shared/run" <<'END'
trap 'sleep $2; echo "-$1" >>/shared/order; exit 0' TERM
echo "+$1" >>/shared/order
echo "$1 is up"
echo "$1" >/tmp/up
sleep 1000 &
wait
END
order() { xargs <"$WORK/shared/order"; }
health='health-cmd=cat /tmp/up,health-interval=300ms,health-retries=100'

say "-- they start in order"
# The mounts are in the order that Docker's client gives them in an update.
expect_exit 0 shoal 1 service create --name web --constraint node.hostname==h2 -p 8080:80 \
    --restart-delay 100ms --update-monitor 100ms --secret source=key,target=sidecar:proxy:key \
    --mount type=volume,target=/www --mount "type=bind,source=$WORK/shared,target=/shared" \
    --health-cmd 'cat /tmp/up' --health-interval 300ms --health-retries 100 \
    --sidecar "name=late,image=web:1,start=after,args=sh /shared/run late 0.4,$health" \
    --sidecar "name=proxy,image=side:1,env=A={{.Task.Slot}},env=B=b,args=sh -c 'sleep 0.5; httpd -h /www; exec sh /shared/run proxy 0',$health" \
    web:1 sh -c 'echo page >/www/index.html; exec sh /shared/run main 0.2'
expect_match_within 30 '^\+proxy \+main \+late$' order
expect_exit 0 docker service inspect web
expect_json '.[0].Spec.TaskTemplate.ContainerSpec.Labels["shoal.sidecars"] | fromjson | all(.ContainerSpec.Image | test("@sha256:"))'

say "-- network and volumes are shared, secrets are not"
expect_match_within 30 page ask 1
expect_match_within 30 page shoal 1 exec web.1 curl -s http://127.0.0.1/
expect_exit 0 docker exec web.1.proxy sh -c 'echo $A $B $(cat /tmp/up /run/secrets/key; hostname)'
expect_output "1 b proxy hidden $(shoal 1 exec web.1 hostname)"
expect_match_within 30 '^late$' shoal 1 exec web.1.late cat /tmp/up
expect_error 'No such file' shoal 1 exec web.1 cat /run/secrets/key
expect_error 'No such container' shoal 1 exec web.1.other echo
expect_match_within 30 '\| \[proxy\] proxy is up' docker service logs web
expect_match_within 30 '^main is up' shoal 1 service logs web

say "-- a new daemon takes them over; a change that does not concern them replaces nothing"
before=$(containers 2)
worker_restart KILL
expect_exit 0 docker service update -d --label-add a=b web
expect_match_within 30 '^proxy$' shoal 1 exec web.1.proxy cat /tmp/up
expect_match_within 30 page ask 1
[ "$(containers 2)" = "$before" ] || fail "containers have changed from $before to $(containers 2)"

say "-- they survive an update by Docker's client, and stop in reverse order"
: >"$WORK/shared/order"
expect_exit 0 docker service update -d --env-add C=c web
expect_match_within 30 '^-late -main -proxy \+proxy \+main \+late$' order
expect_match_within 30 completed shoal 1 service inspect web

say "-- a sidecar that dies fails its task"
: >"$WORK/shared/order"
expect_exit 0 shoal 2 container kill "$(api 2 GET /containers/json 2>/dev/null | jq -r '.[] | select(.Labels["shoal.sidecar"] == "proxy") | .Id')"
expect_match_within 30 'sidecar proxy: non-zero exit \(137\)' docker service ps --no-trunc web
expect_match_within 30 '^-late -main \+proxy \+main \+late$' order

say "-- a job completes although its sidecar runs; a failed start leaves nothing behind"
job=(--mode replicated-job --restart-condition none --constraint node.hostname==h1 --mount 'type=volume,target=/v')
expect_exit 0 shoal 1 service create --name good "${job[@]}" \
    --sidecar 'name=a,image=side:1,args=sleep 1000,stop-signal=KILL' web:1 echo
expect_exit 0 shoal 1 service create -d --name bad "${job[@]}" \
    --sidecar 'name=a,image=side:1,args=sleep 0.2,health-cmd=exit 1' web:1 echo
expect_match_within 30 'sidecar a: exited \(0\)' shoal 1 service why bad
expect_exit 0 shoal 1 service rm good bad
expect_match_within 30 '^\[\]' api 1 GET '/containers/json?all=1'
expect_match_within 30 '"Volumes": ?\[\]' api 1 GET /volumes

say "-- mistakes"
expect_error 'must have name= and image=' shoal 1 service create --sidecar name=a web:1
expect_error 'sidecar a: ContainerSpec.Env' shoal 1 service create --sidecar 'name=a,image=web:1,env=A={{.No}}' web:1
expect_error 'must name a sidecar' shoal 1 service update --sidecar-rm proxy web
expect_error 'use --container-label' shoal 1 service create --label 'shoal.sidecars=[]' web:1

say "-- a host that shuts down keeps the order"
: >"$WORK/shared/order"
kill -PWR "$(cat "$WORK/2/pid")"
expect_match_within 30 '^-late -main -proxy$' order
