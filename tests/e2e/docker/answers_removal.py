"""Sends each request to objects in each stage of their removal. The answer is complete, and is a success or an
error that clean-up code knows: 404, or 409 for the wrong state."""
import contextlib
import io
import os
import pathlib
import signal
import tarfile

from answers_client import HOST, IMAGE, ask, begin, faults, finish, get, must, report, run_container, run_service, until

archive = io.BytesIO()
with tarfile.open(fileobj=archive, mode="w") as tar:
    tar.addfile(tarfile.TarInfo("copied"))


def container_requests(container, command):
    at = "/containers/" + container
    connection = {"Container": container}
    return [*(("GET", f"{at}/{what}") for what in ("json", "json?size=1", "top", "logs?stdout=1", "logs?stdout=1&follow=1", "stats",
                                                   "stats?stream=0&one-shot=1", "changes", "export", "archive?path=/bin/sh")),
            *(("POST", f"{at}/{what}") for what in ("wait", "wait?condition=removed", "attach?stream=1&stdout=1", "resize?h=7&w=7", "pause",
                                                    "unpause", "rename?name=renamed", "kill", "kill?signal=HUP", "stop", "start", "restart")),
            ("HEAD", at + "/archive?path=/bin"), ("PUT", at + "/archive?path=/", archive.getvalue()),
            ("POST", at + "/update", {"CpuShares": 7, "RestartPolicy": {"Name": "always"}}), ("POST", at + "/exec", {"Cmd": ["echo"]}),
            ("POST", f"/exec/{command}/start", {"Detach": True}), ("GET", f"/exec/{command}/json"), ("POST", "/commit?container=" + container),
            ("POST", "/networks/side/connect", connection), ("POST", "/networks/bridge/disconnect", connection),
            ("GET", "/containers/json?all=1&size=1"), ("GET", "/system/df"), ("POST", "/containers/prune"), ("GET", "/networks/bridge"),
            ("DELETE", at), ("DELETE", at + "?force=1")]


def judge(stage, request, connection, known=(404, 409)):
    try:
        status, answer = finish(connection)
    except Exception as error:  # a broken answer, or none
        status, answer = 999, repr(error)
    is_second = request[0] == "DELETE" and request[1].startswith("/containers/") and status == 409
    if status >= 400 and status not in known or is_second and "removal of container" not in answer["message"]:
        faults.append(f"{stage}: {request[0]} {request[1]}: {status} {answer}")


def begin_in_turn(request):
    """The daemon has read the request when it answers a later one."""
    connection = begin(*request)
    get("/_ping")
    return connection


@contextlib.contextmanager
def exit_unseen(container):
    """The container's monitor is stopped, so the daemon does not learn that the container has been killed."""
    process = pathlib.Path(f"/proc/{get(f'/containers/{container}/json')['State']['Pid']}/stat")
    monitor = int(process.read_text().rpartition(")")[2].split()[1])
    assert container in pathlib.Path(f"/proc/{monitor}/cmdline").read_text()
    os.kill(monitor, signal.SIGSTOP)
    try:
        yield begin_in_turn(("DELETE", f"/containers/{container}?force=1"))
    finally:
        os.kill(monitor, signal.SIGCONT)


@contextlib.contextmanager
def files_going(container):
    """The OCI runtime, which the removal calls, waits at a pipe in the place of its state."""
    must("POST", f"/containers/{container}/kill")
    state = HOST / "run/runtime/oci" / container
    state.mkdir()
    os.mkfifo(state / "status")
    removal = begin("DELETE", "/containers/" + container)
    with open(state / "status", "wb"):
        (state / "status").unlink()
        assert get(f"/containers/{container}/json")["State"]["Status"] == "removing"
        assert [c["Id"] for c in get('/containers/json?filters={"status":["removing"]}')] == [container]
        yield removal


@contextlib.contextmanager
def gone(container):
    removal = begin("DELETE", f"/containers/{container}?force=1")
    until("the container stays", lambda: ask("GET", f"/containers/{container}/json")[0] == 404)
    yield removal


def remove_container(stage):
    container = run_container("leaving", HostConfig={})
    requests = container_requests(container, must("POST", "/containers/leaving/exec", {"Cmd": ["echo"]})["Id"])
    with stage(container) as removal:
        waiting = [begin_in_turn(request) for request in requests]
    assert finish(removal)[0] == 204
    for request, connection in zip(requests, waiting):
        judge(stage.__name__, request, connection)
    assert ask("GET", f"/containers/{container}/json")[0] == 404


def race(path, *requests):
    """These removals have no stage that lasts, so the requests come with one, and again after it."""
    requests = [("DELETE", path), ("DELETE", path), ("DELETE", path + "?force=1"), *requests]
    for stage in "during", "after":
        for request, connection in [(request, begin(*request)) for request in requests]:
            judge(f"{stage} the removal of {path}", request, connection)


def remove_service_and_network():
    """The task ignores SIGTERM, so it outlasts its service and its network."""
    network = must("POST", "/networks/create", {"Name": "last", "Driver": "overlay"})["Id"]
    container = run_service("slow", "last", StopGracePeriod=600 * 10**9)
    service = get("/services/slow")
    disconnection = {"Container": container, "Force": True}
    assert ask("POST", "/networks/last/disconnect", disconnection)[0] == 403
    must("DELETE", "/services/slow")
    must("POST", "/networks/last/disconnect", disconnection)
    assert ask("POST", "/networks/side/disconnect", disconnection)[0] == 403
    assert ask("POST", "/networks/side/connect", disconnection)[0] == 403
    for at in "/services/slow", "/services/" + service["ID"]:
        race(at, ("GET", at), ("GET", at + "/logs?stdout=1"), ("POST", f"{at}/update?version={service['Version']['Index']}", service["Spec"]),
             ("GET", "/tasks"), ("GET", "/networks/last?verbose=1"))
    for at in "/networks/last", "/networks/" + network:
        race(at, ("GET", at), ("GET", "/networks"), ("POST", "/networks/prune?filters={\"label\":[\"none\"]}"))
        assert ask("GET", at)[0] == 404
    must("POST", "/networks/create", {"Name": "last", "Driver": "overlay"})
    must("DELETE", f"/containers/{container}?force=1")


must("POST", "/networks/create", {"Name": "side", "Driver": "bridge"})
for each in exit_unseen, files_going, gone:
    remove_container(each)
remove_service_and_network()
race("/networks/side", ("GET", "/networks/side"), ("GET", "/networks"), ("POST", "/networks/prune"))
must("POST", "/volumes/create", {"Name": "leaving"})
race("/volumes/leaving", ("GET", "/volumes/leaving"), ("GET", "/volumes"), ("GET", "/system/df"), ("POST", "/volumes/prune"))
image = must("POST", "/commit?repo=localhost/leaving&container=" + must("POST", "/containers/create", {"Image": IMAGE, "Cmd": ["echo"]})["Id"])["Id"]
at = "/images/localhost/leaving"
race(at, ("GET", at + "/json"), ("GET", at + "/history"), ("GET", at + "/get"), ("DELETE", "/images/" + image), ("GET", "/images/json"),
     ("POST", "/images/prune"), ("POST", at + "/tag?repo=localhost/other"), ("POST", "/containers/create", {"Image": image}))
for kind in "/secrets", "/configs":
    must("POST", kind + "/create", {"Name": "leaving", "Data": "a2V5"})
    race(kind + "/leaving", ("GET", kind + "/leaving"), ("GET", kind))
report("each request has a known answer")
