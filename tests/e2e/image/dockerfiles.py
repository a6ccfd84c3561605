"""dockerfiles.py classic|remaining|all SOCKET FOLDER: builds the cases of dockerfiles/*.txt and compares the images.

    == NAME       begins a case. The name ends in "fails" if, and only if, the last build must fail.
    TEXT          its Dockerfile; "FROM base:1" is put first if it has no FROM
    $ COMMAND     runs in the context, which has the Dockerfile and the files of CONTEXT
    + OPTIONS     builds, with these options of `docker build`; implied at the end. The last build is compared.
                  --progress marks a case in which the classic API has another rule.
    > RESULT      "fails", or what differs from the base: files, then the configuration
    ! RESULT      the same of Shoal, where it differs on purpose; docs/reference/builds.md must name the case.
                  After "! classic", it differs only in the classic API.

A file is "PATH TYPE+MODE [UID:GID] [CONTENT] [@TIME, if before 2010]", "PATH -> TARGET", or "PATH = FIRST HARD LINK".
The files of SERVED are at http://127.0.0.1:8000, so run it in a network namespace of its own.
"""
import concurrent.futures
import functools
import hashlib
import http.client
import http.server
import io
import json
import os
import pathlib
import re
import shlex
import socket
import subprocess
import sys
import tarfile
import threading
import urllib.parse

MODE, SOCKET, WORK = sys.argv[1], sys.argv[2], pathlib.Path(sys.argv[3])
CONTEXT = {"a": "A", "b": "B", "d/x.go": "X", "d/y.md": "Y", "d/e/z.go": "Z"}
BASE = r"""
mkdir bin etc dev proc sys run root home home/web tmp; chmod 1777 tmp; chown 33:34 home/web
cp "$(command -v busybox)" bin
for name in $(busybox --list); do [ -e "bin/$name" ] || ln -s busybox "bin/$name"; done
printf 'root:x:0:0::/root:/bin/sh\nweb:x:33:34::/home/web:/bin/sh\n' >etc/passwd
printf 'root:x:0:\nweb:x:34:\nstaff:x:50:web\n' >etc/group
"""
SERVED = """
printf remote >file; printf index >index.html; tar --owner=0 --group=0 -czf pack.tgz file
touch -d @1000000000 file index.html pack.tgz
git init -q repo.git; cd repo.git; git checkout -qb main
mkdir sub; printf 1 >version; printf S >sub/tool; chmod +x sub/tool; ln -s version link
git add .; git commit -qm 1; git tag -am 1 v1
git checkout -qb side; printf side >version; git commit -qam side
git checkout -q main; printf 2 >version; git commit -qam 2
"""
ENVIRONMENT = dict(os.environ, TOKEN="from-env", GIT_CONFIG_GLOBAL="/dev/null", GIT_CONFIG_NOSYSTEM="1", **{
    f"GIT_{role}_{key}": value for role in ("AUTHOR", "COMMITTER")
    for key, value in (("NAME", "n"), ("EMAIL", "n@localhost"), ("DATE", "1500000000 +0000"))})
QUERY = {"-t": "t", "-f": "dockerfile", "--target": "target", "--network": "networkmode", "--add-host": "extrahosts",
         "--platform": "platform", "--shm-size": "shmsize", "--no-cache": "nocache"}
QUERY_MAPS = {"--build-arg": "buildargs", "--label": "labels"}
MANUAL = (pathlib.Path(__file__).parents[3] / "docs/reference/builds.md").read_text("utf-8")
LIMIT_S = 60
YEAR_2010 = 1262304000


def shell(folder, script):
    folder.mkdir(parents=True, exist_ok=True)
    subprocess.run(["bash", "-ec", script], cwd=folder, env=ENVIRONMENT, check=True)


