#!/usr/bin/env bash
# The guides stay short, and each finding of `doctor` leads to a section of troubleshooting.
. "$(dirname "$0")/lib.sh"
wc -w docs/guides/*.md | awk '$2 != "total" && $1 > 1000 { print $2 ": " $1 " words; a guide may have 1000" }' >"$work/bad"
verdict "$work/bad" "too many words: move rules and special cases to docs/reference"

sed -n 's/^| `\([a-z0-9_]*\)` |.*/\1/p' docs/reference/findings.md | sort -u >"$work/codes"
sed '/^## /q' docs/troubleshooting.md | grep '^| \[.*\](#' | grep -o '`[a-z0-9_]*`' | tr -d '`' | sort >"$work/listed"
comm -3 "$work/codes" "$work/listed" >"$work/bad"
verdict "$work/bad" "the first table of docs/troubleshooting.md must have each code of a finding once, and no other"
echo "the guides are short, and troubleshooting has a section for each finding"
