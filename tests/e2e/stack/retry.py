"""A manager that loses its leader during the update of a job: retry.py SHOAL DIRECTORY"""
import json
import socketserver
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler

JOB = {"Name": "s_job", "Labels": {"com.docker.stack.namespace": "s"}, "Mode": {"ReplicatedJob": {}},
       "TaskTemplate": {"ContainerSpec": {"Image": "job:1"}}}


class Manager(BaseHTTPRequestHandler):
    def answer(self, value, status=200):
        self.wfile.write(b"HTTP/1.0 %d -\r\n\r\n" % status + json.dumps(value).encode())

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        status, runs = self.server.updates.pop(0) if "/update" in self.path else (200, 0)
        self.server.runs += runs
        self.answer({}, status)

    def do_GET(self):
        job = {"ID": "job", "Spec": JOB, "JobStatus": {"JobIteration": {"Index": self.server.runs}}}
        self.answer([job] if self.path.startswith("/services") else [])


server = socketserver.UnixStreamServer(sys.argv[2] + "/api.sock", Manager)
threading.Thread(target=server.serve_forever, daemon=True).start()
for applied in 0, 1:
    server.runs, server.updates = 0, [(503, applied), (500, 0), (200, 1)]
    subprocess.run([sys.argv[1], "--socket", server.server_address, "stack", "deploy", "--detach", "-c", "-", "s"],
                   input=b"services: {job: {image: 'job:2', deploy: {mode: replicated-job}}}", check=True, timeout=60)
    if server.runs != 1:
        sys.exit("FAILED: the job ran %d times, %d of them by the first attempt" % (server.runs, applied))
