#!/bin/sh
# run.sh TARGET CORPUS: searches with one libFuzzer target for FUZZ_SECONDS. An input that makes it fail is
# written into the corpus, so every build's tests fail until the cause is fixed; commit it with the fix.
# Its exit code is then 1: libFuzzer's own, 77, means to ctest that the test was skipped.
set -eu
target=$1 corpus=$2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$corpus"
"$target" -max_total_time="${FUZZ_SECONDS:-60}" -timeout=10 -rss_limit_mb=2048 -print_final_stats=1 \
    -error_exitcode=1 -timeout_exitcode=1 -artifact_prefix="$corpus/" "$work" "$corpus"
