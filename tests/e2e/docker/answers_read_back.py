"""Sends each field of Docker's requests with a value, then empty, and reads it back.

The fields are those of docker_requests.txt, for which a unit test finds the rows of the field tables. A field
is refused with 501, or comes back as it was sent. An empty one comes back empty, or as if it had been left out.
A new field needs a line here only if "x", 7 or true is no valid value for it."""
import copy
import pathlib
import re

from answers_client import IMAGE, ask, faults, get, must, report, until

SECOND = 10**9
PLAIN = {"s": "x", "i": 7, "b": True, "o": {}, "a": ["x"]}


def fields_of(route):
    text = pathlib.Path("../../unit/node/daemon/api/docker_requests.txt").read_text()
    words = re.search(rf"^{re.escape(route)}\n((?: .*\n)+)", text, re.M)[1].split()
    return [word.split(":") for word in words if word[0] not in "?#"]


def steps_of(field):
    """Names, and "[]" or "{}" for the first element of a list or map. One at the end is part of the value."""
    return re.findall(r"\w+|\[]|{}", re.sub(r"(\[]|{})$", "", field))


def holder_of(body, steps):
    for step in steps[:-1]:
        if not body:
            return {}
        body = body[0] if step == "[]" else next(iter(body.values())) if step == "{}" else member_of(body, step)
    return body or {}


def member_of(holder, name):
    """Docker's description and dockerd differ in the case of some names."""
    return next((value for key, value in holder.items() if key.lower() == name.lower()), None)


def value_at(body, steps):
    return member_of(holder_of(body, steps), steps[-1])


def plain_body(field, kind):
    value = PLAIN[kind]
    for step in reversed(re.findall(r"\w+|\[]|{}", field)):
        value = [value] if step == "[]" else {"k" if step == "{}" else step: value}
    return value


def merged(base, part):
    both = copy.deepcopy(base)
    for key, value in part.items():
        is_map = isinstance(value, dict) and isinstance(both.get(key), dict)
        both[key] = merged(both[key], value) if is_map else copy.deepcopy(value)
    return both


def is_within(sent, shown):
    if isinstance(sent, dict) and isinstance(shown, dict):
        return all(key in shown and is_within(value, shown[key]) for key, value in sent.items())
    return sent == shown


class Kind:
    """`send(body)` returns the status, and the inspection in the form of a request or else the error.

    The exceptions are patterns of fields: `refused` with another status than 501, `not_shown` as they were
    sent, and those whose empty value is `special`."""

    def __init__(self, route, send, base, samples=(), refused="", not_shown="", special=""):
        self.route, self.send, self.base, self.samples = route, send, base, samples
        self.refused, self.not_shown, self.special = refused, not_shown, special

    def check(self, field, kind):
        steps = steps_of(field)
        parts = (part for part in (*self.samples, self.base) if value_at(part, steps) is not None)
        body = merged(self.base, next(parts, None) or plain_body(field, kind))
        sent = value_at(body, steps)
        empty, absent = copy.deepcopy(body), copy.deepcopy(body)
        holder_of(empty, steps)[steps[-1]] = type(sent)()
        del holder_of(absent, steps)[steps[-1]]

        default_status, default = self.send(absent)
        status, shown = self.send(body)
        if status == 501:
            return None
        if re.fullmatch(self.refused, field):
            return None if 400 <= status < 500 else f"is not refused: {status}"
        if status >= 300:
            return f"is refused: {status} {shown}"
        if is_within(sent, value_at(shown, steps)) == bool(re.fullmatch(self.not_shown, field)):
            return f"was sent as {sent} and came back as {value_at(shown, steps)}"
        if re.fullmatch(self.special, field):
            return None
        status, shown = self.send(empty)
        if status >= 500 and status != 501 or status >= 300 > default_status and status != 501:
            return f"may be left out, but not be empty: {status} {shown}"
        if status >= 300 or not value_at(shown, steps):
            return None
        if default_status >= 300 or value_at(shown, steps) != value_at(default, steps):
            return f"was sent empty and came back as {value_at(shown, steps)}"
        return None


