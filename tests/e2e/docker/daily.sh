#!/usr/bin/env bash
# What people type at a Docker engine every day, each with the answer they know: single containers,
# filters, inspect, prune, networks and services. All rows run; those that fail are listed at the end.
# shellcheck disable=SC2016,SC2317 # the shells inside expand; functions are called by name
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq docker script
export DOCKER_CONFIG=$WORK/docker-config DOCKER_HOST=unix://$WORK/1/run/shoal.sock
cluster_up 1
make_image
expect_exit 0 docker import "$WORK/image.tar" web:1
FAILED=()

row() { # TEXT FUNCTION: runs it, and goes on after a failure
    local code
    set +e # not in a condition: there a failed command would not end the function
    (set -e; "$2") >"$WORK/row" 2>&1
    code=$?
    set -e
    if [ "$code" = 0 ]; then
        say "ok      $1"
    else
        say "FAILED  $1: $(grep -m 1 '^FAILED' "$WORK/row" || tail -n 1 "$WORK/row")"
        FAILED+=("$1")
    fi
}
shown() { docker inspect -f "{{json $2}}" "$1"; } # OBJECT MEMBER
status_of() { { api 1 "$@" >/dev/null; } 2>&1; }

# --- docker run

missing_program() { expect_exit 127 docker run --rm web:1 nosuch; }
not_a_program() { expect_exit 126 docker run --rm web:1 /etc/passwd; }
one_error() {
    expect_exit 127 docker run --rm web:1 nosuch
    [ "$(grep -c 'executable file not found' <<<"$ERR")" = 1 ] || unexpected "did not print the cause once"
    ! grep -qE '[0-9a-f]{64}' <<<"$ERR" || unexpected "printed the container's id"
}
empty_entrypoint() {
    expect_exit 0 docker run --rm --entrypoint "" web:1 echo x
    expect_output x
}
option_of_macs() { expect_exit 0 docker run --rm -v "$WORK:/b:cached" web:1 busybox test -e /b/image.tar; }
options_work() { # .. or are refused; never without effect
    expect_exit 0 docker create --name holder -v /data web:1 busybox true
    expect_exit 0 docker run --rm -v /data web:1 busybox grep -q ' /data ' /proc/self/mountinfo
    run_command docker run --rm --volumes-from holder web:1 busybox grep -q ' /data ' /proc/self/mountinfo
    [ "$CODE" = 0 ] || expect_match 'VolumesFrom'
    run_command docker run --rm --cpuset-cpus 0 web:1 busybox grep -q 'Cpus_allowed_list:.0$' /proc/self/status
    [ "$CODE" = 0 ] || expect_match 'CpusetCpus'
    run_command docker run --rm --pid host web:1 sh -c '[ $$ != 1 ]'
    [ "$CODE" = 0 ] || expect_match 'PidMode'
    run_command docker run --rm --platform linux/s390x web:1 busybox true
    [ "$CODE" != 0 ] || unexpected "succeeded"
    expect_exit 0 docker rm -v holder
}
size_of_tmpfs() {
    expect_exit 0 docker run --rm --mount type=tmpfs,target=/t,tmpfs-size=1m web:1 busybox df -k /t
    expect_match ' 1024 '
}
subpath_of_a_volume() {
    expect_exit 0 docker run --rm -v parts:/v web:1 sh -c 'mkdir /v/a; echo inside >/v/a/file'
    expect_exit 0 shoal 1 run --rm --mount src=parts,dst=/a,volume-subpath=a web:1 cat /a/file
    expect_output inside
    within 20 docker volume rm parts || fail "the volume stays in use"
}
bad_archive() { expect_error 'archive' docker load -i "$WORK/root/etc/passwd"; }
missing_image() { # the name of a registry that does not resolve is a typo: one try
    expect_exit 125 docker run --rm registry.invalid/typo:1 sh
    expect_match 'registry.invalid: its name cannot be resolved'
    ! grep -q 'tries' <<<"$ERR" || unexpected "tried again"
}

# --- What inspect, info and logs tell

