"""Takes steps on one cluster, and checks the rules after each."""
import logging
import re
import time
from concurrent.futures import ThreadPoolExecutor

from client import Unanswered
from lab import NODES, PUBLIC_ADDRESS, wait_for
from model import Broken
from owner import VERBS
from project import IMAGE, STACK, VOLUMES
from steps import FAULTS

CLAIM = re.compile(r"^notes_\S+ +h\d +held", re.MULTILINE)
FAILOVER_LIMIT_S = 60
RECOVERY_LIMIT_S = 120


class Walk:
    def __init__(self, owner):
        self.owner, self.lab, self.client, self.notes = owner, owner.lab, owner.client, owner.notes

    def set_up(self, archive):
        for node in NODES:
            self.lab.manager = node
            self.owner.run("image", "load", "-i", str(archive))
            self.owner.run("image", "tag", "example-postgres:1", IMAGE)
        self.owner.project.check_out()
        self.owner.run("address", "create", "public", PUBLIC_ADDRESS)
        self.owner.deploy()
        VERBS["deploy-notes"].run(self.owner)
        self.notes.begin()
        if any(self.owner.statuses):
            raise Broken("serves", "a command of the set-up fails")
        if not wait_for(lambda: self._get(f"/stacks/{STACK}").get("Backups", {}).get("GoodAt"), RECOVERY_LIMIT_S):
            raise Broken("settles", "the first backup is not made")
        self._recover()
        if not wait_for(lambda: len(CLAIM.findall(self.lab.shoal("volume", "ls", "--cluster").output)) == 2, 30):
            raise Broken("settles", "the notes get no claims")

    def take(self, step):
        """Raises Broken for the first rule that does not hold."""
        self.owner.statuses, self.owner.misses = [], []
        self.owner.has_fault = step.fault is not None
        self.owner.roles = self._find_roles()
        self.owner.copy_seconds = self._copy_seconds(FAULTS[step.fault].bytes_per_s) if step.fault else 0
        self.owner.loses_manager = step.victim == "all"
        promise = self._act_with_fault(step) if step.fault else VERBS[step.verb].run(self.owner)
        self._recover()
        self.client.history.judge(promise)
        for ledger in self.notes.ledgers.values():
            ledger.judge()
        self._check_content()

    def log_cluster(self):
        for command in "doctor", "survival", "operation ls", f"stack ps {STACK}", f"stack logs -n 10 {STACK}", \
                "stack ps notes":
            self.lab.shoal(*command.split(), limit=10)

    def _get(self, path):
        """Waits while the managers have no leader."""
        end = time.monotonic() + RECOVERY_LIMIT_S
        while (answer := self.lab.get(path)) is None:
            if time.monotonic() > end:
                raise Broken("settles", f"{self.lab.manager} does not answer GET {path}")
            time.sleep(0.2)
        return answer

    def _copies(self, volume):
        return self._get(f"/cluster/volumes/{volume}").get("Mirror", {}).get("Set", {})

    def _find_roles(self):
        names = {node["ID"]: node["Description"]["Hostname"] for node in self._get("/nodes")}
        copies = self._copies(VOLUMES["rows"])
        holder, mirror = (names[copies[role]["NodeID"]] for role in ("Holder", "Mirror"))
        return {"holder": holder, "mirror": mirror, "spare": min(set(NODES) - {holder, mirror})}

    # --- Faults

    def _stored_bytes(self, volume):
        mirror = self._get(f"/cluster/volumes/{volume}")["Mirror"]
        return mirror.get("Held", mirror["Set"]["Size"]) + self._get(f"/cluster/volumes/{volume}/points")["Size"]

    def _copy_seconds(self, bytes_per_s):
        """Each volume has its own connection, so the largest counts."""
        if bytes_per_s is None:
            return 0
        most = max(map(self._stored_bytes, VOLUMES.values()))
        logging.info("the largest volume has %d MB with its points", most / 1e6)
        return round(most / bytes_per_s)

    def _act_with_fault(self, step):
        fault = FAULTS[step.fault]
        victim = self.owner.roles.get(step.victim, "all nodes")
        self.lab.manager = min(set(NODES) - {victim})
        with ThreadPoolExecutor() as background:
            if step.delay == 0:
                self._strike(fault, victim)
            acting = background.submit(VERBS[step.verb].run, self.owner)
            if step.delay > 0:
                time.sleep(step.delay)
                self._strike(fault, victim)
            try:
                if fault.outlasts_verb:
                    acting.result()
                self._endure(fault, victim)
            finally:
                self.lab.heal()
            return acting.result()

    def _strike(self, fault, victim):
        if problem := self.lab.strike(fault.line.format(victim)):
            self.owner.misses.append(f"the fault has hit nothing: {problem}")

    def _endure(self, fault, victim):
        if fault.seconds is not None:
            time.sleep(fault.seconds)
            return
        self._end_drains()  # as an owner would who is now short of machines
        if not self.client.is_served(FAILOVER_LIMIT_S):
            self.log_cluster()
            raise Broken("survives", f"nothing is served {FAILOVER_LIMIT_S} s after the loss of {victim}")
        if self.notes.unserved(RECOVERY_LIMIT_S, ["share"]):
            self.log_cluster()
            raise Broken("survives", f"the notes on the share are not served after the loss of {victim}")

    # --- After a step

    def _end_drains(self):
        for node in self._get("/nodes"):
            if node["Spec"]["Availability"] != "active":
                self.lab.shoal("node", "update", "--availability", "active", node["ID"])

    def _unrest(self):
        found = [f"{op['ID']} is in progress" for op in self._get("/operations") if op["State"] == "in_progress"]
        found += [f"{node['Description']['Hostname']} is not ready" for node in self._get("/nodes")
                  if node["Status"]["State"] != "ready"]
        found += [f"the verdict of `survival` is '{stack['Verdict']}'" for stack in self._get("/survival")["Stacks"]
                  if stack["Name"] == STACK and stack["Verdict"] != "survives"]
        return found

    def _expect_service(self):
        if not self.client.is_served(RECOVERY_LIMIT_S):
            raise Broken("serves", f"no write is acknowledged: {self.client.last_error}")
        if unserved := self.notes.unserved(RECOVERY_LIMIT_S):
            raise Broken("serves", f"no note is acknowledged by: {', '.join(unserved)}")

    def _recover(self):
        self._end_drains()
        self._expect_service()
        if not wait_for(lambda: not self._unrest(), RECOVERY_LIMIT_S):
            raise Broken("settles", "; ".join(self._unrest()))
        self._expect_service()  # by what the last operation has left
        if crash := self.lab.heal():
            raise Broken("crashes", crash)

    def _check_content(self):
        try:
            damage = self.client.ask("check", RECOVERY_LIMIT_S)
        except Unanswered as error:
            damage = str(error)
        if damage:
            raise Broken("sound", damage)
