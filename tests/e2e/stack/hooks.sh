#!/usr/bin/env bash
# Compose's `post_start` and `pre_stop`, in a service with a volume for each slot.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
DAEMON_OPTIONS+=(--allow-privileged)
cluster_up 1
make_small_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" localhost/web:1
cd "$WORK"
mkdir -m 777 out

cat >compose.yaml <<FILE
name: shop
services:
  db:
    image: localhost/web:1
    hostname: "db-{{.Task.Slot}}"
    command: sh -c 'trap "echo signal >>/out/\$\$HOSTNAME; exit" TERM; echo \$\$HOSTNAME >/data/index.html; httpd -h /data; sleep 1d & wait'
    environment: {SHARED: shared, OWN: main}
    volumes: ["data-{{.Task.Slot}}:/data", "$WORK/out:/out"]
    stop_grace_period: 1m
    deploy: {replicas: 2, update_config: {monitor: 100ms, failure_action: rollback}}
    post_start:
      - command: sh -c 'busybox grep CapEff /proc/self/status >/out/caps'
        privileged: true
      - command: [sh, -c, 'echo began >>/out/\$\$HOSTNAME; while [ -e /out/hold ]; do sleep 0.1; done; \${START:-true}']
    pre_stop:
      - command: [sh, -c, 'echo \$\$(busybox id -u) \$\$PWD \$\$SHARED \$\$OWN >/out/how']
        user: "1000"
        working_dir: /etc
        environment: [OWN=hook]
      - command: [sh, -c, 'nslookup -type=a \$\$HOSTNAME | busybox grep -q ^Name && wget -qO- http://\$\$HOSTNAME/ http://db-1/ >>/out/\$\$HOSTNAME; [ ! -e /out/fail ] || { echo no peer; exit 3; }']
FILE
record() { xargs <"out/$1"; }

say "-- a task starts with its hooks, and a new daemon repeats only those that have not ended"
: >out/hold
expect_exit 0 shoal 1 stack deploy --detach
expect_match_within 30 '^began$' record db-2
expect_match_within 30 'running its post_start hooks' shoal 1 service why shop_db
running 1 shop_db 0 || fail "a task runs before its hooks have ended"
daemon_restart 1 TERM
expect_match_within 30 '^began began$' record db-2
rm out/hold
expect_running 1 shop_db 2
daemon_restart 1 TERM
expect_settled
expect_prints "$(grep CapBnd "/proc/$(cat "$WORK/1/pid")/status" | cut -f 2)" cut -f 2 out/caps
expect_success 'shop_data-1.*shop_data-2' sh -c "'$SHOAL' --socket '$WORK/1/run/shoal.sock' volume ls -q | sort | xargs"
expect_exit 0 shoal 1 stack diff --exit-code

say "-- pre_stop runs before the signal, while the task has its name and reaches its peers"
expect_exit 0 shoal 1 service scale shop_db=1
expect_match_within 30 '^began began db-2 db-1 signal$' record db-2
expect_prints '1000 /etc shared hook' record how

say "-- a failed post_start fails the update, and a failed pre_stop is shown"
: >out/fail
sed -i 's/replicas: 2/replicas: 1/' compose.yaml
START='echo no schema; exit 4' expect_error 'post_start hook 2 exited with 4: no schema' shoal 1 stack deploy --timeout 90s
expect_task_error shop_db '^pre_stop hook 2 exited with 3: no peer$'
expect_running 1 shop_db 1
rm out/fail

say "-- a hook that hangs leaves the end of the grace period to the signal"
expect_exit 0 shoal 1 service create --name slow --stop-grace-period 2s --update-monitor 100ms \
    --container-label 'shoal.pre-stop=[{"Command": ["sleep", "1d"]}]' --mount "type=bind,src=$WORK/out,dst=/out" \
    localhost/web:1 sh -c 'trap "echo signal >>/out/slow; exit" TERM; sleep 1d & wait'
expect_exit 0 shoal 1 service update --force slow
expect_task_error slow '^pre_stop hook 1 did not end within the grace period'
expect_prints signal record slow

say "-- a shutdown runs the hooks too, also without a daemon"
rm out/db-1 out/how
daemon_stop 1
shut_down 1
expect_success 'signal$' record db-1
expect_prints '1000 /etc shared hook' record how
say "hooks run after the start and before the stop"
