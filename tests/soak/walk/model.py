"""What the client was told, and the rules about data that follow from it. Pure: it never asks the cluster.

Each acknowledged write comes back with the content of both stores. A *state* of a store is the set of acknowledged
writes in it, as a bit mask; a write without an answer may or may not be there, so it is left out. A store *jumps*
if a write finds another state than the previous write has left.
"""
import itertools
import math
from dataclasses import dataclass, field

STORES = ("uploads", "rows")
ANY_RELEASE = "any"


class Broken(Exception):
    """A rule of README.md does not hold."""

    def __init__(self, rule, text):
        super().__init__(f"{rule}: {text}")
        self.rule, self.text = rule, text


@dataclass(frozen=True)
class Moment:
    """An instant that is known to lie between two times."""
    earliest: float
    latest: float


@dataclass(frozen=True)
class Promise:
    """What a command has named. By default, the client keeps what it had."""
    moments: dict = field(default_factory=dict)  # store: the Moment to which it goes back
    release: str = None
    is_certain: bool = True  # False: the owner could not learn whether the command was carried out


@dataclass(frozen=True)
class Write:
    number: int
    began: float
    ended: float
    release: str
    states: dict

    def left(self, store):
        return self.states[store]

    def found(self, store):
        return self.states[store] & ~(1 << self.number)


def describe(state):
    return f"{state.bit_count()} writes ({(state & -state).bit_length() - 1} to {state.bit_length() - 1})"


def compare(state, wanted):
    parts = {"lack": wanted & ~state, "have another": state & ~wanted}
    return " and ".join(f"{words} {describe(part)}" for words, part in parts.items() if part)


class History:
    def __init__(self):
        self.writes = []
        self._acknowledged = 0
        self._judged = 0  # index of the last write that judge() has seen
        self._parted = 0  # writes that a command has rightly left in only one store

    def add(self, number, began, ended, release, contents):
        self._acknowledged |= 1 << number
        states = {store: sum(1 << n for n in {number, *contents[store]}) & self._acknowledged for store in STORES}
        self.writes.append(Write(number, began, ended, release, states))

    def states_at(self, store, moment):
        """The states that the store can have had then, the oldest first."""
        writes = self.writes[:]
        states = [0] if moment.earliest <= writes[0].ended else []
        for write, following in zip(writes, writes[1:] + [None]):
            if write.began <= moment.latest and moment.earliest <= (following.ended if following else math.inf):
                states += [write.left(store), following.found(store)] if following else [write.left(store)]
        return states

    def judge(self, promise):
        """Raises Broken unless the writes since the last call fit the promise."""
        writes = self.writes[self._judged:]
        self._judged += len(writes) - 1
        if promise.moments:
            self._judge_whole(writes[-1], is_promised=len(promise.moments) == len(STORES))
        for store in STORES:
            self._judge_store(store, writes, promise)
        self._judge_release(writes[0].release, writes[-1].release, promise)

    def _judge_store(self, store, writes, promise):
        pairs = [(write.left(store), following.found(store)) for write, following in zip(writes, writes[1:])]
        jumps = [(left, found) for left, found in pairs if left != found]
        if store in promise.moments:
            named = self.states_at(store, promise.moments[store])
            if jumps:
                _, found = jumps.pop(0)
                if found not in named:
                    raise Broken("named", f"compared with the named moment, the {store} {compare(found, named[0])}")
            elif promise.is_certain and not any(left in named for left, _ in pairs):
                raise Broken("named", f"the {store} have not gone back")
        if jumps:
            left, found = jumps[0]
            raise Broken("kept", f"the {store} {compare(found, left)}")

    def _judge_whole(self, write, is_promised):
        """An upload precedes its row, so one moment can part one upload from its row, but no row from its upload."""
        uploads, rows = write.left("uploads"), write.left("rows")
        parted = (uploads ^ rows) & ~self._parted
        if is_promised and (parted & rows or parted.bit_count() > 1):
            raise Broken("whole", f"compared with the rows, the uploads {compare(uploads, rows)}")
        self._parted |= parted

    @staticmethod
    def _judge_release(former, present, promise):
        wanted = promise.release or former
        if wanted not in (present, ANY_RELEASE) and (promise.is_certain or present != former):
            raise Broken("release", f"the client gets '{present}', not '{wanted}'")


class Ledger:
    """The notes of one service without `survive`. Each answer has all notes so far, as lines "TASK NUMBER"."""

    def __init__(self, kind):
        self.kind = kind
        self.acknowledged = set()
        self.last_began = 0
        self._broken = None

    def add(self, number, began, lines):
        notes = [words for line in lines if len(words := line.split()) == 2]  # a power cut may tear the last line
        lost = self.acknowledged - {note for _, note in notes}
        turns = [task for task, _ in itertools.groupby(task for task, _ in notes)]
        if lost:
            self._broken = self._broken or Broken("stays", f"the {self.kind} service lacks {len(lost)} notes")
        if len(turns) != len(set(turns)):
            self._broken = self._broken or Broken("alone", f"a task of the {self.kind} service wrote after its successor")
        self.acknowledged.add(str(number))
        self.last_began = began

    def judge(self):
        if self._broken:
            raise self._broken
