"""The client of the programs that answers.sh runs. Their argument is the directory of a host."""
import http.client
import json
import pathlib
import socket
import sys
import time

HOST = pathlib.Path(sys.argv[1])
IMAGE = "localhost/web:1"
faults = []


def begin(method, path, body=None, headers=None):
    """Sends a request, and returns its connection."""
    connection = http.client.HTTPConnection("localhost", timeout=60)
    connection.sock = socket.socket(socket.AF_UNIX)
    connection.sock.settimeout(60)
    connection.sock.connect(str(HOST / "run/shoal.sock"))
    text = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
    connection.request(method, "/v1.49" + path, text, {"Content-Type": "application/json", **(headers or {})})
    return connection


def finish(connection):
    """Returns the status and the body. A broken answer raises an exception."""
    answer = connection.getresponse()
    body = answer.read()
    connection.close()
    try:
        return answer.status, json.loads(body)
    except ValueError:
        return answer.status, body


def ask(method, path, body=None):
    return finish(begin(method, path, body))


def must(method, path, body=None):
    status, answer = ask(method, path, body)
    if status >= 300:
        sys.exit(f"FAILED: {method} {path}: {status} {answer}")
    return answer


def get(path):
    return must("GET", path)


def until(what, check):
    end = time.monotonic() + 30
    while not (found := check()):
        if time.monotonic() > end:
            sys.exit("FAILED: " + what)
        time.sleep(0.05)
    return found


def run_container(name, **more):
    body = {"Image": IMAGE, "Cmd": ["sleep", "1d"], "HostConfig": {"NetworkMode": "none"}, **more}
    container = must("POST", "/containers/create?name=" + name, body)["Id"]
    must("POST", f"/containers/{name}/start")
    return container


def run_service(name, network, **more):
    """Returns the container of its task."""
    task = {"ContainerSpec": {"Image": IMAGE, "Args": ["sleep", "1d"], **more}, "Networks": [{"Target": network}]}
    must("POST", "/services/create", {"Name": name, "TaskTemplate": task})
    running = '/tasks?filters={"service":["%s"]}' % name
    found = until("no task runs", lambda: [t for t in get(running) if t["Status"]["State"] == "running"])
    return found[0]["Status"]["ContainerStatus"]["ContainerID"]


def report(summary):
    for fault in faults:
        print("FAILED:", fault)
    print(summary)
    sys.exit(1 if faults else 0)
