"""What the owner does. Each verb runs its commands, and returns the Promise that their exit status has made."""
import itertools
import json
import re
import time
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime

from client import Unanswered
from lab import COMMAND_LIMIT_S, TIMED_OUT
from model import ANY_RELEASE, STORES, Broken, Moment, Promise
from project import STACK, VOLUMES

VERBS = {}


@dataclass(frozen=True)
class Verb:
    run: callable
    weight: int
    seconds: float  # about how long it takes; a random fault strikes within this time


def verb(weight, seconds):
    def register(function):
        VERBS[function.__name__.replace("_", "-")] = Verb(function, weight, seconds)
        return function
    return register


def moment_of(text):
    """A printed time stands for all instants that have its digits."""
    start = datetime.fromisoformat(re.sub(" UTC$|Z$", "+00:00", text)).timestamp()
    return Moment(start, start + (0.001 if "." in text else 1))


def printed_moments(result):
    times = dict(re.findall(r"volume (\S+) (?:gets the data|is restored .*, as) of (.*? UTC)", result.output))
    for whole in re.findall(r"stack \S+ is restored, as of (.*? UTC)", result.output):
        times = dict.fromkeys(VOLUMES.values(), whole)
    moments = {store: moment_of(times[volume]) for store, volume in VOLUMES.items() if volume in times}
    return {store: Moment(m.earliest - 2, m.latest) for store, m in moments.items()}  # a point's name may be rounded up


class Owner:
    def __init__(self, lab, client, project, notes, dice):
        self.lab, self.client, self.project, self.notes, self.dice = lab, client, project, notes, dice
        self.numbers = itertools.count(1)
        self.roles = {}  # the node that is the database's "holder", its "mirror", and "spare"
        self.loses_manager = False  # in this step, so a command that fails may yet be carried out
        self.has_fault = False  # in this step
        self.copy_seconds = 0  # that this step's link needs for a volume and its points
        self.statuses = []  # of this step's commands
        self.misses = []  # why this step's verb or fault has done nothing
        self.before_deploy = None  # the Promise of a rollback, if the last change of the stack was a plain deploy
        self.last_replacement = None  # the Moment of the last rewind or restore

    def run(self, *words, folder=None, limit=COMMAND_LIMIT_S):
        result = self.lab.shoal(*words, folder=folder, limit=limit)
        self.statuses.append(result.status)
        if result.status == TIMED_OUT:
            raise Broken("ends", f"`shoal {' '.join(words)}` does not end")
        return result

    def run_harmless(self, *words):
        self.run(*words)
        return Promise()

    def run_copying(self, *words):
        self.run(*words, limit=COMMAND_LIMIT_S + self.copy_seconds)
        return Promise()

    def promise(self, result, named):
        if result.status == 0:
            return named
        return replace(named, is_certain=False) if self.loses_manager else Promise()

    def deploy(self, *options, **edits):
        """Takes the edits back if the deploy fails."""
        edited = replace(self.project, **edits)
        edited.save()
        result = self.run("stack", "deploy", "--timeout", "150s", *options, folder=edited.folder)
        self.before_deploy = None
        if "are deployed, but its data is not protected" in result.output and self.has_fault:
            self.project = edited
            return Promise(release=edited.release)
        if result.status == 0:
            self.project = edited
        return self.promise(result, Promise(release=edited.release))

    def release(self, **edits):
        began, former = time.time(), self.client.history.writes[-1].release
        promise = self.deploy(**edits)
        if self.statuses[-1] == 0:
            self.before_deploy = Promise(dict.fromkeys(STORES, Moment(began, time.time())), former)
        return promise

    def mistype(self, **edits):
        """The next deploy has the right text again."""
        right = self.project
        promise = self.deploy(version=next(self.numbers), **edits)
        self.project = right
        return promise

    def go_back(self, *words, named=None, release=None):
        """Without `named`, the command promises the time that it prints."""
        began = time.time()
        result = self.run(*words)
        moments = printed_moments(result)
        if "the data is in place, but" in result.output and self.has_fault:
            result = replace(result, status=0)
        if result.status == 0:
            self.last_replacement = Moment(began, time.time())
        elif not moments:  # it may have lost its manager before it could print them
            moments = dict.fromkeys(STORES, Moment(0, began))
        return self.promise(result, named or Promise(moments, release))

    def listed_points(self, period=None):
        """The rows of `stack points` from that period, as far as the application was in use by then."""
        period = period or Moment(self.client.history.writes[0].ended, time.time())
        listed = self.run("stack", "points", "--format", "json", STACK)
        if listed.status != 0 and not self.has_fault:
            raise Broken("lists", f"`shoal stack points` fails: {listed.output.strip()}")
        points = [json.loads(line) for line in listed.output.splitlines() if line.startswith("{")]
        return [point for point in points if period.earliest <= moment_of(point["TIME"]).earliest <= period.latest]

    def rewind_to_one_of(self, points):
        if not points:
            self.misses.append("no such point is listed")
            return Promise()
        text = self.dice.choice(points)["TIME"]
        return self.go_back("stack", "rewind", "--yes", "--to", text, STACK,
                            named=Promise(dict.fromkeys(STORES, moment_of(text))))


