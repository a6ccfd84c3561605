#!/usr/bin/env bash
# The checks of this folder are themselves checked: each is run on a small tree that is clean, and
# must pass, and then on the same tree with one violation, and must fail and name the culprit.
set -euo pipefail
checks=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$checks/../.." && pwd)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
export XDG_CACHE_HOME=$scratch/cache
failures=0
if [ -n "${SHOAL_CHANGED:-}" ] && ! grep -qE '^(tests/lint/|\.clang-)' "$SHOAL_CHANGED"; then
    echo "no check has changed"
    exit 0
fi
unset SHOAL_CHANGED SHOAL_ANALYZE

# A clean tree: pure base, pure raft on it, runtime with one pure file and one driver.
fresh() {
    rm -rf "$scratch/tree"
    mkdir -p "$scratch/tree"/{base,raft,gossip,runtime,tests/unit/raft,build}
    cd "$scratch/tree"
    cp "$root/.clang-format" "$root/.clang-tidy" .
    cat >base/sum.h <<'C'
#ifndef BASE_SUM_H
#define BASE_SUM_H

int base_sum(int a, int b);

#endif
C
    printf '#include "base/sum.h"\n\nint base_sum(int a, int b)\n{\n    return a + b;\n}\n' >base/sum.c
    printf '#include "base/sum.h"\n\nint raft_step(int n);\n\nint raft_step(int n)\n{\n    return base_sum(n, 1);\n}\n' >raft/raft.c
    printf '#ifndef GOSSIP_H\n#define GOSSIP_H\n\nint gossip_step(int n);\n\n#endif\n' >gossip/gossip.h
    printf '#include "base/sum.h"\n\nint plan(int n);\n\nint plan(int n)\n{\n    return base_sum(n, 2);\n}\n' >runtime/plan.c
    printf '#include <unistd.h>\n\nint drive(void);\n\nint drive(void)\n{\n    return getpid();\n}\n' >runtime/drive.c
    printf '#include "base/sum.h"\n' >tests/unit/raft/test_raft.c
    printf '#!/bin/sh\nset -eu\necho "$1"\n' >dev
    cat >build/include-table.txt <<'T'
base|base||*|CMakeFiles/shoal_base.dir/base
raft|raft|base|*|CMakeFiles/shoal_raft.dir/raft
gossip|gossip|base|*|CMakeFiles/shoal_gossip.dir/gossip
runtime|runtime|base|plan.c|CMakeFiles/shoal_runtime.dir/runtime
T
}

