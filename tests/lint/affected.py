"""affected.py COMMIT REACH <FILES: prints those of the files that the changes since COMMIT affect.

REACH is one of:
  text       the files that differ
  includers  also all that include a header which differs, directly or not
  users      the files that differ; for a header also its source file, the sources that use a macro or an inline
             function whose definition differs, and at least one source that includes it
  code       as users, without the sources that differ only in comments and in the text of strings
For users and code, a file does not differ if only it or its headers have moved.
"""
import functools
import os
import re
import subprocess
import sys

COMMENT_OR_LITERAL = re.compile(r"""/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'""", re.S)
INCLUDE = re.compile(r'^\s*#\s*include\s*"([^"]+)"', re.M)
GUARD = re.compile(r"^#ifndef (\w+_H)\n#define \1$", re.M)
DEFINITION = re.compile(r"^#\s*define\s+(\w+)(?:\\\n|[^\n])*|^static inline\b[^{;]*?(\w+)\([^{;]*\{.*?^\}", re.M | re.S)


def git(*arguments):
    return subprocess.run(["git", *arguments], stdout=subprocess.PIPE, check=True).stdout.decode(errors="replace")


def code_of(text):
    def reduce(match):
        found = match[0]
        if found[0] == "/":
            return found if "NOLINT" in found else " "
        return '""' if found[0] == '"' else found

    return INCLUDE.findall(text), COMMENT_OR_LITERAL.sub(reduce, text).split()


@functools.cache
def definitions(text):
    found = {}
    for match in DEFINITION.finditer(text):
        found.setdefault(match[1] or match[2], []).append(code_of(match[0].replace("\\\n", " ")))
    return found


class Tree:
    def __init__(self, commit):
        self.commit = commit
        self.old_names = set(git("ls-tree", "-rz", "--name-only", commit).split("\0"))
        moves = git("diff", "-z", "--name-status", "--diff-filter=R", "-M", "-l0", commit, "--").split("\0")
        self.old_name = dict(zip(moves[2::3], moves[1::3]))
        self.text, self.included_by = {}, {}
        for name in git("ls-files", "-zco", "--exclude-standard", "*.[ch]").split("\0"):
            if os.path.isfile(name):
                with open(name, errors="replace") as file:
                    self.text[name] = file.read()
        for name, text in self.text.items():
            for header in INCLUDE.findall(text):
                beside = os.path.normpath(os.path.join(os.path.dirname(name), header))
                self.included_by.setdefault(beside if beside in self.text else header, []).append(name)

    def old_text(self, name):
        name = self.old_name.get(name, name)
        return git("show", f"{self.commit}:{name}") if name in self.old_names else ""

    def has_only_moved(self, name):
        def rest(text):
            text = GUARD.sub("", INCLUDE.sub("", text))
            return COMMENT_OR_LITERAL.sub(lambda m: " " if m[0][0] == "/" and "NOLINT" not in m[0] else m[0], text).split()

        if name not in self.text:
            return name in self.old_name.values()
        old, headers = self.old_text(name), INCLUDE.findall(self.text[name])
        return (not self.old_name.keys().isdisjoint([name, *headers]) and rest(old) == rest(self.text[name])
                and {self.old_name.get(header, header) for header in headers} == set(INCLUDE.findall(old)))

    def includers(self, header):
        """The nearest come first."""
        found, seen = [header], {header}
        for name in found:
            new = sorted(set(self.included_by.get(name, [])) - seen)
            found += new
            seen.update(new)
        return found

    def users(self, header, judged):
        includers = self.includers(header)
        old, new = definitions(self.old_text(header)), definitions(self.text.get(header, ""))
        names = {name for name in new if new[name] != old.get(name)}
        around = [item for name in includers if name.endswith(".h") and names
                  for item in definitions(self.text[name]).items()]
        while more := {name for name, bodies in around
                       if name not in names and not names.isdisjoint(re.findall(r"\w+", str(bodies)))}:
            names |= more
        sources = [name for name in includers if name.endswith(".c") and name in judged]
        found = {name for name in sources if names and not names.isdisjoint(re.findall(r"\w+", self.text[name]))}
        return found | ({header[:-1] + "c"} & judged or set(sources[:1]))


def main(commit, reach):
    files = sys.stdin.read().splitlines()
    changed = set(git("diff", "-z", "--name-only", "--no-renames", commit, "--").split("\0"))
    changed |= set(git("ls-files", "-zo", "--exclude-standard").split("\0"))
    affected = set(changed)
    if reach != "text":
        tree = Tree(commit)
        if reach != "includers":
            changed = {name for name in changed if not tree.has_only_moved(name)}
            affected = set(changed)
        if reach == "code":
            affected = {name for name in changed & tree.text.keys()
                        if code_of(tree.old_text(name)) != code_of(tree.text[name])}
        for header in (name for name in changed if name.endswith(".h")):
            affected.update(tree.includers(header) if reach == "includers" else tree.users(header, set(files)))
    sys.stdout.writelines(name + "\n" for name in files if name in affected)


main(*sys.argv[1:])
