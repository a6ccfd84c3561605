#!/usr/bin/env python3
"""The servers and the clients of reach.sh, in one process that opens its sockets in their network namespaces.

Reads lines of these two kinds, and tries each probe over TCP and over UDP:

    listen NETNS PORT
    probe open|closed NETNS DEVICES ADDRESS PORT TARGET_NETNS TARGET_PORT DESCRIPTION..

DEVICES are the interfaces to send through, with commas; "-" leaves the choice to the routes. A probe sends its
number. The server records that and sends it back. An open probe must get its answer from the right server through
one of its devices. Of a closed probe no server may hear, so a way that works in one direction only is found too.
"""
import ctypes
import errno
import functools
import os
import resource
import selectors
import socket
import sys
import time

PATIENCE_S = 120  # for what must answer
QUIET_S = 1.5  # for what must not; TCP repeats its SYN after 1 s
REPEAT_S = 0.5
CLONE_NEWNET = 0x40000000
KINDS = {"tcp": socket.SOCK_STREAM, "udp": socket.SOCK_DGRAM}

libc = ctypes.CDLL(None, use_errno=True)
selector = selectors.DefaultSelector()
probes = []


@functools.lru_cache(maxsize=1)  # The process stays where it is.
def enter(netns):
    with open(netns) as file:
        if libc.setns(file.fileno(), CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), "setns", netns)


def new_socket(netns, family, protocol):
    enter(netns)
    return socket.socket(family, KINDS[protocol] | socket.SOCK_NONBLOCK)


def close(sock):
    selector.unregister(sock)
    sock.close()


def turn(timeout):
    for key, _ in selector.select(timeout):
        if key.fileobj.fileno() >= 0:
            key.data(key.fileobj)


class Server:
    def __init__(self, netns, port):
        self.name = (netns, port)
        for protocol, handler in ("tcp", self.on_connection), ("udp", self.on_datagram):
            sock = new_socket(netns, socket.AF_INET6, protocol)
            sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            sock.bind(("::", int(port)))
            if protocol == "tcp":
                sock.listen(4096)
            selector.register(sock, selectors.EVENT_READ, handler)

    def record(self, data):
        """A packet of an earlier walk may still arrive; it has another process id."""
        if data and int(data.split()[0]) == os.getpid():
            probes[int(data.split()[1])].heard_by = self.name

    def on_connection(self, sock):
        selector.register(sock.accept()[0], selectors.EVENT_READ, self.on_data)

    def on_data(self, sock):
        try:
            data = sock.recv(64)
            self.record(data)
            sock.send(data)
        except ConnectionError:
            pass  # The client has had its answer through another device.
        close(sock)

    def on_datagram(self, sock):
        data, client = sock.recvfrom(64)
        self.record(data)
        try:
            sock.sendto(data, client)
        except OSError:
            pass  # The target has no way back, and what it heard is recorded.


class Probe:
    def __init__(self, protocol, verdict, netns, devices, address, port, target_netns, target_port, *words):
        self.protocol, self.is_open, self.netns = protocol, verdict == "open", netns
        self.devices, self.to, self.target = devices.split(","), (address, int(port)), (target_netns, target_port)
        self.text = f"{' '.join(words)} at {address} port {port}/{protocol}"
        self.token = b"%d %d" % (os.getpid(), len(probes))
        self.sockets = {}
        self.reset()

    def reset(self):
        self.stop()
        self.heard_by, self.is_answered, self.error = None, False, 0

    def stop(self):
        for sock in self.sockets.values():
            if sock.fileno() >= 0:
                close(sock)
        self.sockets = {}

    def start(self):
        """Opens a socket for each device that has none."""
        family = socket.AF_INET6 if ":" in self.to[0] else socket.AF_INET
        for device in self.devices:
            if device in self.sockets and self.sockets[device].fileno() >= 0:
                continue
            sock = self.sockets[device] = new_socket(self.netns, family, self.protocol)
            if device != "-":
                sock.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, device.encode())
            error = sock.connect_ex(self.to)
            if error in (0, errno.EINPROGRESS):
                selector.register(sock, selectors.EVENT_WRITE, self.on_connected)
            else:
                self.error = error
                sock.close()

    def send(self, sock):
        try:
            sock.send(self.token)
        except OSError as e:
            self.error = e.errno
            close(sock)

    def repeat_datagrams(self):
        for sock in self.sockets.values():
            if self.protocol == "udp" and sock.fileno() >= 0:
                self.send(sock)

    def on_connected(self, sock):
        selector.modify(sock, selectors.EVENT_READ, self.on_answer)
        self.send(sock)

    def on_answer(self, sock):
        try:
            self.is_answered |= sock.recv(64) == self.token
        except OSError as e:
            self.error = e.errno
        close(sock)
        if self.is_answered:
            self.stop()

    def is_waiting(self):
        return any(sock.fileno() >= 0 for sock in self.sockets.values())

    def fault(self):
        if not self.is_open:
            return "must be closed, and reaches a server" if self.heard_by or self.is_answered else None
        if not self.is_answered:
            cause = os.strerror(self.error) if self.error else "no answer"
            return f"must be open: {cause}; the server has {'heard' if self.heard_by else 'not heard'} it"
        return None if self.heard_by == self.target else "is answered by another server"


def each(some, action):
    """Serves between the calls, so that no queue overflows."""
    for i, probe in enumerate(some):
        action(probe)
        if i % 16 == 0:
            turn(0)


def serve(seconds, is_done=lambda: False):
    end = time.monotonic() + seconds
    while not is_done() and time.monotonic() < end:
        turn(0.02)


def wait_for_answers(some, may_reconnect):
    end = time.monotonic() + PATIENCE_S
    each(some, Probe.start)
    while some and time.monotonic() < end:
        serve(REPEAT_S, lambda: all(p.is_answered for p in some))
        some = [p for p in some if not p.is_answered and (may_reconnect or p.is_waiting())]
        each(some, Probe.repeat_datagrams)
        if may_reconnect:
            each(some, Probe.start)


def judge(some):
    faults = [f"{p.text} {p.fault()}" for p in some if p.fault()]
    if faults:
        sys.exit("\n".join(faults) + f"\n{len(faults)} of {len(some)} probes are wrong")


def main():
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    for kind, *words in map(str.split, sys.stdin):
        if kind == "listen":
            Server(*words)
        else:
            for protocol in KINDS:
                probes.append(Probe(protocol, *words))
    opened = [p for p in probes if p.is_open]
    closed = [p for p in probes if not p.is_open]

    # The state has been reached when all that must be open answers.
    wait_for_answers(opened, may_reconnect=True)
    judge(opened)

    # The open probes go again behind the closed ones. However slow the machine is, their answers show that the
    # servers were listening and that the nodes have passed on what was sent before.
    each(opened, Probe.reset)
    each(closed, Probe.start)
    serve(REPEAT_S)
    each(closed, Probe.repeat_datagrams)
    quiet_until = time.monotonic() + QUIET_S - REPEAT_S
    wait_for_answers(opened, may_reconnect=False)
    serve(max(quiet_until - time.monotonic(), 0.1))
    judge(probes)
    print(f"{len(opened)} open, {len(closed)} closed")


main()
