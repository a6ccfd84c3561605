"""The cluster: the chaos lab's machines and faults, and the commands and requests that reach it."""
import ctypes
import http.client
import json
import logging
import os
import socket
import subprocess
import time
from dataclasses import dataclass

NODES = ("h1", "h2", "h3")
PUBLIC_ADDRESS = "10.99.0.200"  # free in the lab's network
COMMAND_LIMIT_S = 240
TIMED_OUT = 124  # the status of timeout(1)
CLONE_NEWNET = 0x40000000


def wait_for(fact, seconds):
    """Returns the first true result of fact(), or its last one."""
    end = time.monotonic() + seconds
    while not (result := fact()) and time.monotonic() < end:
        time.sleep(0.2)
    return result


@dataclass
class Result:
    status: int
    output: str


class Lab:
    """Moves the calling thread, and all that it starts later, into the network of the lab's clients."""

    def __init__(self, build, program, disk, logs):
        self.program = program
        self.manager = NODES[0]  # that gets the commands and requests
        scenario = f"cluster managers={len(NODES)} workers=0 disk={disk}"
        self._process = subprocess.Popen([build / "steered_lab", scenario, program, logs],
                                         stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        outside, *sockets = self._read_line().split("\t")
        self._sockets = dict(zip(NODES, sockets))
        folder = sockets[0].rsplit("/1/", 1)[0]
        self.disks = {node: f"{folder}/{node[1:]}/state" for node in NODES}  # as the nodes see them
        with open(f"/proc/{outside}/ns/net") as network:
            if ctypes.CDLL(None, use_errno=True).setns(network.fileno(), CLONE_NEWNET) != 0:
                raise OSError(ctypes.get_errno(), "cannot enter the network of the lab's clients")

    def close(self):
        self._process.stdin.close()
        self._process.wait()

    def _read_line(self):
        line = self._process.stdout.readline()
        if not line:
            raise RuntimeError("the lab has ended")
        return line.rstrip("\n")

    def _order(self, line):
        print(line, file=self._process.stdin, flush=True)
        problem = self._read_line()
        logging.info("lab: %s: %s", line, problem or "done")
        return problem

    def strike(self, fault):
        """Begins a fault, which lasts until heal(). Returns why it has hit nothing, or ""."""
        return self._order(f"{fault} for 1h")

    def heal(self):
        """Ends all faults. Returns the first crash of a daemon so far, or ""."""
        return self._order("heal")

    def shoal(self, *words, folder=None, limit=COMMAND_LIMIT_S):
        logging.info("%s$ shoal %s", self.manager, " ".join(words))
        done = subprocess.run(["timeout", str(limit), self.program, "--socket", self._sockets[self.manager], *words],
                              cwd=folder, env={**os.environ, "TZ": "UTC"}, text=True, check=False,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        logging.info("status %d\n%s", done.returncode, done.stdout)
        return Result(done.returncode, done.stdout)

    def get(self, path):
        """Returns the API's answer, or None."""
        connection = http.client.HTTPConnection("shoal")
        with socket.socket(socket.AF_UNIX) as connection.sock:
            try:
                connection.sock.settimeout(10)
                connection.sock.connect(self._sockets[self.manager])
                connection.request("GET", path)
                answer = connection.getresponse()
                return json.load(answer) if answer.status == 200 else None
            except (OSError, http.client.HTTPException):
                return None
