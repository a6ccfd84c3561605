#!/usr/bin/env python3
"""Removes one flush at a time, and checks that the test which flushes.txt names for it fails.

    flushes.py [PATTERN]   tries the rows that match; build everything first
    flushes.py --check     only compares the table with the tree, for lint/flushes

It reads $SHOAL_SOURCE (default: this tree) and $SHOAL_BUILD (default: its build/ci).
Only a copy of the changed file is compiled, and linked before its library.
"""
import collections
import os
import pathlib
import re
import subprocess
import sys
import tempfile

SOURCE = pathlib.Path(os.environ.get("SHOAL_SOURCE") or pathlib.Path(__file__).resolve().parents[2]).resolve()
BUILD = pathlib.Path(os.environ.get("SHOAL_BUILD") or SOURCE / "build/ci").resolve()
SKIPPED = 77
TABLE = "tests/mutation/flushes.txt"
PRODUCT = "base gossip mirror node overlaynet packaging raft runtime".split()

# What counts as a flush, and what stands in its place without the flush.
CALLS = dict.fromkeys("fsync fdatasync syncfs sync sync_file_range msync uv_fs_fsync uv_fs_fdatasync mdb_env_sync "
                      "dir_sync file_system_sync layer_store_sync blob_flush point_files_sync sync_fd".split(), "NOTHING")
CALLS |= {name: "CACHED_" + name for name in
          "state_file_write state_file_write_with_spare state_file_remove mdb_env_open".split()}
FLAGS = dict.fromkeys("O_SYNC O_DSYNC RWF_SYNC RWF_DSYNC MS_SYNCHRONOUS FIFREEZE".split(), "0")
FLAGS["FILE_SYNCED"] = "FILE_CACHED"
STAND_INS = """
#include <errno.h>
#include <unistd.h>
#include "base/sys/file.h"
#define NOTHING(...) 0
#define CACHED_state_file_write(dir, name, bytes) file_replace_in(dir, name, bytes, 0600, FILE_CACHED)
#define CACHED_state_file_write_with_spare(path, bytes) file_replace(path, bytes, 0600, FILE_CACHED)
#define CACHED_state_file_remove(dir, name) (unlink(path_of("%s/%s", dir, name).text) < 0 && errno != ENOENT ? -errno : 0)
#define CACHED_mdb_env_open(env, dir, flags, mode) mdb_env_open(env, dir, (flags) | MDB_NOSYNC, mode)
"""
IN_C = re.compile(rf'(?<![\w>.])({"|".join(CALLS)})(?=\()|(?<!== )\b({"|".join(FLAGS)})\b|(?<=\{{ )"sync"')
HINTS = "sync SYNC FREEZE blob_flush state_file_ mdb_env_open".split()  # a part of each of those names
IN_SHELL = re.compile(r"(?:^|(?<=[\s;]))sync(?=\s|$)")
FUNCTION = re.compile(r"(?:\w[^(=]*?\b)?(\w+)\(")

Site = collections.namedtuple("Site", "file function word line column")


def sites_in(path):
    text, function = path.read_text(), "-"
    if not any(word in text for word in HINTS):  # much quicker than the search below
        return
    is_c = path.suffix == ".c"
    comment = r"/\*[\s\S]*?\*/" if is_c else r"(?m)(?:^|(?<=\s))#.*"
    text = re.sub(comment, lambda m: "\n".join(" " * len(part) for part in m[0].split("\n")), text)
    for number, line in enumerate(text.split("\n"), 1):
        if head := FUNCTION.match(line):
            function = head[1]
            if is_c:
                continue
        elif line == "}":
            function = "-"
        for m in (IN_C if is_c else IN_SHELL).finditer(line):
            yield Site(str(path.relative_to(SOURCE)), function, m[0], number, m.start())


def find_sites():
    for folder in PRODUCT:
        for path in sorted((SOURCE / folder).rglob("*")):
            if path.is_file() and (path.suffix == ".c" or path.read_bytes().startswith(b"#!/")):
                yield from sites_in(path)


def source_of(test):
    folder, _, name = test.rpartition("/")
    return SOURCE / "tests" / folder / (f"test_{name}.c" if test.startswith("unit/") else f"{name}.sh")


