#!/usr/bin/env python3
"""Plants bugs in pure code, one at a time, and lists those that no unit or scenario test notices.

A mutant is compiled from memory and linked in front of the libraries, so neither the tree nor the build changes.
It is run only by the tests that reach its statement: tests/README.md.
The working directory is the tree, and SHOAL_BUILD is a finished build of it (default: build/ci)."""
import argparse
import collections
import contextlib
import functools
import hashlib
import json
import math
import os
import random
import re
import resource
import select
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
Run = collections.namedtuple("Run", "failure cpu_s")  # `failure` is one of NOTICED, or None
NOTICED = ("assertion", "crash", "timeout")
WALL_S_MAX = 300  # as in ctest; only a test that is blocked gets this far
RESIDENT_MAX = 4 << 30  # not address space, of which the cluster's simulator reserves more
LINK_S = 0.2

# Comments and preprocessor lines match without the group, and so are dropped.
TOKEN = re.compile(r'''/\*.*?\*/|//[^\n]*|^[ \t]*\#(?:\\\n|[^\n])*|
    ("(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\d[\w.]*|\w+|->|\+\+|--|&&|\|\||<<=?|>>=?|[-+*/%&|^<>=!]=|\S)''', re.S | re.M | re.X)
COMPARISONS = {"==": ["!="], "!=": ["=="], "<": ["<=", ">="], "<=": ["<", ">"], ">": [">=", "<="], ">=": [">", "<"]}
OPPOSITES = {"+=": "-=", "-=": "+=", "MIN": "MAX", "MAX": "MIN", "true": "false", "false": "true"}
ARITHMETIC = {"+": "-", "-": "+", "/": "*"}
ASSIGNMENTS = {"=", "+=", "-=", "*=", "/=", "|=", "&=", "^=", "<<=", ">>=", "++", "--"}
BEFORE_STATEMENT = {*";{}):", "else"}
ENDS_TERM = {"&&", "||", "?", ":", ",", ";", "=", "+=", "-=", "|=", "&=", "return", *"(){}[]"}
ASSERTION = re.compile(r"D?CHECK|PLAN_REQUIRE|UNREACHABLE|static_assert")
NOT_REMOVED = re.compile(r"return|if|for|while|switch|free|\w+_(free|deinit|decref)")  # only a sanitizer sees a leak
# cmocka aborts after a failed assertion, and also after a signal that it has caught.
FAILED_ASSERTION = re.compile(rb"error: Failure!|check failed")
CAUGHT_SIGNAL = b"Test failed with exception"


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

    def is_operand(i):
        return words[i] in ")]" or (re.match(r"[\w']", words[i]) and words[i] not in ("return", "case", "else"))

    def assignment_end(i):  # of the statement that begins at i; None: it is no assignment, or a declaration
        while words[i] == "*":
            i += 1
        if words[i] == "(" and words[i + 1] == "*":
            i = partner[i]
        elif not words[i].isidentifier() or not is_operand(i):
            return None
        while words[i + 1] in ("->", ".", "["):
            i = partner.get(i + 1, i + 2)
        if words[i + 1] not in ASSIGNMENTS:
            return None
        while words[i + 1] not in ";)}":
            i = max(i + 1, partner.get(i + 1, 0))
        return i if words[i + 1] == ";" else None

    def is_worth_changing(i):  # a number; other mutants cover `< 0` and `return 0`
        before, after = words[i - 1], words[i + 1]
        is_buffer_len = before == "[" and words[i - 3].isidentifier() and is_operand(i - 3)
        is_covered = words[i] == "0" and (before in COMPARISONS or (before, after) in (("return", ";"), ("{", "}")))
        return not is_buffer_len and not is_covered

    def mutate_value(i):
        word = words[i]
        if word in OPPOSITES and (words[i - 1], words[i + 1]) != ("return", ";"):
            add(i, i, OPPOSITES[word])
        elif word in ARITHMETIC and is_operand(i - 1):
            add(i, i, ARITHMETIC[word])
        elif (number := re.fullmatch(r"(0x[\da-f]+|0|[1-9]\d*)([ul]*)", word, re.I)) and is_worth_changing(i):
            add(i, i, f"{int(number[1], 0) + 1}{number[2]}")

    def mutate(i, returns):
        mutate_value(i)
        if words[i - 1] in BEFORE_STATEMENT and (last := assignment_end(i)):
            add(i, last, "(void)0")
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
              words[i - 1] in BEFORE_STATEMENT and not NOT_REMOVED.fullmatch(word)):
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
    is_short = old in (*COMPARISONS, *ARITHMETIC, *OPPOSITES) or old.isdigit()
    context = f" after `{text[start:m.start].strip()[-40:]}`" if is_short else ""
    return f"{m.file}:{text.count(chr(10), 0, m.start) + 1}: `{old[:90]}` -> `{m.new[:30]}`{context}"


