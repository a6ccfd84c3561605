#!/usr/bin/env bash
# coverage.sh BUILD PROFILE..: per folder of the product, the lines that the tests ran. BUILD/lines.info has
# every line's count, in lcov's format; BUILD/unreached.txt lists the functions that never ran.
set -euo pipefail
build=$1
llvm-profdata-22 merge -sparse --failure-mode=all -o "$build/tests.profdata" "${@:2}"
mapfile -t programs < <(find "$build" -maxdepth 1 -type f -executable ! -name shoal -printf '-object=%p\n')
llvm-cov-22 export -format=lcov -instr-profile="$build/tests.profdata" -ignore-filename-regex="^$PWD/(tests|build)/" \
    "$build/shoal" "${programs[@]}" >"$build/lines.info"

awk -F '[:,]' -v root="$PWD/" -v unreached="$build/unreached.txt" '
function row(name, ran, all) { return sprintf("%-28s %7d %7d %5.1f %%", name, all, all - ran, 100 * ran / all) }
BEGIN { printf "%-28s %7s %7s %7s\n", "folder", "lines", "missed", "ran"; fflush(); printf "" >unreached }
$1 == "SF" { file = folder = substr($2, length(root) + 1); sub(/\/[^\/]*$/, "", folder) }
$1 == "FNDA" && $2 == 0 && file ~ /\.c$/ { print file ": " $NF >unreached }
$1 == "DA" { lines[folder]++; total++; if ($3 > 0) { hits[folder]++; total_hits++ } }
END {
    for (folder in lines) print row(folder, hits[folder], lines[folder]) | "sort"
    close("sort")
    print row("all", total_hits, total)
}' "$build/lines.info"
echo "$(wc -l <"$build/unreached.txt") functions never ran: $build/unreached.txt"
