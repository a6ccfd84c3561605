"""The workloads of reach.sh, which run in /data. /tmp/steady appears when the warm-up is over."""
import itertools
import os
import sqlite3
import sys
import time

# Blocks that were never written cost the points nothing. The journal of 2 GiB has 16384 blocks, and a commit takes three.
JOURNAL_COMMITS = 5500


def line(i):
    return f"{time.time():.3f} GET /articles/{i * 7919 % 10007} 200 {os.urandom(8).hex()}\n"


def fill_journal():
    with open("warm-up", "w") as f:
        for i in range(JOURNAL_COMMITS):
            f.write(line(i))
            f.flush()
            os.fsync(f.fileno())


def append(i):
    with open("log", "a") as f:
        f.write(line(i))


def dump(_):
    """As Redis saves 27 MB, once a minute at 10 000 changes a minute."""
    with open("temp.rdb", "wb") as f:
        f.write(os.urandom(27_000_000))
        f.flush()
        os.fsync(f.fileno())
    os.rename("temp.rdb", "dump.rdb")


def repeat(step, seconds):
    start = time.monotonic()
    for i in itertools.count():
        step(i)
        time.sleep(max(0, start + (i + 1) * seconds - time.monotonic()))


os.chdir("/data")
kind = sys.argv[1]
if kind == "dump":
    for n in range(10):
        dump(n)
else:
    fill_journal()
open("/tmp/steady", "w").close()
if kind == "log":
    repeat(append, 0.5)
elif kind == "dump":
    repeat(dump, 60)
elif kind == "sqlite":
    db = sqlite3.connect("db", isolation_level=None)
    db.executescript("pragma journal_mode = wal; create table events (line text)")
    repeat(lambda i: db.execute("insert into events values (?)", (line(i),)), 1)
