# shellcheck shell=bash disable=SC2034
# For replays of what self-hosted platforms ask of Docker: docs/guides/tools.md. Source it, then: platform_up.
. "$(dirname "${BASH_SOURCE[0]}")/lib_local.sh"

SOCKET=$WORK/1/run/shoal.sock # on a real machine, /var/run/docker.sock leads to it
DATA=$WORK/data               # the platform's folder on the host
IMAGE=127.0.0.1:5000/stand-in:1

# $IMAGE takes the place of all images of a platform. It logs the file /www/index.html and serves it on port 80.
platform_up() { # HOSTS
    type -P docker >/dev/null || skip "docker is not installed"
    need jq docker-registry
    cluster_up "$1"
    echo "{version: 0.1, storage: {filesystem: {rootdirectory: $WORK/registry}}, http: {addr: '127.0.0.1:5000'}}" >"$WORK/registry.yml"
    host 1 docker-registry serve "$WORK/registry.yml" </dev/null >"$WORK/registry.log" 2>&1 &
    mkdir -p "$DATA" "$WORK/root/www"
    echo stand-in >"$WORK/root/www/index.html"
    echo 'trap "echo reloaded" HUP; httpd -h /www; cat /www/index.html; while :; do sleep 1d & wait; done' >"$WORK/root/main"
    ldd "$(type -P docker)" | grep -o '/[^ ]*' | xargs -r cp -L --parents -t "$WORK/root"
    make_image
    expect_exit 0 docker import -c 'STOPSIGNAL SIGKILL' -c 'CMD ["sh", "/main"]' "$WORK/image.tar" "$IMAGE"
    expect_within 30 host 1 curl -s http://127.0.0.1:5000/v2/
    expect_exit 0 docker push "$IMAGE"
}

# Options that give a container the client and its plugins, which the platforms have in their images.
client_mounts() { # PLUGIN..
    local name
    echo "--mount=type=bind,readonly,src=$(type -P docker),dst=/bin/docker"
    for name; do
        echo "--mount=type=bind,readonly,src=$(type -P "docker-$name"),dst=/bin/docker-$name"
        echo "--mount=type=bind,readonly,src=$WORK/docker/cli-plugins/docker-$name,dst=/usr/libexec/docker/cli-plugins/docker-$name"
    done
}

# --- The platform acts from the container $INSIDE, through the socket that is mounted there.

inside() { shoal "${ON:-1}" exec "$INSIDE" "$@"; }
is_only_container() { INSIDE=$(docker ps -q -f "label=com.docker.swarm.service.name=$1") && [[ $INSIDE =~ ^[0-9a-z]+$ ]]; }
enter() { expect_within 60 is_only_container "$1"; } # SERVICE

request() { # METHOD PATH [CURL-OPTION..]: of the version $API; the status goes to standard error
    inside curl -gsS -m 60 -w '%{stderr}%{http_code}' --unix-socket /var/run/docker.sock -X "$1" "http://localhost${API:-}$2" "${@:3}"
}
expect_status() { expect_exit 0 request "${@:2}"; expect_errors "$1"; }                             # STATUS METHOD PATH [CURL-OPTION..]
expect_get() { expect_status 200 GET "$1"; expect_json "$2"; }                                      # PATH CONDITION
expect_post() { expect_status "$1" POST "$2" -H 'Content-Type: application/json' -d "${@:3}"; }     # STATUS PATH BODY [CURL-OPTION..]
answer() { jq -cr "$@" <<<"$OUT"; }

# dockerode, the library of CapRover and Dokploy, sends all arguments of a call both as the query and as the body.
expect_post_twice() { # STATUS PATH ARGUMENTS [CURL-OPTION..]
    expect_post "$1" "$2?$(jq -r '[to_entries[] | @uri "\(.key)=\(.value | (arrays[] // .) | tostring)"] | join("&")' <<<"$3")" "${@:3}"
}
registry_auth() { echo "X-Registry-Auth: $(printf %s "$1" | basenc -w 0 --base64url)"; } # JSON

# CapRover and Portainer take a log apart by its frames, and count on one frame for each line.
log_lines() { request GET "$1" 2>/dev/null | LC_ALL=C sed -n 's/^[\x01\x02]\x00\x00\x00....//p'; } # PATH
STAMP='^[0-9-]{10}T[0-9:]{8}\.[0-9]{9}Z'