class Server(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_GET(self):
        if ".git/" in self.path:
            self.do_POST()
        elif self.path == "/moved":
            self.send_response(302)
            self.send_header("Location", "/file")
            self.end_headers()
        else:
            super().do_GET()

    def do_POST(self):
        path, _, query = self.path.partition("?")
        variables = dict(ENVIRONMENT, GIT_PROJECT_ROOT=self.directory, GIT_HTTP_EXPORT_ALL="1", PATH_INFO=path,
                         QUERY_STRING=query, REQUEST_METHOD=self.command, CONTENT_TYPE=self.headers.get("Content-Type", ""),
                         GIT_PROTOCOL=self.headers.get("Git-Protocol", ""))
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        answer = subprocess.run(["git", "http-backend"], input=body, env=variables, capture_output=True).stdout
        self.wfile.write((b"HTTP/1.0 404 No\r\n" if answer.startswith(b"Status") else b"HTTP/1.0 200 OK\r\n") + answer)


def api(method, path, body=None):
    with socket.socket(socket.AF_UNIX) as stream:
        stream.settimeout(LIMIT_S)
        stream.connect(SOCKET)
        connection = http.client.HTTPConnection("localhost")
        connection.sock = stream
        connection.request(method, path, body, {"Content-Type": "application/x-tar"})
        answer = connection.getresponse()
        return answer.status, answer.read()


def pack(folder, *options):
    return subprocess.check_output(["tar", "-c", "--numeric-owner", *options, "--", *sorted(os.listdir(folder))], cwd=folder)


def build_classic(folder, options):
    """Returns whether it succeeded, and its output."""
    query, maps, words = [], {}, iter(options)
    for option in words:
        value = "1" if option == "--no-cache" else next(words)
        if option in QUERY_MAPS:
            maps.setdefault(QUERY_MAPS[option], {}).update([value.split("=", 1)])
        else:
            query.append((QUERY[option], value))
    query += [(key, json.dumps(value)) for key, value in maps.items()]
    status, body = api("POST", "/build?" + urllib.parse.urlencode(query), pack(folder, "--owner=0", "--group=0"))
    messages = [json.loads(line) for line in body.splitlines() if line.strip()]
    return (status == 200 and not any("error" in message for message in messages),
            "".join(message.get(key, "") for message in messages for key in ("stream", "error", "message")))


def build_with_client(folder, options):
    done = subprocess.run(["docker", "build", *options, "."], cwd=folder, timeout=LIMIT_S, capture_output=True,
                          env=dict(ENVIRONMENT, DOCKER_HOST="unix://" + SOCKET))
    return done.returncode == 0, done.stderr.decode(errors="replace")


def describe_entry(layer, entry):
    kind = {b"2": "l", b"3": "c", b"4": "b", b"5": "d", b"6": "p"}.get(entry.type, "f")
    words = ["-> " + entry.linkname if entry.issym() else f"{kind}{entry.mode & 0o7777:o}"]
    if entry.uid or entry.gid:
        words.append(f"{entry.uid}:{entry.gid}")
    if kind in "cb":
        words.append(f"{entry.devmajor},{entry.devminor}")
    if kind == "f":
        data = layer.extractfile(entry).read()
        if data.startswith(b"\x1f\x8b") or data[257:262] == b"ustar":
            words.append("(packed)")  # its bytes depend on the version of the program
        elif len(data) > 400:
            words.append(f"({len(data)} bytes, {hashlib.sha256(data).hexdigest()[:12]})")
        else:
            words.append(json.dumps(data.decode(errors="backslashreplace"), ensure_ascii=False))
        if entry.mtime < YEAR_2010:
            words.append(f"@{int(entry.mtime)}")
    return words


def absolute(name):
    return os.path.normpath("/" + name.lstrip("/"))


def apply_layer(files, layer):
    """files maps paths to descriptions; hard links share one."""
    def empty(folder):
        for path in [path for path in files if path.startswith(folder.rstrip("/") + "/")]:
            del files[path]

    for entry in sorted(layer, key=lambda entry: "/.wh." not in absolute(entry.name)):
        path = absolute(entry.name)
        folder, name = os.path.split(path)
        if name == ".wh..wh..opq":
            empty(folder)
        elif name.startswith(".wh."):
            files.pop(os.path.join(folder, name[4:]), None)
            empty(os.path.join(folder, name[4:]))
        elif name:
            if path in files and not entry.isdir():
                empty(path)
            files[path] = files[absolute(entry.linkname)] if entry.islnk() else describe_entry(layer, entry)


def read_image(name):
    """Returns the descriptions of its files and of its configuration."""
    status, body = api("GET", f"/images/{name}/get")
    if status != 200:
        raise RuntimeError(f"saving {name}: {body!r}")
    archive = tarfile.open(fileobj=io.BytesIO(body))
    manifest = json.load(archive.extractfile("manifest.json"))[0]
    files, first = {}, {}
    for layer in manifest["Layers"] or []:
        apply_layer(files, tarfile.open(fileobj=archive.extractfile(layer)))
    described = {}
    for path, words in sorted(files.items()):
        linked = first.setdefault(id(words), path)
        described[path] = " ".join(words) if linked == path else "= " + linked
    image = json.load(archive.extractfile(manifest["Config"]))
    config = dict(image.get("config") or {}, **{key: image.get(key) for key in ("author", "os", "architecture")})
    config.pop("ArgsEscaped", None)  # only Windows reads it
    if config.get("WorkingDir") == "/":
        del config["WorkingDir"]
    config["Healthcheck"] = {key: value for key, value in (config.get("Healthcheck") or {}).items() if value}
    return described, {key: json.dumps(value, sort_keys=True, ensure_ascii=False) for key, value in config.items() if value}


def changes(old, new):
    return [f"{key} {new.get(key, 'removed')}" for key in sorted({*old, *new}) if old.get(key) != new.get(key)]


class Case:
    def __init__(self, file, text):
        lines = text.rstrip("\n").split("\n")
        self.name = f"{file.stem}/{lines[0]}"
        self.source = [line for line in lines if not line.startswith("> ")]
        self.expected = [line[2:] for line in lines if line.startswith("> ")]
        self.own = [] if os.environ.get("PEER") else [line[2:] for line in lines if line.startswith("! ")]
        if self.own[:1] == ["classic"]:
            self.own = self.own[1:] if MODE == "classic" else []
        if self.own and f"`{self.name}`" in MANUAL:
            self.expected = self.own
        self.steps = [line for line in lines if re.match(r"[$+]( |$)", line)]
        self.dockerfile = "".join(line + "\n" for line in self.source[1:] if line not in self.steps and line[:2] != "! ")
        if not re.search(r"(?im)^\s*FROM\b", self.dockerfile):
            self.dockerfile = "FROM base:1\n" + self.dockerfile
        if not self.steps or self.steps[-1][0] != "+":
            self.steps.append("+")
        self.needs_buildx = any(re.match(r"\+.* --(secret|ssh|build-context|progress)", step) for step in self.steps)

    def run(self, base):
        """Returns the result and the output of the last build."""
        folder = WORK / self.name.replace("/", "-")
        for name, text in dict(CONTEXT, Dockerfile=self.dockerfile).items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(text.encode())
        build = build_classic if MODE == "classic" else build_with_client
        built, output, tag = True, "", "case:" + folder.name
        try:
            for step in self.steps:
                if not built:
                    return ["broken: an earlier build fails"], output
                if step[0] == "$":
                    shell(folder, step[1:])
                else:
                    built, output = build(folder, ["-t", tag, *shlex.split(step[1:])])
            if not built:
                return ["fails"], output
            files, config = read_image(tag)
        except Exception as error:
            return [f"broken: {error!r}"], output
        lines = changes(base[0], files) if "/bin/busybox" in files else ["without the base", *changes({}, files)]
        return lines + changes(base[1], config) or ["unchanged"], output


def prepare():
    """Starts the server, and returns the base."""
    os.umask(0o022)
    shell(WORK / "served", SERVED)
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 8000), functools.partial(Server, directory=str(WORK / "served")))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    shell(WORK / "base", BASE)
    query = urllib.parse.urlencode({"fromSrc": "-", "repo": "base", "tag": "1", "changes": ["ENV PATH=/bin", 'CMD ["sh"]']}, True)
    api("POST", "/images/create?" + query, pack(WORK / "base"))
    return read_image("base:1")