def output_of(*command, cwd=None):
    return subprocess.run(command, cwd=cwd, check=True, stdout=subprocess.PIPE, text=True).stdout


def pure_files():
    for line in (BUILD / "include-table.txt").read_text().splitlines():
        _, folder, _, pure = line.split("|")[:4]
        for pattern in filter(None, pure.replace("*", "*.c").split(",")):
            # A weaker check of an invariant changes nothing that a test could notice.
            yield from (str(file) for file in Path(folder).glob(pattern) if file.name != "invariants.c")


def list_tests(wanted, with_slow):
    slow = Path("tests/gate/slow.txt")
    skipped = [] if with_slow or not slow.exists() else re.findall(r"^[^#\s]+", slow.read_text(), re.M)
    for test in json.loads(output_of("ctest", "--show-only=json-v1", "-L", "unit|scenario", cwd=BUILD))["tests"]:
        command = test.get("command", [])
        at = next((i for i, word in enumerate(command) if Path(word).parent == BUILD), None)
        is_slow = any(re.fullmatch(pattern, test["name"]) for pattern in skipped)
        if at is not None and re.search(wanted, test["name"]) and not is_slow:
            yield Test(test["name"], Path(command[at]).name, tuple(command[at + 1:]))


def watch(pid):
    """Waits for the process to end, without reaping it. Returns the failure if it has to be stopped."""
    deadline = time.monotonic() + WALL_S_MAX
    with open(os.pidfd_open(pid)) as ended:
        while not select.select([ended], [], [], 0.1)[0]:
            if int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * resource.getpagesize() > RESIDENT_MAX:
                return "crash"
            if time.monotonic() > deadline:
                return "timeout"
    return None


def failure_of(status, last_output):
    if status == 0:
        return None
    if status == -signal.SIGXCPU:
        return "timeout"
    is_assertion = status > 0 or (status == -signal.SIGABRT and FAILED_ASSERTION.search(last_output))
    return "assertion" if is_assertion and CAUGHT_SIGNAL not in last_output else "crash"


def cpu_limit(cpu_s):
    return round(1 + 3 * cpu_s)


