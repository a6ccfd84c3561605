#!/usr/bin/env python3
"""A registry for tests: registry.py ADDRESS PORT LAYOUT.

Serves the blobs of an OCI layout, and as tags the digests in LAYOUT/tags/TAG. It also answers as a proxy.
The repository's name selects a behaviour:

    tokens   wants bearer tokens, and the first one expires after one use
    closed   refuses every token
    slow     sends nothing of a large blob for 32 s, like a cache that fetches it first
    halting  sends the second half of a blob of more than 4 MB once LAYOUT/go exists
    held     sends no blob while the file LAYOUT/hold/HEX exists, and leaves LAYOUT/hold/HEX.CLIENT for who waits
    busy     answers its first request with a rate limit that has a date, and refuses clients that return early
    scoped   takes pushes, with tokens that were asked for with "push"; refuses others with a Basic challenge
    basic    takes pushes, with a password of 4000 characters; its upload addresses have the port
    followed answers HEAD with the digest, and wants the login ann:word; while LAYOUT/limit exists it has a rate limit
    movedNNN takes pushes, and first redirects each request with the status NNN
"""
import base64
import email.utils
import hashlib
import http.server
import itertools
import json
import pathlib
import sys
import time
import urllib.parse

ADDRESS, PORT, LAYOUT = sys.argv[1], int(sys.argv[2]), pathlib.Path(sys.argv[3])
serials, valid = itertools.count(), set()


class Handler(http.server.BaseHTTPRequestHandler):
    def handle(self):
        if self.rfile.peek(1)[:1].isalpha():  # not TLS
            super().handle()

    def answer(self, status, body, headers=(), halts=False):
        self.send_response(status)
        for header in (("Content-Length", len(body)), *headers):
            self.send_header(*header)
        self.end_headers()
        first = len(body) // 2 if halts else 0
        self.wfile.write(body[:first])
        while halts and not (LAYOUT / "go").exists():
            time.sleep(0.02)
        self.wfile.write(body[first:])

    def refuse(self, status, message, *headers):
        self.answer(status, json.dumps({"errors": [{"message": message}]}).encode(), headers)

    def has_token(self):
        token = self.headers.get("Authorization", "").removeprefix("Bearer ")
        accepted = token in valid
        if token == "0":
            valid.discard(token)
        return accepted

    def take_redirected(self, status, body):
        path, _, query = self.path.partition("?")
        if not path.startswith("/new/"):
            return self.answer(status, b"", [("Location", self.path.replace("/v2/", "/new/"))])
        if path.endswith("/uploads/first"):
            return self.answer(status, b"", [("Location", "second?" + query)])
        if self.command == "PUT":
            is_whole = body if "/manifests/" in path else query.endswith(hashlib.sha256(body).hexdigest())
            return self.answer(201 if is_whole else 400, b"")
        return self.answer(202 if self.command == "POST" else 404, b"", [("Location", "first")])

    def take_push(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        name, shown = self.path.split("/")[2], self.headers.get("Authorization", "")
        if name.startswith("moved"):
            return self.take_redirected(int(name[5:]), body)
        if name not in ("scoped", "basic"):
            return self.answer(404, b"")
        wanted = "Bearer push" if name == "scoped" else "Basic " + base64.b64encode(b"ann:" + b"x" * 4000).decode()
        bearer = f'Bearer realm="http://{ADDRESS}:{PORT}/scoped-token",scope="repository:scoped:pull"'
        if shown != wanted:
            return self.answer(401, b"", [("WWW-Authenticate", bearer if name == "scoped" and not shown else "Basic")])
        status = {"HEAD": 404, "POST": 202, "PUT": 201}[self.command]
        return self.answer(status, b"", [("Location", f"http://{ADDRESS}:{PORT}/v2/{name}/blobs/uploads/1")])

    do_POST = do_PUT = take_push

    def do_HEAD(self):
        if "/followed/" not in self.path:
            return self.take_push()
        if (LAYOUT / "limit").exists():
            return self.answer(429, b"", [("Retry-After", 3600)])
        if self.headers.get("Authorization") != "Basic " + base64.b64encode(b"ann:word").decode():
            return self.answer(401, b"", [("WWW-Authenticate", "Basic")])
        tag = LAYOUT / "tags" / self.path.rpartition("/")[2]
        return self.answer(200, b"", [("Docker-Content-Digest", tag.read_text().strip())])

    def do_GET(self):
        path = urllib.parse.urlsplit(self.path).path
        if path == "/scoped-token":  # the first one has expired
            is_good = "push" in self.path and next(serials) > 0
            return self.answer(200, json.dumps({"token": "push" if is_good else "none"}).encode())
        if path == "/token":
            token = str(next(serials))
            valid.add(token)
            return self.answer(200, json.dumps({"token": token}).encode())
        if path == "/v2/":
            return self.answer(200, b"{}")
        name, _, item = path.split("/")[-3:]
        if name == "closed" or (name == "tokens" and not self.has_token()):
            return self.refuse(401, "token expired", ("WWW-Authenticate", f'Bearer realm="http://{ADDRESS}:{PORT}/token"'))
        if name == "busy" and not self.server.busy_until:
            self.server.busy_until = time.time() + 9
            return self.refuse(429, "come back later", ("Retry-After", email.utils.formatdate(self.server.busy_until, usegmt=True)))
        if name == "busy" and time.time() < self.server.busy_until - 2:  # dates are in whole seconds
            return self.refuse(403, "too early")
        try:
            digest = item if ":" in item else (LAYOUT / "tags" / item).read_text().strip()
            body = (LAYOUT / "blobs" / digest.replace(":", "/")).read_bytes()
        except FileNotFoundError:
            return self.refuse(404, "manifest unknown")
        if name == "slow" and len(body) > 10000:
            time.sleep(32)
        hold = LAYOUT / "hold" / digest.partition(":")[2]
        if name == "held" and hold.exists():
            hold.with_suffix("." + self.client_address[0]).touch()
            while hold.exists():
                time.sleep(0.05)
        return self.answer(200, body, halts=name == "halting" and len(body) > 4000000)


class Server(http.server.ThreadingHTTPServer):
    busy_until = 0

    def server_bind(self):  # without looking up its own name
        self.socket.bind(self.server_address)


Server((ADDRESS, PORT), Handler).serve_forever()
