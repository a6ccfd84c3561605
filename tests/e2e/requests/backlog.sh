#!/usr/bin/env bash
# A task that is stopped gets time to accept the connections that wait for it. This one never does, so its
# signal comes only after the whole second.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq ss
cluster_up 1
cluster_join 1
make_small_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
shoal 1 service create -d --name web -p 8080:80 --stop-signal SIGKILL web:1 httpd -f >/dev/null
expect_running 1 web 1
pid=$(api 1 GET /tasks | jq '.[0].Status.ContainerStatus.PID')
connects() { host client timeout 2 bash -c "exec 3<>/dev/tcp/$(address 1)/8080"; }
has_backlog() { nsenter -t "$pid" -n ss -Hltn 'sport = 80' | awk '$2 > 0 { found = 1 } END { exit !found }'; }

kill -STOP "$pid"
# The signal takes effect only when the process next runs. Until then, its accept() can still take a connection.
expect_within 30 grep -q '^State:.T' "/proc/$pid/status"
within 30 connects || fail "the port is not published"
within 30 has_backlog || fail "no connection waits"
began=$(milliseconds)
shoal 1 service scale -d web=0 >/dev/null
within 30 ended "$pid" || fail "a task that accepts nothing is never stopped"
[ $(($(milliseconds) - began)) -ge 1000 ] || fail "the task was stopped while a connection waited"
