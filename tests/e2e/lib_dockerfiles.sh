# shellcheck shell=bash
# Hosts that build images, with Shoal or dockerd; source it after lib_cluster.sh.

TESTS=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
. "$TESTS/bench/cluster/lib_dockerd.sh"
export DOCKER_CONFIG=$WORK/docker
unset DOCKER_BUILDKIT DOCKER_CONTEXT BUILDX_BUILDER SOURCE_DATE_EPOCH SSH_AUTH_SOCK {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY

need_buildx() {
    . "$TESTS/clients/lib_clients.sh"
    need_plugin buildx
}

builders_up() { # shoal|dockerd..: a host for each. Its name server is a closed port of its own.
    local i
    sweep
    echo "$GUARD $CLUSTER $#" >"$WORK/owner"
    echo 'nameserver 127.0.0.1' >"$WORK/resolv.conf"
    switch_up
    for i in $(seq $#); do
        wire "$i" "$(address "$i")"
        if [ "${!i}" = dockerd ]; then dockerd_start "$i"; else host_start "$i"; fi
        on_machine "$i" mount --bind "$WORK/resolv.conf" /etc/resolv.conf
        [ "${!i}" = dockerd ] || daemon_start "$i"
        expect_within 60 curl -sf --unix-socket "$WORK/$i/run/shoal.sock" http://shoal/images/json
    done
}

compare_dockerfiles() { # classic|remaining|all
    local mode=$1 system=shoal
    need python3 git xz bzip2 zstd ssh-keygen
    if [ -n "${PEER:-}" ]; then
        need_peer
        mode=all system=dockerd
    elif [ -n "${REWRITE:-}" ]; then
        fail "results are recorded from Docker only: set PEER"
    fi
    [ "$mode" = classic ] || need_buildx
    builders_up "$system"
    host 1 python3 "$TESTS/e2e/image/dockerfiles.py" "$mode" "$WORK/1/run/shoal.sock" "$WORK/cases"
}
