"""references.py SHOAL: prints the pages of docs/reference that differ from the program's help and sources.

With REWRITE=1 it writes them: all that follows a page's comment. Where the sources have only names, as of events, they
decide which rows a table has. The other cells are written in the page, and must not be empty.
"""
import math
import os
import re
import subprocess
import sys
from collections import Counter
from pathlib import Path

MARK = " -->\n"
SHARED_OPTIONS_MIN = 4
COMMON_OPTION_USES_MIN = 20


def shoal(*words):
    return subprocess.check_output([sys.argv[1], *words], text=True)


def source(pattern):
    """The C files, with adjacent strings joined."""
    text = "".join(path.read_text(encoding="utf-8") for path in sorted(Path().glob(pattern)))
    return re.sub(r'"\s*\n\s*"', "", text)


def definitions(text):
    """The name and the body of each function and table."""
    return re.findall(r"^\w[^\n(;=]*?(\w+)(?:\([^;{]*\)\n|\[\] = )\{\n(.*?)^\}", text, re.S | re.M)


def code(*names):
    return " ".join(f"`{name}`" for name in names)


def prose(text):
    """Escapes what Markdown would interpret, except in code."""
    return re.sub(r"`[^`]*`|([*<\[|])", lambda m: f"&#{ord(m[1])};" if m[1] else m[0], text)


def table(head, rows):
    lines = ["| " + " | ".join(row) + " |\n" for row in [head, *rows]]
    return "\n" + lines[0] + "|---" * len(head) + "|\n" + "".join(lines[1:])


def explained(page, head, names):
    """A row for each name, with the cells that the page has for it."""
    known = dict(re.findall(r"^\| `([^`]+)` \| (.+) \|$", page, re.M))
    for name in names:
        if name not in known:
            print(f"docs/reference: the {head[0]} `{name}` needs a row that explains it")
    return table(head, [(code(name), known.get(name, "")) for name in names])


# --- From the help

def options(text):
    rows = re.findall(r"^ +(-\S.*?)  +(\S.*)", text, re.M)
    return [(" or ".join(map(code, form.split("|"))), prose(meaning)) for form, meaning in rows]


def option_names(rows):
    return code(*(re.search(r"--[\w-]+|-\w", form)[0] for form, _ in rows))


def option_table(rows, earlier):
    """Only names the options that an earlier command explains alike, if there are many."""
    model = max(earlier, key=lambda name: len(set(rows) & set(earlier[name])), default=None)
    shared = [row for row in rows if row in earlier.get(model, ())]
    shared = shared if len(shared) >= SHARED_OPTIONS_MIN else []
    own = [row for row in rows if row not in shared]
    text = table(("option", "meaning"), own) if own else ""
    if shared:
        text += f"\nAs in [`shoal {model}`](#shoal-{model.replace(' ', '-')}): {option_names(shared)}.\n"
    return text, own


def commands(_):
    groups, helps, earlier = {}, {}, {}
    for name in re.findall(r"^\.SS shoal (.*)", re.sub(r"\\&?", "", shoal("help", "--roff")), re.M):
        groups.setdefault(name.split()[0] if " " in name else "", []).append(name)
        helps[name] = shoal("help", *name.split()).split("\n", 3)
    uses = Counter(row for *_, rest in helps.values() for row in options(rest))
    common = [row for row, count in uses.items() if count >= COMMON_OPTION_USES_MIN]
    text = "\n## Common options\n" + table(("option", "meaning"), common)
    for group, names in sorted(groups.items()):
        text += f"\n## {group or 'The cluster and this node'}\n"
        for name in names:
            usage, _, summary, rest = helps[name]
            text += f"\n### shoal {name}\n\n    {usage.removeprefix('usage: ').strip()}\n\n"
            text += prose(summary[0].upper() + summary[1:]) + ".\n"
            rows = options(rest)
            part, earlier[name] = option_table([row for row in rows if row not in common], earlier)
            text += part
            if used := [row for row in rows if row in common]:
                text += f"\n[Common options](#common-options): {option_names(used)}.\n"
    return text


def configuration(_):
    settings = shoal("daemon", "--help").split("  --config ")[0]  # the rest is only for the command line
    return table(("setting", "meaning"), [(form.replace("--", "").replace(" ", " = ", 1), meaning)
                                          for form, meaning in options(settings)])


# --- From the sources

