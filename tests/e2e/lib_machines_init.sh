#!/bin/bash
# The first process, systemctl and systemd-run of a machine of lib_machines.sh: what Shoal needs of systemd.
#
# Units are children of the first process, each in a control group of its own. Of a unit's file it reads
# ExecStart, ExecStop, Type (simple, notify, oneshot), Restart=always and the services in Wants. When the main
# process has ended, the rest of the group is killed, as with KillMode=mixed. There is no watchdog.
#
#   systemctl start | stop | restart | try-restart [--no-block] | enable [--now] | disable | preset
#             is-active | is-enabled | show -p MainPID --value | daemon-reload | reset-failed | reboot
#   systemd-run [--unit=NAME] [--setenv=NAME=VALUE] [--wait] COMMAND..      other options are skipped
#
# A reboot stops the units in reverse order; then the machine has new processes, a new /run and a new boot id.
# `shoal daemon` gets a --cgroup-parent, because all machines share one tree of control groups.
set -u
UNITS=/run/units WANTS=/etc/systemd/system/multi-user.target.wants
read -r GROUP NAME </etc/machine-cgroup || exit

die() { echo "${0##*/}: $*" >&2; exit 1; }
file_of() {
    local dir
    for dir in /etc /run /usr/local/lib /usr/lib /lib; do
        [ ! -e "$dir/systemd/system/$1" ] || { echo "$dir/systemd/system/$1"; return; }
    done
    return 1
}
setting() { local file; file=$(file_of "$1") && sed -n "s/^$2=//p" "$file"; } # UNIT KEY
command_of() { setting "$1" "$2" | sed "s|shoal daemon|& --cgroup-parent $GROUP/$NAME|"; }
is_active() { [ -e "$UNITS/$1/active" ]; }
is_supervised() { [ -e "$UNITS/$1/supervised" ]; }

# --- The first process

note_ready() { # DIRECTORY: reads notifications, which need not end with a newline
    local said='' letter
    while read -r -N 1 letter; do
        said+=$letter
        [[ $said != *READY=1 ]] || : >"$1/active"
    done
}

run_once() { # UNIT
    local dir=$UNITS/$1 tree=/sys/fs/cgroup/systemd listener='' status=0
    [ -d $tree ] || tree=/sys/fs/cgroup
    local group=$tree$GROUP/units/$NAME/$1
    mkdir -p "$group"
    rm -f "$dir/notify"
    if [ "$(setting "$1" Type)" = notify ]; then
        socat -u "UNIX-RECV:$dir/notify" - > >(note_ready "$dir") &
        listener=$!
        until [ -S "$dir/notify" ]; do sleep 0.01; done
    else
        : >"$dir/active"
    fi
    (
        echo 0 >"$group/cgroup.procs"
        echo $BASHPID >"$dir/pid"
        [ ! -e "$dir/stopping" ] || exit 0
        exec env --default-signal ${listener:+"NOTIFY_SOCKET=$dir/notify"} setsid bash "$dir/command"
    ) || status=$?
    # shellcheck disable=SC2046 # a list of numbers
    kill -9 $listener $(cat "$group/cgroup.procs") 2>/dev/null
    wait 2>/dev/null
    rm -f "$dir/pid" "$dir/active"
    echo $status >"$dir/status"
}

supervise() { # UNIT
    run_once "$1"
    while [ "$(setting "$1" Restart)" = always ] && sleep 0.25 && [ ! -e "$UNITS/$1/stopping" ]; do run_once "$1"; done
    rm -f "$UNITS/$1/supervised"
}

boot() {
    local unit
    for unit in "$WANTS"/*.service; do [ ! -e "$unit" ] || start "${unit##*/}"; done
    [ "$NAME" = laptop ] || until ss -Hltn 'sport = :22' | grep -q .; do sleep 0.02; done
    : >$UNITS/booted
}

first_process() {
    local request unit
    hostname "$NAME"
    mkdir -p $UNITS /run/sshd /run/systemd/system /run/lock
    mkfifo $UNITS/requests
    : >$UNITS/order
    exec 3<>$UNITS/requests
    [ "$NAME" = laptop ] || env --default-signal /usr/sbin/sshd -D -E /var/log/sshd.log 3<&- &
    boot 3<&- &
    while read -r request <&3 && [ "$request" != reboot ]; do supervise "$request" 3<&- & done
    for unit in $(tac $UNITS/order); do stop "$unit"; done
}

# --- systemctl

