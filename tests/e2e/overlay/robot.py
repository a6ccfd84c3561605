"""Stands in for the failover addresses of Hetzner's Robot: robot.py ADDRESS SECONDS FILE.

A change takes SECONDS, is made also if its caller has gone, and locks the address meanwhile. Each change and each
refusal is printed. While FILE exists, the rate limit of queries is exceeded."""
import base64
import json
import os
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs

lock = threading.Lock()
failover = {"active_server_ip": None}


class Robot(BaseHTTPRequestHandler):
    def answer(self, status, body):
        text = json.dumps(body, separators=(",", ":")).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def refuse(self, status, code):
        print(code, self.client_address[0], flush=True)
        self.answer(status, {"error": {"status": status, "code": code, "message": code.lower()}})

    def has_login(self):
        if self.headers["Authorization"] == "Basic " + base64.b64encode(b"shop:hunter22").decode():
            return True
        self.refuse(401, "UNAUTHORIZED")
        return False

    def describe(self):
        self.answer(200, {"failover": {"ip": self.path.split("/")[-1], **failover}})

    def do_GET(self):
        if not self.has_login():
            return
        if os.path.exists(sys.argv[3]):
            self.refuse(403, "RATE_LIMIT_EXCEEDED")
        else:
            self.describe()

    def do_POST(self):
        wanted = parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())["active_server_ip"][0]
        if not self.has_login():
            return
        if wanted == failover["active_server_ip"]:
            self.refuse(409, "FAILOVER_ALREADY_ROUTED")
        elif not lock.acquire(blocking=False):
            self.refuse(409, "FAILOVER_LOCKED")
        else:
            print("changing", wanted, flush=True)
            time.sleep(float(sys.argv[2]))
            failover["active_server_ip"] = wanted
            print("routed", wanted, flush=True)
            lock.release()
            self.describe()

    def log_message(self, *_):
        pass


class Server(ThreadingHTTPServer):
    def server_bind(self):  # the inherited one looks up its own name
        self.socket.bind(self.server_address)


server = Server((sys.argv[1], 80), Robot)
print("listening", flush=True)
server.serve_forever()
