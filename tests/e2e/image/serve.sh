#!/usr/bin/env bash
# The built-in registry: skopeo, buildah and the docker client push, all nodes run what was pushed.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq docker skopeo buildah openssl
REGISTRY=$(address 1):5000 CERTS=$WORK/certs.d/$(address 1):5000
restart_with() { # HOST CONFIGURATION PATTERN-OF-THE-LOG
    echo "$2" >"$WORK/$1/registries.json"
    daemon_stop "$1"
    daemon_start "$1" --registries "$WORK/$1/registries.json"
    expect_store "$1"
    within 30 grep -qE "$3" "$WORK/$1/log" || fail "the log does not have /$3/"
}
push() { outside skopeo --insecure-policy copy -q --dest-cert-dir "$CERTS" --dest-creds ann:secret "${@:2}" "oci:$LAYOUT" "docker://$REGISTRY/$1"; }
pull() { outside skopeo --insecure-policy copy -q --src-cert-dir "$CERTS" --src-creds ann:secret --all "docker://$REGISTRY/$1" "dir:$WORK/pulled"; }
laptop_buildah() { outside buildah --root "$WORK/buildah" --runroot "$WORK/buildah-run" --storage-driver vfs "$@"; }
http() { outside curl -si --cacert "$CERTS/ca.crt" -u ann:secret -X "$1" "https://$REGISTRY$2" "${@:3}" | tr -d '\r'; }
expect_version() { expect_tasks_print app 1 "$1" cat /version; }

cluster_up 2
shell=$(shell_layer)
version() { add_image "${2:-$ARCH}" "$shell" "$(file_layer version <<<"$1")"; } # TEXT [ARCHITECTURE]

say "-- off by default, then on loopback only; other addresses need a decision about passwords"
expect_exit 7 host 1 curl -s http://127.0.0.1:5000/v2/
restart_with 1 '{"serve": {}}' 'listening on http://127.0.0.1:5000'
expect_exit 7 outside curl -s "http://$REGISTRY/v2/"
expect_error 'addressed as localhost' host 1 curl -s --fail-with-body -H 'Host: page.example' http://127.0.0.1:5000/v2/
load_image 1 localhost:5000/local:1 "$(version local)"
expect_exit 0 d push localhost:5000/local:1
expect_exit 0 d image inspect local:1
expect_exit 0 host 1 skopeo --insecure-policy inspect --tls-verify=false docker://localhost:5000/local:1
restart_with 1 '{"serve": {"listen": "0.0.0.0:5000"}}' 'other hosts could replace images'
expect_exit 7 outside curl -s "http://$REGISTRY/v2/"

say "-- TLS and passwords"
mkdir -p "$CERTS"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=registry \
    -addext "subjectAltName=IP:$(address 1)" -keyout "$WORK/key" -out "$CERTS/ca.crt" 2>/dev/null
echo "ann:$(openssl passwd -6 secret)" >"$WORK/htpasswd"
restart_with 1 "$(jq -n --arg w "$WORK" --arg c "$CERTS/ca.crt" \
    '{serve: {listen: "0.0.0.0:5000", htpasswd: "\($w)/htpasswd", certificate: $c, key: "\($w)/key"}}')" 'listening on https'
restart_with 2 "{\"certificates\": \"$WORK/certs.d\"}" ready
expect_error 'refuses the credentials' docker_on 2 login -u ann -p wrong "$REGISTRY"
expect_error 'wants a login' docker_on 2 pull "$REGISTRY/local:1"
expect_exit 0 docker_on 2 login -u ann -p secret "$REGISTRY"

say "-- a host outside the cluster builds on an image of the registry, and pushes"
expect_exit 0 docker_on 2 build -t "$REGISTRY/team/app:1" - <<<"FROM $REGISTRY/local:1"$'\nRUN echo docker >/version'
expect_exit 0 docker_on 2 push "$REGISTRY/team/app:1"
expect_match 'Layer already exists'
expect_exit 0 docker_on 2 image prune -af
cluster_join 1
expect_exit 0 shoal 1 service create --name app --constraint node.hostname==h2 --stop-grace-period 0s \
    --update-monitor 1ms "$REGISTRY/team/app:1" sleep 1d
