#!/usr/bin/env bash
# Registries as companies run them: plain HTTP with a password, a private CA, a mirror, a rate limit.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq docker docker-registry skopeo openssl perl socat python3
export DOCKER_CONFIG=$WORK/docker-config
REGISTRY=$(address 100):5000 PRIVATE=$(address 100):5443 MIRROR=$(address 100):5001 BUSY=$(address 100):5002
d() { docker_on 1 "$@"; }
outside() { ip netns exec "$CLUSTER-client" "$@"; }
serve() { # NAME ADDRESS [MORE HTTP SETTINGS] [OTHER SETTINGS]
    mkdir -p "$WORK/$1"
    printf 'version: 0.1\nstorage:\n  filesystem:\n    rootdirectory: %s\nhttp:\n  addr: %s\n%b%b' \
        "$WORK/$1" "$2" "${3:-}" "${4:-}" >"$WORK/$1.yml"
    outside setsid docker-registry serve "$WORK/$1.yml" </dev/null >"$WORK/$1.out" 2>&1 &
    disown
    within 30 outside curl -sko /dev/null "http${3:+s}://$2/v2/" || fail "registry $1: $(tail -n 3 "$WORK/$1.out")"
}
push() { outside skopeo --insecure-policy copy -q --dest-tls-verify=false "$@"; }
has_image() { docker_on "$1" image inspect "$2" >/dev/null 2>&1; }

# shellcheck disable=SC2034 # lib_cluster.sh uses it
DAEMON_OPTIONS=(--registries "$WORK/registries.json")
cluster_up 2
make_image
cluster_join 1
d import "$WORK/image.tar" made:1 >/dev/null
d save -o "$WORK/made.tar" made:1
for i in 1 2; do docker_on "$i" image rm made:1 >/dev/null 2>&1 || true; done
ARCHIVE=docker-archive:$WORK/made.tar

mkdir -p "$WORK/certs.d/$PRIVATE"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj "/CN=registry" \
    -addext "subjectAltName=IP:$(address 100)" -keyout "$WORK/key" -out "$WORK/crt" 2>/dev/null
perl -e 'print "ann:", crypt("secret", "\$2y\$05\$" . "abcdefghijklmnopqrstuu"), "\n"' >"$WORK/htpasswd"
serve open "$MIRROR"
serve tls "$PRIVATE" "  tls:\n    certificate: $WORK/crt\n    key: $WORK/key\n"
serve login "$REGISTRY" "" "auth:\n  htpasswd:\n    realm: here\n    path: $WORK/htpasswd\n"
push "$ARCHIVE" "docker://$MIRROR/library/mirrored:1"
push "$ARCHIVE" "docker://$PRIVATE/team/web:1"
push --dest-creds ann:secret "$ARCHIVE" "docker://$REGISTRY/team/web:1"

say "-- without configuration: the way out is named"
expect_error "registry $PRIVATE: its certificate is not trusted; put its CA's certificate into /etc/docker/certs.d/$PRIVATE/ca.crt" \
    d pull "$PRIVATE/team/web:1"

say "-- a private CA; changes count without a restart"
cp "$WORK/crt" "$WORK/certs.d/$PRIVATE/ca.crt"
jq -n --arg c "$WORK/certs.d" --arg r "$REGISTRY" --arg b "$BUSY" --arg h "$(address 100)" --arg m "http://$MIRROR" \
    '{certificates: $c, "insecure-registries": [$r, $b, $h], "registry-mirrors": [$m]}' >"$WORK/registries.json"
expect_exit 0 d pull "$PRIVATE/team/web:1"
expect_match 'Status: Downloaded newer image'
expect_exit 0 d pull "$PRIVATE/team/web:1"
expect_match 'Status: Image is up to date'

say "-- TLS on loopback needs no configuration"
host 1 socat TCP-LISTEN:5000,bind=127.0.0.1,fork "TCP:$PRIVATE" </dev/null >/dev/null 2>&1 &
within 30 host 1 curl -sk https://127.0.0.1:5000/v2/ || fail "socat does not start"
expect_exit 0 d pull 127.0.0.1:5000/team/web:1

say "-- a mirror of Docker Hub"
expect_exit 0 d pull mirrored:1

say "-- a login is verified"
expect_error 'unauthorized|refuses the credentials' d login -u ann -p wrong "$REGISTRY"
expect_exit 0 d login -u ann -p secret "$REGISTRY"

