# shellcheck shell=bash
# The cluster of a soak run, its clients, and the ways in which they are interrupted.

PATIENCE=300 # seconds; a sanitizer on a busy machine is slow
REGISTRY=$(address 1):5000
unset DOCKER_HOST DOCKER_CONTEXT DOCKER_TLS_VERIFY
export DOCKER_CONFIG=$WORK/docker

limited() { timeout --foreground "$PATIENCE" "$@"; }
s() { limited "$SHOAL" --socket "$WORK/$1/run/shoal.sock" "${@:2}"; } # HOST ARGUMENT..
d() { limited docker -H "unix://$WORK/$1/run/shoal.sock" "${@:2}"; }
outside() { limited nsenter --net="/run/netns/$CLUSTER-client" "$@"; }
over_tls() { DOCKER_CERT_PATH=$WORK/tls outside docker --tlsverify -H "tcp://$(address 1):2376" "$@"; }
ask_registry() { outside curl -sS --noproxy '*' --cacert "$WORK/tls/ca.pem" -u ann:secret "https://$REGISTRY/v2/$1" "${@:2}"; }

count() { echo "$1" >>"$WORK/counts"; }
ok() { expect_exit 0 "$@"; }
eventually() { # COMMAND..: as within, but it asks seldom
    local end=$((SECONDS + PATIENCE))
    until "$@" >/dev/null 2>&1; do
        [ "$SECONDS" -lt "$end" ] || return 1
        sleep 1
    done
}
soon() { eventually "$@" || fail "never true: $*"; }

end_client() { # PID: at once, or after it was stalled for a while
    local kind=killed
    if ((RANDOM % 2)); then kind=stalled && sleep 2; fi
    tree_kill "$1" || true
    wait "$1" 2>/dev/null || true
    count "clients_$kind"
}

cut_download() { # MOST COMMAND..: reads between one and so many bytes of its output, and no more
    local bytes=$(((RANDOM * 32768 + RANDOM) % $1 + 1)) pipe
    rm -f "$WORK/pipe" && mkfifo "$WORK/pipe"
    "${@:2}" >"$WORK/pipe" 2>"$WORK/errors" &
    exec {pipe}<"$WORK/pipe"
    [ "$(head -c "$bytes" <&"$pipe" | wc -c)" = "$bytes" ] || fail "'${*:2}' ended before $bytes bytes: $(cat "$WORK/errors")"
    end_client $!
    exec {pipe}<&-
}

cut_upload() { # FILE COMMAND..: gives it more of the file than a pipe holds, but not all
    local bytes=$(((RANDOM * 32768 + RANDOM) % ($(stat -c %s "$1") - 300000) + 200000)) pipe
    rm -f "$WORK/pipe" && mkfifo "$WORK/pipe"
    "${@:2}" <"$WORK/pipe" >"$WORK/errors" 2>&1 &
    exec {pipe}>"$WORK/pipe"
    head -c "$bytes" "$1" >&"$pipe" || fail "'${*:2}' did not take $bytes bytes: $(cat "$WORK/errors")"
    end_client $!
    exec {pipe}>&-
}

cut_early() { # COMMAND..: kills it wherever it is within its first 300 ms
    local delay=$((RANDOM % 30 + 100))
    "$@" >/dev/null 2>&1 &
    sleep "0.${delay:1}"
    tree_kill $! || true
    wait $! 2>/dev/null || true
    count clients_killed_early
}

make_certificates() { # one certificate serves the API, the registry and the client
    local new=(openssl req -config /dev/null -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc)
    mkdir -p "$WORK/tls" "$WORK/certs.d/$REGISTRY"
    ok "${new[@]}" -subj /CN=ca -keyout "$WORK/ca.key" -out "$WORK/tls/ca.pem" -addext basicConstraints=critical,CA:true
    ok "${new[@]}" -subj /CN=soak -keyout "$WORK/tls/key.pem" -out "$WORK/tls/cert.pem" -CA "$WORK/tls/ca.pem" \
        -CAkey "$WORK/ca.key" -addext extendedKeyUsage=serverAuth,clientAuth -addext "subjectAltName=IP:$(address 1)"
    cp "$WORK/tls/ca.pem" "$WORK/certs.d/$REGISTRY/ca.crt"
}

make_files() {
    local applet
    mkdir -p "$WORK"/root/{bin,tmp} "$WORK/backups" "$WORK/files"
    cp "$(command -v busybox)" "$WORK/root/bin/"
    for applet in sh sleep echo httpd wget cat mkdir seq head yes hostname; do ln -s busybox "$WORK/root/bin/$applet"; done
    tar -C "$WORK/root" -cf "$WORK/image.tar" .
    head -c 2000000 /dev/urandom >"$WORK/files/data"
    tar -C "$WORK/files" -cf "$WORK/data.tar" data
    echo "ann:$(openssl passwd -6 secret)" >"$WORK/htpasswd"
    jq -n --arg w "$WORK" '{certificates: "\($w)/certs.d"}' >"$WORK/registries.2"
    jq --arg w "$WORK" '.serve = {listen: "0.0.0.0:5000", htpasswd: "\($w)/htpasswd",
        certificate: "\($w)/tls/cert.pem", key: "\($w)/tls/key.pem"}' "$WORK/registries.2" >"$WORK/registries.1"
}

set_up() {
    local i
    make_certificates
    make_files
    cluster_up 0
    HOSTS=2
    echo "$GUARD $CLUSTER $HOSTS" >"$WORK/owner"
    for i in 1 2; do wire "$i" "$(address "$i")"; done
    daemon_start 1 --registries "$WORK/registries.1" --disk-min-free 0 --tls-listen 0.0.0.0:2376 --tls-dir "$WORK/tls" \
        --backup-dir "$WORK/backups" --backup-interval 1m --backup-keep 2
    daemon_start 2 --registries "$WORK/registries.2" --disk-min-free 0
    cluster_join 1
    ok s 1 update --down-after 10m
    for i in 1 2; do ok s "$i" image import "$WORK/image.tar" "$IMAGE"; done
    ok d 2 login -u ann -p secret "$REGISTRY"
}

remove_all() { # what a failed use has left
    local kind i name
    for kind in service secret config; do
        for name in $(d 1 "$kind" ls -q); do d 1 "$kind" rm "$name" || true; done
    done
    for i in 1 2; do
        for name in $(d "$i" ps -aq); do d "$i" rm -fv "$name" || true; done
        d "$i" network prune -f || true
    done
} >/dev/null 2>&1
