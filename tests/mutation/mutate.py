#!/usr/bin/env python3
"""Plants bugs in pure code, one at a time, and lists those that no unit or scenario test notices.

A mutant is compiled from memory and linked in front of the libraries, so neither the tree nor the build changes.
It is run only by the tests that reach its statement: docs/decisions/mutation-tests.md.
The working directory is the tree, and SHOAL_BUILD is a finished build of it (default: build/ci)."""
import argparse
import collections
import contextlib
import functools
import hashlib
import json
import os
import random
import re
import resource
import shlex
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

BUILD = Path(os.environ.get("SHOAL_BUILD", "build/ci")).resolve()
Mutant = collections.namedtuple("Mutant", "file start end new first_line last_line")
Test = collections.namedtuple("Test", "name program args")

# Comments and preprocessor lines match without the group, and so are dropped.
TOKEN = re.compile(r'''/\*.*?\*/|//[^\n]*|^[ \t]*\#(?:\\\n|[^\n])*|
    ("(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\w+|->|&&|\|\||<<=?|>>=?|[-+*/%&|^<>=!]=|\S)''', re.S | re.M | re.X)
COMPARISONS = {"==": ["!="], "!=": ["=="], "<": ["<=", ">="], "<=": ["<", ">"], ">": [">=", "<="], ">=": [">", "<"]}
ENDS_TERM = {"&&", "||", "?", ":", ",", ";", "=", "+=", "-=", "|=", "&=", "return", *"(){}[]"}
ASSERTION = re.compile(r"D?CHECK|PLAN_REQUIRE|UNREACHABLE|static_assert")
NOT_REMOVED = re.compile(r"return|if|for|while|switch|free|\w+_(free|deinit)")  # only a sanitizer sees a leak


def mutants_of(file):
    text = Path(file).read_text()
    spans = [m.span(1) for m in TOKEN.finditer(text) if m[1]]
    words = [text[a:b] for a, b in spans]
    partner, opened, found = {}, [], set()
    for i, word in enumerate(words):
        if word in "({[":
            opened.append(i)
        elif word in ")}]" and opened:
            partner[i] = opened.pop()
            partner[partner[i]] = i

    def add(first, last, new):
        begin = next(i for i in range(first, 0, -1) if words[i - 1] in ";{}")
        lines = [text.count("\n", 0, spans[i][0]) + 1 for i in (begin, words.index(";", last))]
        found.add(Mutant(file, spans[first][0], spans[last][1], new, *lines))

    def far_end(i, step):  # of the term that is left (-1) or right (1) of the operator at i
        while words[i + step] not in ENDS_TERM or (partner.get(i + step, i + step) - i - step) * step > 0:
            i = partner.get(i + step, i + step)
        return i

    def mutate(i, returns):
        word, end = words[i], partner.get(i + 1, i)
        for other in COMPARISONS.get(word, []):
            add(i, i, other)
        if word in ("&&", "||"):
            add(far_end(i, -1), i - 1, "1" if word == "&&" else "0")
            add(i + 1, far_end(i, 1), "1" if word == "&&" else "0")
        elif word == "if" and not {"&&", "||"} & set(words[i:end]):
            add(i + 2, end - 1, "0")
        elif word == "return" and words[i + 1] != ";":
            end = words.index(";", i) - 1
            value = text[spans[i + 1][0]:spans[end][1]]
            add(i + 1, end, f"!({' '.join(value.split())})" if "bool" in returns else "-1" if value == "0" else "0")
        elif (word.isidentifier() and words[i + 1] == "(" and words[end + 1] == ";" and
              words[i - 1] in (*";{}):", "else") and not NOT_REMOVED.fullmatch(word)):
            add(i, end, "(void)0")

    i = body_end = 0
    while i < len(words) - 1:
        if i > body_end and words[i] == "{" and words[i - 1] == ")" and i in partner:
            name = partner[i - 1] - 1
            body_end, returns = partner[i], words[name - 1:name]
        elif i < body_end and ASSERTION.fullmatch(words[i]):
            i = partner.get(i + 1, i)
        elif i < body_end:
            mutate(i, returns)
        i += 1
    return sorted(found)


def describe(m):
    text = Path(m.file).read_text()
    start, old = text.rfind("\n", 0, m.start) + 1, " ".join(text[m.start:m.end].split())
    context = f" after `{text[start:m.start].strip()[-40:]}`" if old in COMPARISONS else ""
    return f"{m.file}:{text.count(chr(10), 0, m.start) + 1}: `{old[:90]}` -> `{m.new[:30]}`{context}"


def output_of(*command, cwd=None):
    return subprocess.run(command, cwd=cwd, check=True, stdout=subprocess.PIPE, text=True).stdout


