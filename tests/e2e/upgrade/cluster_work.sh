#!/usr/bin/env bash
# shellcheck disable=SC2016 # the shells inside expand
# The managers of the last release are upgraded and go back. Then the cluster upgrades itself, and shuts that release out.
# In use all the while are services, a volume with a standby copy, a network rule, grants, a floating address, a receiver,
# and a mirrored volume with snapshots under writes. No request fails, and no container is touched.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_machines.sh
. ../lib_maintenance.sh
. ../lib_upgrade.sh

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
        expect_exit 0 shoal "$i" service rm "step$1-$i"
    done
}

all_containers() { local i; for i in 1 2 3 4; do containers "$i"; done | sort; }

# A web server on each of the four hosts, which a client keeps asking, and the database on the worker.
start_work() {
    local i
    shoal 1 network create back >/dev/null
    echo kept | shoal 1 secret create word - >/dev/null
    shoal 1 service create -d --name web --mode global --network back --secret word -p 8080:80 \
        --stop-grace-period 1s web:1 sh -c "$(web_server web)" >/dev/null
    expect_running 1 web 4
    start_db 4
    for i in 1 2 3 4; do within 20 ask "$i" || fail "host $i does not answer"; done
    for i in 1 2 3 4; do LOAD_PAUSE=0.1 load_start "host$i" ask_cheaply "$i"; done
    CONTAINERS=$(all_containers)
    [ "$(wc -l <<<"$CONTAINERS")" -ge 5 ] || fail "the containers cannot be listed: $CONTAINERS"
}

expect_all_answered() { # LOAD
    local good bad
    read -r good bad <<<"$(load_stop "$1")"
    say "$1: $good requests answered, $bad failed"
    [ "$good" -gt 20 ] || fail "too few requests of the load $1 to judge by"
    [ "$bad" = 0 ] || fail "requests of the load $1 failed"
}

explain_loss() { # TASK: the ends of the logs, which `fail` shows, rarely reach back to the loss
    all_containers | grep "^$1 "
    shoal 1 service ps web
    shoal 1 service ps db
    grep -h "$1" "$WORK"/*/log | grep -v ' audit: \| exec: ' | tail -n 8
} 2>&1

expect_work_undisturbed() {
    local i lost
    lost=$(comm -23 - <(all_containers) <<<"$CONTAINERS")
    [ -z "$lost" ] || fail "containers were replaced: $lost"$'\n'"$(explain_loss "${lost%% *}")"
    for i in 1 2 3 4; do expect_all_answered "host$i"; done
}

copies() { ls -A "$WORK/1/state/runtime/volumes/.copies"; }
expect_all_kept() { # MANAGER
    expect_protected
    expect_prints "$standby" copies
    expect_address_receiver_and_grant "$1"
    [ -n "$LEDGER" ] || return 0
    expect_ledger_mirrored_on 2
    expect_ledger_whole
}

# The worker holds the ledger's volume, and host 2 has its mirror.
start_mirrored_ledger() {
    local i
    for i in 2 4; do mkdir "$WORK/$i/state/notes"; done
    start_ledger 4 /var/lib/shoal/notes
    allow_ledger_on 2
    expect_ledger_mirrored_on 2
    take_point 2 # only now, or the mirror would lack it
    CONTAINERS=$(sort -u - <(containers 4) <<<"$CONTAINERS")
}

# The upgraded daemon replaces the mirror's process. The holder's process keeps the released version while it has a mount.
mirror_process() { machine 2 pidof shoal-mirror; }
runs_new_mirror() { machine 2 cmp "/proc/$(mirror_process)/exe" - <"$SHOAL_BUILD/shoal-mirror"; }

# The move makes the mirror's copy the one that the task reads.
expect_mirror_whole() {
    expect_exit 0 shoal 1 service update -d --label-add shoal.mounts=/notes=cache ledger
    expect_success 'volume ledger is on h2' shoal 1 volume move ledger h2
    expect_within 60 test -s "$WORK/2/state/notes/rows"
    expect_ledger_whole
}

install_on() { # HOST VERSION
    local manager
    expect_exit 0 install_package "$1" "$2"
    for manager in 1 2 3; do expect_ready "$manager" "$1"; done
    expect_within 30 runs_version "$1" "$2"
    say "-- host $1 runs $2"
    expect_all_kept "$1"
    works_together "$((++step))"
}
managers_leader_last() { local lead; lead=$(leader 1) && seq 1 3 | grep -vx "$lead" && echo "$lead"; }

need rsync
last_release_up 4
start_work
protect
expect_success 'has a standby copy on h1' shoal 1 volume standby --every 1h rows h1
standby=$(copies) step=0
add_address_receiver_and_grant
LOAD_PAUSE=0.1 load_start floating ask_cheaply $FLOATING
if can_mirror; then start_mirrored_ledger; fi
expect_all_kept 1

say "-- while the worker runs the last release, the cluster's version stays, and the managers can go back"
for i in $(managers_leader_last); do install_on "$i" "$VERSION"; done
expect_success "cluster's version stays ${LAST%.*}, because node h4 has version $LAST" "$CURRENT" --socket "$WORK/1/run/shoal.sock" doctor
expect_prints "${LAST%.*}" cat "$WORK/1/state/format"
for i in $(managers_leader_last); do install_on "$i" "$LAST"; done

say "-- the released client and leader upgrade the cluster"
expect_success "^all nodes run $VERSION" shoal 1 upgrade "$(package_of "$VERSION")"
export SHOAL=$CURRENT
expect_upgraded
[ -z "$LEDGER" ] || expect_within 60 runs_new_mirror
expect_all_kept 1
works_together 0
expect_work_undisturbed
expect_all_answered floating
[ -z "$LEDGER" ] || expect_mirror_whole

say "-- a manager that goes back after that gets no log entry, and counts as down"
old=$(managers_leader_last | head -n 1) lead=$(leader 1)
expect_exit 0 install_package "$old" "$LAST"
expect_within 90 node_is "$lead" "$old" down
expect_error "node h$old has version $LAST, and counts as down" shoal "$lead" doctor
expect_exit 0 shoal "$lead" config create unseen - <<<text
expect_error 'leader|quorum' shoal "$old" config inspect unseen
expect_exit 0 install_package "$old" "$VERSION"
expect_ready "$lead" "$old"
expect_within 60 shoal "$old" config inspect unseen
say ok
