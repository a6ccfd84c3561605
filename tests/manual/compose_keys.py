"""compose_keys.py: prints the keys of docs/reference/compose.md that no file of the referee has.

tests/clients/compose_referee.sh compares what the keys of its project do, and looks for a message about each other key.
"""
import re
from pathlib import Path

import yaml

SERVICE = "services.*."
DEFINITIONS = {"network": "networks.*.", "volume": "volumes.*.", "secret": "secrets.*.", "config": "configs.*."}


def paths(value, above=""):
    """The dotted path of each key. A list adds nothing to a path."""
    if isinstance(value, list):
        for item in value:
            yield from paths(item, above)
    elif isinstance(value, dict):
        for key, item in value.items():
            yield f"{above}{key}"
            yield from paths(item, f"{above}{key}.")


def quoted(text):
    return re.findall(r"`([\w.-]+)`", text)


def prefixes(place):
    """What may stand before a key of that place in the table of supported keys."""
    if place.startswith("a service"):
        return [SERVICE + parent.replace("NAME", "*") + "." for parent in quoted(place)] or [SERVICE]
    if "top level" in place:
        return [parent + "." for parent in quoted(place)] or [""]
    return [prefix for noun, prefix in DEFINITIONS.items() if noun in place]


def patterns(page):
    """Each key, with a pattern of the paths that count for it."""
    supported, others = page.split("\n## Supported\n")[1].split("\n## Ignored with a warning\n")
    for place, keys in re.findall(r"^\| (.*?) \| (`.*) \|$", supported, re.M):
        for key in quoted(keys):
            choices = (re.escape(prefix + key).replace(r"\*", "[^.]+") for prefix in prefixes(place))
            yield f"{key} in {place}", "|".join(choices)
    for key in quoted(re.sub(r" \| .*", "", others)):
        if key != "x-":
            yield key, r"(.*\.)?" + re.escape(key)


found = {path for file in Path("tests/clients/compose_referee").rglob("*.y*ml")
         for path in paths(yaml.safe_load(file.read_text(encoding="utf-8")))}
for name, pattern in patterns(Path("docs/reference/compose.md").read_text(encoding="utf-8")):
    if not any(re.fullmatch(pattern, path) for path in found):
        print(f"docs/reference/compose.md: add {name} to a file in tests/clients/compose_referee")
