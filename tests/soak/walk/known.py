"""Shoal's faults that are not mended yet. The walk reports them and still passes; a mend deletes its row."""
import re

OTHER_MOMENT = "compared with the named moment, .*"

# the rules that break, the steps in which they do, what they say then (all three are patterns), and the fault
KNOWN = [
    ("whole|serves", r"rewind.*", ".*",
     "a time inside a rewind or a restore gives a state that the application never had"),
    ("named", r"rewind.*", OTHER_MOMENT, "a listed point that one volume lacks silently becomes an earlier one"),
    ("named", r"rollback.*", OTHER_MOMENT,
     "a failover skips the deploy's point, and the rollback takes an earlier one"),
    ("survives", r"(drain-\w+|move)\+.*", ".*",
     "a drain or a move gives up the good mirror before the new one is filled"),
    ("whole", r"restore.*", ".*", "a restore takes half of a failed backup"),
    ("named", r"restore.*", OTHER_MOMENT,
     "a restore prints a time that is later than the point from which its backup was made"),
]


def known_fault(broken, step):
    """Returns the fault that explains a broken rule, or None."""
    seen = broken.rule, str(step), broken.text
    return next((fault for *patterns, fault in KNOWN
                 if all(re.fullmatch(pattern, text, re.DOTALL) for pattern, text in zip(patterns, seen))), None)