inspect_tells() {
    expect_exit 0 docker create --name told --rm --init --health-cmd true --tmpfs /t --cpu-shares 512 -m 64m \
        --memory-swap 128m --log-driver none --stop-timeout 3 web:1 busybox true
    [ "$(shown told '.Config.Healthcheck.Test')" = '["CMD-SHELL","true"]' ]
    [ "$(shown told '.HostConfig.AutoRemove')$(shown told '.HostConfig.Init')" = truetrue ]
    [ "$(shown told '.HostConfig.CpuShares')" = 512 ]
    [ "$(shown told '.HostConfig.MemorySwap')" = 134217728 ]
    [ "$(shown told '.HostConfig.LogConfig.Type')" = '"none"' ]
    [ "$(shown told '.Config.StopTimeout')" = 3 ]
    shown told '.HostConfig.Tmpfs' | grep -q '"/t"'
    expect_exit 0 docker rm told
}
inspect_finds_all_kinds() {
    expect_error '[Nn]o such object' docker inspect typo
    echo word >"$WORK/word"
    expect_exit 0 docker swarm init --advertise-addr "$(address 1)"
    expect_exit 0 docker secret create word "$WORK/word"
    expect_exit 0 docker inspect word
    expect_json '.[0].Spec.Name == "word"'
}
info_without_cluster() {
    [ "$(docker info -f '{{.NCPU}}')" -ge 1 ]
    [ "$(docker info -f '{{.MemTotal}}')" -gt 1000000 ]
    [ "$(docker info -f '{{.Debug}}')" = false ]
}
history_of_an_import() {
    expect_exit 0 docker history -q --no-trunc web:1
    expect_output "$(docker inspect -f '{{.Id}}' web:1)"
}
sizes_of_images() {
    expect_exit 0 docker run --name grown web:1 sh -c 'head -c 300000 /dev/urandom >/x'
    expect_exit 0 docker commit grown grown:1
    expect_exit 0 api 1 GET /images/grown:1/history
    expect_json ".[0].Size >= 300000 and .[0].Size < 400000 and (map(.Size) | add) == $(shown grown:1 .Size)"
    expect_exit 0 docker rmi grown:1
    expect_exit 0 api 1 GET '/images/json?manifests=1'
    expect_json ".[0].Manifests[0] | .Size.Content > .Descriptor.size and .ImageData.Containers == [$(shown grown .Id)]"
    expect_exit 0 docker rm grown
}
ps_without_arguments() {
    local id
    expect_exit 0 docker import -c 'ENTRYPOINT ["echo"]' -c 'CMD ["default"]' "$WORK/image.tar" speaker:1
    id=$(docker create speaker:1)
    expect_exit 0 docker ps -af "id=$id" --format '{{.Names}} {{.Command}}'
    expect_match '^[a-z]+_[a-z]+ "echo default"$'
    expect_exit 0 docker rm "${OUT%% *}"
    expect_exit 0 docker rmi speaker:1
}
logs_of_none() {
    expect_exit 0 docker run --name mute --log-driver none web:1 busybox true
    expect_exit 1 docker logs mute
    expect_exit 0 docker rm mute
}
events_of_old_clients() {
    since=$(date +%s)
    expect_exit 0 docker run --rm web:1 busybox true
    run_command curl -s -m 5 --unix-socket "$WORK/1/run/shoal.sock" \
        "http://shoal/v1.41/events?since=$since&until=$(($(date +%s) + 1))&filters=%7B%22type%22%3A%5B%22container%22%5D%7D"
    [ "$(jq -rs 'any(.status == "create" and .from == "web:1" and (.id | length) > 12)' <<<"$OUT")" = true ] || unexpected "has other events"
}