expect_version docker

say "-- buildah; the name without the host works too"
name_image x "$(version buildah)"
expect_exit 0 laptop_buildah push -q --format v2s2 --cert-dir "$CERTS" --creds ann:secret \
    "$(cd "$WORK" && laptop_buildah pull -q oci:layout)" "$REGISTRY/team/app:2"
expect_exit 0 shoal 1 service update --image team/app:2 app
expect_version buildah

say "-- skopeo, with two platforms; pruning keeps both"
name_image x "$(add_index "$(version other s390x)" "$(version skopeo)")"
expect_exit 0 push team/app:3 --all --digestfile "$WORK/digest"
expect_exit 0 d image prune -f
expect_exit 0 pull team/app:3
[ "sha256:$(sha256sum <"$WORK/pulled/manifest.json" | cut -c -64)" = "$(cat "$WORK/digest")" ] || fail "another index came back"
expect_exit 0 http GET '/v2/team/app/tags/list?n=1&last=1'
expect_match '"tags":\["2"\]'
expect_match '^Link: .*last=2'

say "-- an upload in pieces; pruning spares an unfinished push"
digest=sha256:$(printf abcdef | sha256sum | cut -c -64)
upload=$(http POST /v2/x/blobs/uploads/ | sed -n 's/^Location: //p')
expect_answer() { expect_exit 0 http "${@:2}" && expect_match "$1"; } # PATTERN METHOD PATH [OPTION..]
expect_answer '^Range: 0-2$' PATCH "$upload" -H 'Content-Range: 0-2' -d abc
expect_answer '^HTTP/1.1 416' PATCH "$upload" -H 'Content-Range: 0-2' -d abc
expect_answer '^HTTP/1.1 201' PUT "$upload?digest=$digest" -d def
expect_exit 0 d image prune -f
expect_answer '^cd$' GET "/v2/x/blobs/$digest" -r 2-3

say "-- bad input"
expect_answer BLOB_UPLOAD_UNKNOWN PATCH "$upload" -d abc
expect_answer 'digest mismatch' POST "/v2/x/blobs/uploads/?digest=$digest" -d other
expect_answer MANIFEST_UNKNOWN GET "/v2/x/manifests/$digest"
expect_answer MANIFEST_INVALID PUT /v2/never/manifests/1 -d '{'
expect_answer 'at most 4 MiB' PUT /v2/never/manifests/1 --data-binary @- < <(head -c 5M /dev/zero)
expect_answer MANIFEST_BLOB_UNKNOWN PUT /v2/never/manifests/1 -d "@$LAYOUT/blobs/sha256/$(digest_of "$(version absent)" | cut -c 8-)"
expect_answer 'docker image rm' DELETE /v2/team/app/manifests/1
name_image x "$(version other s390x)"
expect_error 'is for linux/s390x, this host is' push never:1
expect_answer NAME_UNKNOWN GET /v2/never/tags/list
http POST /v2/x/blobs/uploads/ -H 'Content-Length: 1000' -d cut -m 1 >/dev/null
within 30 nothing_arrives 1 || fail "an upload has left a file"
expect_version buildah

say "-- a full disk takes no upload"
daemon_stop 1
daemon_start 1 --registries "$WORK/1/registries.json" --disk-min-free 1000000g
is_full() { http POST "/v2/app/blobs/uploads/?digest=sha256:$(printf %064d 0)" -d x | grep -q disk-min-free; }
within 30 is_full || fail "the upload is taken"

say "-- wrong passwords lead to a pause"
for _ in {0..20}; do http GET /v2/ -u ann:wrong >"$WORK/answer"; done
grep -q 'too many wrong passwords' "$WORK/answer" || fail "no pause: $(cat "$WORK/answer")"
say "ok"
