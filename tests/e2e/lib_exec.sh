# shellcheck shell=bash
# For the scripts about commands in tasks: hosts with a task of the service `web` on each. The one on
# the last host is $task, in the slot $slot. Source it after lib_cluster.sh.

exec_up() { # HOSTS MANAGERS
    need jq script
    cluster_up "$1"
    cluster_join "$2"
    make_small_image
    shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
    shoal 1 service create -d --name web --replicas "$1" --stop-grace-period 0s web:1 sleep 1d >/dev/null
    expect_running 1 web "$1"
    task=$(rows 1 web | grep -w "h$1" | cut -d ' ' -f 1)
    slot=$(shoal 1 service ps web --format json | jq -r "select(.ID == \"$task\") | .NAME")
    say "task $task, $slot, runs on h$1"
}

execute() { shoal 1 exec "$@"; } # OPTION.. TASK COMMAND..
# The same as one process without a shell around it, for the background: to be timed or killed.
execute_alone() { exec "$SHOAL" --socket "$WORK/1/run/shoal.sock" exec "$@"; }
