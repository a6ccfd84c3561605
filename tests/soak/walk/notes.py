"""A second stack, without `survive`, and its users. Each service appends notes to one kind of mount."""
import http.client
import itertools
import json
import threading
import time
from contextlib import closing

from lab import NODES, wait_for
from model import Ledger
from project import IMAGE

STACK = "notes"
PORTS = {"unnamed": 8091, "folder": 8092, "share": 8093}
PAUSE_S = 0.4
SCRIPT = """#!/bin/sh
echo "$(hostname) $QUERY_STRING" >>/notes/log && sync /notes/log /notes && printf 'HTTP/1.0 200 OK\\r\\n\\r\\n' &&
    cat /notes/log && echo end
"""


def service(kind, mount, version):
    return {"image": IMAGE, "user": "0", "command": ["httpd", "-f", "-p", "8000", "-h", "/www"],
            "environment": {"VERSION": str(version)}, "ports": [f"{PORTS[kind]}:8000"], "volumes": [mount],
            "configs": [{"source": "add", "target": "/www/cgi-bin/add", "mode": 0o555}], "stop_signal": "SIGKILL",
            "deploy": {"update_config": {"monitor": "1s", "order": "start-first"}}}


class Notes:
    """Its users ask each node in turn, so they also reach a node that is cut off from the others."""

    def __init__(self, lab, folder):
        self.folder = folder
        (folder / "share").mkdir(parents=True)
        for node, disk in lab.disks.items():
            (folder / node).symlink_to(disk)
        self.ledgers = {kind: Ledger(kind) for kind in PORTS}
        self._ends = threading.Event()
        self._threads = []

    def save(self, version):
        (self.folder / "add").write_text(SCRIPT)
        on_own_disk = {"type": "bind", "source": str(self.folder / "{{.Node.Hostname}}/notes"), "target": "/notes",
                       "bind": {"create_host_path": True}}
        services = {"unnamed": service("unnamed", "/notes", version),
                    "folder": service("folder", on_own_disk, version),
                    "share": service("share", f"{self.folder}/share:/notes", version)}
        services["share"]["deploy"]["labels"] = {"shoal.mounts": "/notes=share"}
        (self.folder / "compose.yaml").write_text(json.dumps(
            {"name": STACK, "services": services, "configs": {"add": {"file": "add"}}}, indent=2))

    def begin(self):
        self._threads = [threading.Thread(target=self._keep_writing, args=[kind]) for kind in PORTS]
        for thread in self._threads:
            thread.start()

    def close(self):
        self._ends.set()
        for thread in self._threads:
            thread.join()

    def unserved(self, limit, kinds=tuple(PORTS)):
        """Waits until each of the services has acknowledged another note. Returns those that have not."""
        since = time.time()

        def waiting():
            return [kind for kind in kinds if self.ledgers[kind].last_began < since]
        wait_for(lambda: not waiting(), limit)
        return waiting()

    def _keep_writing(self, kind):
        for number, node in zip(itertools.count(1), itertools.cycle(range(len(NODES)))):
            if self._ends.wait(PAUSE_S):
                return
            began = time.time()
            try:
                with closing(http.client.HTTPConnection(f"10.99.0.{node + 1}", PORTS[kind], timeout=2)) as connection:
                    connection.request("GET", f"/cgi-bin/add?{number}")
                    lines = connection.getresponse().read().decode(errors="replace").splitlines()
            except (OSError, http.client.HTTPException):
                continue
            if lines[-1:] == ["end"]:
                self.ledgers[kind].add(number, began, lines[:-1])
