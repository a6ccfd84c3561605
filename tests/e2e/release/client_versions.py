"""Daemons of this, the last and an older release: client_versions.py SHOAL DIRECTORY VERSION LAST OLD"""
import json
import os
import socketserver
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler
from urllib.parse import urlsplit

shoal, directory, current, last, old = sys.argv[1:]


class Daemon(BaseHTTPRequestHandler):
    def answer(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path = urlsplit(self.path).path
        server.requests.append(self.command + " " + path)
        server.clients.add(self.headers["Shoal-Version"])
        status, value = {
            "/version": (200, {"Version": server.version}),
            "/configs": (200, []),
            "/events": (200, {"Action": "an event"}),
            "/operations": (503, {"message": "This node is not a swarm manager."}),
        }.get(path, (200, {}))
        head = "HTTP/1.0 %d -\r\nServer: %s\r\n" % (status, server.name)
        if server.version == current:
            head += "Shoal-Version: %s\r\n" % current
        self.wfile.write((head + "\r\n" + json.dumps(value) + "\n").encode())

    do_GET = do_POST = do_DELETE = answer


def run(version, command, name="Shoal"):
    server.version, server.name, server.requests, server.clients = version, name, [], set()
    host = [] if os.path.exists(saved) else ["--socket", server.server_address]
    ran = subprocess.run([shoal, *host, *command.split()], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                         timeout=30, env=dict(os.environ, XDG_CONFIG_HOME=directory + "/mock"))
    expect(server.clients == {current}, ran)
    return ran


def expect(is_true, ran):
    if not is_true:
        sys.exit("FAILED: %s after %s" % (ran, server.requests))


def expect_refusal(command):
    ran = run(old, command)
    expect(ran.returncode != 0 and ran.stdout == "" and ran.stderr.count("\n") == 1, ran)
    expect("runs Shoal " + old in ran.stderr and "Upgrade the cluster" in ran.stderr, ran)
    expect(all(request.startswith("GET ") for request in server.requests), ran)


saved = directory + "/mock/shoal/cluster.json"
server = socketserver.UnixStreamServer(directory + "/mock.sock", Daemon)
threading.Thread(target=server.serve_forever, daemon=True).start()

print("-- this release costs a request only before a first change, and the last release works", flush=True)
for version, command, requests in (
        (current, "config ls", ["GET /configs"]),
        (current, "events", ["GET /events"]),
        (current, "network rm a b", ["GET /_ping", "DELETE /networks/a", "DELETE /networks/b"]),
        (last, "config ls", ["GET /configs", "GET /version"]),
        (last, "events", ["GET /events", "GET /version", "GET /events"]),
        (last, "network rm a", ["GET /_ping", "GET /version", "DELETE /networks/a"])):
    ran = run(version, command)
    expect(ran.returncode == 0 and server.requests == requests, ran)
    expect(ran.stdout.count("an event") == (command == "events"), ran)

print("-- the last release says only in words that a node is not a manager", flush=True)
ran = run(last, "operation wait deploy:shop")
expect("not a swarm manager" in ran.stderr and server.requests.count("GET /operations") == 1, ran)

print("-- an older release gets one error, and no change", flush=True)
for command in ("config ls", "events", "network rm a b", "service rm a", "service update --force a", "stack rm a", "init",
                "operation wait deploy:shop", "logs a", "exec a true", "volume rm a", "info", "upgrade"):
    expect_refusal(command)
ran = run(old, "version")
expect(ran.returncode == 0 and "shoal " + old in ran.stdout, ran)

print("-- another server is not asked for its version", flush=True)
ran = run(old, "config ls", name="Docker/29.0.0 (linux)")
expect(ran.returncode == 0 and server.requests == ["GET /configs"], ran)

print("-- a saved cluster of an older release gets the same error", flush=True)
os.makedirs(os.path.dirname(saved))
with open(saved, "w") as file:
    json.dump({"Cluster": "c", "Managers": [server.server_address]}, file)
for command in "config ls", "network rm a b":
    expect_refusal(command)
