"""A step is a verb of the owner, and perhaps a fault during it: VERB[+FAULT:VICTIM@SECONDS]."""
import re
from dataclasses import dataclass

from owner import VERBS

ROLES = ("holder", "mirror", "spare")
SHARE_WITH_FAULT = 0.5


@dataclass(frozen=True)
class Fault:
    line: str  # in the language of the lab's scenarios
    weight: int
    seconds: float = None  # None: until the application is served without the victim
    outlasts_verb: bool = False
    bytes_per_s: float = None  # that one connection carries during the fault


FAULTS = {
    "lose": Fault("power {}", weight=4),
    "isolate": Fault("cut {} from others", weight=2),
    "power": Fault("power {}", weight=4, seconds=2),
    "kill": Fault("kill {}", weight=2, seconds=3),
    "stop": Fault("stop {}", weight=2, seconds=45),  # longer than the managers wait for a daemon
    "kill-mirror": Fault("kill-mirror {}", weight=2, seconds=0),
    "lag": Fault("link {} delay=400ms", weight=2, seconds=0, outlasts_verb=True, bytes_per_s=4e6),
    "disk-full": Fault("disk-full {}", weight=1, seconds=8),
}


@dataclass(frozen=True)
class Step:
    verb: str
    fault: str = None
    victim: str = None  # a role, or "all"
    delay: float = 0  # from the verb's start to the fault; 0: the fault comes first

    def __str__(self):
        return self.verb + (f"+{self.fault}:{self.victim}@{self.delay:g}" if self.fault else "")


def victims_of(fault):
    return ROLES + ("all",) if fault == "power" else ROLES


def parse_step(text):
    if text in VERBS:
        return Step(text)
    found = re.fullmatch(r"(.+)\+(.+):(.+)@(\d+(?:\.\d+)?)", text)
    if not found or found[1] not in VERBS or found[2] not in FAULTS or found[3] not in victims_of(found[2]):
        raise ValueError(f"'{text}' is not a step; --help lists their parts")
    return Step(found[1], found[2], found[3], float(found[4]))


def draw_step(dice):
    def draw(table):
        return dice.choices(list(table), [entry.weight for entry in table.values()])[0]

    verb = draw(VERBS)
    if dice.random() >= SHARE_WITH_FAULT:
        return Step(verb)
    fault = draw(FAULTS)
    victim = dice.choice(("holder",) + victims_of(fault))  # the holder twice as often
    delay = VERBS[verb].seconds * dice.random() ** 2  # most phases of a command come early
    return Step(verb, fault, victim, round(delay, 1))