compile() { # what CMake and ninja would have left in build/
    local library source
    for library in base raft runtime; do
        for source in "$library"/*.c; do
            mkdir -p "build/CMakeFiles/shoal_$library.dir/$library"
            gcc -std=c23 -D_GNU_SOURCE -I. -w -c "$source" -o "build/CMakeFiles/shoal_$library.dir/$source.o"
        done
    done
}

run() { # run CHECK: its verdict on the tree as it is
    SHOAL_SOURCE=$scratch/tree SHOAL_BUILD=$scratch/tree/build bash "$checks/$1.sh" >"$scratch/out" 2>&1
}

passes() { # passes CHECK
    run "$1" && return
    echo "$1: a clean tree fails:"
    cat "$scratch/out"
    failures=$((failures + 1))
}

catches() { # catches CHECK TEXT WHAT
    if run "$1"; then
        echo "$1: does not notice $3"
        failures=$((failures + 1))
    elif ! grep -q "$2" "$scratch/out"; then
        echo "$1: fails on $3 without naming '$2':"
        cat "$scratch/out"
        failures=$((failures + 1))
    else
        echo "$1 catches $3"
    fi
}

fresh && compile
for check in includes purity symbols floor labels format headers words shell length cppcheck; do passes "$check"; done

fresh && printf '#include "gossip/gossip.h"\n' >>raft/raft.c
catches includes raft/raft.c "a forbidden include"
fresh && sed -i 's/^raft|raft|base|/raft|raft|base,gossip|/' build/include-table.txt
catches includes 'raft USES' "a table that was edited against the architecture"
fresh && sed -i 's/^raft|raft|base|/raft|raft|base,base_sys|/' build/include-table.txt
catches includes 'raft USES base_sys' "a pure library that uses the system"
fresh && printf 'node_a|node/a|node_b|\nnode_b|node/b|node_a|\n' >>build/include-table.txt
catches includes 'circle: node_a' "libraries that use each other"
fresh && printf 'node_a|node/worker/a|node_b|\nnode_b|node/manager/b|base|\n' >>build/include-table.txt
catches includes 'the layer worker may not use manager' "a layer that uses a forbidden one"
fresh && printf 'node_a|node/client/a|runtime|\n' >>build/include-table.txt
catches includes 'the layer client may not use runtime' "a client that needs the runtime"
fresh && printf 'node_a|node/a|base|\n' >>build/include-table.txt
catches includes 'node/a is in no layer' "a folder beside the layers"
fresh && mkdir -p node/client && printf '#include <sys/prctl.h>\n' >node/client/a.c
catches includes node/client/a.c "a client that needs Linux"
fresh && printf 'runtime_part|runtime/part|base|\n' >>build/include-table.txt && mkdir runtime/part
: >runtime/runtime.h && printf '#include "runtime/runtime.h"\n' >runtime/part/part.c
catches includes runtime/part/part.c "a folder that uses the code of the one above it"
fresh && printf '#include "sum.h"\n' >>base/sum.c
catches includes base/sum.c "an include that is not written from the top"
fresh && printf '#include "runtime/plan.h"\n' >>tests/unit/raft/test_raft.c && : >runtime/plan.h
catches includes test_raft.c "a test that includes what its library does not link"
fresh && printf '#include "base/b.h"\n' >base/a.h && printf '#include "base/a.h"\n' >base/b.h
catches includes 'cycle' "an include cycle"

storage_tree() { fresh && mkdir -p node/manager/{scheduler,claims} && printf '%s\n' "$2" >"node/manager/$1/a.c"; }
storage_tree claims 'int n = v->mirror->size;'
passes storage
storage_tree scheduler '#include "node/manager/claims/claims.h"'
passes storage
storage_tree scheduler 'int n = v->mirror->size;'
catches storage scheduler/a.c "a reach into a mirror's record"
storage_tree scheduler '#include "node/manager/claims/claim.h"'
catches storage scheduler/a.c "an inner header of storage"

fresh && printf '#include <time.h>\nlong now(void) { return (long)time(NULL); }\n' >>raft/raft.c && compile
catches purity 'raft/raft.c: calls time' "a clock in a pure library"
fresh && printf '#include <sodium.h>\nvoid draw(void *p) { randombytes_buf(p, 8); }\n' >>base/sum.c && compile
catches purity 'base/sum.c: calls randombytes_buf' "randomness in a pure library"
fresh && printf 'int drive(void);\nint f(void) { return drive(); }\n' >>runtime/plan.c && compile
catches purity 'runtime/plan.c: calls drive' "a pure file that calls a driver of its folder"
fresh && compile && printf 'int g;\n' >raft/new.c
catches purity 'raft/new.c: not built' "an object that was not built"

fresh && printf 'int twice;\n' | tee -a base/sum.c >>runtime/drive.c && compile
catches symbols 'runtime/drive.c: defines twice, as base/sum.c' "a name in two libraries"

fresh && printf 'long n = strtol("1", 0, 10);\n' >>base/sum.c && printf '/* Errors of fork(2) */\n' >>raft/raft.c
passes floor
for call in strtoul atoi rename fork posix_spawnp popen; do
    fresh && printf 'int n = %s();\n' "$call" >>runtime/drive.c
    catches floor "runtime/drive.c:9: calls $call" "$call outside base/"
done

fresh && mkdir -p tests/mutation && : >tests/mutation/flushes.txt
passes flushes
printf 'int save(int fd)\n{\n    return fdatasync(fd);\n}\n' >>runtime/drive.c
catches flushes 'runtime/drive.c:11: fdatasync in save' "a flush without a row"
printf 'runtime/drive.c\n    save fdatasync unit/raft/raft\n' >tests/mutation/flushes.txt
passes flushes
sed -i 's|raft/raft|raft/absent|' tests/mutation/flushes.txt
catches flushes 'no test unit/raft/absent' "a row without a test"
sed -i '/fdatasync/d' runtime/drive.c
catches flushes 'no such flush' "a row without a flush"

fresh && printf 'const char *s = "/run/shoal/shoal.sock";\n' >>runtime/drive.c
passes labels
fresh && printf 'const char *s = "raise shoal.new-one";\n' >>runtime/drive.c
catches labels 'runtime/drive.c:9: spells out shoal.new-one' "a label outside the table"

fresh && printf 'int  x ;\n' >>base/sum.h
catches format base/sum.h "bad formatting"
echo base/sum.c >"$scratch/changed"
SHOAL_CHANGED=$scratch/changed passes format
echo base/sum.h >"$scratch/changed"
SHOAL_CHANGED=$scratch/changed catches format base/sum.h "bad formatting of a changed file"
fresh && mkdir runtime/build && printf 'int  x ;\n' >runtime/build/x.h
catches format runtime/build/x.h "bad formatting in a source folder named build"
fresh && printf 'size_t len(void);\n' >base/len.h
catches headers base/len.h "a header that needs another before it"
fresh && printf '/* TO''DO: later */\n' >>base/sum.c
catches words base/sum.c "a promise"
fresh && printf '/* "It goes on." */\nconst char *state = "running"; /* "nobody" */\n' >>base/sum.c
passes words
fresh && printf 'const char *state = "the update goes on";\n' >>base/sum.c
catches words base/sum.c "a riddle in a message"
fresh && mkdir docs && printf 'This node is no manager.\n' >docs/nodes.md
catches words docs/nodes.md "a riddle in the documents"
fresh && printf 'int control_plane;\n' >>base/sum.c
passes words
fresh && printf 'int lane_count;\n' >>base/sum.c
catches words base/sum.c "a private word in a name"
fresh && printf 'cd $1 && rm -r $*\n' >>dev
catches shell dev "careless shell"
fresh && seq 1001 | sed 's|.*|int x;|' >base/long.c
catches length base/long.c "a file that is too long"
fresh && printf 'int late(void)\n{\n    int a[2] = { 0 };\n\n    return a[2];\n}\n' >>base/sum.c
catches cppcheck base/sum.c "an index out of range"

manual_tree() { # CODE
    fresh && mkdir -p docs/reference
    echo "| \`$1\` | error |" >docs/reference/findings.md
    echo '| [Full](#full) | `disk_full` |' >docs/troubleshooting.md
}
manual_tree disk_full
passes manual
manual_tree no_leader
catches manual no_leader "a finding without a section"

links_tree() { fresh && mkdir docs && printf '# A node'\''s disk\n\n%s\n' "$1" >docs/a.md; }
links_tree '[a](#a-nodes-disk) [b](../docs/a.md#a-nodes-disk) [c](../base/) [d](https://example.com)'
passes links
links_tree '[a](a.md) [b](https.md)'
catches links 'docs/a.md:3: https.md' "a link to a missing page"
links_tree '[a](a.md#disk)'
catches links 'docs/a.md:3: a.md#disk' "a link to a missing heading"

reach_tree() { # with a page that was made from the table
    fresh && mkdir -p docs tests/e2e/overlay
    printf 'way | node | a port\nsource | lan | neighbour\ntarget | web | service | no\n' >tests/e2e/overlay/reach.txt
    grep '^<!-- ' "$root/docs/security.md" >docs/security.md
    REWRITE=1 passes reach
}
reach_tree
passes reach
sed -i 's/| no$/| node/' tests/e2e/overlay/reach.txt
catches reach 'docs/security.md: differs' "a table that was changed without the page"
reach_tree && sed -i 's/| no |/| node |/' docs/security.md
catches reach 'docs/security.md: differs' "a page that was changed without the table"
reach_tree && : >docs/security.md
catches reach 'docs/security.md: needs' "a page without the section"
reach_tree && sed -i 's/| no$/| nod/' tests/e2e/overlay/reach.txt
catches reach 'reach.txt:3: unknown way nod' "a misspelt way"
reach_tree && sed -i 's/| no$/| no | no/' tests/e2e/overlay/reach.txt
catches reach 'reach.txt:3: needs one cell' "a cell without a source"

releases_tree() { # with two releases
    fresh && mkdir -p base/previous tests/gate tests/e2e/upgrade
    echo 'project(shoal VERSION 0.3.0 LANGUAGES C)' >CMakeLists.txt
    echo '/* For the upgrade from 0.2 */' >base/previous/previous.h
    printf '%s%032d\n' aaaaaaaa 1 bbbbbbbb 2 >tests/gate/releases.txt
    touch tests/e2e/upgrade/state_{aaaaaaa,bbbbbbbb}.sh
}
releases_tree
passes releases
mkdir tests/compat && echo 'aaaaaaaa | a | b | never promised: c' >tests/compat/differences.txt
catches releases differences.txt "an exception that has outlived its release"
echo 'bbbbbbbb | a | b | changelog: Title.' >tests/compat/differences.txt && echo '**Other.** Text' >CHANGELOG.md
catches releases 'has no entry' "a difference that the changelog lacks"
echo '**Title.** Text' >CHANGELOG.md
passes releases
sed -i s/0.3.0/0.4.0/ CMakeLists.txt
catches releases 'previous.h: is not for the upgrade from 0.3' "code for the release before the last"
releases_tree && sed -i 's/0*2$//' tests/gate/releases.txt
catches releases 'releases.txt:2: must be a full hash' "a short hash"
releases_tree && rm tests/e2e/upgrade/state_bbbbbbbb.sh
catches releases 'state_bbbbbbb.sh' "a release without a test"

# tidy needs a real build directory: what is found, what is remembered, what is forgotten again.
fresh
cat >CMakeLists.txt <<'C'
cmake_minimum_required(VERSION 4.4)
project(scratch LANGUAGES C)
include_directories(${CMAKE_SOURCE_DIR})
add_compile_options(-Wall)
add_library(shoal_base STATIC base/sum.c)
C
build_tree() { cmake -G Ninja -S . -B build -DCMAKE_EXPORT_COMPILE_COMMANDS=ON >/dev/null && ninja -C build >/dev/null; }
build_tree
passes tidy
passes tidy
grep -q ' 0 of them' "$scratch/out" || { echo "tidy: forgets what it has seen"; failures=$((failures + 1)); }
sed -i 's/int b);/int b); \/* changed *\//' base/sum.h && build_tree
passes tidy
grep -q ' 1 of them' "$scratch/out" || { echo "tidy: does not notice a changed header"; failures=$((failures + 1)); }
printf '#include <stdlib.h>\nint number(const char *s);\nint number(const char *s)\n{\n    return atoi(s);\n}\n' >>base/sum.c && build_tree
catches tidy base/sum.c "a conversion that cannot fail"
catches tidy base/sum.c "it again: a failure is not remembered as clean"
printf 'int f(void);\nint f(void)\n{\n    int unused;\n\n    return 0;\n}\n' >base/sum.c && build_tree
SHOAL_ANALYZE=all catches tidy unused "a warning of clang"
printf '#include <stdlib.h>\nint f(void);\nint f(void)\n{\n    return malloc(1) != NULL;\n}\n' >base/sum.c && build_tree
SHOAL_ANALYZE=all catches tidy leak "a finding of the analyzer"
sed -i '1i #include "base/sum.h"' base/sum.c && build_tree
git init -q . && git add base .clang-tidy && released=$(git write-tree)
SHOAL_ANALYZE=$released passes tidy
SHOAL_ANALYZE=1234567 catches tidy leak "it when the history lacks the release"
echo '/* changed */' >>base/sum.h && build_tree
SHOAL_ANALYZE=$released catches tidy leak "it when a header has changed since the release"
git checkout -q base/sum.h && echo '/* changed */' >>base/sum.c && build_tree
SHOAL_ANALYZE=$released passes tidy
sed -i 's/malloc(1)/malloc(2)/' base/sum.c && build_tree
SHOAL_ANALYZE=$released catches tidy leak "it when the code has changed since the release"
git checkout -q base/sum.c && echo '# changed' >>.clang-tidy && build_tree
SHOAL_ANALYZE=$released catches tidy leak "it when the checks have changed since the release"

# What the changes since a commit affect.
commit() { git add . && git -c user.name=a -c user.email=a@localhost commit -qm a && git rev-parse HEAD; }
affects() { # REACH FILES WHAT
    local got
    got=$(printf '%s\n' {base,raft,runtime}/*.[ch] | python3 "$checks/affected.py" "$released" "$1" | xargs)
    [ "$got" = "$2" ] || { echo "$3 affects '$got', not '$2'"; failures=$((failures + 1)); }
    git checkout -q . && git clean -qf
}
fresh
printf '#define ONE 1\nstatic inline int two(void)\n{\n    return 2;\n}\n' >base/one.h
printf '#include "base/one.h"\n#define NEXT(n) ((n) + ONE)\n' >base/next.h
printf '#include "base/next.h"\nint a = NEXT(1);\n' >raft/next.c
printf '#include "base/next.h"\nint b = two();\nchar *s = "a";\n' >raft/two.c
printf '#include "base/one.h"\n' >base/near.c
git init -q . && released=$(commit)
affects users '' "no change"
echo >raft/new.c && affects text raft/new.c "a new file"
echo >>base/one.h && affects includers 'base/near.c base/next.h base/one.h raft/next.c raft/two.c' "a header"
echo >>base/one.h && affects users 'base/near.c base/one.h' "a header without a source file"
sed -i 's/ONE 1/ONE 3/' base/one.h && affects users 'base/near.c base/one.h raft/next.c' "a macro within a macro"
sed -i 's/return 2/return 3/' base/one.h && affects users 'base/near.c base/one.h raft/two.c' "an inline function"
sed -i 's/"a"/"b"/' raft/two.c && affects users raft/two.c "a string"
sed -i 's/"a"/"b"/' raft/two.c && affects code '' "a string"
sed -i 's/next.h/one.h/' raft/two.c && affects code raft/two.c "an include"
echo '/* NOLINT */' >>raft/two.c && affects code raft/two.c "a comment for clang-tidy"
mv base/{one,single}.h && sed -i 's/one\.h/single.h/' base/{next.h,near.c} && git add . && affects users '' "a moved header"
git reset -q --hard && mv raft/{two,pair}.c && echo 'int c;' >>raft/pair.c && git add . &&
    affects code raft/pair.c "a moved file that has changed"
git reset -q --hard
printf 'int  x ;\n' >>base/sum.c && later=$(commit)
SHOAL_ANALYZE=$released catches format base/sum.c "bad formatting since the release"
SHOAL_ANALYZE=$later passes format
SHOAL_ANALYZE=all catches format base/sum.c "it in a run on all files"
SHOAL_ANALYZE=1234567 catches format base/sum.c "it when the history lacks the commit"

[ "$failures" = 0 ] || { echo "$failures checks do not check" >&2; exit 1; }
