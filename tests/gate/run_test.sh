#!/usr/bin/env bash
# run_test.sh COMMAND..: runs one test for ctest, and fails it for what its exit status does not show:
#   - a sanitizer's report from any of its processes, such as a daemon that the test no longer asked;
#   - with SHOAL_NO_SKIPS, a skip of the test or a part of it, unless "the kernel lacks" something.
# With SHOAL_PASSED, a directory, it remembers what passed and does not run that again: see `key`.
set -u

# What decides the result of a unit or scenario test: its program, the files that its arguments name, and
# those that the program names, such as a page whose table it checks.
key() {
    local sums path paths=()
    for path in "$@"; do [[ $path != /* ]] || paths+=("$path"); done
    while read -r path; do
        [[ $path = *.[ch] || ! -f $path ]] || paths+=("$path")
    done < <(LC_ALL=C grep -aos "$SHOAL_SOURCE/[[:alnum:]_./-]*" "$1")
    sums="$* $(find "${paths[@]}" -type f -exec cksum {} + 2>&1 | sort -u)"
    sums=$(sha256sum <<<"${sums//"$SHOAL_SOURCE"/}") # the same in every checkout
    echo "${sums%% *}"
}

# A test says why it skips in a line "skipped: ..."; cmocka adds a line of its own after that.
unexcused_skips() { # STATUS <OUTPUT
    awk -v status="$1" '
        /^skipped: the kernel lacks / { excused = any = 1; next }
        /^skipped/ { print; excused = any = 1; next }
        /^\[ RUN +\]/ { running = 1; excused = 0 }
        /^\[ +SKIPPED +\]/ && running && !excused { print }
        /^\[ +(OK|FAILED|SKIPPED) +\]/ { running = 0 }
        END { if (status == 77 && !any) print "exit status 77" }'
}

# ThreadSanitizer sees neither openat() nor libuv's close(), so it takes each reused descriptor for a race.
sanitizer_errors() { # <REPORTS
    awk -v RS='==================\n' '/ERROR: |FATAL: |runtime error: |WARNING: ThreadSanitizer/ &&
        !/Location is file descriptor/'
}

passed=
if [ -n "${SHOAL_PASSED:-}" ] && [ "$1" != bash ]; then # a script can depend on anything
    passed=$SHOAL_PASSED/$(key "$@")
    [ ! -e "$passed" ] || { echo "unchanged since it passed"; exit 0; }
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 1733 "$work" # some tests run programs as other users
export ASAN_OPTIONS=${ASAN_OPTIONS:-}:log_path=$work/report
export UBSAN_OPTIONS=print_stacktrace=1:${UBSAN_OPTIONS:-}:log_path=$work/report
TSAN_OPTIONS=die_after_fork=0:suppressions=${0%/*}/tsan-suppressions.txt:${TSAN_OPTIONS:-}
export TSAN_OPTIONS+=:exitcode=0:log_path=$work/report
"$@" 2>&1 | tee "$work/output"
status=${PIPESTATUS[0]}

reports=("$work"/report.*)
if [ -e "${reports[0]}" ] && cat "${reports[@]}" | sanitizer_errors | grep ''; then
    echo "FAILED: a sanitizer reports errors"
    exit 1
fi
if [ "$status" = 0 ] && grep -q '^\[  PASSED  \] 0 ' "$work/output" && ! grep -q '^\[       OK \]' "$work/output"; then
    status=77 # cmocka exits with 0 if it has skipped all tests
fi
skips=$(unexcused_skips "$status" <"$work/output")
if [ -n "$skips" ] && [ -n "${SHOAL_NO_SKIPS:-}" ]; then
    printf 'FAILED: only a kernel that lacks a feature excuses a skip:\n%s\n' "$skips"
    exit 1
fi
[ "$status" != 0 ] || [ -n "$skips" ] || [ -z "$passed" ] || : >"$passed"
exit "$status"