def creating(collection, convert=lambda shown: shown):
    def send(body):
        status, answer = ask("POST", collection + "/create", body)
        if status >= 300:
            return status, answer
        path = f"{collection}/{answer.get('Id') or answer.get('ID') or answer['Name']}"
        shown = get(path + "/json" if collection == "/containers" else path)
        must("DELETE", path + "?v=1" if collection == "/containers" else path)
        return status, convert(shown)
    return send


def updating(path):
    def send(body):
        until("the root CA key is still rotated", lambda: not get(path).get("RootRotationInProgress"))  # its end is a new version
        status, answer = ask("POST", f"{path}/update?version={get(path)['Version']['Index']}", body)
        return status, answer if status >= 300 else get(path)["Spec"]
    return send


def update_container(body):
    container = must("POST", "/containers/create", {"Image": IMAGE, "Cmd": ["echo"]})["Id"]
    status, answer = ask("POST", f"/containers/{container}/update", body)
    shown = get(f"/containers/{container}/json")["HostConfig"]
    must("DELETE", "/containers/" + container)
    return status, answer if status >= 300 else shown


def container_request(shown):
    return {**shown["Config"], "HostConfig": shown["HostConfig"],
            "NetworkingConfig": {"EndpointsConfig": shown["NetworkSettings"]["Networks"]}}


def spec(shown):
    return shown["Spec"]


def under(path, *parts):
    for name in reversed(path.split(".")):
        parts = [{name: part} for part in parts]
    return list(parts)


must("POST", "/networks/create", {"Name": "front", "Driver": "bridge", "EnableIPv6": True, "IPAM": {
    "Config": [{"Subnet": "192.168.77.0/24"}, {"Subnet": "fd00:77::/64"}]}})
must("POST", "/containers/create?name=other", {"Image": IMAGE, "Cmd": ["echo"]})
NETWORK = must("POST", "/networks/create", {"Name": "between", "Driver": "overlay"})["Id"]
SECRET = must("POST", "/secrets/create", {"Name": "kept", "Data": "a2V5"})["ID"]
CONFIG = must("POST", "/configs/create", {"Name": "kept", "Data": "a2V5"})["ID"]
DISK = str(next(path for path in sorted(pathlib.Path("/dev").iterdir()) if path.is_block_device()))

HEALTH = {"Test": ["CMD", "echo"], "Interval": SECOND, "Timeout": SECOND, "Retries": 7, "StartPeriod": SECOND, "StartInterval": SECOND}
FILE = {"Name": "a", "UID": "1", "GID": "2", "Mode": 0o400}
ULIMITS = {"Ulimits": [{"Name": "nofile", "Soft": 7, "Hard": 7}]}
BIND = {"Type": "bind", "Source": "/tmp", "Target": "/a"}
MOUNTS = [{"Mounts": [mount]} for mount in (
    {**BIND, "ReadOnly": True, "Consistency": "cached", "BindOptions": {"Propagation": "rslave", "NonRecursive": True, "CreateMountpoint": True}},
    {**BIND, "ReadOnly": True, "BindOptions": {"ReadOnlyNonRecursive": True}},
    {**BIND, "ReadOnly": True, "BindOptions": {"ReadOnlyForceRecursive": True}},
    {"Type": "volume", "Source": "v", "Target": "/a", "VolumeOptions": {"NoCopy": True, "Labels": {"a": "b"}, "Subpath": "s"}},
    {"Type": "volume", "Target": "/a", "VolumeOptions": {"DriverConfig": {"Name": "local", "Options": {"type": "tmpfs", "device": "tmpfs"}}}},
    {"Type": "image", "Source": IMAGE, "Target": "/a", "ImageOptions": {"Subpath": "bin"}},
    {"Type": "tmpfs", "Target": "/a", "TmpfsOptions": {"SizeBytes": 4096, "Mode": 0o700}})]
