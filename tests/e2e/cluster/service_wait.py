"""A manager without outcomes, whose leader is slow to begin an update: service_wait.py SHOAL DIRECTORY"""
import json
import socketserver
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler
from urllib.parse import parse_qs, urlsplit


class Manager(BaseHTTPRequestHandler):
    def answer(self, value):
        self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + json.dumps(value).encode())

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.answer({})

    def do_GET(self):
        url, states = urlsplit(self.path), self.server.states
        if url.path == "/tasks":
            wanted = json.loads(parse_qs(url.query)["filters"][0]).get("_up-to-date", ["true", "false"])
            is_listed = ("false" if states else "true") in wanted
            task = {"NodeID": "h1", "DesiredState": "running", "Status": {"State": "running"}}
            self.answer([task] if is_listed else [])
        elif url.path == "/nodes":
            self.answer([{"ID": "h1", "Status": {"State": "ready"}, "Spec": {"Availability": "active"}}])
        elif url.path == "/services/web":
            spec = {"Name": "web", "Mode": self.server.mode, "TaskTemplate": {"ContainerSpec": {"Image": "web:1"}}}
            self.answer({"ID": "web", "Spec": spec, "UpdateStatus": {"State": states.pop(0)}})
        elif url.path == "/services/web/verdict":
            self.wfile.write(b"HTTP/1.0 404 Not Found\r\n\r\n")
        else:
            self.answer({})


server = socketserver.UnixStreamServer(sys.argv[2] + "/api.sock", Manager)
threading.Thread(target=server.serve_forever, daemon=True).start()
for mode in {"Replicated": {"Replicas": 1}}, {"Global": {}}:
    server.mode, server.states = mode, ["", "", "", "", "updating", "completed"]
    subprocess.run([sys.argv[1], "--socket", server.server_address, "service", "update", "--force", "web"],
                   check=True, timeout=60)
    if server.states:
        sys.exit("FAILED: %s: it returned before the states %s" % (mode, server.states))
for end in "paused", "rollback_paused", "rollback_completed":
    server.states = ["", "", "updating", end]
    ran = subprocess.run([sys.argv[1], "--socket", server.server_address, "service", "update", "--force", "web"],
                         stderr=subprocess.PIPE, text=True, timeout=60)
    if ran.returncode != 1 or "service web: the change" not in ran.stderr:
        sys.exit("FAILED: %s: exit status %d: %s" % (end, ran.returncode, ran.stderr))
server.mode, server.states = {"Replicated": {"Replicas": 1}}, [""]
ran = subprocess.run([sys.argv[1], "--socket", server.server_address, "service", "update", "-d", "--canary", "1", "web"],
                     stderr=subprocess.PIPE, text=True, timeout=60)
if ran.returncode != 1 or "too old for canaries" not in ran.stderr:
    sys.exit("FAILED: --canary: exit status %d: %s" % (ran.returncode, ran.stderr))