launch() { # UNIT COMMAND
    mkdir -p "$UNITS/$1"
    rm -f "$UNITS/$1"/{stopping,status}
    echo "exec $2" >"$UNITS/$1/command"
    : >"$UNITS/$1/supervised"
    echo "$1" >$UNITS/requests
}

start() {
    local wanted
    file_of "$1" >/dev/null || die "Unit $1 not found."
    ! is_active "$1" || return 0
    grep -qxF "$1" $UNITS/order || echo "$1" >>$UNITS/order
    for wanted in $(setting "$1" Wants); do [[ $wanted != shoal* ]] || start "$wanted"; done
    if [ -z "$(setting "$1" ExecStart)" ]; then
        mkdir -p "$UNITS/$1"
        : >"$UNITS/$1/active"
        return
    fi
    if is_supervised "$1"; then rm -f "$UNITS/$1/status"; else launch "$1" "$(command_of "$1" ExecStart)"; fi
    [ -z "${NO_BLOCK:-}" ] || return 0
    if [ "$(setting "$1" Type)" = oneshot ]; then
        finish "$1"
    else
        until is_active "$1" || [ -s "$UNITS/$1/status" ]; do sleep 0.02; done
        is_active "$1"
    fi || die "Job for $1 failed because the control process exited with error code."
}

finish() { while is_supervised "$1"; do sleep 0.02; done; return "$(cat "$UNITS/$1/status")"; }

stop() {
    local signalled='' pid
    [ -d "$UNITS/$1" ] || return 0
    : >"$UNITS/$1/stopping"
    ! is_active "$1" || bash -c "$(command_of "$1" ExecStop)"
    while is_supervised "$1"; do
        pid=$(cat "$UNITS/$1/pid" 2>/dev/null)
        [ "$pid" = "$signalled" ] || kill "$pid" 2>/dev/null
        signalled=$pid
        sleep 0.02
    done
    rm -f "$UNITS/$1/active"
}

act() { # VERB UNIT
    case $1 in
    start | stop) "$1" "$2" ;;
    restart) stop "$2" && start "$2" ;;
    try-restart) ! is_active "$2" || act restart "$2" ;;
    enable | preset) mkdir -p $WANTS && ln -sf "$(file_of "$2")" "$WANTS/$2" && { [ -z "$NOW" ] || start "$2"; } ;;
    disable) rm -f "$WANTS/$2" && { [ -z "$NOW" ] || stop "$2"; } ;;
    is-enabled) if [ -L "$WANTS/$2" ]; then $SAY enabled; else $SAY disabled; return 1; fi ;;
    is-active) if is_active "$2"; then $SAY active; else $SAY inactive; return 3; fi ;;
    show) cat "$UNITS/$2/pid" 2>/dev/null || echo 0 ;;
    *) die "$1 is not imitated" ;;
    esac
}

systemctl() {
    local word words=()
    NOW='' SAY=echo
    for word; do
        case $word in
        --now) NOW=1 ;;
        --no-block) NO_BLOCK=1 ;;
        --quiet | -q) SAY=: ;;
        -* | MainPID) ;;
        *) words+=("$word") ;;
        esac
    done
    if [ "${words[0]}" = stop ]; then # all jobs are queued first: a unit that waits for its turn is not restarted
        for word in "${words[@]:1}"; do
            word=$UNITS/${word%.service}.service
            [ ! -d "$word" ] || : >"$word/stopping"
        done
    fi
    case ${words[0]} in
    daemon-reload | reset-failed) ;;
    reboot) echo reboot >$UNITS/requests ;;
    *) for word in "${words[@]:1}"; do act "${words[0]}" "${word%.service}.service" || return; done ;;
    esac
}

systemd_run() {
    local unit=run-$$ waits='' environment=()
    while [[ $1 == -* ]]; do
        case $1 in
        --unit=*) unit=${1#*=} ;;
        --unit | -u) unit=$2; shift ;;
        --setenv=*) environment+=("${1#*=}") ;;
        --property | -p | --description) shift ;;
        --wait) waits=1 ;;
        --) shift; break ;;
        esac
        shift
    done
    unit=${unit%.service}.service
    ! is_supervised "$unit" || die "Failed to start transient service unit: Unit $unit already exists."
    launch "$unit" "$(printf '%q ' env "${environment[@]}" "$@")"
    [ -z "$waits" ] || finish "$unit"
}

case ${0##*/} in
systemctl) systemctl "$@" ;;
systemd-run) systemd_run "$@" ;;
*) first_process ;;
esac