details_of_logs() {
    expect_exit 0 docker run --name detailed -l 'team=a b' -l other=x -e STAGE=prod -e KEY=hidden \
        --log-opt labels=team --log-opt 'env-regex=^ST' --log-opt 'tag={{.Name}}' web:1 echo line
    expect_exit 0 docker logs --details detailed
    expect_output 'STAGE=prod,team=a+b,tag=detailed line'
    expect_exit 0 docker rm detailed
}
actions() { docker events --since 10m --until "$(date +%s.%N)" --format '{{.Action}}' "$@" | paste -sd ,; } # FILTER..
events_of_volumes() {
    expect_exit 0 docker volume create watched
    expect_exit 0 docker volume rm watched
    expect_exit 0 actions -f volume=watched
    expect_output create,destroy
}
events_of_implicit_volumes() {
    local anonymous
    expect_exit 0 docker run --name first -v implicit:/a -v /b web:1 echo
    anonymous=$(shown first .Mounts | jq -r '.[] | select(.Destination == "/b").Name')
    expect_exit 0 docker create --name second -v implicit:/a web:1 echo
    expect_exit 0 docker rm -v first second
    expect_exit 0 docker volume rm implicit
    for name in implicit "$anonymous"; do
        expect_exit 0 actions -f "volume=$name"
        expect_output create,mount,unmount,destroy
    done
}
events_of_networks() {
    expect_exit 0 docker network create joined
    expect_exit 0 docker run -d --name guest web:1 sleep 1d
    expect_exit 0 docker network connect joined guest
    expect_exit 0 docker network disconnect joined guest
    expect_exit 0 docker rm -f guest
    expect_exit 0 docker network rm joined
    expect_exit 0 actions -f network=joined
    expect_output create,connect,disconnect,destroy
}
event_of_memory() {
    expect_exit 0 docker create --name greedy -m 16m --memory-swap 16m web:1 busybox tail /dev/zero
    if [ -z "$ERR" ]; then # else a warning that this host cannot limit memory
        expect_exit 137 docker start -a greedy
        expect_exit 0 actions -f container=greedy
        expect_match oom,die
    fi
    expect_exit 0 docker rm greedy
}
events_of_the_daemon() {
    expect_exit 0 api 1 POST '/log-level?level=info'
    expect_exit 0 actions -f daemon=h1
    expect_output reload
}
events_of_commands() {
    expect_exit 0 docker run -d --name watched web:1 sleep 1d
    expect_exit 0 docker exec watched echo hello
    expect_exit 0 docker restart -t 0 watched
    expect_exit 0 docker rm -f watched
    expect_exit 0 actions -f container=watched -f image=web
    expect_match 'start,exec_create: echo hello,exec_start: echo hello,exec_die,.*restart,.*destroy'
    expect_exit 0 actions -f container=watched -f event=exec_start
    expect_output 'exec_start: echo hello'
}
other_versions() {
    run_command curl -s --unix-socket "$WORK/1/run/shoal.sock" http://shoal/v1.99/containers/json
    expect_match 'client version 1.99 is too new. Maximum supported API version is 1.49'
    run_command curl -s --unix-socket "$WORK/1/run/shoal.sock" http://shoal/v1.9/info
    expect_match 'client version 1.9 is too old. Minimum supported API version is 1.24'
}

# --- Filters, prune, rm

name_filters() {
    expect_exit 0 docker create --name web web:1 busybox true
    expect_exit 0 docker create --name webber web:1 busybox true
    [ "$(docker ps -a -f name=^web$ --format '{{.Names}}')" = web ]
    [ "$(docker ps -a -f name=^/web$ --format '{{.Names}}')" = web ]
    [ "$(docker ps -aq -f name=^web | wc -l)" = 2 ]
    [ "$(docker ps -aq -f since=web | wc -l)" = 1 ]
    expect_absent . docker ps -aq -f network=host
    expect_exit 0 docker ps -aq -f volume=x -f publish=80 -f expose=80 -f exited=0 -f before=webber -f is-task=false
    expect_exit 0 docker rm web webber
}
prune_filters() {
    expect_exit 0 docker image prune -af --filter until=24h
    expect_exit 0 docker image inspect web:1
    expect_exit 0 docker container prune -f --filter until=24h --filter 'label!=keep'
    expect_exit 0 docker system prune -f --filter until=24h
}
prune_counts_bytes() {
    expect_exit 0 docker run --name writer web:1 sh -c 'head -c 300000 /dev/urandom >/x'
    expect_exit 0 docker container prune -f
    expect_match 'reclaimed space: [0-9.]+kB'
}
prune_names_images() {
    local id
    id=$(docker import -c 'LABEL old=1' "$WORK/image.tar")
    expect_exit 0 docker image prune -f --filter label=old
    expect_match "deleted: $id"
}
prune_keeps_volumes_with_options() {
    expect_exit 0 docker volume create -o type=tmpfs -o device=tmpfs special
    expect_exit 0 api 1 POST /volumes/prune
    expect_exit 0 docker volume rm special
}
old_volume_prune() { # clients before API 1.42 mean all unused volumes
    expect_exit 0 docker volume create named
    run_command api 1 POST /volumes/prune
    expect_json '.VolumesDeleted == ["named"]'
}
anonymous_volumes() {
    expect_exit 0 docker run --name anon -v /data web:1 busybox true
    [ "$(docker volume ls -q | wc -l)" = 1 ]
    expect_exit 0 docker rm -v anon
    expect_absent . docker volume ls -q
}
absent_volume() { expect_exit 0 docker volume rm -f absent; }
kill_and_remove() {
    for _ in 1 2 3 4 5; do
        expect_exit 0 docker run -d --name victim web:1 sleep 1d
        [ "$(status_of POST /containers/victim/kill)" = 204 ]
        [ "$(status_of DELETE /containers/victim)" = 204 ]
    done
}

