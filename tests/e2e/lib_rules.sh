# shellcheck shell=bash
# For the tests of docs/guides/network-rules.md: a manager and a worker, and the network "back" with IPv6.
. "$(dirname "${BASH_SOURCE[0]}")/lib_cluster.sh"

need jq

rules_up() { # [PROGRAM..]
    cluster_up 2
    make_image "$@"
    cluster_join 1
    expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
    expect_exit 0 shoal 1 network create --ipv6 --attachable back
}

# Web servers on ports 80 and 81, one that echoes on 82, and one that keeps talking on 83.
# shellcheck disable=SC2016 # for the task's shell
SERVERS='mkdir -p /www; hostname >/www/index.html; httpd -p 81 -h /www; busybox nc -ll -p 82 -e cat &
    busybox nc -ll -p 83 -e sh -c "while echo a; do sleep 0.1; done" &
    exec httpd -f -p 80 -h /www'

start() { # NAME HOST [OPTION..]
    expect_exit 0 shoal 1 service create -d --name "$1" --constraint "node.hostname==h$2" --stop-signal KILL \
        --update-monitor 100ms "${@:3}" web:1 sh -c "$SERVERS"
}

task_of() { # SERVICE FILTER: what jq makes of its task
    api 1 GET "/tasks?filters=%7B%22service%22%3A%5B%22$1%22%5D%7D" 2>/dev/null |
        jq -er "[.[] | select(.DesiredState == \"running\" and .Status.State == \"running\")][0] // empty | $2" | grep .
}
inside() { nsenter -t "$(task_of "$1" .Status.ContainerStatus.PID)" -n "${@:2}"; } # SERVICE COMMAND..: in its network
addresses_of() { inside "$1" ip -j addr show "$2" | jq -r '.[0].addr_info[] | select(.scope == "global").local'; }
vip_of() { # SERVICE NETWORK
    api 1 GET "/services/$1" 2>/dev/null | jq -er --arg id "$(api 1 GET "/networks/$2" 2>/dev/null | jq -r .Id)" \
        '.Endpoint.VirtualIPs[] | select(.NetworkID == $id).Addr | sub("/.*"; "")'
}

GET=(curl -sSf -g -m 20 --noproxy '*')
reaches() { inside "$1" "${GET[@]}" "http://$2/"; } # SERVICE ADDRESS:PORT
expect_open() { expect_exit 0 reaches "$@"; }
expect_refused() { expect_exit 7 reaches "$@"; } # at once: a timeout is 28
expect_listening() { expect_within 30 reaches "$1" 127.0.0.1:80; }
expect_finding() { expect_match_within 30 "$1" shoal 1 doctor; }
