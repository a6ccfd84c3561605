"""An owner's commands and faults of machines, together, on real nodes. README.md has the steps and the rules."""
import argparse
import itertools
import logging
import os
import random
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

from client import Client
from lab import Lab
from model import Broken
from notes import Notes
from owner import VERBS, Owner
from project import SOURCE, Project
from steps import FAULTS, ROLES, draw_step, parse_step
from walk import Walk


def parse_arguments():
    parser = argparse.ArgumentParser(
        prog="./dev soak walk", description=__doc__,
        epilog=f"Verbs: {' '.join(VERBS)}. Faults: {' '.join(FAULTS)}. Victims: {' '.join(ROLES)}; of power also all.")
    parser.add_argument("steps", nargs="*", metavar="VERB[+FAULT:VICTIM@SECONDS]", help="in place of random steps")
    parser.add_argument("--minutes", type=float, default=30, help="of random steps (30)")
    parser.add_argument("--seed", type=int, default=1, help="fixes the choices, but not the timing (1)")
    parser.add_argument("--program", type=Path, help="another shoal, for the nodes and the commands")
    parser.add_argument("--disk", default="6g", help="of each node; with 3g, volumes are not thin (6g)")
    arguments = parser.parse_args()
    try:
        arguments.steps = [parse_step(text) for text in arguments.steps]
    except ValueError as error:
        parser.error(str(error))
    arguments.build = Path(os.environ["SHOAL_BUILD"]).resolve()
    arguments.program = (arguments.program or arguments.build / "shoal").resolve()
    return arguments


def image_archive(build):
    """Is made once for a build folder."""
    archive = build / "walk-postgres.tar"
    if not archive.exists():
        partial = archive.with_suffix(f".{os.getpid()}")
        subprocess.run(["bash", SOURCE / "chaos/examples/image.sh", "postgres", partial], check=True)
        partial.rename(archive)
    return archive


def random_steps(seed, minutes):
    dice, end = random.Random(seed), time.monotonic() + 60 * minutes
    while time.monotonic() < end:
        yield draw_step(dice)


def say(text):
    print(text, flush=True)
    logging.info("%s", text)


class Run:
    """After a broken rule it continues on a new cluster, so that the consequences do not count as more faults."""

    def __init__(self, arguments, logs):
        self.arguments, self.logs = arguments, logs
        self.dice = random.Random(arguments.seed)
        self.findings, self.missed = [], []
        self.step_count = self.write_count = 0
        self.has_failed = False

    def take_all(self, steps):
        for first in steps:
            with self._new_cluster() as walk:
                for step in itertools.chain([first], steps):
                    if not self._holds(walk, step):
                        break

    @contextmanager
    def _new_cluster(self):
        build = self.arguments.build
        archive = image_archive(build)
        with ExitStack() as stack:
            work = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="shoal-walk-")))
            (work / "repository").mkdir()
            logs = self.logs / f"from-step-{self.step_count + 1}"
            lab = stack.enter_context(closing(Lab(build, self.arguments.program, self.arguments.disk, logs)))
            client = stack.enter_context(closing(Client()))
            notes = stack.enter_context(closing(Notes(lab, work / "notes")))
            walk = Walk(Owner(lab, client, Project(work / "checkout", work / "repository"), notes, self.dice))
            try:
                walk.set_up(archive)
                yield walk
            finally:
                walk.log_cluster()
                self.write_count += len(client.history.writes)
                self.write_count += sum(len(ledger.acknowledged) for ledger in notes.ledgers.values())

    def _holds(self, walk, step):
        began = time.monotonic()
        self.step_count += 1
        say(f"step {self.step_count}: {step}")
        try:
            walk.take(step)
        except Broken as broken:
            finding = f"step {self.step_count}, {step}, exit statuses {walk.owner.statuses}: {broken}"
            self.findings.append(f"BROKEN: {finding}")
            self.has_failed = True
            say("    " + self.findings[-1])
            return False
        misses = "; ".join(walk.owner.misses)
        if misses:
            self.missed.append(f"missed: step {self.step_count}, {step}: {misses}")
        verdict = f"has missed ({misses})" if misses else "holds"
        say(f"    {verdict} after {time.monotonic() - began:.0f} s, exit statuses {walk.owner.statuses}")
        return True


def main():
    arguments = parse_arguments()
    logs = Path(tempfile.mkdtemp(prefix="walk-logs-", dir=arguments.build))
    logging.basicConfig(filename=logs / "walk.log", level=logging.INFO, format="%(asctime)s %(message)s")
    say(f"seed {arguments.seed}; the logs are in {logs}")
    run = Run(arguments, logs)
    try:
        run.take_all(iter(arguments.steps or random_steps(arguments.seed, arguments.minutes)))
    except Broken as broken:
        run.findings.append(f"BROKEN: on a new cluster: {broken}")
        run.has_failed = True
    counts = f"{run.step_count} steps, of which {len(run.missed)} have missed; {run.write_count} acknowledged writes"
    say("\n".join([counts, *run.missed, *run.findings]))
    say("walk: FAILED" if run.has_failed else "walk: passed")
    return int(run.has_failed)


sys.exit(main())
