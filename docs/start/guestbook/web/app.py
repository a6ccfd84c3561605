"""A guestbook: GET / lists the entries, POST / adds one. `app.py check` is the health check."""
import socket
import sys

if sys.argv[1:] == ["check"]:
    socket.create_connection(("127.0.0.1", 80)).close()
    sys.exit()

import os
import select
import signal
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pg8000

with open("/run/secrets/db_password") as file:
    PASSWORD = file.read().strip()


def query(statement, *values):
    with closing(pg8000.connect(host="db", user="postgres", password=PASSWORD)) as db:
        cursor = db.cursor()
        cursor.execute(statement, values)
        rows = cursor.fetchall() if cursor.description else []
        db.commit()
        return rows


class Guestbook(BaseHTTPRequestHandler):
    def do_GET(self):
        entries = [text for text, in query("SELECT text FROM entries ORDER BY id")]
        self.answer("\n".join([os.environ["TITLE"], *entries]))

    def do_POST(self):
        text = self.rfile.read(int(self.headers["Content-Length"])).decode()
        query("INSERT INTO entries (text) VALUES (%s)", text)
        self.answer("Thank you.")

    def answer(self, text):
        body = f"{text}\n".encode()
        self.send_response(200)
        self.send_header("Content-Type", "text/plain; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


# Before a task is stopped with SIGTERM, it gets no new connections. It must finish the requests that it has.
signals = []
signal.signal(signal.SIGTERM, lambda number, _: signals.append(number))

# `depends_on` orders only deploys: a task may also start while the database moves or restarts.
while True:
    try:
        # Replicas start at the same time; the lock lets one of them create the table.
        query("""DO $$ BEGIN
                     PERFORM pg_advisory_xact_lock(1);
                     CREATE TABLE IF NOT EXISTS entries (id serial, text text);
                 END $$""")
        break
    except Exception as error:
        print("Waiting for the database:", error, file=sys.stderr)
        if signals:
            sys.exit()
        time.sleep(1)

with ThreadingHTTPServer(("", 80), Guestbook) as server:
    server.daemon_threads = False
    while True:
        is_last = bool(signals)  # connections that are not accepted yet are served too
        if select.select([server], [], [], 0 if is_last else 0.2)[0]:
            server.handle_request()
        elif is_last:
            break