def match_rows():
    """Returns each site with its test, and the differences between the table and the tree."""
    rows, pairs, problems = collections.defaultdict(list), [], []
    for number, line in enumerate((SOURCE / TABLE).read_text().splitlines(), 1):
        if line.startswith(" "):
            function, word, test = line.split(None, 2)
            rows[file, function, word].append((number, test))
            if not test.startswith("untested: ") and not source_of(test).is_file():
                problems.append(f"{TABLE}:{number}: there is no test {test}")
        elif line and not line.startswith("#"):
            file = line
    for site in find_sites():
        if rows[site[:3]]:
            pairs.append((site, rows[site[:3]].pop(0)[1]))
        else:
            problems.append(f"{site.file}:{site.line}: {site.word} in {site.function} needs a test, and a row in {TABLE}")
    problems += [f"{TABLE}:{number}: the tree has no such flush" for left in rows.values() for number, _ in left]
    return pairs, problems


def programs_of(test):
    return [test.replace("/", "_")] if test.startswith("unit/") else ["shoal", "shoal-mirror", "libcall_log.so"]


def plant(site, test, folder):
    """Leaves the file and the programs of the test in the folder, without that flush."""
    lines = (SOURCE / site.file).read_text().split("\n")
    line = lines[site.line - 1]
    is_c = site.file.endswith(".c")
    stand_in = (CALLS | FLAGS).get(site.word, '"true"') if is_c else "true"
    lines[site.line - 1] = line[:site.column] + stand_in + line[site.column + len(site.word):]
    copy = folder / site.file
    copy.parent.mkdir(parents=True)
    copy.write_text((STAND_INS if is_c else "") + "\n".join(lines))
    for program in programs_of(test):
        commands = subprocess.check_output(["ninja", "-t", "commands", program], cwd=BUILD, text=True).splitlines()
        compiler = next((c for c in commands if c.endswith(f" -c {SOURCE / site.file}")), None)
        # The commands of `shoal` include those of shoal-mirror.
        if compiler is None or (program == "shoal" and site.file.startswith("mirror/program/")):
            os.link(BUILD / program, folder / program)
            continue
        linker = next(c for c in commands if f" -o {program} " in c)
        subprocess.run(f"{compiler.split(' -MD ')[0]} -w -c {copy} -o {folder}/bug.o && " +
                       linker.replace(f" -o {program} ", f" {folder}/bug.o -o {folder}/{program} "),
                       shell=True, cwd=BUILD, check=True)


def run_test(test, source, folder):
    """Returns None if it passes, or else what it says."""
    command = [folder / programs_of(test)[0]] if test.startswith("unit/") else ["bash", source_of(test)]
    settings = {"SHOAL_SOURCE": str(source), "SHOAL_BUILD": str(folder), "FLUSH_WAIT": "10"}
    done = subprocess.run(command, env=os.environ | settings, text=True, errors="replace",
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    said = re.search(r"(not flushed|FAILED:|ERROR:).*", done.stdout)
    if done.returncode == SKIPPED:
        sys.exit(f"{test} was skipped, so it cannot notice a missing flush:\n{done.stdout[-300:]}")
    return None if done.returncode == 0 else said[0][:160] if said else f"exit status {done.returncode}"


def try_rows(pairs):
    for test in sorted({test for _, test in pairs}):
        if said := run_test(test, SOURCE, BUILD):
            sys.exit(f"{test} does not pass with all its flushes: {said}")
    noticed = 0
    for site, test in pairs:
        with tempfile.TemporaryDirectory(dir=BUILD) as folder:
            plant(site, test, pathlib.Path(folder))
            said = run_test(test, folder, pathlib.Path(folder))
        noticed += said is not None
        print(f"{site.file}:{site.line}: {site.word}: {test}: {said or 'NOT NOTICED'}", flush=True)
    print(f"{noticed} of {len(pairs)} removed flushes noticed")
    return 0 < noticed == len(pairs)


def main(argument=""):
    pairs, problems = match_rows()
    if problems:
        sys.exit("\n".join(problems))
    tested = [(site, test) for site, test in pairs if not test.startswith("untested: ")]
    if argument == "--check":
        print(f"{len(pairs)} flushes, {len(tested)} of them with a test")
    elif not try_rows([(site, test) for site, test in tested if re.search(argument, f"{site.file} {site.function} {test}")]):
        sys.exit(1)


main(*sys.argv[1:])