def pure_files():
    for line in (BUILD / "include-table.txt").read_text().splitlines():
        _, folder, _, pure = line.split("|")
        for pattern in filter(None, pure.replace("*", "*.c").split(",")):
            # A weaker check of an invariant changes nothing that a test could notice.
            yield from (str(file) for file in Path(folder).glob(pattern) if file.name != "invariants.c")


def list_tests(with_slow):
    slow = Path("tests/gate/slow.txt")
    skipped = [] if with_slow or not slow.exists() else re.findall(r"^[^#\s]+", slow.read_text(), re.M)
    for test in json.loads(output_of("ctest", "--show-only=json-v1", "-L", "unit|scenario", cwd=BUILD))["tests"]:
        command = test.get("command", [])
        at = next((i for i, word in enumerate(command) if Path(word).parent == BUILD), None)
        if at is not None and not any(re.fullmatch(pattern, test["name"]) for pattern in skipped):
            yield Test(test["name"], Path(command[at]).name, tuple(command[at + 1:]))


class Lab:
    """Compiles, links and runs with the commands of the build, in the directory `work`."""

    def __init__(self, work, files, tests):
        self.work, self.files, self.tests = work, files, tests
        self.steps = json.loads(output_of("ninja", "-t", "compdb", cwd=BUILD))
        self.links = {step["output"]: step["command"] for step in self.steps}
        self.noticed = collections.Counter()  # by file and test

    @functools.cache
    def step_of(self, file):
        return next(step for step in self.steps if step["file"] == os.path.abspath(file))

    def compile(self, file, mutant, *options, name="mutant.o"):
        """Returns the object's bytes, or None if the mutant does not compile."""
        words, text = shlex.split(self.step_of(file)["command"]), Path(file).read_text()
        if mutant:
            kept_lines = "\n" * text.count("\n", mutant.start, mutant.end)
            text = f"{text[:mutant.start]} {mutant.new} {kept_lines}{text[mutant.end:]}"
        flags = [word for word in words if re.match("-([DUIf]|std)", word)]
        done = subprocess.run(["gcc", *flags, "-w", "-pipe", *options, "-c", "-o", self.work / name, "-xc", "-"],
                              input=f'#line 1 "{file}"\n{text}'.encode(), cwd=BUILD, stderr=subprocess.DEVNULL)
        return (self.work / name).read_bytes() if done.returncode == 0 else None

    @functools.cache
    def original(self, file, *options, name="original.o"):
        return self.compile(file, None, *options, name=name) or sys.exit(f"mutate: cannot compile {file}")

    @functools.cache
    def symbols(self, path):
        return {line.split()[0] for line in output_of("nm", "-Pgp", "--defined-only", BUILD / path).splitlines()}

    def is_linked(self, file, test):
        own = self.step_of(file)["output"]
        library = re.search(r"CMakeFiles/(\w+)\.dir", own)[1]
        return f"lib{library}.a" in self.links[test.program] and self.symbols(own) & self.symbols(test.program)

    def run(self, test, objects, cpu_s, wall_s):
        """Links the test with these objects in front of the libraries. True: it passes within the limits."""
        words = shlex.split(re.search(r"&& (.*) &&", self.links[test.program])[1])
        at = words.index("-o")
        words[at + 1:at + 2] = [self.work / test.program, "-s", *objects]
        subprocess.run(words, cwd=BUILD, check=True)

        def limit():
            resource.setrlimit(resource.RLIMIT_CPU, (int(cpu_s), int(cpu_s)))
            resource.setrlimit(resource.RLIMIT_DATA, (4 << 30, 4 << 30))
            resource.setrlimit(resource.RLIMIT_CORE, (0, 0))

        env = {**os.environ, "CMOCKA_TEST_ABORT": "1", "SHOAL_SOURCE": os.getcwd(), "SHOAL_BUILD": str(BUILD)}
        env.pop("REWRITE", None)  # with it, tests write into the tree
        child = subprocess.Popen([self.work / test.program, *test.args], cwd=self.work, env=env, preexec_fn=limit,
                                 stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                                 start_new_session=True)
        try:
            return child.wait(wall_s) == 0
        except subprocess.TimeoutExpired:
            return False
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(child.pid, signal.SIGKILL)
            child.wait()
            (self.work / test.program).unlink()

    @functools.cache
    def baseline(self, test):
        """The lines that the test reaches without a mutant, and its times. They are kept until its program changes."""
        inputs = [BUILD / test.program, *filter(os.path.isfile, test.args)]
        key = hashlib.sha256(repr(test).encode() + b"".join(Path(path).read_bytes() for path in inputs)).hexdigest()
        kept = BUILD / "mutate" / f"{test.name}.json"
        files = [file for file in self.files if self.is_linked(file, test)]
        with contextlib.suppress(OSError, ValueError):
            known = json.loads(kept.read_text())
            if known["key"] == key and all(file in known["lines"] for file in files):
                return known
        objects = [self.work / f"counted{self.files.index(file)}.o" for file in files]
        for file, path in zip(files, objects):
            self.original(file, "-O0", "--coverage", name=path.name)
            path.with_suffix(".gcda").unlink(missing_ok=True)
        began, cpu_before = time.monotonic(), sum(os.times()[2:4])
        passes = self.run(test, [*objects, "--coverage"], 300, 300)
        known = {"key": key, "cpu_s": sum(os.times()[2:4]) - cpu_before, "wall_s": time.monotonic() - began,
                 "lines": {file: [] for file in files}}
        if not passes:
            print(f"mutate: {test.name} fails or skips without a mutant, and is left out", file=sys.stderr)
            return known
        for report in output_of("gcov", "--json-format", "--stdout", *objects, cwd=self.work).splitlines():
            for counted in json.loads(report)["files"]:
                if counted["file"] in files:
                    known["lines"][counted["file"]] = [n["line_number"] for n in counted["lines"] if n["count"]]
        kept.parent.mkdir(parents=True, exist_ok=True)
        kept.write_text(json.dumps(known))
        return known

    def nearest_first(self, file):
        def distance(test):
            kind, folder, name = (test.name.split("/") + [""])[:3]
            shared = [sum(word.rstrip("s") in file for word in part.split("_")) for part in (folder, name)]
            return -self.noticed[file, test], -shared[0], kind != "unit", -shared[1], test.name

        return (test for test in sorted(self.tests, key=distance) if self.is_linked(file, test))

    def judge(self, m):
        """Returns "noticed", "survived" or "not reached"; None if the mutant does not count."""
        if self.compile(m.file, m, "-O0") in (None, self.original(m.file, "-O0")):
            return None
        verdict = "not reached"
        for test in self.nearest_first(m.file):
            known = self.baseline(test)
            if not any(m.first_line <= line <= m.last_line for line in known["lines"][m.file]):
                continue
            if not self.run(test, [self.work / "mutant.o"], 2 + 3 * known["cpu_s"], 30 + 10 * known["wall_s"]):
                self.noticed[m.file, test] += 1
                return "noticed"
            verdict = "survived"
        # The optimiser proves some survivors to be the same program.
        return None if self.compile(m.file, m, "-O2") == self.original(m.file, "-O2") else verdict