# --- exec

exec_framing() { # the stream has frames unless the start says that there is a terminal
    local id
    expect_exit 0 docker run -d --name shell web:1 sleep 1d
    id=$(api 1 POST /containers/shell/exec '{"Tty":true,"AttachStdout":true,"Cmd":["echo","hello"]}' 2>/dev/null | jq -r .Id)
    run_command api 1 POST "/exec/$id/start" '{"Detach":false,"Tty":false}'
    [ "$(api 1 GET "/exec/$id/json" 2>/dev/null | jq .ExitCode)" = 0 ]
    expect_match 'hello'
    id=$(api 1 POST /containers/shell/exec '{"Tty":true,"AttachStdout":true,"Cmd":["echo","hello"]}' 2>/dev/null | jq -r .Id)
    api 1 POST "/exec/$id/start" '{"Detach":false,"Tty":false}' 2>/dev/null | head -c 1 | od -An -tu1 | grep -qw 1
    expect_exit 0 docker rm -f shell
}

exec_options() {
    local id
    expect_exit 0 docker run -d --name sized web:1 sleep 1d
    id=$(api 1 POST /containers/sized/exec '{"Tty":true,"AttachStdout":true,"ConsoleSize":[31,97],
        "Cmd":["sh","-c","until busybox stty size | busybox grep 97; do sleep 0.1; done"]}' 2>/dev/null | jq -r .Id)
    expect_exit 0 api 1 POST "/exec/$id/start" '{"Tty":true}'
    expect_match '31 97'
    expect_error 'Privileged' docker exec --privileged sized echo
    expect_exit 0 docker kill sized
    expect_exit 0 docker start sized
    expect_exit 0 docker stop -t 0 sized
    expect_exit 0 actions -f container=sized
    expect_match 'kill,.*start,.*stop'
    expect_exit 0 docker rm sized
}
exec_pid() {
    local id
    expect_exit 0 docker run -d --name parent web:1 sleep 1d
    id=$(api 1 POST /containers/parent/exec '{"Cmd":["sleep","4321"]}' 2>/dev/null | jq -r .Id)
    run_command api 1 POST "/exec/$id/start" '{"Detach":true}'
    is_the_command() { grep -qa 4321 "/proc/$(api 1 GET "/exec/$id/json" | jq .Pid)/cmdline"; }
    within 20 is_the_command || fail "its Pid is not that of the command"
    expect_exit 0 docker rm -f parent
}
hanging_health_check() {
    expect_exit 0 docker run -d --init --name hangs --health-cmd 'sleep 777; true' --health-interval 100ms \
        --health-timeout 500ms --health-retries 4 web:1 sleep 1d
    unhealthy() { [ "$(shown hangs .State.Health.Status)" = '"unhealthy"' ]; }
    within 30 unhealthy || fail "it is not unhealthy"
    expect_exit 0 docker exec hangs busybox ps
    [ "$(grep -c 'sleep 777$' <<<"$OUT")" -le 1 ] || fail "children of earlier checks are left"
    expect_exit 0 docker rm -f hangs
}

# --- A cluster

