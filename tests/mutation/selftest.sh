#!/usr/bin/env bash
# Runs mutate.py on a tiny project whose test has known gaps, and compares its report with them.
set -euo pipefail
tool=$(realpath "$(dirname "$0")/mutate.py")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/tree/rules" "$work/tmp"
cd "$work/tree"

cat >CMakeLists.txt <<'T'
cmake_minimum_required(VERSION 3.18)
project(tiny C)
enable_testing()
add_library(rules STATIC rules/rules.c rules/driver.c)
add_executable(unit_rules test.c)
target_link_libraries(unit_rules rules)
add_test(NAME unit/rules/rules COMMAND unit_rules)
set_tests_properties(unit/rules/rules PROPERTIES LABELS unit)
file(WRITE ${CMAKE_BINARY_DIR}/include-table.txt "rules|rules||rules.c\n")
T
cat >rules/rules.c <<'T'
#include <stdbool.h>
#define CHECK(x) ((void)(x))
struct pair { int a, b; };
bool may_enter(int age, bool has_ticket)
{
    CHECK(age != 1000); /* if (a < b) in a comment is no code */
    return age >= 18 &&
           has_ticket;
}
static void decrement(int *n) { --*n; }
void count_down(int *n)
{
    while (*n != 0)
        decrement(n); /* without this call, the test never ends */
}
struct pair does_not_compile(struct pair p) { return p; }
void gives_the_same_object(void) { if (0) decrement(0); }
int is_never_called(void) { return 7; }
T
echo 'int drive(void) { return 1; }' >rules/driver.c
cat >test.c <<'T'
#include <stdbool.h>
bool may_enter(int age, bool has_ticket);
void count_down(int *n);
int main(void)
{
    int n = 3;
    count_down(&n);
    return n != 0 || !may_enter(30, true) || may_enter(10, true);
}
T
export SHOAL_BUILD=$work/build TMPDIR=$work/tmp
{ cmake -G Ninja -B "$SHOAL_BUILD" && ninja -C "$SHOAL_BUILD"; } >/dev/null
files() { find . "$SHOAL_BUILD" "$TMPDIR" -type f ! -path "$SHOAL_BUILD/mutate/*" ! -path '*/Testing/*' -exec cksum {} + | sort; }
before=$(files)

expect() { # expect RULE OPTION.. <WANTED: the sorted output and the exit status
    local status=0
    python3 "$tool" "${@:2}" >"$work/got" 2>&1 || status=$?
    echo "status $status" >>"$work/got"
    diff - <(grep -vE '^(usage:| )' "$work/got" | LC_ALL=C sort) || { echo "FAILED: $1"; exit 1; }
}

expect 'the survivors are listed, and only real mutants count' rules <<'T'
not reached: rules/rules.c:18: `7` -> `0`
noticed 5 of 8 mutants (seed 1, 11 candidates)
status 1
survived: rules/rules.c:7: `>=` -> `>` after `return age`
survived: rules/rules.c:8: `has_ticket` -> `1`
T
expect 'no mutant starts after the time limit' rules --minutes 0 --seed 2 <<'T'
noticed 0 of 0 mutants (seed 2, 11 candidates)
status 0
T
expect 'impure code is not mutated' rules/driver.c <<'T'
./dev mutate: error: rules/driver.c has no pure source file; CMakeLists.txt says which are pure
status 2
T
sample=$(python3 "$tool" rules --count 2 --seed 3 || true)
[[ $sample == *' of 2 mutants'* ]] || { echo "FAILED: --count limits the sample: $sample"; exit 1; }
diff <(echo "$before") <(files) || { echo "FAILED: the tree and the build stay as they are"; exit 1; }
echo "mutate.py reports the known survivors"
