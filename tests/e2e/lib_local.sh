# shellcheck shell=bash
# Standalone containers with networks, through the stock client. Source it, then: local_up.
. "$(dirname "${BASH_SOURCE[0]}")/lib_cluster.sh"
. "$(dirname "${BASH_SOURCE[0]}")/lib_docker.sh"

local_up() { # HOSTS [PROGRAM..]: the programs are also in the image
    local i
    type -P docker >/dev/null || skip "docker is not installed"
    need jq "${@:2}"
    cluster_up "$1"
    make_image "${@:2}"
    for i in $(seq 1 "$1"); do shoal "$i" image import "$WORK/image.tar" web:1 >/dev/null; done
}

# A web server that answers with its name. Unknown names fail at once: its name server is a closed port.
serve() { # NAME [OPTION..]
    expect_exit 0 docker run -d --stop-timeout 0 --dns 127.0.0.1 --name "$@" web:1 sh -c "$(web_server "$1")"
    expect_within 30 reaches "$1" 127.0.0.1 "$1"
}
reaches() { docker exec "$1" curl -gsf -m 5 "http://$2/" | grep -q "^$3 "; } # FROM ADDRESS NAME
host_reaches() { host "$1" curl -gsf -m 5 "http://$2/" | grep -q "^$3 "; }    # HOST ADDRESS NAME
unknown() { fails_with "can't find|no servers could be reached" docker exec "$1" nslookup -type=a "$2"; } # FROM NAME
blocked() { expect_error '\((7|28)\)' "${@:2}" curl -gsS -m 0.5 "http://$1/"; } # ADDRESS COMMAND..

address_of() { docker inspect "$1" | jq -r ".[0].NetworkSettings.Networks[\"$2\"].${3:-IPAddress}"; }
sandboxes() { [ "$(find "$WORK/${ON:-1}/run/netns" -mindepth 1 ! -name 'net-*' | wc -l)" = "$1" ]; } # COUNT

starts_logged() { [ "$(grep -c 'ready: ' "$WORK/$1/log")" -gt "$2" ]; }
daemon_return() { # HOST: until it has found its containers
    local before
    before=$(grep -c 'ready: ' "$WORK/$1/log")
    daemon_start "$1"
    expect_within 30 starts_logged "$1" "$before"
}
