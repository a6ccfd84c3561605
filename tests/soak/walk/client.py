"""The application's user, outside the cluster. It writes all the time, and tells the history each answer."""
import http.client
import itertools
import threading
import time
from contextlib import closing

from lab import PUBLIC_ADDRESS, wait_for
from model import History
from project import PORT

PAUSE_S = 0.25


class Unanswered(Exception):
    pass


class Client:
    def __init__(self):
        self.history = History()
        self.last_error = None
        self._ends = threading.Event()
        self._thread = threading.Thread(target=self._keep_writing)
        self._thread.start()

    def close(self):
        self._ends.set()
        self._thread.join()

    def ask(self, query, limit):
        try:
            with closing(http.client.HTTPConnection(PUBLIC_ADDRESS, PORT, timeout=limit)) as connection:
                connection.request("GET", "/cgi-bin/shop?" + query)
                answer = connection.getresponse()
                text = answer.read().decode(errors="replace")
            if answer.status == 200:
                return text
        except (OSError, http.client.HTTPException) as error:
            text = repr(error)
        self.last_error = " ".join(text.split())[-200:]
        raise Unanswered(self.last_error)

    def is_served(self, limit, count=3):
        """Waits until so many writes that begin from now on are acknowledged."""
        since, writes = time.time(), self.history.writes
        return wait_for(lambda: len(writes) >= count and writes[-count].began > since, limit)

    def _write(self, number):
        began = time.time()
        try:
            release, uploads, *rest = self.ask(f"add={number}", limit=5).splitlines()
        except Unanswered:
            return
        rows = next(line for line in rest if line[:1].isdigit())  # a server that stops says so, before or after the rows
        contents = {"uploads": map(int, uploads.split()), "rows": map(int, rows.split())}
        self.history.add(number, began, time.time(), release, contents)

    def _keep_writing(self):
        numbers = itertools.count(1)
        while not self._ends.wait(PAUSE_S):
            self._write(next(numbers))
