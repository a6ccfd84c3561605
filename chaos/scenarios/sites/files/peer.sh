# shellcheck shell=sh
# Runs in the tasks of the service "peer", of which each node has one.
#   serve      is the task: a web server with one answer that takes many full packets
#   ask COUNT  finds COUNT tasks by name, and fetches that answer from each other one on 64 connections at once
set -u
FLOWS=64 BYTES=30000

say() { echo "$(hostname) $*" | tee /proc/1/fd/1; } # in the task's log too
fail() { say "$*"; exit 1; }

serve() {
    head -c $BYTES /dev/zero >/www/large
    exec httpd -f -p 80 -h /www
}

answers_of() { # ADDRESS
    for _ in $(seq $FLOWS); do
        timeout 60 wget -q -O - "http://$1/large" | wc -c &
    done | grep -cx $BYTES
}

ask() {
    tasks=$(nslookup -type=a tasks.peer. | sed -n '/^Name:/,$s/^Address: //p')
    [ "$(echo "$tasks" | wc -w)" = "$1" ] || fail "finds not $1 tasks but: $(echo "$tasks" | xargs)"
    for task in $tasks; do
        ! ip address | grep -qF " $task/" || continue
        answers=$(answers_of "$task")
        [ "$answers" = $FLOWS ] || fail "gets $answers of $FLOWS answers from $task"
    done
    say "reaches all"
}

"$@"
