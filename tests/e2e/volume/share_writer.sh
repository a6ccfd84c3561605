#!/usr/bin/env bash
# The only writer of a share gets a successor only when it cannot write any more, and is not stopped without need.
# All hosts see this machine's files, so a folder with the mark `share` is one.
# shellcheck disable=SC2016 # containers expand
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

cluster_up 5
make_small_image
cluster_join 3
for i in 4 5; do expect_exit 0 shoal $i image import "$WORK/image.tar" web:1; done
mkdir "$WORK/share"
LOG=$WORK/share/log

# The trap would write if a frozen task were allowed to stop by itself.
expect_exit 0 shoal 1 service create --name db --constraint node.role==worker --label shoal.mounts=/data=share \
    --mount "type=bind,source=$WORK/share,target=/data" --env 'ID={{.Task.ID}}' --update-monitor 100ms \
    --health-cmd 'echo' --health-interval 1s --health-timeout 5s --health-retries 2 \
    web:1 sh -c 'trap "echo \$ID >>/data/log; exit" TERM; while :; do echo $ID >>/data/log; sleep 0.2; done'

host_of_db() { rows 1 db | sed -n '1s/.* h//p'; }
has_lines() { [ "$(wc -l <"$LOG")" -ge "$1" ]; }
expect_writes() { expect_within 60 has_lines $(($(wc -l <"$LOG") + $1)); } # LINES
has_writers() { [ "$(uniq "$LOG" | wc -l)" = "$1" ]; }                      # COUNT: tasks that took turns count again
expect_writers() { within 90 has_writers "$1" || fail "not $1 writers, one after the other: $(uniq -c "$LOG")"; }
is_frozen() { compgen -G "$WORK/$1/run/runtime/containers/*/fenced" >/dev/null; }
is_leased() { pgrep -f "shoal-mirror guard $WORK/$1/" >/dev/null; }
has_no_guard() { ! is_leased "$1"; }
cable() { ip -n "$CLUSTER-sw" link set "p$1" "$2"; }

say "-- a daemon that is stopped leaves its task running, and the successor says why it waits"
old=$(host_of_db)
new=$((9 - old))
expect_within 30 is_leased "$old"
daemon_stop "$old"
expect_why db "previous task on h$old may still write to its share.* daemon .* started again.*shoal node rm h$old"
expect_error 'only the daemon of node .* has stopped.*--force' shoal 1 node rm "h$old"
expect_writes 5
expect_within 30 has_no_guard "$old"
daemon_start "$old"
expect_within 60 running_off 1 db 1 "$new"
expect_within 30 is_leased "$old"
expect_settled
expect_writers 1

say "-- without the managers, a task goes on for longer than its lease"
for i in 1 2 3; do cable $i down; done
expect_writes 100
say "-- a node that hears nobody freezes it, and it goes on if nobody has replaced it"
cable "$new" down
expect_within 30 is_frozen "$old"
expect_error 'frozen until this node reaches the managers' shoal "$old" container exec "$(shoal "$old" container ps -q)" echo
for i in "$new" 1 2 3; do cable "$i" up; done
expect_writes 25
expect_ready 1 1 2 3 4 5
expect_within 60 running_off 1 db 1 "$new"
expect_settled
expect_writers 1

say "-- the lease ends without the daemon, and the frozen task never writes again"
daemon_kill "$old"
expect_why db "previous task on h$old may still write to its share.* lease ends"
expect_writers 2
is_frozen "$old" || fail "the successor has started beside a task that is not frozen"
daemon_start "$old"
expect_within 30 runs_no_command "$old" /data/log
expect_within 30 has_no_guard "$old"
expect_writes 5
expect_writers 2

say "-- a machine that shuts down reports the end of its task, and leaves no guard"
expect_ready 1 "$old"
expect_within 60 running_off 1 db 1 "$old"
shut_down "$new"
expect_exit 0 has_no_guard "$new"
expect_within 15 has_writers 3 # sooner than a lease could end
say "no two tasks wrote to the share at once"
