"""build_cache.py classic|all SOCKET FOLDER: changes one input of a build at random, again and again. SEED and ROUNDS vary it.

The cached build must give the files and settings of a fresh one, and a build without a change the same image.
"""
import json
import os
import random

import dockerfiles

# The fresh build has one more step in each stage, so that its --no-cache replaces no entry under test.
DOCKERFILE = """FROM changing AS one
{salt}
ARG WORD
RUN --mount=source=mounted,target=/m cp -a /m /seen && echo $WORD >/seen/word && grep mirror /etc/hosts >/seen/hosts
FROM base:1
{salt}
COPY --from=one --exclude={exclude} /seen /version /one/
ADD --chown={owner} --chmod={mode} added/* link http://127.0.0.1:8000/file <<END /two/
{text}
END
COPY copied /three
ENV VALUE={value}
USER {user}
WORKDIR {dir}
RUN --mount=from=one,target=/m (id; pwd; echo $VALUE; cat /m/version) >/tmp/run
"""
CHOICES = {"exclude": ["a", "b"], "owner": ["web", "7"], "mode": ["g+w", "o+w"], "text": ["x", "y"], "value": ["1", "2"],
           "user": ["root", "web"], "dir": ["/tmp", "/etc"], "word": ["p", "q"], "host": ["10.0.0.1", "10.0.0.2"]}
# Each runs in one of the context's folders. N is new each time.
EDITS = ["printf %03d $N >a", "[ -x b ] && chmod -x b || chmod +x b", "echo >new$N", "mkdir dir$N", "mv moves* moves$N",
         "mv a c; mv b a; mv c b; touch a b", "ln -sfn $N sub/link", "ln -sfn ${PWD##*/}/b ../link",
         "cd sub; if [ x -ef y ]; then rm y; cp x y; else ln -f x y; fi",
         "echo ${PWD##*/}/moves* >../.dockerignore", "echo $N >../../served/file", "echo $N >../../parent/version"]


def build(folder, *options):
    built, output = (dockerfiles.build_classic if dockerfiles.MODE == "classic" else dockerfiles.build_with_client)(folder, options)
    assert built, output
    return json.loads(dockerfiles.api("GET", f"/images/{options[1]}/json")[1])["Id"]


def main():
    seed = int(os.environ.get("SEED", 1))
    chance, context, parent = random.Random(seed), dockerfiles.WORK / "context", dockerfiles.WORK / "parent"
    values = {key: choices[0] for key, choices in CHOICES.items()}
    changes = [*CHOICES, *EDITS]
    chance.shuffle(changes)

    def build_as(tag, salt, *options):
        (context / "Dockerfile").write_text(DOCKERFILE.format(salt=salt, **values))
        return build(context, "-t", tag, *options, "--build-arg", "WORD=" + values["word"], "--add-host", "mirror:" + values["host"])

    dockerfiles.prepare()
    dockerfiles.shell(parent, r"echo >version; printf 'FROM base:1\nCOPY version /\n' >Dockerfile")
    for name in "mounted", "added", "copied":
        dockerfiles.shell(context / name, f"mkdir sub; printf aaa >a; echo {name} | tee b moves sub/x >sub/y; ln -sf added/a ../link")
    for number in range(int(os.environ.get("ROUNDS", len(changes))) + 1):
        change = changes[number % len(changes)]
        if change in CHOICES:
            values[change] = next(value for value in CHOICES[change] if value != values[change])
        else:
            dockerfiles.shell(context / chance.choice(["mounted", "added", "copied"]), f"N={number}; {change}")
        build(parent, "-t", "changing")
        assert build_as("cached", "") == build_as("cached", ""), f"seed {seed}: another image without a change"
        build_as("fresh", "COPY absent* /", "--no-cache")
        for fresh, cached in zip(dockerfiles.read_image("fresh"), dockerfiles.read_image("cached")):
            assert cached == fresh, f"seed {seed}, round {number}, after {change}: {dockerfiles.changes(fresh, cached)}"


main()