# Where in a compose file the functions and tables of node/client/stack/file find their keys.
COMPOSE_PLACES = {
    "the top level": "translate read_definitions",
    "`x-shoal` at the top level": "stack_file_own_settings",
    "a service": "container_rows resource_rows service_rows read_environment read_health_test read_mode read_restart",
    "a service's `build`": "read_key",
    "a service's `depends_on.NAME`": "read_dependency",
    "a service's `deploy.placement.preferences`": "preference_rows",
    "a service's `deploy.resources.reservations.generic_resources`": "generic_rows",
    "a service's `deploy.update_config` and `deploy.rollback_config`": "update_rows",
    "a service's `devices`": "read_devices",
    "a service's `networks.NAME`": "attach",
    "a service's `post_start` and `pre_stop`": "read_hooks",
    "a service's `ports`": "read_long_port",
    "a service's `secrets` and `configs`": "read_references",
    "a service's `ulimits.NAME`": "read_ulimits",
    "a service's `volumes`": "mount_rows",
    "a network, volume, secret or config": "define",
    "a network": "read_network",
    "a volume": "read_volume",
    "a secret or config": "read_data",
}
# Keys that are in no table; most are resolved while the files are loaded.
COMPOSE_OTHERS = {
    "the top level": "include name x-shoal",
    "a service": "configs env_file extends label_file post_start pre_stop profiles secrets",
    "a service's `post_start` and `pre_stop`": "environment",
    "a service's `devices`": "permissions source target",
    "a network, volume, secret or config": "external.name name",
    "a secret or config": "environment",
}


def compose_keys(text):
    keys = {place: set(COMPOSE_OTHERS.get(place, "").split()) for place in COMPOSE_PLACES}
    place_of = {name: place for place, names in COMPOSE_PLACES.items() for name in names.split()}
    keys["a service"].update(re.findall(r'X\((?:[^,]+, ){4}"(\w+)"', source("node/client/cli/spec/shared_options.h")))
    text = re.sub(r"subnet_rows\[\].*?;", lambda m: m[0].replace('{ "', '{ "ipam.config.'), text, flags=re.S)
    for name, body in definitions(text):
        found = re.findall(r'reader_(?:any|take|flag)\(\s*&?r,\s+([^,]+),\s+"([\w.-]+)"', body)
        found += re.findall(r'(?<!= )()\{ "([\w.]+)",\s+(?:OPTION|read)_', body)
        for parent, key in found:
            if parent != "service" and name not in place_of:
                sys.exit(f"{name} reads the compose key {key}: add it to COMPOSE_PLACES in {__file__}")
            keys["a service" if parent == "service" else place_of[name]].add(key)
    for key in [key for key in keys["a service"] if "." in key]:
        keys["a service"].remove(key)
        keys["a service"].add(key.split(".")[0])
        keys.setdefault(f"a service's `{key.split('.')[0]}`", set()).add(key.split(".", 1)[1])
    order = sorted(keys, key=lambda place: ("top" not in place, "service" not in place, place.replace("`", "")))
    return [(place, code(*sorted(keys[place]))) for place in order]


def compose(_):
    text = source("node/client/stack/file/*.c")
    body = dict(definitions(text))
    ignored = [(code(*keys.split()), why) for keys, why in re.findall(r'\{ "(.*?)",\s+"(.*?)" \}', body["reason_to_ignore"])]
    ignored += [(code("build." + key), why) for key, why in re.findall(r'"(\w+)"\) == 0\) \{\n.*"ignored: (.*)"', body["read_key"])]
    ignored += [("in a sidecar: " + code(*re.findall(r'^ +"([\w.]+)",$', body["check_sidecar"], re.M)), "set it in the main service")]
    unsupported = [(code(*keys.split()), code(*values.split()), why)
                   for keys, values, why in re.findall(r'\{ "(.*?)",\s+"(.*?)",\s+"(.*?)" \}', body["refuse_unsupported"])]
    harmless = re.findall(r'"(\w+)"', body["is_harmless"])
    refused = re.search(r'refused\[\] =\s+"(.*)"', text)[1].split()
    return (f"\n## Supported\n{table(('in', 'keys'), compose_keys(text))}"
            f"\n## Ignored with a warning\n\nExcept in the places that are listed above.\n{table(('keys', 'reason'), ignored)}"
            f"\n## Ignored without a warning\n\nThese keys are accepted: {code(*harmless)}, and keys that start with `x-`.\n"
            "They change nothing, except that in a stack with `survive`, `expose` becomes a label of the container, so that "
            "[proxies see the ports](tasks.md#the-docker-socket-in-a-task).\n"
            f"\n## Refused\n\nEach unknown key, and in `build`: {code(*refused)}.\n"
            "The following keys are refused too, except in the places that are listed above. Without them, a service would lack a protection, "
            f"lose data or do something else.\n{table(('keys', 'accepted values', 'reason'), unsupported)}")


