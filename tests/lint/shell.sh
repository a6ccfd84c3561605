#!/usr/bin/env bash
# Shell scripts are programs too. Left out: files that are sourced and what they assign (set -u
# finds a variable that nobody set).
. "$(dirname "$0")/lib.sh"
{ sources '*.sh'; grep -lE '^#!.*\b(ba)?sh\b' dev .ci/run packaging/* 2>/dev/null || true; } | judged |
    affected text '*/lib*.sh' >"$work/files"
xargs -rd '\n' shellcheck -x -S warning -e SC1091,SC2154 -f gcc <"$work/files" >"$work/bad" ||
    [ -s "$work/bad" ] || echo "shellcheck failed" >"$work/bad"
verdict "$work/bad" "shellcheck warning"
echo "$(wc -l <"$work/files") scripts are clean"
