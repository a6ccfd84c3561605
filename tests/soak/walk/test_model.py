"""Each rule of the model breaks for a history that is known to be wrong, and holds for its right neighbour."""
import unittest
from contextlib import nullcontext
from types import SimpleNamespace

from lab import Result
from model import STORES, Broken, History, Ledger, Moment, Promise
from owner import VERBS, Owner

ALL = [1, 2, 3, 4]


def back_to(time, **more):
    return Promise(dict.fromkeys(STORES, Moment(time, time)), **more)


def verdict(promise, uploads, rows):
    """Write N of ALL lasts from second 10 N to the next. Write 5 has no answer, and write 6 finds that content."""
    history = History()
    for n in ALL:
        history.add(n, 10 * n, 10 * n + 1, "old", dict.fromkeys(STORES, ALL[:n]))
    history.judge(Promise())
    history.add(6, 60, 61, "old", {"uploads": uploads, "rows": rows})
    try:
        history.judge(promise)
    except Broken as broken:
        return broken.rule
    return None


class Rules(unittest.TestCase):
    def test_verdicts(self):
        for *case, rule in [
            (Promise(), ALL + [5], ALL, None),
            (Promise(), ALL, [1, 2, 3], "kept"),
            (Promise(), [], ALL, "kept"),
            (back_to(25), [1, 2], [1, 2], None),
            (back_to(25), [1], [1], "named"),
            (back_to(25), ALL, ALL, "named"),
            (back_to(25, is_certain=False), ALL, ALL, None),
            (back_to(25, is_certain=False), ALL, [1, 2], "whole"),
            (back_to(20.5), [1, 2], [1], None),
            (back_to(20.5), [1], [1, 2], "whole"),
            (Promise(release="new"), ALL, ALL, "release"),
            (Promise(release="new", is_certain=False), ALL, ALL, None),
        ]:
            with self.subTest(case):
                self.assertEqual(verdict(*case), rule)


class Notes(unittest.TestCase):
    def test_verdicts(self):
        for lines, rule in [(["a 1", "b 2", "b 3"], None), (["a 1", "a 7", "b 2", "\0\0", "c 3"], None),
                            (["c 3"], "stays"), (["a 1", "b 2", "a 3"], "alone")]:
            ledger = Ledger("share")
            ledger.add(1, 0, ["a 1"])
            ledger.add(2, 1, ["a 1", "b 2"])
            ledger.add(3, 2, lines)
            with self.subTest(lines), self.assertRaisesRegex(Broken, f"^{rule}") if rule else nullcontext():
                ledger.judge()


class Excuses(unittest.TestCase):
    @staticmethod
    def rewind_without_points(status, has_fault):
        owner = Owner(SimpleNamespace(shoal=lambda *_, **__: Result(status, "")), None, None, None, None)
        owner.last_replacement, owner.has_fault = Moment(0, 1), has_fault
        VERBS["rewind-before"].run(owner)
        return owner.misses

    def test_a_rewind_without_a_point_has_missed(self):
        self.assertEqual(self.rewind_without_points(0, has_fault=False), ["no such point is listed"])
        self.assertEqual(self.rewind_without_points(1, has_fault=True), ["no such point is listed"])

    def test_only_a_fault_excuses_a_list_that_fails(self):
        with self.assertRaisesRegex(Broken, "^lists"):
            self.rewind_without_points(1, has_fault=False)


if __name__ == "__main__":
    unittest.main()