def metrics(_):
    text, rows = source("node/daemon/api/system/metrics.c"), []
    for name in sorted(set(re.findall(r'"((?:shoal|process)_(?!test_)\w+)"', text))):
        call, meaning = re.search(rf'(\w+\(m,|\{{|=)\s+"{name}".*?"([A-Z1][^"]* [^"]*)"', text, re.S).groups()
        # The labels are in the formats that print a series, which begins with its name or with %s.
        start = re.search(rf'"{name}[{{ ]|"%s\{{\w+=", "{name}"', text) or re.search(f'"{name}"', text)
        series = re.split(r'\} [%1]|\n\}', text[start.start():])[0] if call not in ("gauge(m,", "counter(m,") else ""
        outcome = re.search(rf'print_outcomes\(.*"{name}", "(\w+)"', text)
        labels = [outcome[1], "verdict"] if outcome else re.findall(r"[{,](\w+)=", series)
        rows.append((code(name), code(*labels), meaning))
    return table(("metric", "labels", "meaning"), rows)


def reasons(page):
    names = re.findall(r'E\(WHY_(?!FILTER_)\w+, \d+, "(\w+)"', source("node/manager/explain/explain.h"))
    return explained(page, ("reason", "meaning", "what to do"), sorted(names))


def events(page):
    text = source("node/daemon/api/*/*.c")
    actions = re.findall(r"\b(?:events_(?!protection|daemon)\w+|publish_claim|networks_publish|announce|tell)\([^,;]+,([^,;]+)", text)
    actions += re.findall(r"\bpublish\(api,[^,]+,([^,]+)", text) + re.findall(r"char \*action = ([^;(]+)", text)
    actions += [body for name, body in definitions(text) if name in ("container_action", "claim_action")]
    return explained(page, ("action", "type", "when"), sorted(set(re.findall(r'"([a-z][a-z_: -]+)"', "\n".join(actions)))))


def exit_statuses(page):
    numbers = re.findall(r"#define EXIT_\w+(?<!_MS) +(\d+)", source("node/shared/options/*.h") + source("node/client/cli/*/*.c"))
    return explained(page, ("status", "meaning"), sorted(set(numbers), key=int))


# What is limited, and the file and the name of its constant.
LIMITS = (
    ("managers of a cluster", "node/manager/admission/admit.c", "MANAGERS_MAX"),
    ("floating addresses of a cluster", "node/shared/object/floating.h", "FLOATING_MAX"),
    ("host names of the HTTPS proxy", "node/shared/https/served.h", "HTTPS_HOSTS_MAX"),
    ("grants of a cluster, including expired grants", "node/shared/object/grant.h", "GRANTS_MAX"),
    ("receivers of notifications", "node/shared/object/receiver.h", "RECEIVERS_MAX"),
    ("services of a stack", "node/shared/object/stack.h", "STACK_SERVICES_MAX"),
    ("revisions that a stack keeps", "node/shared/object/stack.h", "STACK_REVISIONS_MAX"),
    ("revisions that a service keeps", "node/shared/object/revision.h", "REVISIONS_MAX"),
    ("network rules of a service", "node/shared/object/allow.h", "ALLOW_RULES_MAX"),
    ("networks of a task, including the ingress network", "node/shared/object/task_spec.h", "TASK_NETWORKS_MAX"),
    ("networks of a standalone container", "node/worker/local/record.h", "LOCAL_ENDPOINTS_MAX"),
    ("sidecars of a task", "node/shared/object/sidecar.h", "SIDECARS_MAX"),
    ("connections of a task to its socket from `--api-access`", "node/worker/task_api/limits.h", "TASK_CONNECTIONS_MAX"),
    ("connections of all tasks of a node to such sockets", "node/worker/task_api/limits.h", "NODE_CONNECTIONS_MAX"),
    ("connections of one `shoal service forward`", "node/client/cli/services/service_forward.c", "CONNECTIONS_MAX"),
    ("connections to the built-in registry", "runtime/serve/server.h", "SERVER_CONNECTIONS_MAX"),
    ("bytes of a secret", "node/shared/object/secret.h", "SECRET_DATA_LEN_MAX"),
    ("bytes of a config", "node/shared/object/secret.h", "CONFIG_DATA_LEN_MAX"),
    ("stages of a Dockerfile", "runtime/dockerfile/recipe.h", "RECIPE_STAGES_MAX"),
)


def limits(_):
    rows = []
    for subject, path, name in LIMITS:
        found = re.search(rf"^#define {name} +\(?([\d *]+)\)? *(/\*|$)", source(path), re.M)
        if not found:
            sys.exit(f"{path} does not define {name} as a product of numbers: correct LIMITS in {__file__}")
        rows.append((subject, str(math.prod(map(int, found[1].split("*"))))))
    return table(("what", "at most"), rows)


for make in commands, configuration, compose, limits, metrics, reasons, events, exit_statuses:
    path = Path("docs/reference", make.__name__.replace("_", "-") + ".md")
    introduction, old = path.read_text(encoding="utf-8").split(MARK)
    new = make(old)
    if new != old and os.environ.get("REWRITE"):
        path.write_text(introduction + MARK + new, encoding="utf-8")
    elif new != old:
        print(f"{path}: differs from the sources; run REWRITE=1 ./dev lint references")
