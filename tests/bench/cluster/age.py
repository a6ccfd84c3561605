"""Gives a host what it would gather in a year. Run it in the host's network namespace.

age.py objects SOCKET STATE IMAGE    images, networks, volumes, stopped containers and their logs
age.py kernel                        another program's rules, and tracked connections
"""
import concurrent.futures
import http.client
import io
import json
import os
import pathlib
import socket
import subprocess
import sys
import tarfile


def post(path, body=b""):
    with socket.socket(socket.AF_UNIX) as stream:
        stream.connect(sys.argv[2])
        connection = http.client.HTTPConnection("localhost")
        connection.sock = stream
        connection.request("POST", path, body if isinstance(body, bytes) else json.dumps(body), {"Content-Type": "application/json"})
        answer = connection.getresponse()
        text = answer.read()
        assert answer.status < 300, (path, text)
        return text


def image(n):
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as tar:
        tar.addfile(tarfile.TarInfo(str(n)))
    post(f"/images/create?fromSrc=-&repo=old{n}", layer.getvalue())


def network(n):
    post("/networks/create", {"Name": f"old{n}", "IPAM": {"Config": [{"Subnet": f"10.200.{n}.0/24"}]}})


def volume(n):
    post("/volumes/create", {"Name": f"old{n}"})


def container(n):
    """Returns its log. That of the first has 5 MB."""
    spec = {"Image": sys.argv[4], "Cmd": ["seq", "100000" if n == 0 else "1"], "HostConfig": {"NetworkMode": "host"}}
    key = json.loads(post("/containers/create", spec))["Id"]
    post(f"/containers/{key}/start")
    post(f"/containers/{key}/wait")
    return pathlib.Path(sys.argv[3], "runtime/containers", key, "log")


def add_objects():
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        for make, count in (image, 300), (network, 100), (volume, 1000):
            list(pool.map(make, range(count)))
        first, *others = pool.map(container, range(2000))
    for log in others:  # 10 GB, without the disk for them
        log.unlink()
        os.link(first, log)


def fill_kernel():
    rules = "".join(f"ip saddr 198.18.{n // 250}.{n % 250} drop\n" for n in range(20000))
    subprocess.run(["nft", "-f", "-"], check=True, text=True, input=f"""table ip other {{
        chain banned {{\n{rules}}}
        chain passing {{ type filter hook forward priority 0; tcp dport 22 jump banned; }}
        chain out {{ type filter hook output priority 0; ct state new counter; }}
    }}\n""")
    pathlib.Path("/proc/sys/net/netfilter/nf_conntrack_udp_timeout").write_text("900")
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sender:
        for n in range(200000):
            sender.sendto(b"", (f"127.0.1.{n % 200}", 10000 + n // 200))
    flows = int(pathlib.Path("/proc/sys/net/netfilter/nf_conntrack_count").read_text())
    assert flows >= 200000, f"only {flows} flows are tracked; raise nf_conntrack_max"


{"objects": add_objects, "kernel": fill_kernel}[sys.argv[1]]()
