"""Collects logs for a test: log_collector.py ADDRESS PORT JOURNAL_SOCKET, one received message a line.

UDP: syslog, and GELF one port higher; TCP: Fluentd two ports higher."""
import gzip
import json
import os
import selectors
import socket
import sys


def unpack(data, at=0):
    """One MessagePack value of the kinds that the forward protocol has: (value, end)."""
    kind = data[at]
    if kind < 0x80:
        return kind, at + 1
    if kind < 0x90 or kind == 0xDE:
        count, at = (kind & 15, at + 1) if kind < 0x90 else (int.from_bytes(data[at + 1 : at + 3], "big"), at + 3)
        result = {}
        for _ in range(count):
            key, at = unpack(data, at)
            result[key], at = unpack(data, at)
        return result, at
    if kind < 0xA0:
        result, at = [], at + 1
        for _ in range(kind & 15):
            value, at = unpack(data, at)
            result.append(value)
        return result, at
    if 0xCC <= kind <= 0xCF:
        size = 1 << (kind - 0xCC)
        return int.from_bytes(data[at + 1 : at + 1 + size], "big"), at + 1 + size
    size = 0 if kind < 0xC0 else 1 << (kind - 0xD9)
    length = kind & 31 if kind < 0xC0 else int.from_bytes(data[at + 1 : at + 1 + size], "big")
    start = at + 1 + size
    if start + length > len(data):
        raise IndexError
    return data[start : start + length].decode(), start + length


def say(kind, text):
    print(kind, text, flush=True)


def main():
    address, port, journal = sys.argv[1], int(sys.argv[2]), sys.argv[3]
    ready = selectors.DefaultSelector()
    chunks = {}

    def on_syslog(s):
        say("syslog", repr(s.recv(65536).decode()))

    def on_gelf(s):
        packet = s.recv(65536)
        if packet[:2] == b"\x1e\x0f":
            parts = chunks.setdefault(packet[2:10], {})
            parts[packet[10]] = packet[12:]
            if len(parts) < packet[11]:
                return
            packet = b"".join(parts[i] for i in sorted(parts))
        say("gelf", json.dumps(json.loads(gzip.decompress(packet)), sort_keys=True))

    def on_journal(s):
        say("journald", repr(s.recv(65536).decode()))

    def on_fluentd(listener):
        connection, _ = listener.accept()
        pending = bytearray()

        def on_data(s):
            data = s.recv(65536)
            if not data:
                ready.unregister(s)
                s.close()
            pending.extend(data)
            while pending:
                try:
                    value, end = unpack(bytes(pending))
                except IndexError:
                    return
                del pending[:end]
                say("fluentd", json.dumps(value, sort_keys=True))

        ready.register(connection, selectors.EVENT_READ, on_data)

    for i, (kind, handle) in enumerate(((socket.SOCK_DGRAM, on_syslog), (socket.SOCK_DGRAM, on_gelf),
                                        (socket.SOCK_STREAM, on_fluentd))):
        s = socket.socket(socket.AF_INET, kind)
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        s.bind((address, port + i))
        if kind == socket.SOCK_STREAM:
            s.listen()
        ready.register(s, selectors.EVENT_READ, handle)
    if os.path.exists(journal):
        os.unlink(journal)
    s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    s.bind(journal)
    ready.register(s, selectors.EVENT_READ, on_journal)
    say("ready", "")
    while True:
        for key, _ in ready.select():
            key.data(key.fileobj)


main()
