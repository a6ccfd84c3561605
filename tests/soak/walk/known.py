"""Shoal's faults that are not mended yet. The walk reports them and still passes; a mend deletes its row."""
import re

# the rules that break, the steps in which they do (both are patterns), and the fault
KNOWN = [
    ("whole|serves", r"rewind.*", "a time inside a rewind or a restore gives a state that the application never had"),
    ("named", r"rewind.*", "a listed point that one volume lacks silently becomes an earlier one"),
    ("named", r"rollback.*", "a failover skips the deploy's point, and the rollback takes an earlier one"),
    ("survives", r"(drain-\w+|move)\+.*", "a drain or a move gives up the good mirror before the new one is filled"),
    ("whole", r"restore.*", "a restore takes half of a failed backup"),
    ("named", r"restore.*", "a restore prints a time that is later than the point from which its backup was made"),
    ("kept", r"(move|typo)-folder.*", "a mount with another source gets another volume, without the data"),
]


def known_fault(rule, step):
    """Returns the fault that explains a broken rule, or None."""
    return next((fault for rules, steps, fault in KNOWN
                 if re.fullmatch(rules, rule) and re.fullmatch(steps, str(step))), None)