LIMITS = [
    {"Memory": 2**26}, {"Memory": 2**26, "MemorySwap": 2**28, "MemoryReservation": 2**25}, {"NanoCpus": SECOND},
    {"CpuPeriod": 50000, "CpuQuota": 20000, "CpusetCpus": "0", "CpusetMems": "0"},
    {"BlkioWeightDevice": [{"Path": DISK, "Weight": 300}]},
    *({f"BlkioDevice{name}": [{"Path": DISK, "Rate": 2**20}]} for name in ("ReadBps", "WriteBps", "ReadIOps", "WriteIOps")),
    {"RestartPolicy": {"Name": "always"}}, {"RestartPolicy": {"Name": "on-failure", "MaximumRetryCount": 7}}]
CONTAINER = [
    {"ExposedPorts": {"80/tcp": {}}, "Env": ["A=b"], "Volumes": {"/a": {}}, "WorkingDir": "/a", "StopSignal": "SIGINT"},
    {"Healthcheck": HEALTH}, {"MacAddress": "02:00:00:00:00:07"},
    *under("HostConfig", *LIMITS, *MOUNTS, ULIMITS,
           {"Devices": [{"PathOnHost": "/dev/null", "PathInContainer": "/dev/a", "CgroupPermissions": "rw"}]},
           {"DeviceRequests": [{"Driver": "cdi", "DeviceIDs": ["a.com/b=c"], "Capabilities": [["gpu"]]}]},
           {"DeviceRequests": [{"Driver": "nvidia", "Count": 1, "Capabilities": [["gpu"]]}]},
           {"LogConfig": {"Type": "local", "Config": {"max-size": "10m"}}}, {"NetworkMode": "host"},
           {"PortBindings": {"80/tcp": [{"HostIp": "", "HostPort": "8080"}]}},
           {"DeviceCgroupRules": ["c 1:3 r"], "Binds": ["/tmp:/a:ro"], "VolumeDriver": "local", "VolumesFrom": ["other"], "ConsoleSize": [7, 8],
            "CapAdd": ["CAP_NET_ADMIN"], "CapDrop": ["CAP_CHOWN"], "CgroupnsMode": "host", "Dns": ["10.0.0.7"], "ExtraHosts": ["a:10.0.0.7"],
            "SecurityOpt": ["no-new-privileges:true"], "Tmpfs": {"/t": "size=1m"}, "Sysctls": {"net.core.somaxconn": "7"},
            "MaskedPaths": ["/a"], "ReadonlyPaths": ["/b"], "ShmSize": 2**20, "Isolation": "default", "Runtime": get("/info")["DefaultRuntime"]},
           {"IpcMode": "host", "PidMode": "host", "UTSMode": "host", "UsernsMode": "host"}, {"Links": ["other:db"]}),
    *({"HostConfig": {"NetworkMode": "front"}, "NetworkingConfig": {"EndpointsConfig": {"front": endpoint}}} for endpoint in (
        {"IPAMConfig": {"IPv4Address": "192.168.77.7", "IPv6Address": "fd00:77::7"}, "Links": ["other:db"], "Aliases": ["a"],
         "MacAddress": "02:00:00:00:00:07", "DriverOpts": {"com.docker.network.endpoint.sysctls": "net.ipv4.conf.IFNAME.log_martians=1"}},
        {"IPAMConfig": {"LinkLocalIPs": ["169.254.0.7"]}},
        {"GwPriority": 7, "NetworkID": "x", "EndpointID": "x", "Gateway": "192.168.77.1", "IPAddress": "192.168.77.7", "IPPrefixLen": 7,
         "IPv6Gateway": "fd00:77::1", "GlobalIPv6Address": "fd00:77::7", "GlobalIPv6PrefixLen": 7, "DNSNames": ["x"]}))]
