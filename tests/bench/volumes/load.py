#!/usr/bin/env python3
"""load.py KIND FILE SECONDS [NUMBER]: puts a load on a file, and prints operations a second, and their median,
99th percentile and longest time in milliseconds. SIGTERM ends a load of one process early."""
import multiprocessing
import os
import random
import signal
import sys
import time

PAGE, MIB = 8192, 1 << 20


def reads(file, _):
    """Random pages that are not in the cache."""
    os.posix_fadvise(file, 0, 0, os.POSIX_FADV_RANDOM)
    pages = os.fstat(file).st_size // PAGE
    while True:
        at = random.randrange(pages) * PAGE
        os.pread(file, PAGE, at)
        os.posix_fadvise(file, at, PAGE, os.POSIX_FADV_DONTNEED)
        yield


def commits(file, _):
    """Overwrites a log in a circle, as PostgreSQL does."""
    page, size = os.urandom(PAGE), os.fstat(file).st_size
    while True:
        for at in range(0, size, PAGE):
            os.pwrite(file, page, at)
            os.fdatasync(file)
            yield


def appends(file, _):
    page = os.urandom(PAGE)
    os.lseek(file, 0, os.SEEK_END)
    while True:
        os.write(file, page)
        os.fdatasync(file)
        yield


def scan(file, _):
    """An operation is a MiB."""
    while os.read(file, MIB):
        yield


def fill(file, count):
    """Writes so many MiB. The last one includes the flush."""
    block = os.urandom(MIB)
    for left in reversed(range(count)):
        os.write(file, block)
        if left == 0:
            os.fsync(file)
        yield


def lines(file, _):
    """A quiet log: four short lines a second, without a flush."""
    while True:
        os.write(file, b"a short line of a log that is nearly quiet.\n")
        time.sleep(0.25)
        yield


def run(kind, path, seconds, number):
    """Returns the time of each operation."""
    ended, times = [], []
    signal.signal(signal.SIGTERM, lambda *_: ended.append(True))
    file = os.open(path, os.O_RDWR | os.O_CREAT)
    began = last = time.monotonic()
    for _ in kind(file, number):
        now = time.monotonic()
        times.append(now - last)
        last = now
        if ended or now - began >= seconds:
            break
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    return times


def main():
    kind = {f.__name__: f for f in (reads, commits, appends, scan, fill, lines)}[sys.argv[1]]
    number = int(sys.argv[4]) if len(sys.argv) > 4 else 1
    arguments = (kind, sys.argv[2], float(sys.argv[3]), number)
    if kind is reads:
        with multiprocessing.Pool(number) as pool:
            results = pool.starmap(run, [arguments] * number, chunksize=1)
    else:
        results = [run(*arguments)]
    times = sorted(t for result in results for t in result)
    print(f"{sum(len(result) / sum(result) for result in results):.0f}",
          *(f"{1000 * times[int(share * (len(times) - 1))]:.1f}" for share in (0.5, 0.99, 1)))


if __name__ == "__main__":
    main()
