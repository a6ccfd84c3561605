"""A manager that cannot tell the client what it needs to know: unknown_results.py SHOAL DIRECTORY"""
import json
import os
import socketserver
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler
from urllib.parse import urlsplit

shoal, directory = sys.argv[1:]


class Manager(BaseHTTPRequestHandler):
    def answer(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        request = self.command + " " + urlsplit(self.path).path
        self.server.requests.append(request)
        status, value = self.server.answers.get(request, (404, {"message": "no answer to " + request}))
        body = b"" if value is None else json.dumps(value).encode()
        self.wfile.write(b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body))

    do_GET = do_POST = do_DELETE = answer


def expect(status, text, *words):
    server.requests = []
    ran = subprocess.run([shoal, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60,
                         env=dict(os.environ, XDG_CONFIG_HOME=directory))
    if ran.returncode != status or text not in ran.stdout + ran.stderr:
        sys.exit("FAILED: %s: exit status %d: %s%s" % (words, ran.returncode, ran.stderr, server.requests))


server = socketserver.UnixStreamServer(directory + "/api.sock", Manager)
threading.Thread(target=server.serve_forever, daemon=True).start()
os.mkdir(directory + "/shoal")
with open(directory + "/shoal/cluster.json", "w") as saved:
    json.dump({"Cluster": "c", "Managers": [server.server_address]}, saved)
server.answers = {
    "GET /_ping": (200, {}),
    "GET /info": (200, {"Name": "h1", "Swarm": {"NodeID": "h1", "Nodes": 3, "ControlAvailable": True,
                                                "LocalNodeState": "active", "Cluster": {"ID": "c"}}}),
    "GET /volumes/data": (200, {"Name": "data"}),
    "DELETE /volumes/data": (204, None),
    "GET /containers/web/json": (200, {"Id": "web"}),
    "POST /containers/web/exec": (201, {"Id": "e"}),
    "POST /exec/e/start": (101, None),
}

print("-- without the list of volumes, none is removed from a manager that has answered by chance", flush=True)
for status, reason in (503, "no leader"), (503, "the daemon is stopping"), (500, "out of memory"):
    server.answers["GET /cluster/volumes"] = status, {"message": reason}
    expect(1, "it is unknown which nodes have a volume data (%s)" % reason, "volume", "rm", "data")
    if "DELETE /volumes/data" in server.requests:
        sys.exit("FAILED: the volume was removed after the answer: " + reason)
    expect(0, "data", "--socket", server.server_address, "volume", "rm", "data")

print("-- exec fails if its stream ends before the command", flush=True)
for code, status, text in (None, 1, "whose result is unknown"), (0, 0, ""), (7, 7, ""):
    server.answers["GET /exec/e/json"] = 200, {"Running": code is None, "ExitCode": code}
    expect(status, text, "--socket", server.server_address, "exec", "web", "true")