networks() {
    expect_error 'overlay' docker network create --driver macvlan x
    expect_exit 0 docker service create --name onhost --network host web:1 sleep 1d
    expect_exit 0 docker service rm onhost
}
cause_first() { # the client cuts an error after 30 characters
    expect_exit 0 docker service create -d --name bad --restart-condition none web:1 nosuch
    failed() { docker service ps bad --format '{{.Error}}' | grep -q .; }
    within 20 failed || fail "no error"
    docker service ps bad --format '{{.Error}}' | head -n 1 | grep -qE '^"?(exec|starting container failed|nosuch|executable)' ||
        fail "it begins with $(docker service ps bad --format '{{.Error}}')"
    expect_exit 0 docker service rm bad
}
progress_names_the_cause() {
    "$SHOAL" --socket "$WORK/1/run/shoal.sock" service create --name typo --replicas 5 registry.invalid/typo:1 \
        >"$WORK/progress" 2>&1 &
    within 60 grep -q '^  typo.[1-5] (and [1-4] more): .*registry.invalid' "$WORK/progress" || fail "it printed $(cat "$WORK/progress")"
    grep -q 'warning: .*registry.invalid' "$WORK/progress" || fail "no warning in $(cat "$WORK/progress")"
    kill $! 2>/dev/null || true # it ends by itself after three failures
    expect_exit 0 docker service rm typo
}
store_is_not_inherited() {
    local conmon
    expect_exit 0 docker run -d --name heir web:1 sleep 1d
    conmon=$(ps -o ppid= -p "$(shown heir .State.Pid)" | tr -d ' ')
    expect_absent . find "/proc/$conmon/fd" -lname '*.mdb'
    expect_exit 0 docker rm -f heir
}
many_names() {
    local i names=()
    for i in $(seq 70); do names+=("v$i") && shoal 1 volume create "v$i"; done
    expect_exit 0 shoal 1 volume rm "${names[@]}"
    expect_absent . docker volume ls -qf 'name=^v[0-9]'
}
pool_of_addresses() {
    [ "$(docker info -f '{{json .Swarm.Cluster.DefaultAddrPool}}')" = '["10.0.0.0/8"]' ]
}
privileges() { # the user asked for more protection: it works or is refused
    local spec='{"Name":"safe","TaskTemplate":{"ContainerSpec":{"Image":"web:1","Privileges":{"SELinuxContext":{"Type":"t"}}}}}'
    expect_exit 0 api 1 POST /services/create "$spec"
    expect_json '.message | test("SELinux")'
}
login_asks_the_registry() { expect_error "Couldn't connect" docker login -u a -p b localhost:9; }
dropped_members() { # taken without effect before
    expect_exit 0 docker network create -d overlay --subnet 10.77.0.0/16 --aux-address a=10.77.0.9 shared
    expect_exit 0 docker network inspect shared
    expect_json '.[0].IPAM.Config[0].AuxiliaryAddresses.a == "10.77.0.9"'
    expect_exit 0 docker network rm shared
}
large_configs() { # encoded as the client reads: those that are removed meanwhile are missing
    local name
    head -c 1000000 /dev/urandom >"$WORK/large"
    for name in large{1..6}; do expect_exit 0 docker config create "$name" "$WORK/large"; done
    list() { curl -s --unix-socket "$WORK/1/run/shoal.sock" http://shoal/configs; }
    list | jq -r '.[5].Spec.Data' | base64 -d | cmp - "$WORK/large"
    list | { dd bs=1 count=1 && docker config rm large{1..6} >&2 && cat; } | holds 'length < 6'
}
refused_in_services() {
    expect_error 'Protocol.*tcp.*udp' docker service create -d -p 80:80/sctp web:1
    expect_error 'driver' docker service create -d --mount src=d,dst=/d,volume-driver=rclone web:1
    expect_error 'Type.*bind' docker service create -d --mount type=image,src=web:1,dst=/d web:1
}
templates_in_volume_options() {
    mkdir "$WORK/named"
    expect_exit 0 timeout 60 docker service create --name named --mode replicated-job \
        --mount "src=named,dst=/v,volume-opt=type=none,volume-opt=o=bind,volume-opt=device=$WORK/{{.Service.Name}}" \
        web:1 mkdir /v/made
    [ -d "$WORK/named/made" ]
    expect_exit 0 docker service rm named
}
networks_of_old_clients() {
    expect_exit 0 docker network create -d overlay old
    [ "$(status_of POST /services/create '{"Name":"old","Networks":[{"Target":"old"}],
        "Mode":{"Replicated":{"Replicas":0}},"TaskTemplate":{"ContainerSpec":{"Image":"web:1"}}}')" = 201 ]
    expect_exit 0 docker service inspect old
    expect_json ".[0].Spec.TaskTemplate.Networks[0].Target == $(docker network inspect -f '{{json .ID}}' old)"
    expect_exit 0 docker service rm old
}
options_of_init() { # last: it replaces the cluster
    expect_exit 0 docker swarm leave -f
    host 1 ip addr add 10.99.0.51/32 dev lo
    expect_exit 0 docker swarm init --advertise-addr eth0:2400 --listen-addr "$(address 1):2400" \
        --data-path-addr 10.99.0.51 --data-path-port 4242
    expect_match "$(address 1):2400"
    expect_exit 0 host 1 ss -Hltn
    expect_match "$(address 1):2400 "
    has_data_port() { host 1 ss -Hlun | grep -q ':4242 '; }
    within 20 has_data_port || fail "nothing listens at the data port"
    expect_exit 0 docker config create kept "$WORK/word"
    expect_exit 0 docker swarm init --force-new-cluster --advertise-addr eth0:2400 --listen-addr "$(address 1):2400"
    within 20 docker config inspect kept || fail "the new cluster lacks the config"
}
both_tokens() {
    local before version
    before=$(api 1 GET /swarm 2>/dev/null)
    version=$(jq .Version.Index <<<"$before")
    [ "$(status_of POST "/swarm/update?version=$version&rotateWorkerToken=true&rotateManagerToken=true" "$(jq .Spec <<<"$before")")" = 200 ] ||
        fail "two rotations at once are refused"
    api 1 GET /swarm 2>/dev/null | holds --argjson old "$before" \
        '.JoinTokens.Worker != $old.JoinTokens.Worker and .JoinTokens.Manager != $old.JoinTokens.Manager' >/dev/null
}
long_names() {
    local name kind
    name=$(printf 'n%.0s' $(seq 64))
    for kind in config secret; do
        expect_exit 0 docker "$kind" create "$name" "$WORK/word"
        expect_error 'Name.*64' docker "$kind" create "${name}n" "$WORK/word"
    done
    expect_exit 0 timeout 60 docker service create --name long --mode replicated-job --config "$name" --secret "$name" \
        web:1 cat "/$name" "/run/secrets/$name"
    expect_exit 0 docker service rm long
}

row "docker run: a program that is missing ends with 127" missing_program
row "docker run: a file that is no program ends with 126" not_a_program
row "docker run: one error, once, without the container's id" one_error
row 'docker run --entrypoint ""' empty_entrypoint
row "docker run -v a:/b:cached" option_of_macs
row "docker run: options work or are refused" options_work
row "docker run --mount type=tmpfs,tmpfs-size=" size_of_tmpfs
row "run --mount volume-subpath=" subpath_of_a_volume
row "docker load of what is no archive" bad_archive
row "docker run of an image that nobody has" missing_image
row "docker inspect tells what was asked for" inspect_tells
row "docker info outside a cluster" info_without_cluster
row "docker logs of a container without logs exits 1" logs_of_none
row "docker events: members that clients before 25 read" events_of_old_clients
row "docker history of an imported image" history_of_an_import
row "sizes of layers and manifests" sizes_of_images
row "docker logs --details" details_of_logs
row "docker events of volumes" events_of_volumes
row "docker events of volumes that containers create" events_of_implicit_volumes
row "docker events of networks" events_of_networks
row "docker events: oom" event_of_memory
row "docker events of the daemon" events_of_the_daemon
row "docker events of commands, and filters by prefix and image" events_of_commands
row "clients that are too new or too old" other_versions
row "docker ps: a generated name and the image's command" ps_without_arguments
row "docker ps: filters" name_filters
row "docker prune: filters" prune_filters
row "docker container prune counts bytes" prune_counts_bytes
row "docker image prune names what it deleted" prune_names_images
row "docker volume prune keeps volumes with options" prune_keeps_volumes_with_options
row "volume prune of clients before API 1.42" old_volume_prune
row "docker rm -v removes anonymous volumes" anonymous_volumes
row "docker volume rm -f of an absent volume" absent_volume
row "a killed container can be removed at once" kill_and_remove
row "exec: the start decides about frames" exec_framing
row "exec: ConsoleSize and Privileged; events of kill and stop" exec_options
row "exec: inspect has the pid" exec_pid
row "a health check that times out leaves no children" hanging_health_check
row "docker inspect finds secrets and names what is missing" inspect_finds_all_kinds
row "docker service create --network host" networks
row "docker service ps: an error begins with its cause" cause_first
row "shoal service create names what it waits for" progress_names_the_cause
row "containers do not inherit the store's file" store_is_not_inherited
row "shoal takes more than 64 names" many_names
row "docker info: the default address pool" pool_of_addresses
row "a service's SELinux context is not dropped" privileges
row "docker login asks the registry" login_asks_the_registry
row "docker network create: what has no effect is refused" dropped_members
row "docker config ls does not encode all configs at once" large_configs
row "names of secrets and configs have up to 64 characters" long_names
row "services: SCTP, volume drivers and mounts of images are refused" refused_in_services
row "services: templates in options of volumes" templates_in_volume_options
row "services: Spec.Networks of old clients" networks_of_old_clients
row "both join tokens are rotated by one request" both_tokens
row "docker swarm init: addresses, ports, --force-new-cluster" options_of_init

[ ${#FAILED[@]} = 0 ] || fail "${#FAILED[@]} of them"
say "as everybody knows it"
