#!/usr/bin/env python3
"""Stands in for buildkitd: buildkit.py SOCKET. It builds nothing, and agrees to every request.

Each gRPC call is answered with a message whose field 1 is empty, which buildx reads as one worker, as a version,
and so on. What it receives is appended to SOCKET.log.
"""
import socketserver
import sys

DATA, HEADERS, SETTINGS, PING, END, END_HEADERS = 0, 1, 4, 6, 1, 4


def literal(name, value):
    return b"\0" + bytes([len(name)]) + name + bytes([len(value)]) + value


class Handler(socketserver.StreamRequestHandler):
    def send(self, kind, flags, stream, payload=b""):
        self.wfile.write(len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream + payload)

    def handle(self):
        self.rfile.read(24)
        self.send(SETTINGS, 0, bytes(4))
        while len(header := self.rfile.read(9)) == 9:
            payload, kind, flags, stream = self.rfile.read(int.from_bytes(header[:3], "big")), header[3], header[4], header[5:]
            if kind in (SETTINGS, PING) and not flags & END:
                self.send(kind, END, stream, payload if kind == PING else b"")
            if kind == DATA:
                with open(sys.argv[1] + ".log", "ab") as log:
                    log.write(payload)
            if kind == DATA and flags & END:
                self.send(HEADERS, END_HEADERS, stream, literal(b":status", b"200") + literal(b"content-type", b"application/grpc"))
                self.send(DATA, 0, stream, b"\0\0\0\0\2\x0a\0")
                self.send(HEADERS, END | END_HEADERS, stream, literal(b"grpc-status", b"0"))


socketserver.ThreadingUnixStreamServer(sys.argv[1], Handler).serve_forever()