class Lab:
    """Compiles, links and runs with the commands of the build, in the directory `work`."""

    def __init__(self, work, files, tests, budget_s):
        self.work, self.files, self.tests, self.budget_s = work, files, tests, budget_s
        self.steps = json.loads(output_of("ninja", "-t", "compdb", cwd=BUILD))
        self.links = {step["output"]: step["command"] for step in self.steps}
        self.noticed = collections.Counter()  # by file and test
        self.tried = collections.Counter()
        self.passes = {}  # by test: without a mutant, in this run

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

    @functools.cache
    def is_linked(self, file, test):
        own = self.step_of(file)["output"]
        library = re.search(r"CMakeFiles/(\w+)\.dir", own)[1]
        return f"lib{library}.a" in self.links[test.program] and self.symbols(own) & self.symbols(test.program)

    def link(self, test, objects):
        """Returns the test's program with these objects in front of the libraries. It replaces the last one."""
        words = shlex.split(re.search(r"&& (.*) &&", self.links[test.program])[1])
        words = [word for word in words if "--dependency-file" not in word]  # that file belongs to the build
        at = words.index("-o")
        words[at + 1:at + 2] = [self.work / "program", "-s", *objects]
        subprocess.run(words, cwd=BUILD, check=True)
        return self.work / "program"

    def run(self, program, test, cpu_s=WALL_S_MAX):
        def limit():
            resource.setrlimit(resource.RLIMIT_CPU, (cpu_s, cpu_s + 1))
            resource.setrlimit(resource.RLIMIT_CORE, (0, 0))

        env = {**os.environ, "CMOCKA_TEST_ABORT": "1", "SHOAL_SOURCE": os.getcwd(), "SHOAL_BUILD": str(BUILD)}
        env.pop("REWRITE", None)  # with it, tests write into the tree
        cpu_before = sum(os.times()[2:4])
        with subprocess.Popen(["tail", "-c", "1000"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as tail:
            child = subprocess.Popen([program, *test.args], cwd=self.work, env=env, preexec_fn=limit,
                                     stdin=subprocess.DEVNULL, stdout=tail.stdin, stderr=tail.stdin,
                                     start_new_session=True)
            try:
                stopped_for = watch(child.pid)
            finally:
                os.killpg(child.pid, signal.SIGKILL)
                child.wait()
            last_output = tail.communicate()[0]
        return Run(stopped_for or failure_of(child.returncode, last_output), sum(os.times()[2:4]) - cpu_before)

    def run_mutant(self, test):
        program, limit_s = self.link(test, [self.work / "mutant.o"]), cpu_limit(self.baseline(test)["cpu_s"])
        run = self.run(program, test, limit_s)
        if run.failure == "timeout":  # the stored time may be that of an idle machine
            present_s = self.run(BUILD / test.program, test).cpu_s
            if cpu_limit(present_s) > limit_s:
                return self.run(program, test, cpu_limit(present_s))
        return run

    def run_original(self, program, test):
        run = self.run(program, test)
        self.passes[test] = not run.failure
        if run.failure:
            print(f"left out: {test.name} fails or skips without a mutant ({run.failure})", flush=True)
        return run

    @functools.cache
    def baseline(self, test):
        """The lines that the test reaches without a mutant, and its time. They are kept until its program changes."""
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
        run = self.run_original(self.link(test, [*objects, "--coverage"]), test)
        known = {"key": key, "cpu_s": run.cpu_s, "lines": {file: [] for file in files}}
        if run.failure:
            return known
        for report in output_of("gcov", "--json-format", "--stdout", *objects, cwd=self.work).splitlines():
            for counted in json.loads(report)["files"]:
                if counted["file"] in files:
                    known["lines"][counted["file"]] = [n["line_number"] for n in counted["lines"] if n["count"]]
        kept.parent.mkdir(parents=True, exist_ok=True)
        kept.write_text(json.dumps(known))
        return known

    def likeliest_first(self, m):
        """The tests that reach the mutant, by their chance to notice it for each second."""
        lines = {test: self.baseline(test)["lines"][m.file] for test in self.tests if self.is_linked(m.file, test)}
        most = max(map(len, lines.values()), default=0)

        def promise(test):  # a test that runs much of a file is probably about it
            chance = ((len(lines[test]) / most) ** 4 + self.noticed[m.file, test]) / (2 + self.tried[m.file, test])
            return chance / (LINK_S + self.baseline(test)["cpu_s"])

        reaching = [test for test in lines if any(m.first_line <= line <= m.last_line for line in lines[test])]
        return sorted(reaching, key=promise, reverse=True)

    def judge(self, m):
        """Returns one of NOTICED, or how the mutant has escaped; None if it does not count."""
        if self.compile(m.file, m, "-O0") in (None, self.original(m.file, "-O0")):
            return None
        verdict, spent_s = "not reached", 0
        for test in self.likeliest_first(m):
            if spent_s >= self.budget_s:
                verdict = "survived the budget"
                break
            run = self.run_mutant(test)
            self.tried[m.file, test] += 1
            if run.failure:
                if test not in self.passes:  # its baseline is stored, and a file that it reads may have changed
                    self.run_original(BUILD / test.program, test)
                if not self.passes[test]:
                    continue
                self.noticed[m.file, test] += 1
                return run.failure
            verdict, spent_s = "survived", spent_s + LINK_S + run.cpu_s
        # The optimiser proves some survivors to be the same program.
        return None if self.compile(m.file, m, "-O2") == self.original(m.file, "-O2") else verdict


def main():
    parser = argparse.ArgumentParser(prog="./dev mutate", description=__doc__.splitlines()[0])
    parser.add_argument("paths", nargs="*", metavar="FOLDER|FILE")
    parser.add_argument("--changed", action="store_true", help="mutate the pure files that differ from main")
    parser.add_argument("--seed", type=int, default=1, help="seed that chooses the sample (default: 1)")
    parser.add_argument("--count", type=int, default=40, help="number of mutants (default: 40)")
    parser.add_argument("--minutes", type=float, default=10, help="start no mutant after this time (default: 10)")
    parser.add_argument("--budget", type=float, default=math.inf, metavar="SECONDS",
                        help="start no more tests for a mutant after this processor time (default: no limit)")
    parser.add_argument("--tests", default="", metavar="PATTERN", help="run only the tests whose names match")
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
    verdicts = collections.Counter()
    with tempfile.TemporaryDirectory(prefix="mutate.") as work:
        lab = Lab(Path(work), sorted(files), list(list_tests(o.tests, o.slow)), o.budget)
        for test in lab.tests:
            if any(lab.is_linked(file, test) for file in files):
                lab.baseline(test)
        deadline = time.monotonic() + 60 * o.minutes
        for m in mutants:
            if sum(verdicts.values()) >= o.count or time.monotonic() >= deadline:
                break
            if verdict := lab.judge(m):
                verdicts[verdict] += 1
            if verdict not in (None, "assertion"):
                print(f"{verdict}: {describe(m)}", flush=True)
    total, noticed = sum(verdicts.values()), sum(verdicts[cause] for cause in NOTICED)
    causes = ", ".join(f"{verdicts[cause]} by {cause}" for cause in NOTICED)
    print(f"noticed {noticed} of {total} mutants: {causes} (seed {o.seed}, {len(mutants)} candidates)")
    return 0 if noticed == total and all(lab.passes.values()) else 1


if __name__ == "__main__":
    sys.exit(main())