def judge(case, result, output):
    failed = result == ["fails"]
    if os.environ.get("REWRITE") and not result[0].startswith("broken") and failed == case.name.endswith("fails"):
        case.expected = result
    agrees = result == case.expected
    if not agrees:
        print("DIFFERS", case.name)
        for title, these, others in ("want", case.expected, result), ("got ", result, case.expected):
            for line in these:
                if line not in others:
                    print("   ", title, line)
        if failed or result[0].startswith("broken"):
            print("    with", output.strip().rpartition("\n")[2][-300:])
    if os.environ.get("VERBOSE"):
        print(f"== {case.name}\n{output.strip()}")
    sys.stdout.flush()
    return agrees


def main():
    files = {}
    for file in sorted(pathlib.Path(__file__).with_suffix("").glob("*.txt")):
        head, *texts = re.split(r"(?m)^== ", file.read_text("utf-8"))
        files[file] = head, [Case(file, text) for text in texts]
    named = [case for _, cases in files.values() for case in cases if re.search(os.environ.get("ONLY", ""), case.name)]
    chosen = [case for case in named if MODE == "all" or case.needs_buildx == (MODE == "remaining")]
    base = prepare()
    with concurrent.futures.ThreadPoolExecutor(int(os.environ.get("JOBS", 2))) as pool:
        agree = sum(judge(case, *outcome) for case, outcome in zip(chosen, pool.map(lambda case: case.run(base), chosen)))
    if os.environ.get("REWRITE"):
        for file, (head, cases) in files.items():
            texts = ("== " + "\n".join(case.source + ["> " + line for line in case.expected]) for case in cases)
            file.write_text(head + "\n\n".join(texts) + "\n", "utf-8")
    reason = {"classic": " that need buildx", "remaining": " that need no buildx", "all": ""}[MODE]
    print(f"{agree} of {len(chosen)} cases are as expected, {sum(bool(case.own) for case in chosen)} of them unlike Docker; "
          f"{len(named) - len(chosen)} left out{reason}")
    return 0 if chosen and agree == len(chosen) else 1


if __name__ == "__main__":
    sys.exit(main())