# --- Edits of the project

@verb(weight=4, seconds=5)
def deploy(owner):
    return owner.release(version=next(owner.numbers))


@verb(weight=2, seconds=5)
def change_setting(owner):
    return owner.release(setting=next(owner.numbers))


@verb(weight=2, seconds=2)
def other_checkout(owner):
    folder = owner.project.folder.with_name(f"checkout{next(owner.numbers)}")
    replace(owner.project, folder=folder).check_out()
    return owner.deploy(folder=folder)


@verb(weight=2, seconds=5)
def rename_service(owner):
    """The owner thinks of --prune only after a first deploy."""
    name = f"db{next(owner.numbers)}"
    first = owner.deploy(database=name)
    owner.client.is_served(limit=20, count=8)
    second = owner.deploy("--prune", database=name)
    return second if second.release else first


@verb(weight=1, seconds=5)
def move_folder(owner):
    old = owner.project.folder / owner.project.uploads
    new = old.rename(old.with_name(f"storage{next(owner.numbers)}"))
    promise = owner.deploy(uploads=new.name)
    new.rename(old.with_name(owner.project.uploads))  # back, if the deploy has failed
    return promise


@verb(weight=1, seconds=5)
def typo_folder(owner):
    return owner.mistype(uploads="uplaods")


@verb(weight=1, seconds=1)
def typo_key(owner):
    return owner.mistype(volumes_key="volmues")


@verb(weight=2, seconds=3)
def typo_command(owner):
    return owner.mistype(migrator="pqsl")


@verb(weight=4, seconds=5)
def deploy_notes(owner):
    owner.notes.save(next(owner.numbers))
    owner.run("stack", "deploy", "--timeout", "150s", folder=owner.notes.folder)
    return Promise()


# --- The past

@verb(weight=5, seconds=3)
def rewind(owner):
    return owner.rewind_to_one_of(owner.listed_points())


@verb(weight=2, seconds=3)
def rewind_before(owner):
    """The owner regrets the last rewind or restore, and picks a time whose note says "before" it."""
    return owner.rewind_to_one_of([point for point in owner.listed_points(owner.last_replacement) if point["NOTE"]])


@verb(weight=3, seconds=3)
def rewind_into(owner):
    """The same, but the owner picks the next line of the list, which has no note."""
    pairs = itertools.pairwise(owner.listed_points(owner.last_replacement))
    return owner.rewind_to_one_of([point for above, point in pairs if above["NOTE"] and not point["NOTE"]])


@verb(weight=2, seconds=3)
def undo(owner):
    return owner.go_back("stack", "rewind", "--yes", "--undo", STACK)


@verb(weight=3, seconds=6)
def rollback(owner):
    named, owner.before_deploy = owner.before_deploy, None
    return owner.go_back("stack", "rollback", "--with-data", "--yes", STACK, named=named, release=ANY_RELEASE)


@verb(weight=2, seconds=6)
def backup(owner):
    return owner.run_harmless("stack", "backup", STACK)


@verb(weight=2, seconds=8)
def restore(owner):
    return owner.go_back("stack", "restore", "--replace", STACK)


# --- Machines and copies

@verb(weight=2, seconds=3)
def drain_holder(owner):
    return owner.run_copying("node", "update", "--availability", "drain", "--wait", owner.roles["holder"])


@verb(weight=3, seconds=2)
def drain_mirror(owner):
    return owner.run_copying("node", "update", "--availability", "drain", "--wait", owner.roles["mirror"])


@verb(weight=3, seconds=3)
def move(owner):
    return owner.run_copying("volume", "move", VOLUMES["rows"], owner.roles["spare"])


@verb(weight=1, seconds=2)
def verify(owner):
    return owner.run_harmless("volume", "verify", VOLUMES["rows"])


# --- Without a command

@verb(weight=2, seconds=2)
def bulk_write(owner):
    with suppress(Unanswered):
        owner.client.ask("bulk=20", limit=60)
    return Promise()


@verb(weight=1, seconds=0)
def nothing(_owner):
    return Promise()
