"""Each answer has the members that answers.txt lists for it."""
import pathlib

from answers_client import IMAGE, begin, faults, get, must, report, run_container, run_service


def lacks(value, path):
    """"*" stands for each element of a list or map, of which there must be one."""
    if not path:
        return False
    if path[0] == "*":
        items = list(value.values()) if isinstance(value, dict) else value
        return not items or any(lacks(item, path[1:]) for item in items)
    return not isinstance(value, dict) or path[0] not in value or lacks(value[path[0]], path[1:])


must("POST", "/networks/create", {"Name": "back", "Driver": "overlay"})
must("POST", "/secrets/create", {"Name": "key", "Data": "a2V5"})
must("POST", "/configs/create", {"Name": "key", "Data": "a2V5"})
task = run_service("web", "back", StopSignal="KILL", Mounts=[{"Type": "volume", "Source": "data", "Target": "/data"}])
alone = run_container("alone", HostConfig={"Binds": ["data:/data"]})
names = {"CONTAINER": [alone, task], "IMAGE": [IMAGE], "NETWORK": ["back", "bridge"],
         "EXEC": [must("POST", "/containers/alone/exec", {"Cmd": ["echo"]})["Id"]]}

count, answers = 0, {}
for line in pathlib.Path("answers.txt").read_text().splitlines():
    if line.startswith("/"):
        paths = [line.replace(word, name) for word in names if word in line for name in names[word]] or [line]
        answers = {path: get(path) for path in paths}
    elif line.startswith(" "):
        place, _, members = line.rpartition(":")
        for member in members.split():
            steps = [step for step in place.strip().split(".") if step] + [member]
            faults.extend(f"{path} lacks {'.'.join(steps)}" for path, answer in answers.items() if lacks(answer, steps))
            count += 1

# Where the host has a value, it is shown.
details = get("/containers/alone/json")
assert pathlib.Path(details["HostnamePath"]).read_text().strip() == details["Config"]["Hostname"]
assert "localhost" in pathlib.Path(details["HostsPath"]).read_text()
assert "nameserver" in pathlib.Path(get(f"/containers/{task}/json")["ResolvConfPath"]).read_text()
listener = begin("GET", "/events").getresponse()
info = get("/info")
assert info["NEventsListener"] == 1 and info["NFd"] > 3, info
assert "10.9.0.0/16" in info["RegistryConfig"]["InsecureRegistryCIDRs"], info
assert info["RegistryConfig"]["IndexConfigs"]["plain.lan:5000"]["Secure"] is False, info
assert info["HttpsProxy"] == "http://xxxxx:xxxxx@127.0.0.1:9", info

for path in "/services/web", "/containers/alone?force=1", "/secrets/key", "/configs/key":
    must("DELETE", path)
report(f"{count} members")
