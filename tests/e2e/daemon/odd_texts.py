"""An API whose texts have control characters: odd_texts.py SOCKET. Nearly all paths get one answer."""
import http.server
import json
import socketserver
import sys

ODD = "a\x1b[2Jb"
NODE = {"ID": "n", "Description": {"Hostname": ODD, "Engine": {"EngineVersion": ODD}}}
ANSWER = {
    **dict.fromkeys(["ID", "Id", "Name", "Node", "Version", "Level", "Message", "Warning"], ODD),
    "Action": "upgrade",
    "State": "refused",
    "Warnings": [ODD],
    "VolumesDeleted": [ODD],
    "status": ODD,
    "error": ODD,
    "message": ODD,
}
# The client reads a claim by its table, which refuses an ID of another form.
CLAIM = {
    "ID": "c" * 25,
    "Name": ODD,
    "LastMove": {"Error": "one\n\ttwo " + ODD},
    "Standby": {"Copy": {"NodeID": "n" * 25, "Error": ODD}},
}
OPERATION = {
    "ID": "upgrade:cluster:r",
    "State": "failed",
    "Message": "no node was changed: " + ODD,
    "Details": [f"{ODD}: installing: {ODD}"],
}


def answer_to(path):
    if "/operations" in path:
        return [OPERATION] if path.endswith("/operations") else OPERATION
    if "/cluster/volumes/" in path:
        return CLAIM
    return [NODE] if path.endswith("/nodes") else ANSWER


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        while "Transfer-Encoding" in self.headers and self.rfile.readline().strip():
            pass  # the chunks of an empty upload
        body = json.dumps(answer_to(self.path)).encode()
        self.send_response(500 if "broken" in self.path or "/events" in self.path else 200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = answer

    def log_message(self, *_):
        pass


with socketserver.UnixStreamServer(sys.argv[1], Handler) as server:
    print("ready", flush=True)
    server.serve_forever()
