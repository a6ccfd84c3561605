#!/usr/bin/env bash
# Runs mutate.py on a tiny project whose test has known gaps, and compares its report with them.
set -euo pipefail
tool=$(realpath "$(dirname "$0")/mutate.py")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/tree/rules" "$work/tmp"
cd "$work/tree"

cat >CMakeLists.txt <<'T'
cmake_minimum_required(VERSION 4.4)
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
#define MIN(a, b) ((a) < (b) ? (a) : (b))
#define MAX(a, b) ((a) > (b) ? (a) : (b))
void refill(struct pair *p)
{
    int cap = MIN(p->a, 100);
    p->a = cap - p->b;
    p->b = 0;
}
void point_at(int **p, int *n) { *p = n; }
T
echo 'int drive(void) { return 1; }' >rules/driver.c
cat >test.c <<'T'
#include <stdbool.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
struct pair { int a, b; };
void refill(struct pair *p);
void point_at(int **p, int *n);
bool may_enter(int age, bool has_ticket);
void count_down(int *n);
int main(void)
{
    struct pair pair = { 5, 2 };
    int n = 3, *p = NULL;
    /* The cluster's simulator reserves as much. */
    if (mmap(NULL, 8L << 30, PROT_WRITE, MAP_PRIVATE | MAP_NORESERVE | MAP_ANONYMOUS, -1, 0) == MAP_FAILED)
        return 1;
    while (getenv("TINY_IS_SLOW") && clock() < 1.2 * CLOCKS_PER_SEC)
        continue;
    refill(&pair);
    point_at(&p, &n);
    count_down(&n);
    return getenv("TINY_FAILS") || pair.a != 3 || *p != 0 || !may_enter(30, true) || may_enter(10, true);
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
crash: rules/rules.c:27: `*p = n` -> `(void)0`
not reached: rules/rules.c:17: `0` -> `1` after `void gives_the_same_object(void) { if (`
not reached: rules/rules.c:18: `7` -> `0` after `int is_never_called(void) { return`
not reached: rules/rules.c:18: `7` -> `8` after `int is_never_called(void) { return`
noticed 9 of 18 mutants: 7 by assertion, 1 by crash, 1 by timeout (seed 1, 22 candidates)
status 1
survived: rules/rules.c:23: `100` -> `101` after `int cap = MIN(p->a,`
survived: rules/rules.c:25: `0` -> `1` after `p->b =`
survived: rules/rules.c:25: `p->b = 0` -> `(void)0`
survived: rules/rules.c:7: `18` -> `19` after `return age >=`
survived: rules/rules.c:7: `>=` -> `>` after `return age`
survived: rules/rules.c:8: `has_ticket` -> `1`
timeout: rules/rules.c:14: `decrement(n)` -> `(void)0`
T
expect 'no mutant starts after the time limit' rules --minutes 0 --seed 2 <<'T'
noticed 0 of 0 mutants: 0 by assertion, 0 by crash, 0 by timeout (seed 2, 22 candidates)
status 0
T
expect 'no test starts after the budget' rules --count 1 --seed 7 --budget 0 <<'T'
noticed 0 of 1 mutants: 0 by assertion, 0 by crash, 0 by timeout (seed 7, 22 candidates)
status 1
survived the budget: rules/rules.c:8: `has_ticket` -> `1`
T
TINY_IS_SLOW=1 expect 'a machine that has become slower causes no timeout' rules --count 1 --seed 7 <<'T'
noticed 0 of 1 mutants: 0 by assertion, 0 by crash, 0 by timeout (seed 7, 22 candidates)
status 1
survived: rules/rules.c:8: `has_ticket` -> `1`
T
expect 'impure code is not mutated' rules/driver.c <<'T'
./dev mutate: error: rules/driver.c has no pure source file; CMakeLists.txt says which are pure
status 2
T
sample=$(python3 "$tool" rules --count 2 --seed 3 || true)
[[ $sample == *' of 2 mutants'* ]] || { echo "FAILED: --count limits the sample: $sample"; exit 1; }

TINY_FAILS=1 expect 'a test that has begun to fail since its lines were stored notices nothing' rules --count 1 --seed 7 <<'T'
left out: unit/rules/rules fails or skips without a mutant (assertion)
not reached: rules/rules.c:8: `has_ticket` -> `1`
noticed 0 of 1 mutants: 0 by assertion, 0 by crash, 0 by timeout (seed 7, 22 candidates)
status 1
T
rm -r "$SHOAL_BUILD/mutate"
TINY_FAILS=1 expect 'a test that fails by itself is named, and fails the run' rules --minutes 0 <<'T'
left out: unit/rules/rules fails or skips without a mutant (assertion)
noticed 0 of 0 mutants: 0 by assertion, 0 by crash, 0 by timeout (seed 1, 22 candidates)
status 1
T
diff <(echo "$before") <(files) || { echo "FAILED: the tree and the build stay as they are"; exit 1; }
echo "mutate.py reports the known survivors"
