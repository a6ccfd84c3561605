#!/usr/bin/env bash
# A load balancer may use one source port towards two nodes. Both connections reach the same task, with
# the same address of the client, and both are answered. It may also use a port again right after a task
# has reset its connection and stopped.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq python3
cluster_up 2
cluster_join 1
make_small_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
shoal 1 service create -d --name web -p 8080:80 --stop-grace-period 0s web:1 sh -c "$(web_server web)" >/dev/null
for i in 1 2; do within 30 ask "$i" || fail "host $i does not answer"; done

cat >"$WORK/client.py" <<'END'
import socket, sys
sockets = [socket.socket() for _ in sys.argv[1:]]
for s, node in zip(sockets, sys.argv[1:]):
    s.settimeout(10)
    s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    s.bind(("", 20000))
    s.connect((node, 8080))
for s in sockets:
    s.sendall(b"GET / HTTP/1.0\r\n\r\n")
    assert b" 200 " in s.recv(100)
END
expect_exit 0 host client python3 "$WORK/client.py" "$(address 1)" "$(address 2)"

cat >"$WORK/again.py" <<'END'
import socket, subprocess, sys
def connect():
    return socket.create_connection((sys.argv[1], int(sys.argv[2])), 8, ("", 20001))
first = connect()
first.sendall(b"GET")  # the server is stopped and dies with this unread, so its kernel resets
subprocess.run(sys.argv[3:], check=True)
first.close()
connect()
END
pid_of() { api 1 GET /tasks 2>/dev/null | holds --arg name "$1" \
    'first(.[] | select(.Labels.name == $name and .Status.State == "running" and .DesiredState == "running")).Status.ContainerStatus.PID'; }
replaced_between() { # ADDRESS PORT COMMAND..: that runs the client
    kill -STOP "$(pid_of reset)"
    expect_exit 0 "${@:3}" python3 "$WORK/again.py" "$1" "$2" \
        "$SHOAL" --socket "$WORK/1/run/shoal.sock" service update --force reset
}
shoal 1 network create --subnet 10.77.0.0/24 back >/dev/null
shoal 1 service create --name client --label name=client --network back --stop-grace-period 0s web:1 sleep 1d >/dev/null
shoal 1 service create --name reset --label name=reset --network back -p 8081:80 --stop-signal SIGKILL \
    --update-order stop-first --update-monitor 100ms web:1 httpd -f >/dev/null
vip=$(shoal 1 service inspect reset | jq -r '.[0].Endpoint.VirtualIPs[].Addr | select(startswith("10.77.")) | split("/")[0]')
connects() { "${@:3}" timeout 2 bash -c "exec 3<>/dev/tcp/$1/$2"; }
within 30 connects "$(address 1)" 8081 host client || fail "the port is not published"
replaced_between "$(address 1)" 8081 host client
replaced_between "$vip" 80 nsenter -t "$(pid_of client)" -n
