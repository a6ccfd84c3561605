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


def output_before_the_monitor_accepts_the_connection():
    script = "echo past; read line; echo $line; cat /shared/a; echo between; echo $(cat)"
    create("gap", script, OpenStdin=True, StdinOnce=True)
    call("POST", "gap/start")
    typing = Attached("gap", "&stdin=1")
    typing.socket.sendall(b"first\n")
    assert typing.frame() + typing.frame() == b"past\nfirst\n"

    # From here on, a socket that never accepts stands for a monitor that is slow to.
    os.chdir(f"{os.path.dirname(SOCKET)}/runtime/containers/{json.loads(call('GET', 'gap/json'))['Id']}")
    os.unlink("attach")
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as slow:
        slow.bind("attach")
        slow.listen()
        late = Attached("gap")
        assert late.frame() + late.frame() == b"past\nfirst\n"
        meet("a")
        typing.socket.sendall(b"last")
        typing.socket.shutdown(socket.SHUT_WR)
        typing.expect_rest(b"between\nlast\n")
    late.expect_rest(b"between\nlast\n")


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
output_before_the_monitor_accepts_the_connection()
an_exit_and_a_start_while_the_past_is_sent()
an_attach_before_a_start()
an_attach_during_a_start()
