#!/usr/bin/env bash
# The requests with which CapRover 1.15.3 installs itself, deploys an application and shows its log.
set -eu
cd "$(dirname "$0")"
. ../lib_platforms.sh

platform_up 1
export API=/v1.44

bind() { echo "{Source: \"$1\", Target: \"$2\", Type: \"bind\", ReadOnly: false, Consistency: \"default\"}"; }
port() { echo "{Protocol: \"$1\", TargetPort: 80, PublishedPort: $2, PublishMode: \"host\"}"; }
# "name" and "Reservation" are CapRover's spelling. dockerode also sends the spec in place of a login.
create() { # NAME PORTS MOUNTS
    local spec
    spec=$(jq -cn "{name: \"$1\", Labels: {\"com.caprover.managed\": \"true\"}, EndpointSpec: {Ports: [$2]}, TaskTemplate: {
        ContainerSpec: {Image: \"$IMAGE\", Mounts: [$3]}, Resources: {Reservation: {MemoryBytes: 31457280}},
        Placement: {Constraints: [\"node.id == $node\"]}, LogDriver: {Name: \"json-file\", Options: {\"max-size\": \"512m\"}}}}")
    expect_post 201 /services/create "$spec" -H "$(registry_auth "$spec")"
}
update() { # SERVICE CHANGE: sends back what it has read
    expect_status 200 GET "/services/$1"
    expect_post_twice 200 "/services/$1/update" \
        "$(answer ".Spec + {version: .Version.Index} | .TaskTemplate.ContainerSpec.Labels.randomLabelForceUpdate = \"\\(.version)\" | $2")" \
        -H "$(registry_auth '{"username":"","password":"","serveraddress":"docker.io/v1"}')"
}
tasks_of() { echo "/tasks?filters={\"service\":[\"$1\"],\"desired-state\":[\"running\"]}"; }
log_of() { log_lines "/services/$1/logs?tail=500&follow=false&timestamps=true&stdout=true&stderr=true"; }

say "-- the installer checks the machine and its own ports, and starts the cluster"
export INSIDE=installer
expect_exit 0 docker run -d --name installer -p 80:80 -p 443:80 -p 3000:80 -v "$SOCKET:/var/run/docker.sock" -v "$DATA:/captain" "$IMAGE"
expect_get /version '(.Version | split(".")[0] | tonumber > 17) and .ApiVersion >= "1.44"'
expect_get /info '.KernelVersion > "" and .OperatingSystem > "" and .MemTotal > 0'
expect_match_within 30 stand-in inside curl -s -m 5 "http://$(address 1):3000"
expect_post_twice 200 /images/create "{\"fromImage\": \"${IMAGE%:1}\", \"tag\": \"1\"}"
expect_json '.status and (.error | not)'
expect_post 200 /swarm/init "{\"ListenAddr\": \"0.0.0.0:2377\", \"AdvertiseAddr\": \"$(address 1):2377\", \"ForceNewCluster\": false}"
expect_get /nodes '.[0] | .ManagerStatus.Leader and .Spec.Role == "manager" and .Status.Addr and
    (.Description | .Hostname and .Platform.OS and .Resources.NanoCPUs and .Engine.EngineVersion)'
node=$(answer '.[0].ID')

say "-- its service wants a port that the installer holds until it ends"
create captain-captain "$(port tcp 3000)" "$(bind "$DATA" /captain), $(bind "$SOCKET" /var/run/docker.sock)"
expect_exit 0 docker stop installer
enter captain-captain
expect_match_within 30 stand-in ask 1 3000
expect_get "$(tasks_of captain-captain)" ".[0].NodeID == \"$node\""

say "-- it gives itself a network and a secret, and finds both after its restart"
expect_status 404 GET /networks/captain-overlay-network
expect_post_twice 201 /networks/create '{"Name": "captain-overlay-network", "CheckDuplicate": true, "Driver": "overlay", "Attachable": true}'
network=$(answer .Id)
expect_get '/secrets?name=captain-salt' '. == []'
expect_post_twice 201 /secrets/create '{"Name": "captain-salt", "Labels": {}, "Data": "c2FsdA=="}'
secret=$(answer .ID)
expect_exit 0 docker run -d --name witness -v "$SOCKET:/var/run/docker.sock" "$IMAGE" # the task may end before it has an answer
INSIDE=witness update captain-captain ".TaskTemplate.Networks = [{Target: \"$network\"}]"
INSIDE=witness update captain-captain ".TaskTemplate.ContainerSpec.Secrets =
    [{SecretID: \"$secret\", SecretName: \"captain-salt\", File: {Name: \"captain-salt\", UID: \"0\", GID: \"0\", Mode: 292}}]"
has_salt() { is_only_container captain-captain && [ "$(inside cat /run/secrets/captain-salt)" = salt ]; }
expect_within 60 has_salt
expect_get /services/captain-captain ".Spec.TaskTemplate | .Networks[0].Target == \"$network\" and .ContainerSpec.Secrets[0].SecretID == \"$secret\""

say "-- it checks the proxy's configuration, and has it read again"
expect_status 404 GET /services/captain-nginx
create captain-nginx "$(port tcp 80), $(port tcp 443), $(port udp 443)" ''
expect_running 1 captain-nginx 1
echo valid >"$DATA/nginx.conf"
update captain-nginx ".TaskTemplate.Networks = [{Target: \"captain-overlay-network\"}] |
    .TaskTemplate.ContainerSpec.Mounts = [$(bind "$DATA/nginx.conf" /etc/nginx/nginx.conf)]"
expect_match_within 60 stand-in inside curl -s -m 1 http://captain-nginx
expect_get "$(tasks_of captain-nginx)" 'length == 1'
proxy=$(answer '.[0].Status.ContainerStatus.ContainerID')
expect_post 201 "/containers/$proxy/exec" '{"AttachStdin": false, "AttachStdout": true, "AttachStderr": true, "Tty": true, "Cmd": ["cat", "/etc/nginx/nginx.conf"]}'
expect_post 200 "/exec/$(answer .Id)/start" '{"Detach": false, "Tty": true}'
expect_output $'valid\r'
expect_post_twice 204 "/containers/$proxy/kill" '{"signal": "HUP"}'
expect_match_within 30 reloaded log_of captain-nginx

say "-- an application begins as a placeholder, and gets a built image and a large environment"
create shop '' ''
printf '%s\n' "FROM $IMAGE" 'ARG WORD' 'RUN echo $WORD >/www/index.html' >"$DATA/Dockerfile"
tar -C "$DATA" -cf "$DATA/source.tar" Dockerfile
expect_status 200 POST '/build?t=img-captain-shop&buildargs={"WORD":"built"}&version=2' \
    -H 'Content-Type: application/tar' -H 'Transfer-Encoding: chunked' --data-binary @/captain/source.tar
expect_match moby.buildkit.trace
expect_post_twice 201 /images/img-captain-shop/tag '{"tag": "1", "repo": "img-captain-shop"}'
update shop '.Mode.Replicated.Replicas |= . + 1 | .UpdateConfig.Order = "stop-first" |
    .EndpointSpec.Ports = [{Protocol: ("tcp", "udp"), TargetPort: 80, PublishedPort: 8080}] |
    .TaskTemplate.Networks = [{Target: "captain-overlay-network", Aliases: ["srv-captain--shop"]}] |
    .TaskTemplate.ContainerSpec += {Image: "img-captain-shop:1", Env: [range(10) | "KEY\(.)=" + "k" * 3300],
        Mounts: [{Source: "files", Target: "/files", Type: "volume", ReadOnly: false}]}'
expect_match_within 60 built docker exec "$proxy" curl -s -m 1 http://srv-captain--shop
expect_status 200 POST /containers/prune
expect_match_within 30 "$STAMP built\$" log_of shop

say "-- it pushes with the tag in the name"
expect_post_twice 201 /images/img-captain-shop:1/tag '{"tag": "1", "repo": "127.0.0.1:5000/shop"}'
expect_status 400 POST /images/127.0.0.1:5000/shop/push
expect_status 400 POST "/images/127.0.0.1:5000/shop:1@sha256:$(printf %064d 0)/push"
expect_status 200 POST /images/127.0.0.1:5000/shop:1/push -H "$(registry_auth '{"username":"captain","password":"word"}')"
expect_success '"tags":\["1"\]' host 1 curl -s http://127.0.0.1:5000/v2/shop/tags/list

say "-- monitoring is a container on the same network"
expect_post_twice 404 /containers/netdata/stop '{"t": 2}'
expect_post_twice 201 /containers/create '{"name": "netdata", "Image": "'"$IMAGE"'", "Env": ["A=1", "B=2"], "HostConfig": {
    "Binds": ["/proc:/host/proc:ro", "/sys:/host/sys:ro"], "CapAdd": ["SYS_PTRACE"], "SecurityOpt": ["apparmor:unconfined"],
    "NetworkMode": "captain-overlay-network", "LogConfig": {"Type": "json-file", "Config": {"max-size": "512m"}},
    "RestartPolicy": {"Name": "always"}, "AutoRemove": false}}'
expect_status 204 POST /containers/netdata/start
expect_match_within 30 stand-in inside curl -s -m 1 http://netdata
expect_post_twice 204 /containers/netdata/stop '{"t": 2}'
expect_status 200 POST /containers/netdata/wait
expect_status 204 DELETE '/containers/netdata?force=true'
expect_post_twice 404 /networks/captain-overlay-network/disconnect '{"Force": true, "Container": "netdata"}'