UPDATE = {"Parallelism": 2, "Delay": SECOND, "FailureAction": "continue", "Monitor": SECOND, "MaxFailureRatio": 0.25, "Order": "start-first"}
TARGETS = {"Networks": [{"Target": NETWORK, "Aliases": ["a"]}]}
SERVICE = [
    *under("TaskTemplate.ContainerSpec", *MOUNTS, ULIMITS, {"HealthCheck": HEALTH},
           {"Dir": "/a", "StopSignal": "SIGINT", "Hosts": ["10.0.0.7 a"], "DNSConfig": {"Nameservers": ["10.0.0.7"]}, "Isolation": "default",
            "Sysctls": {"net.core.somaxconn": "7"}, "CapabilityAdd": ["CAP_NET_ADMIN"], "CapabilityDrop": ["CAP_CHOWN"]},
           {"Privileges": {"Seccomp": {"Mode": "unconfined"}, "AppArmor": {"Mode": "disabled"}}},
           {"Privileges": {"Seccomp": {"Mode": "custom", "Profile": "eyJkZWZhdWx0QWN0aW9uIjoiU0NNUF9BQ1RfQUxMT1cifQ=="}}},
           {"Secrets": [{"File": FILE, "SecretID": SECRET, "SecretName": "kept"}]},
           {"Configs": [{"File": FILE, "ConfigID": CONFIG, "ConfigName": "kept"}]}, {"Configs": [{"Runtime": {"a": 1}, "ConfigID": CONFIG}]}),
    *under("TaskTemplate.Resources", {"Limits": {"NanoCPUs": SECOND, "MemoryBytes": 2**26}},
           *under("Reservations", {"NanoCPUs": SECOND, "MemoryBytes": 2**26},
                  {"GenericResources": [{"NamedResourceSpec": {"Kind": "a", "Value": "b"}}]},
                  {"GenericResources": [{"DiscreteResourceSpec": {"Kind": "a", "Value": 7}}]})),
    *under("TaskTemplate", TARGETS, {"Runtime": "container", "RestartPolicy": {"Condition": "on-failure"}},
           {"Placement": {"Constraints": ["node.role==manager"], "Preferences": [{"Spread": {"SpreadDescriptor": "node.labels.a"}}],
                          "Platforms": [{"Architecture": "amd64", "OS": "linux"}]}},
           {"LogDriver": {"Name": "local", "Options": {"max-size": "10m"}}}),
    TARGETS, {"UpdateConfig": UPDATE, "RollbackConfig": UPDATE}, {"EndpointSpec": {"Mode": "dnsrr"}},
    {"EndpointSpec": {"Ports": [{"Name": "a", "Protocol": "udp", "TargetPort": 7, "PublishedPort": 7007, "PublishMode": "host"}]}}]
NETWORKS = [{"EnableIPv4": True}, {"Options": {"com.docker.network.driver.mtu": "1400"}},
            {"IPAM": {"Driver": "default", "Config": [{"Subnet": "10.77.0.0/16", "IPRange": "10.77.7.0/24", "Gateway": "10.77.0.7"}]}},
            {"IPAM": {"Config": [{"Subnet": "10.77.0.0/16", "AuxiliaryAddresses": {"a": "10.77.0.9"}}]}}]
NUMBERED = {"Options": {"com.docker.network.driver.overlay.vxlanid_list": "257"}}
DATA = [{"Templating": {"Name": "golang", "Options": {"a": "b"}}}, {"Driver": {"Name": "a", "Options": {"a": "b"}}}]
CLUSTER = [{"Name": "default"}, {"Dispatcher": {"HeartbeatPeriod": 7 * SECOND}}, {"CAConfig": {"NodeCertExpiry": 7200 * SECOND}},
           {"TaskDefaults": {"LogDriver": {"Name": "local", "Options": {"a": "b"}}}}]
IDLE = {"Name": "a", "TaskTemplate": {"ContainerSpec": {"Image": IMAGE + "@sha256:" + 64 * "0"}, "Placement": {"Constraints": ["node.id==none"]}}}