def main():
    parser = argparse.ArgumentParser(prog="./dev mutate", description=__doc__.splitlines()[0])
    parser.add_argument("paths", nargs="*", metavar="FOLDER|FILE")
    parser.add_argument("--changed", action="store_true", help="mutate the pure files that differ from main")
    parser.add_argument("--seed", type=int, default=1, help="seed that chooses the sample (default: 1)")
    parser.add_argument("--count", type=int, default=40, help="number of mutants (default: 40)")
    parser.add_argument("--minutes", type=float, default=10, help="start no mutant after this time (default: 10)")
    parser.add_argument("--slow", action="store_true", help="also run the tests of tests/gate/slow.txt")
    o = parser.parse_args()
    pure, files = set(pure_files()), set()
    for path in o.paths:
        inside = {file for file in pure if Path(file).resolve().is_relative_to(Path(path).resolve())}
        files |= inside or parser.error(f"{path} has no pure source file; CMakeLists.txt says which are pure")
    if o.changed:
        changed = output_of("git", "diff", "--name-only", "--merge-base", "main")
        files |= pure & set((changed + output_of("git", "ls-files", "--others", "--exclude-standard")).splitlines())
    elif not files:
        parser.error("give a folder, a file or --changed")
    mutants = [m for file in sorted(files) for m in mutants_of(file)]
    random.Random(o.seed).shuffle(mutants)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that the running test and `work` are removed
    deadline, verdicts = time.monotonic() + 60 * o.minutes, collections.Counter()
    with tempfile.TemporaryDirectory(prefix="mutate.") as work:
        lab = Lab(Path(work), sorted(files), list(list_tests(o.slow)))
        for m in mutants:
            if sum(verdicts.values()) >= o.count or time.monotonic() >= deadline:
                break
            if verdict := lab.judge(m):
                verdicts[verdict] += 1
            if verdict not in (None, "noticed"):
                print(f"{verdict}: {describe(m)}", flush=True)
    total = sum(verdicts.values())
    print(f"noticed {verdicts['noticed']} of {total} mutants (seed {o.seed}, {len(mutants)} candidates)")
    return 0 if verdicts["noticed"] == total else 1


if __name__ == "__main__":
    sys.exit(main())
