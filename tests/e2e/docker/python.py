"""A program that uses Docker's Python package on one node: python.py IMAGE.tar"""
import sys
import time

import docker
from docker import types


def step(text):
    print("--", text, flush=True)


def until(what, check, seconds=30):
    end = time.monotonic() + seconds
    while not check():
        if time.monotonic() > end:
            sys.exit("FAILED: " + what)
        time.sleep(0.1)


def refuses(kind, call, *args, **kwargs):
    try:
        call(*args, **kwargs)
    except kind:
        return
    sys.exit("FAILED: %s was not refused with %s" % (call, kind.__name__))


def engine(d):
    step("engine and images")
    assert d.ping()
    assert d.version()["ApiVersion"]
    assert d.info()["Swarm"]["LocalNodeState"] == "inactive"
    with open(sys.argv[1], "rb") as archive:
        d.api.import_image_from_data(archive.read(), repository="web", tag="1")
    image = d.images.get("web:1")
    assert image.tag("web", "2")
    assert sorted(image.tags or d.images.get("web:1").tags) and len(d.images.list(name="web")) == 1
    assert "web:2" in d.images.get(image.id).tags
    d.images.remove("web:2")
    refuses(docker.errors.ImageNotFound, d.images.get, "web:2")
    assert "Layers" not in d.df() or d.df() is not None


def containers(d):
    step("containers")
    assert d.containers.run("web:1", ["echo", "hello"], remove=True, network_mode="none") == b"hello\n"
    refuses(docker.errors.ContainerError, d.containers.run, "web:1", ["sh", "-c", "echo no >&2; exit 3"],
            remove=True, network_mode="none")
    refuses(docker.errors.ImageNotFound, d.api.create_container, "nothing:1", "true")
    c = d.containers.run("web:1", ["sh", "-c", "trap 'exit 5' TERM; echo ready; while :; do sleep 0.1; done"],
                         name="one", detach=True, labels={"a": "b"}, environment={"K": "v"},
                         mem_limit="64m", volumes={"data": {"bind": "/data", "mode": "rw"}}, network_mode="none")
    until("no log line", lambda: c.logs() == b"ready\n")
    assert next(c.logs(stream=True, follow=True)) == b"ready\n"
    assert [x.name for x in d.containers.list(filters={"label": "a=b", "status": "running"})] == ["one"]
    assert c.attrs["HostConfig"]["Memory"] == 64 * 1024 * 1024
    assert c.exec_run("sh -c 'echo $K; exit 4'") == (4, b"v\n")
    assert c.exec_run("sh -c 'echo out; echo err >&2'", demux=True).output == (b"out\n", b"err\n")
    assert b"".join(c.exec_run("echo streamed", stream=True).output) == b"streamed\n"
    assert any("while" in process[-1] for process in c.top()["Processes"])
    assert c.stats(stream=False)["memory_stats"]["usage"] > 0

    c.stop(timeout=5)
    assert c.wait()["StatusCode"] == 5
    c.remove()
    refuses(docker.errors.NotFound, d.containers.get, "one")
    assert [v.name for v in d.volumes.list()] == ["data"]
    d.volumes.get("data").remove()


def swarm(d, address):
    step("swarm, networks, configs, secrets")
    d.swarm.init(advertise_addr=address)
    assert d.swarm.attrs["JoinTokens"]["Worker"]
    node = d.nodes.list()[0]
    node.update({"Availability": "active", "Role": "manager", "Labels": {"zone": "a"}})
    assert d.nodes.get(node.id).attrs["Spec"]["Labels"] == {"zone": "a"}
    network = d.networks.create("back", driver="overlay", attachable=True)
    assert d.networks.list(names=["back"])[0].attrs["Scope"] == "swarm"
    config = d.configs.create(name="page", data=b"page text")
    secret = d.secrets.create(name="word", data=b"swordfish")
    return network, config, secret


def services(d, config, secret):
    step("services")
    events = d.events(decode=True, filters={"type": "service"})
    s = d.services.create(
        "web:1", ["sh", "-c", "cat /page /run/secrets/word; exec httpd -f -p 80 -h /"], name="web",
        mode=types.ServiceMode("replicated", replicas=2), networks=["back"], env=["A=1"], labels={"of": "test"},
        constraints=["node.labels.zone==a"], stop_grace_period=0,
        endpoint_spec=types.EndpointSpec(ports={8080: 80}),
        resources=types.Resources(mem_limit=64 << 20), restart_policy=types.RestartPolicy("any", delay=0),
        update_config=types.UpdateConfig(parallelism=2, monitor=100000000),
        configs=[types.ConfigReference(config.id, "page", "/page")],
        secrets=[types.SecretReference(secret.id, "word")],
        healthcheck=types.Healthcheck(test=["CMD-SHELL", "true"], interval=1000000000))
    assert next(events)["Action"] == "create"
    events.close()

    def running():
        return len([t for t in s.tasks({"desired-state": "running"}) if t["Status"]["State"] == "running"])

    until("no two tasks", lambda: running() == 2)
    until("no logs", lambda: b"".join(s.logs(stdout=True)).count(b"page textswordfish") == 2)
    assert s.scale(3)
    until("no three tasks", lambda: running() == 3)
    s.reload()
    s.update(env=["A=2"])
    until("no update", lambda: d.services.get(s.id).attrs.get("UpdateStatus", {}).get("State") == "completed")
    s.reload()
    assert s.attrs["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"] == ["A=2"]
    assert s.attrs["Spec"]["Labels"] == {"of": "test"}
    s.force_update()
    assert [x.name for x in d.services.list(filters={"label": "of=test"})] == ["web"]
    s.remove()
    refuses(docker.errors.NotFound, d.services.get, "web")


def main():
    d = docker.from_env(timeout=60)
    engine(d)
    containers(d)
    network, config, secret = swarm(d, sys.argv[2])
    services(d, config, secret)
    step("the end")
    network.remove()
    config.remove()
    secret.remove()
    assert d.swarm.leave(force=True)
    assert d.info()["Swarm"]["LocalNodeState"] == "inactive"


main()
