#!/usr/bin/env bash
# A cluster of released nodes is upgraded host by host, the leader last, while its services run: no request
# fails and no container is touched, and between the steps nodes of both versions do all kinds of work for
# each other.
# shellcheck disable=SC2016 # the shells inside expand
set -eu
cd "$(dirname "$0")"
. ./lib_cluster.sh
. ./lib_released.sh

need jq git cmake
need_released

export SHOAL=$RELEASED
cluster_up 4
cluster_join 3
make_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
shoal 1 network create back >/dev/null
echo kept | shoal 1 secret create word - >/dev/null
shoal 1 service create -d --name web --mode global --network back --secret word -p 8080:80 \
    --stop-grace-period 1s web:1 sh -c "$(web_server web)" >/dev/null
expect_running 1 web 4
for i in 1 2 3 4; do within 20 ask "$i" || fail "host $i does not answer"; done
for i in 1 2 3 4; do LOAD_PAUSE=0.1 load_start "host$i" ask "$i"; done

lead=$(leader 1)
order="4 $(for i in 1 2 3; do [ "$i" = "$lead" ] || printf '%s ' "$i"; done)$lead"
before=$(for i in 1 2 3 4; do containers "$i"; done)

# Each manager, of whichever version, takes a change that all nodes carry out, and reaches tasks of all.
works_together() { # STEP
    local i id
    for i in 1 2 3; do
        shoal "$i" service create -d --name "step$1-$i" --mode global --network back --secret word \
            --stop-grace-period 0s web:1 sh -c 'cat /run/secrets/word; exec sleep 1d' >/dev/null ||
            fail "step $1: host $i takes no service"
        expect_running "$i" "step$1-$i" 4
        for id in $(rows "$i" "step$1-$i" | cut -d ' ' -f 1); do
            expect_exit 0 shoal "$i" exec "$id" sh -c 'wget -q -O - http://web/'
            expect_match '^web '
        done
        has_logs() { [ "$(shoal "$i" service logs "step$1-$i" 2>/dev/null | grep -c 'kept')" = 4 ]; }
        within 20 has_logs "$1" || fail "step $1: host $i does not have the logs of all tasks"
        shoal "$i" service rm "step$1-$i" >/dev/null
    done
}

step=0
for i in $order; do
    step=$((step + 1))
    export SHOAL=$RELEASED
    daemon_stop "$i"
    export SHOAL=$CURRENT
    daemon_start "$i"
    for other in 1 2 3; do expect_ready "$other" "$i"; done
    say "-- host $i is upgraded"
    if [ $step = 2 ]; then
        names_old_nodes() { [ "$(shoal "$i" doctor | grep -c 'runs an older version')" = 2 ]; }
        within 30 names_old_nodes || fail "doctor does not name the released nodes: $(shoal "$i" doctor)"
    fi
    works_together $step
done

lost=$(comm -23 <(sort <<<"$before") <(for i in 1 2 3 4; do containers "$i"; done | sort))
[ -z "$lost" ] || fail "containers were replaced: $lost"
for i in 1 2 3 4; do
    read -r good bad <<<"$(load_stop "host$i")"
    say "host $i: $good requests answered, $bad failed"
    [ "$good" -gt 20 ] || fail "too few requests to host $i to judge by"
    [ "$bad" = 0 ] || fail "requests to host $i failed"
done
say "upgraded host by host"
