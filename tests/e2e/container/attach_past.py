"""The client of attach_past.sh. Arguments: the daemon's socket, and a directory for containers."""
import http.client
import json
import os
import signal
import socket
import sys

SOCKET, SHARED = sys.argv[1:]
LONG = 3000000  # more than the buffers on the way to a client that does not read


def connect():
    s = socket.socket(socket.AF_UNIX)
    s.settimeout(60)
    s.connect(SOCKET)
    return s


def call(method, path, body=None, status=range(200, 300)):
    c = http.client.HTTPConnection("shoal")
    c.sock = connect()
    c.request(method, "/v1.44/containers/" + path, body and json.dumps(body), {"Content-Type": "application/json"})
    answer = c.getresponse()
    text = answer.read()
    assert answer.status in status, (path, answer.status, text)
    return text


def create(name, script, **more):
    host = {"NetworkMode": "none", "Binds": [SHARED + ":/shared"]}
    call("POST", "create?name=" + name, {"Image": "web:1", "Cmd": ["sh", "-c", script], "HostConfig": host, **more})


def meet(name):
    """Returns when the container has come to `cat /shared/NAME`, and lets it go on."""
    open(f"{SHARED}/{name}", "w").close()


class Attached:
    def __init__(self, name, query=""):
        self.socket = connect()
        self.socket.sendall(f"POST /v1.44/containers/{name}/attach?logs=1&stream=1&stdout=1{query} HTTP/1.1\r\n"
                            "Host: shoal\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n".encode())
        self.file = self.socket.makefile("rb")
        assert b" 101 " in self.file.readline()
        while self.file.readline().strip():
            pass

    def frame(self):
        return self.file.read(int.from_bytes(self.file.read(8)[4:], "big"))

    def expect_rest(self, expected):
        got = b"".join(iter(self.frame, b""))
        assert got == expected, (len(got), len(expected), got[-60:])


def output_that_the_monitor_has_not_read_yet():
    create("gap", "echo past; cat /shared/a; echo between; cat /shared/b; echo $(cat)", OpenStdin=True, StdinOnce=True)
    call("POST", "gap/start")
    with open(f"/proc/{json.loads(call('GET', 'gap/json'))['State']['Pid']}/stat") as stat:
        conmon = int(stat.read().rpartition(")")[2].split()[1])
    attached = Attached("gap", "&stdin=1")
    assert attached.frame() == b"past\n"
    os.kill(conmon, signal.SIGSTOP)
    try:
        meet("a")
        meet("b")
        late = Attached("gap")
        assert late.frame() == b"past\n"
    finally:
        os.kill(conmon, signal.SIGCONT)
    attached.socket.sendall(b"typed")
    attached.socket.shutdown(socket.SHUT_WR)
    attached.expect_rest(b"between\ntyped\n")
    late.expect_rest(b"between\ntyped\n")


def an_exit_and_a_start_while_the_past_is_sent():
    once = b"\0" * LONG + b"open"
    create("slow", f"head -c {LONG} /dev/zero; [ -e /ran ] || cat /shared/a /shared/b; : >/ran; echo -n open")
    call("POST", "slow/start")
    meet("a")
    attached = Attached("slow")
    meet("b")
    call("POST", "slow/wait")
    attached.expect_rest(once)

    attached = Attached("slow")
    call("POST", "slow/start")
    attached.expect_rest(once + once)


def an_attach_before_a_start():
    for name, more, status, expected in (("quick", {}, 204, b"said\n"), ("failing", {"User": "absent"}, 400, b"")):
        create(name, "echo said", **more)
        attached = Attached(name)
        call("POST", name + "/start", status=[status])
        attached.expect_rest(expected)


def an_attach_during_a_start():
    create("starting", "echo said; cat /shared/a")
    with connect() as start:
        start.sendall(b"POST /v1.44/containers/starting/start HTTP/1.1\r\nHost: shoal\r\n\r\n")
        call("GET", "starting/json")
        attached = Attached("starting")
        meet("a")
    attached.expect_rest(b"said\n")


os.mkfifo(SHARED + "/a")
os.mkfifo(SHARED + "/b")
signal.alarm(240)
output_that_the_monitor_has_not_read_yet()
an_exit_and_a_start_while_the_past_is_sent()
an_attach_before_a_start()
an_attach_during_a_start()