# As in Docker, an update shows no other setting without an effect than BlkioWeight.
NOT_UPDATED = r"BlkioWeightDevice.*|KernelMemoryTCP|MemorySwappiness|OomKillDisable|CpuCount|CpuPercent|IOMaximum.*"
# Links get Docker's long form. Of an endpoint, these only report what the container has, or have no effect.
REPORTED = r"HostConfig.Links\[]|.*{}\.(GwPriority|NetworkID|EndpointID|(IPv6)?Gateway|IPAddress|IPPrefixLen|GlobalIPv6.*|DNSNames\[])"
# Networks move into the TaskTemplate. The other two have no effect, and no place in the stored spec.
NOT_IN_SERVICES = r"Networks.*|.*\.Consistency|.*\.SELinuxContext.Disable"
NAMED = r".*\.NamedResourceSpec\..*"  # the scheduler chooses the names

KINDS = [
    Kind("POST /containers/create", creating("/containers", container_request), {"Image": IMAGE, "Cmd": ["echo"]}, CONTAINER,
         not_shown=REPORTED, special=r"Hostname|.*\.DNSNames\[]"),  # made from the new id
    Kind("POST /containers/{id}/update", update_container, {}, LIMITS, not_shown=NOT_UPDATED),
    Kind("POST /volumes/create", creating("/volumes", lambda shown: {**shown, "DriverOpts": shown["Options"]}), {"Name": "kept"},
         [{"Driver": "local"}, {"DriverOpts": {"type": "tmpfs", "device": "tmpfs"}}, *under("ClusterVolumeSpec.AccessMode.MountVolume", {"a": 1})],
         special="Name"),  # a random one
    Kind("POST /networks/create", creating("/networks"), {"Name": "a", "Driver": "bridge"}, [{"Scope": "local"}, *NETWORKS], refused="Ingress"),
    Kind("POST /networks/create", creating("/networks"), {"Name": "a", "Driver": "overlay"}, [{"Scope": "swarm"}, NUMBERED, *NETWORKS],
         refused="Ingress", special=r"Options{}|.*\.(Subnet|Gateway)"),  # there is one already; the leader adds to these
    Kind("POST /services/create", creating("/services", spec), IDLE, SERVICE, refused=NAMED, not_shown=NOT_IN_SERVICES,
         special=r"Name|.*\.MaxConcurrent"),  # a random name; a job that could never run is refused
    Kind("POST /services/{id}/update", updating("/services/updated"), {**IDLE, "Name": "updated"}, SERVICE,
         refused=NAMED + r"|Mode\.(Global|.*Job).*", not_shown=NOT_IN_SERVICES),
    Kind("POST /secrets/create", creating("/secrets", spec), {"Name": "a", "Data": "a2V5"}, DATA, not_shown="Data"),
    Kind("POST /configs/create", creating("/configs", spec), {"Name": "a", "Data": "a2V5"}, DATA),
    Kind("POST /nodes/{id}/update", updating("/nodes/" + get("/info")["Swarm"]["NodeID"]), {"Role": "manager", "Availability": "active"}),
    Kind("POST /swarm/update", updating("/swarm"), {}, CLUSTER,
         special=r"Raft\.(?!Keep).*|Dispatcher.*|CAConfig.*"),  # 0 keeps the setting
]

must("POST", "/services/create", {**IDLE, "Name": "updated"})
count = 0
for each in KINDS:
    for name, letter in fields_of(each.route):
        count += 1
        if fault := each.check(name, letter):
            faults.append(f"{each.route}: {name} {fault}")

cluster = updating("/swarm")
cluster({"Labels": {"a": "b"}})
assert cluster({})[1]["Labels"] == cluster({"Labels": None})[1]["Labels"] == {"a": "b"}
assert "has no effect" in must("POST", "/networks/create", {"Name": "numbered", "Driver": "overlay", **NUMBERED})["Warning"]
for settings, is_shown in ({"MemorySwappiness": 0}, True), ({"BlkioWeight": 2**16}, False), ({"BlkioWeightDevice": [7]}, False):
    created = must("POST", "/containers/create", {"Image": IMAGE, "Cmd": ["echo"], "HostConfig": settings})
    assert created["Warnings"] and is_within(settings, get(f"/containers/{created['Id']}/json")["HostConfig"]) == is_shown, settings
report(f"{count} fields")
