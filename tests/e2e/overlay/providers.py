"""Stands in for Cloudflare's DNS records and the floating addresses of Hetzner's cloud: providers.py ADDRESS FILE.

It prints each change. Only the token "right" is accepted. While FILE exists, the floating address is locked."""
import json
import os
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qs, urlparse

records = {"t": {"id": "t", "type": "TXT", "name": "www.example.test", "content": "kept"},
           "a": {"id": "a", "type": "A", "name": "two.example.test", "content": "192.0.2.1", "proxied": True},
           "b": {"id": "b", "type": "AAAA", "name": "two.example.test", "content": "2001:db8::1"}}
addresses = [{"id": i, "ip": f"198.51.100.{i}", "server": None} for i in range(1, 61)]


def cloudflare(method, path, query, body):
    if method == "GET":
        return 200, {"success": True, "result": [r for r in records.values() if r["name"] == query["name"][0]]}
    if method == "POST" and not 60 <= body["ttl"] <= 86400:
        return 400, {"success": False, "errors": [{"message": "invalid TTL"}]}
    key = f"r{len(records)}" if method == "POST" else path[-1]
    record = records.pop(key) if method == "DELETE" else records.setdefault(key, {"id": key})
    record.update(body)
    print(method, record["name"], record["type"], record["content"], record.get("proxied", False), flush=True)
    return 200, {"success": True, "result": record}


def hetzner(method, path, query, body):
    if path[0] == "actions":
        print("done", flush=True)
        return 200, {"action": {"id": 7, "status": "success"}}
    if method == "GET":
        size, page = min(int(query["per_page"][0]), 50), int(query["page"][0])
        return 200, {"floating_ips": addresses[(page - 1) * size:page * size],
                     "meta": {"pagination": {"next_page": page + 1 if page * size < len(addresses) else None}}}
    if os.path.exists(sys.argv[2]):
        return 423, {"error": {"code": "locked"}}
    addresses[int(path[1]) - 1]["server"] = body["server"]
    print("assign", path[1], body["server"], flush=True)
    return 201, {"action": {"id": 7, "status": "running"}}


class Provider(BaseHTTPRequestHandler):
    def serve(self):
        url = urlparse(self.path)
        path = url.path.split("/")[1:]
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        if self.headers.get("Authorization") != "Bearer right":
            status, answer = 401, {"error": {"code": "unauthorized"}}
        elif path[:5] == ["client", "v4", "zones", "z1", "dns_records"]:
            status, answer = cloudflare(self.command, path, parse_qs(url.query), body)
        elif path[0] == "v1":
            status, answer = hetzner(self.command, path[1:], parse_qs(url.query), body)
        else:
            status, answer = 404, {"success": False}
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(answer, indent=1).encode())

    do_GET = do_POST = do_PATCH = do_DELETE = serve


server = HTTPServer((sys.argv[1], 80), Provider)
print("listening", flush=True)
server.serve_forever()
