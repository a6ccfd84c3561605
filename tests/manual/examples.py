"""Finds the commands in the manual's examples.

examples.py text PAGE [SECTION..]  prints the page, or these of its sections, which are named by the anchors of their `##` headings
examples.py list PAGE [SECTION..]  prints each command of their blocks and the output shown for it, each ended by NUL
examples.py sections PAGE          prints the sections that have commands; `top` is what precedes the first heading
examples.py parse PROGRAM          gives each `shoal` command of the manual to PROGRAM, and prints those that it refuses
"""
import re
import shlex
import subprocess
import sys
from pathlib import Path

COMMAND = re.compile(r"\$ |(\w+=\S+ |sudo )*(shoal|docker|cat|echo|printf|ssh) ")
NO_COMMANDS = ("shoal KIND", "shoal traffic")  # a placeholder, and the name of a process


def in_blocks(text):
    """Returns [command, output] for each. Only a command after `$` shows its output."""
    found, is_fenced, has_output = [], False, False
    lines = re.sub(r"\\\n *", "", text).splitlines()
    for previous, line in zip(["", *lines], lines):
        is_fence = line.lstrip().startswith("```")
        is_fenced ^= is_fence
        is_code = not is_fence and (is_fenced or line.startswith("    ") or not line)
        line = line.strip()
        if not is_code:
            has_output = False
        elif line.startswith("$ ") or (COMMAND.match(line) and not (has_output and previous)):
            has_output = line.startswith("$ ")
            found.append([line.removeprefix("$ "), ""])
        elif has_output and line:
            found[-1][1] += line + "\n"
    return found


def sections(text):
    """Maps the anchor of each `##` heading to the text of its section."""
    top, *parts = re.split(r"^## (.*)\n", text, flags=re.M)
    anchors = [re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in parts[::2]]
    return {"top": top, **dict(zip(anchors, parts[1::2]))}


def text_of(page, *anchors):
    text = Path(page).read_text(encoding="utf-8")
    return "".join(sections(text)[anchor] for anchor in anchors) if anchors else text


def calls(line):
    """Yields the arguments of each `shoal` in a line of the shell."""
    lexer = shlex.shlex(line, posix=True, punctuation_chars=True)
    lexer.whitespace_split = True
    words = []
    for word in [*lexer, ";"]:
        if not re.fullmatch(r"[|&;<>()]+", word):
            words.append(word)
            continue
        if "shoal" in words[:-1] and words[0] not in ("docker", "journalctl", "systemctl"):
            yield words[words.index("shoal") + 1:]
        words = []


def parse(program):
    pages = [Path("README.md"), *Path("docs").glob("*.md")]
    pages += [page for part in ("start", "guides", "reference") for page in Path("docs", part).glob("*.md")]
    places = {}
    for page in sorted(set(pages) - {Path("docs/reference/commands.md")}):
        text = page.read_text(encoding="utf-8")
        lines = [(command, True) for command, _ in in_blocks(text)]
        lines += [(command, False) for command in re.findall(r"`((?:sudo )?shoal\s[^`]+)`", text)]
        for line, is_whole in lines:
            for words in [] if line.startswith(NO_COMMANDS) else calls(line):
                places[tuple(word.strip("[]") for word in words if word not in ("..", "...")), is_whole] = page
    for (words, is_whole), page in places.items():
        result = subprocess.run([program, *words], capture_output=True, text=True, check=False)
        # A sentence may name a group, a command or an option without what follows it.
        is_short = re.search(r": expected |needs a value|^usage: ", result.stderr)
        if result.returncode != 0 and (is_whole or not is_short):
            print(f"{page}: shoal {shlex.join(words)}: {result.stderr.strip()}")
    whole = sum(is_whole for _, is_whole in places)
    print(f"parsed {whole} commands of examples and {len(places) - whole} of sentences", file=sys.stderr)


if sys.argv[1] == "parse":
    parse(sys.argv[2])
elif sys.argv[1] == "text":
    print(text_of(*sys.argv[2:]))
elif sys.argv[1] == "sections":
    print(*(anchor for anchor, text in sections(text_of(sys.argv[2])).items() if in_blocks(text)))
else:
    for example in in_blocks(text_of(*sys.argv[2:])):
        print(*example, sep="\0", end="\0")