say "-- a push needs the login, and sends a layer once"
expect_exit 0 d tag "$PRIVATE/team/web:1" "$REGISTRY/team/pushed:2"
expect_exit 0 d push "$REGISTRY/team/pushed:2"
expect_match '^2: digest: sha256:[0-9a-f]{64} size: [0-9]+$'
expect_success "$REGISTRY/team/pushed@$(grep -o 'sha256:[0-9a-f]*' <<<"$OUT")" d inspect -f '{{.RepoDigests}}' "$REGISTRY/team/pushed:2"
expect_exit 0 outside skopeo --insecure-policy inspect --tls-verify=false --creds ann:secret "docker://$REGISTRY/team/pushed:2"
expect_exit 0 d tag "$PRIVATE/team/web:1" "$REGISTRY/team/pushed:3"
expect_exit 0 d push "$REGISTRY/team/pushed:3"
expect_match 'Layer already exists'
expect_error 'registry .*: (wants a login|refuses the credentials)' env DOCKER_CONFIG="$WORK/nobody" \
    DOCKER_HOST="unix://$WORK/1/run/shoal.sock" docker push "$REGISTRY/team/pushed:3"
expect_exit 0 d tag "$PRIVATE/team/web:1" "$PRIVATE/team/pushed:1"
expect_exit 0 d push "$PRIVATE/team/pushed:1"
expect_exit 0 d tag "$PRIVATE/team/web:1" "$REGISTRY/team/brief:1"
expect_exit 0 d push "$REGISTRY/team/brief:1"
expect_exit 0 d rmi "$REGISTRY/team/brief:1"
expect_absent brief d image ls --digests

say "-- pushes: the right to push is asked for, a token is renewed; a long password; the default port spelled out; redirects"
outside setsid python3 registry.py "$(address 100)" 80 "$WORK/" </dev/null >"$WORK/strict.out" 2>&1 &
disown
within 30 outside curl -s --noproxy '*' "http://$(address 100)/v2/" || fail "registry.py: $(tail -n 3 "$WORK/strict.out")"
expect_exit 0 d login -u ann -p "$(perl -e 'print "x" x 4000')" "$(address 100)"
for name in scoped basic moved307 moved302; do
    expect_exit 0 d tag "$PRIVATE/team/web:1" "$(address 100)/$name:1"
    expect_exit 0 d push "$(address 100)/$name:1"
done

say "-- credentials go with the service to the nodes that run it, and nowhere else"
for i in 1 2; do docker_on "$i" image prune -af >/dev/null; done
expect_exit 0 d service create -q -d --with-registry-auth --name web --constraint node.hostname==h2 \
    --stop-grace-period 0s "$REGISTRY/team/web:1" sleep 1d
expect_running 1 web 1
expect_exit 0 has_image 2 "$REGISTRY/team/web:1@$(d service inspect web | jq -r '.[0].Spec.TaskTemplate.ContainerSpec.Image | split("@")[1]')"
expect_exit 0 d service inspect web
! grep -qiE 'secret|ann|auth' <<<"$OUT" || fail "the service shows its credentials: $OUT"
[ -d "$WORK/2/state/agent" ] || fail "the worker has stored nothing"
! grep -rlsa secret "$WORK/2/state/agent" | grep . || fail "the password is on the worker's disk" # files come and go

say "-- pruning spares the images of services, also on a worker, and those for a rollback"
for name in job:1 job:2 job:3 spare:1; do expect_exit 0 docker_on 2 import "$WORK/image.tar" "localhost:1/$name"; done
expect_exit 0 shoal 1 service create -d --name job --replicas 0 localhost:1/job:1
expect_exit 0 shoal 1 service update -d --image localhost:1/job:2 job
expect_exit 0 shoal 1 service update -d --image localhost:1/job:3 job
expect_exit 0 d pull localhost:1/job:2
for i in 1 2; do expect_exit 0 docker_on "$i" image prune -af; done
expect_exit 0 has_image 1 localhost:1/job:2
expect_exit 0 has_image 2 localhost:1/job:1
expect_exit 0 has_image 2 localhost:1/job:2
expect_exit 1 has_image 2 localhost:1/spare:1

say "-- an update without credentials keeps them"
push --dest-creds ann:secret "$ARCHIVE" "docker://$REGISTRY/team/other:1"
DOCKER_HOST="unix://$WORK/1/run/shoal.sock" expect_exit 0 timeout 60 docker service update -q --image "$REGISTRY/team/other:1" web
expect_running 1 web 1

say "-- shoal stack deploy sends those of docker login"
push --dest-creds ann:secret "$ARCHIVE" "docker://$REGISTRY/team/stack:1"
echo "services: {a: {image: '$REGISTRY/team/stack:1', command: sleep 1d, stop_signal: KILL}}" >"$WORK/stack.yml"
expect_exit 0 shoal 1 stack deploy --with-registry-auth --timeout 60s -c "$WORK/stack.yml" private
expect_exit 0 shoal 1 stack diff --with-registry-auth --exit-code -c "$WORK/stack.yml" private
expect_errors ""
expect_exit 0 shoal 1 stack rm private

