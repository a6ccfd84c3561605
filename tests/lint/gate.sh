#!/usr/bin/env bash
# tests/gate/run_test.sh stands between every test and its verdict, so it is tested itself.
set -euo pipefail
run_test=${SHOAL_SOURCE:?}/tests/gate/run_test.sh
if [ -n "${SHOAL_CHANGED:-}" ] && ! grep -qE '^tests/(gate/|lint/gate)' "$SHOAL_CHANGED"; then
    echo "the gate has not changed"
    exit 0
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
unset SHOAL_NO_SKIPS SHOAL_PASSED

expect() { # STATUS WHAT COMMAND..
    local status=0
    bash "$run_test" "${@:3}" >"$work/out" 2>&1 || status=$?
    [ "$status" = "$1" ] || { echo "$2: status $status, not $1:"; sed 's/^/> /' "$work/out"; exit 1; }
}

expect 0 "a test that passes" true
expect 3 "a test that fails" sh -c 'exit 3'
expect 77 "a skip" sh -c 'echo "skipped: no docker"; exit 77'
expect 77 "a program that skips all its tests" echo '[  PASSED  ] 0 test(s).'
expect 0 "one that skips only a group" printf '[       OK ] test_x\n[  PASSED  ] 0 test(s).\n'

export SHOAL_NO_SKIPS=1
case='[ RUN      ] test_x\n%b[  SKIPPED ] test_x\n[  SKIPPED ] 1 test(s), listed below:\n[  SKIPPED ] test_x\n'
expect 1 "a forbidden skip" sh -c 'echo "skipped: no docker"; exit 77'
expect 1 "a skip without a reason" sh -c 'exit 77'
expect 1 "a skipped part" echo "skipped with runc: it is not installed"
expect 1 "a skipped case of a unit test" printf "$case" ''
expect 77 "a skip for the kernel" sh -c 'echo "skipped: the kernel lacks eBPF"; exit 77'
expect 0 "a case skipped for the kernel" printf "$case" 'skipped: the kernel lacks eBPF\n'

echo 'int main(int argc, char **argv) { return argc + 0x7fffffff; }' >"$work/bug.c"
gcc -w -fsanitize=address,undefined -static-libasan -static-libubsan -o "$work/bug" "$work/bug.c"
expect 1 "undefined behaviour that the test ignores" sh -c "$work/bug; true"
echo 'int main(void) { char *p = __builtin_malloc(1); __builtin_free(p); return *p; }' >"$work/bug.c"
gcc -w -fsanitize=address,undefined -static-libasan -static-libubsan -o "$work/bug" "$work/bug.c"
expect 1 "a use after free that the test ignores" sh -c "$work/bug; true"
cat >"$work/bug.c" <<'C'
#include <pthread.h>
/* The sanitizer can miss writes at the same instant. A relaxed flag parts them, and leaves the race. */
static long count, done;
static void *add(void *unused) { count++; __atomic_store_n(&done, 1, __ATOMIC_RELAXED); return 0; }
int main(void)
{
    pthread_t t;

    pthread_create(&t, 0, add, 0);
    while (!__atomic_load_n(&done, __ATOMIC_RELAXED)) {}
    count++;
    return pthread_join(t, 0);
}
C
gcc -w -fsanitize=thread -o "$work/bug" "$work/bug.c"
expect 1 "a data race" "$work/bug"

export SHOAL_PASSED=$work/passed
mkdir "$SHOAL_PASSED"
echo right >"$work/input"
expect 0 "a first run" grep right "$work/input"
expect 0 "a second run" grep right "$work/input"
grep -q unchanged "$work/out" || { echo "a test that has passed is run again"; exit 1; }
echo wrong >"$work/input"
expect 1 "a changed input" grep right "$work/input"
expect 1 "a failure is not remembered" grep right "$work/input"
printf '#!/bin/sh\ngrep right %s\n' "$work/input" | install /dev/stdin "$work/reader"
echo right >"$work/input"
SHOAL_SOURCE=$work expect 0 "a program that names its input" "$work/reader"
echo wrong >"$work/input"
SHOAL_SOURCE=$work expect 1 "a change of that input" "$work/reader"
mkdir "$work/one" "$work/other"
echo right | tee "$work/one/page" >"$work/other/page"
for checkout in one other; do SHOAL_SOURCE=$work/$checkout expect 0 "a checkout" grep right "$work/$checkout/page"; done
grep -q unchanged "$work/out" || { echo "a test that has passed in another checkout is run again"; exit 1; }
echo "the gate hides no failure"
