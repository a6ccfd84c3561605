#!/usr/bin/env bash
# Each finding of `doctor` leads to a section of troubleshooting.
. "$(dirname "$0")/lib.sh"
sed -n 's/^| `\([a-z0-9_]*\)` |.*/\1/p' docs/reference/findings.md | sort -u >"$work/codes"
sed '/^## /q' docs/troubleshooting.md | grep '^| \[.*\](#' | grep -o '`[a-z0-9_]*`' | tr -d '`' | sort >"$work/listed"
comm -3 "$work/codes" "$work/listed" >"$work/bad"
verdict "$work/bad" "the first table of docs/troubleshooting.md must have each code of a finding once, and no other"
echo "troubleshooting has a section for each finding"