say "-- shoal's commands ask credential helpers"
mkdir "$WORK/helped"
cat >"$WORK/helped/docker-credential-test" <<END
#!/bin/sh
echo a notice >&2
[ "\$1 \$(cat)" = "get $REGISTRY" ] || { echo credentials not found in native keychain; exit 1; }
echo '{"Username": "ann", "Secret": "secret"}'
END
chmod +x "$WORK/helped/docker-credential-test"
echo '{"credsStore": "test"}' >"$WORK/helped/config.json"
helped() { DOCKER_CONFIG=$WORK/helped PATH=$WORK/helped:$PATH shoal 1 "$@"; }
expect_exit 0 helped image pull "$REGISTRY/team/pushed:2"
jq -n --arg r "$REGISTRY" '{credsStore: "test", auths: {($r): {}}}' >"$WORK/helped/config.json"
echo "FROM $REGISTRY/team/pushed:3" >"$WORK/helped/Dockerfile"
expect_exit 0 helped image build --pull "$WORK/helped"
expect_exit 0 helped image pull "$PRIVATE/team/web:1"
! grep -q warning <<<"$OUT$ERR" || fail "a helper without that login is no fault: $ERR"
expect_exit 0 helped service create -d --replicas 0 --name helped --with-registry-auth "$REGISTRY/team/pushed:2"
expect_errors "a notice"
expect_exit 0 helped service create -d --replicas 0 --name later "$PRIVATE/team/web:1"
expect_exit 0 helped service update -d --with-registry-auth --image "$REGISTRY/team/pushed:3" later
expect_errors "a notice"
DOCKER_CONFIG=$WORK/helped expect_error 'docker-credential-test, which has the login .*check PATH' \
    shoal 1 service update -d --with-registry-auth later

say "-- without credentials: the reason is given"
expect_exit 0 d service create -q -d --name closed --no-resolve-image "$REGISTRY/team/closed:1" sleep 1d
expect_match 'wants a login'
expect_task_error closed 'pull access denied.*wants a login'

say "-- a rate limit, in the registry's own words"
cat >"$WORK/busy" <<'END'
#!/usr/bin/env bash
IFS= read -rn1 first
[ "$first" = G ] || exit 0 # not HTTP, but an attempt at TLS
while read -r line && [ "${#line}" -gt 1 ]; do :; done
printf 'HTTP/1.1 429 Too Many Requests\r\nRetry-After: 3600\r\nConnection: close\r\n\r\n'
echo '{"errors":[{"code":"TOOMANYREQUESTS","message":"You have reached your pull rate limit."}]}'
END
chmod +x "$WORK/busy"
outside busybox nc -ll -p "${BUSY#*:}" -e "$WORK/busy" </dev/null >/dev/null 2>&1 &
disown
expect_error 'too many requests: You have reached your pull rate limit\.' d pull "$BUSY/web:1"

say "-- in and outside a cluster, a pull or push that fails before its first layer has an error status"
status_of() { curl -s -o /dev/null -w '%{http_code}' --unix-socket "$WORK/$1/run/shoal.sock" -X POST "http://d/images/$2"; }
expect_exit 0 shoal 2 leave
for i in 1 2; do
    expect_prints 404 status_of $i "create?fromImage=$PRIVATE/team/web&tag=absent"
    expect_success '^[45]..$' status_of $i "create?fromImage=$REGISTRY/team/pushed&tag=absent"
    expect_prints 404 status_of $i "$REGISTRY/team/absent/push?tag=1"
    expect_prints 400 status_of $i "create?fromImage=$PRIVATE/NoName"
    expect_prints 404 status_of $i "create?fromImage=$PRIVATE/team/web@sha256:$(printf %064d 0)"
    expect_exit 0 docker_on $i import "$WORK/image.tar" unsent:1
    for registry in "$BUSY" "$(address 100):5003" "$REGISTRY"; do # a rate limit, no server, no login
        expect_success '^[45]..$' status_of $i "create?fromImage=$registry/team/other&tag=1"
        expect_exit 0 docker_on $i tag unsent:1 "$registry/team/unsent$i:1"
        expect_success '^[45]..$' status_of $i "$registry/team/unsent$i/push?tag=1"
    done
done
expect_success '^[45]..$' status_of 1 "$REGISTRY/team/pushed/push?tag=2"
say "ok"
