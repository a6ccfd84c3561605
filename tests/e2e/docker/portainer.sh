#!/usr/bin/env bash
# The requests with which the agents of Portainer 2.23 find each other, and those that they pass on when it
# deploys applications and shows their logs.
set -eu
cd "$(dirname "$0")"
. ../lib_platforms.sh

platform_up 2
# A global service needs the same paths on each host. They must be there when the host boots.
mkdir "$DATA"/{run,volumes}
for i in 1 2; do
    daemon_stop "$i"
    kill "$(cat "$WORK/$i/mounts.pid")"
    rm "$WORK/$i/mounts.pid"
    host_start "$i"
    nsenter -t "$(cat "$WORK/$i/mounts.pid")" -m sh -ec \
        "mount --bind $WORK/$i/run $DATA/run; mount --bind $WORK/$i/state/runtime/volumes $DATA/volumes"
    daemon_start "$i"
done
ln -s run/shoal.sock "$DATA/docker.sock"
cluster_join 1

say "-- each agent finds its role, its address and the others"
expect_exit 0 docker network create --driver overlay agents
expect_exit 0 docker service create -d --name agent --network agents -p 9001:80/tcp --mode global --constraint 'node.platform.os == linux' \
    --mount "type=bind,src=/$DATA/docker.sock,dst=/var/run/docker.sock" --mount "type=bind,src=/$DATA/volumes,dst=/var/lib/docker/volumes" \
    "$(client_mounts)" "$IMAGE"
expect_running 1 agent 2
for ON in 2 1; do
    enter agent
    expect_get /info ".Name == \"h$ON\" and .Swarm.NodeID > \"\" and .Swarm.ControlAvailable == ($ON == 1)"
    node=$(answer .Swarm.NodeID)
    expect_get "/containers/$(inside hostname)/json" '.Config.Labels["com.docker.swarm.service.name"] == "agent"'
    own=$(answer .NetworkSettings.Networks.agents.IPAddress)
    for network in $(answer '.NetworkSettings.Networks[].NetworkID'); do
        expect_get "/networks/$network" '(.Scope == "swarm" and (.Ingress | not)) == (.Name == "agents")'
    done
    for peer in "$own" "${other:=$own}"; do
        expect_match_within 30 " $peer\$" inside nslookup -type=a tasks.agent
        expect_match_within 30 stand-in inside curl -s -m 1 "http://$peer"
    done
    expect_get '/containers/json?all=1' '.[0] | .State == "running" and .Names[0] and .Labels and .Ports and .Mounts and .NetworkSettings.Networks'
    expect_get /images/json '.[0] | .Id and .Size > 0 and .Created > 0'
    expect_get /volumes '.Volumes == []'
    expect_get /networks 'map(select(.Scope == "swarm").Name) | sort == ["agents", "ingress"]'
    expect_get '/networks/agents?verbose=1' '.Driver == "overlay" and (.Containers | length == 1)'
done
expect_get "/nodes/$node" .ManagerStatus.Leader

say "-- the overview, and the choices of the forms"
expect_get /info '.NCPU > 0 and .MemTotal > 0 and .Runtimes and (.Plugins | .Volume == ["local"] and (.Network | index("overlay")) and (.Log | index("json-file")))'
expect_get /version '.ApiVersion >= "1.44" and .Components[0].Name'
expect_get /nodes 'length == 2 and all(.Description.Resources | .NanoCPUs > 0 and .MemoryBytes > 0)'
expect_get /swarm .ID
expect_get /plugins '. == []'

say "-- the form for a container sends each of its fields"
expect_status 200 POST "/images/create?fromImage=$IMAGE" -H "$(registry_auth '{"username":"","password":"","serveraddress":""}')"
expect_post 201 '/containers/create?name=single' '{"Image": "'"$IMAGE"'", "User": "", "WorkingDir": "", "OpenStdin": false, "Tty": false,
    "Hostname": "", "Domainname": "", "MacAddress": "", "Env": [], "Labels": {}, "Volumes": {"/www": {}}, "ExposedPorts": {"80/tcp": {}},
    "NetworkingConfig": {"EndpointsConfig": {"bridge": {"IPAMConfig": {"IPv4Address": "", "IPv6Address": ""}}}},
    "HostConfig": {"Binds": ["files:/www"], "NetworkMode": "bridge", "Dns": [], "ExtraHosts": [], "RestartPolicy": {"Name": "no"},
        "Privileged": false, "Init": false, "Runtime": "", "Devices": [], "Sysctls": {}, "ShmSize": 67108864, "DeviceRequests": [],
        "NanoCpus": 0, "MemoryReservation": 0, "Memory": 0, "CapAdd": ["AUDIT_WRITE", "MKNOD", "NET_BIND_SERVICE", "NET_RAW"],
        "CapDrop": ["BLOCK_SUSPEND", "MAC_ADMIN", "SYS_ADMIN", "WAKE_ALARM"], "PublishAllPorts": false, "AutoRemove": false,
        "PortBindings": {"80/tcp": [{"HostIp": "", "HostPort": "8080"}]}}}'
expect_post 204 /containers/single/start '{}'
expect_match_within 30 stand-in ask 1
expect_prints stand-in inside cat /var/lib/docker/volumes/files/_data/index.html

say "-- the form for a service names its networks where API 1.24 had them"
expect_post 201 /services/create '{"Name": "form", "Labels": {}, "Mode": {"Replicated": {"Replicas": 1}}, "Networks": [{"Target": "agents"}],
    "EndpointSpec": {"Ports": [{"Protocol": "tcp", "PublishMode": "ingress", "TargetPort": 80}]},
    "UpdateConfig": {"Parallelism": 1, "Delay": 0, "FailureAction": "pause", "Order": "stop-first"},
    "TaskTemplate": {"Placement": {"Constraints": [], "Preferences": []}, "Resources": {"Limits": {}, "Reservations": {}},
        "RestartPolicy": {"Condition": "any", "Delay": 5000000000, "MaxAttempts": 0, "Window": 0},
        "ContainerSpec": {"Image": "'"$IMAGE"'", "Env": [], "Labels": {}, "Configs": [], "Secrets": [], "Mounts": [{"Type": "volume", "Source": "files",
            "Target": "/files", "ReadOnly": false, "VolumeOptions": {"Labels": null, "DriverConfig": {"Name": "local", "Options": null}}}]}}}' -H 'version: 1.29'
expect_match_within 30 stand-in inside curl -s -m 1 http://form

say "-- a stack, and the logs of a container, a service and a task of another node"
stack="{version: '3.9', services: {web: {image: '$IMAGE', deploy: {placement: {constraints: [node.role == worker]}}}}}"
expect_exit 0 inside sh -c "echo \"$stack\" | docker stack deploy --prune --with-registry-auth --resolve-image=never --compose-file - shop"
expect_running 1 shop_web 1
expect_get '/services?filters={"label":["com.docker.stack.namespace=shop"]}' 'map(.Spec.Name) == ["shop_web"]'
expect_get '/tasks?filters={"label":["com.docker.stack.namespace=shop"]}' '.[0] | .ServiceID and .NodeID and .Slot == 1 and .Status.ContainerStatus.ContainerID'
for object in containers/single services/shop_web "tasks/$(answer '.[0].ID')"; do
    expect_match_within 30 '^stand-in$' log_lines "/$object/logs?stderr=1&stdout=1&tail=100"
done

say "-- the agent outlives the daemon, and gets the next one's socket"
daemon_restart 1 TERM
expect_match_within 30 OK request GET /_ping
