#!/usr/bin/env bash
# The program's own parser accepts each `shoal` command in the manual. e2e/stack/guides also runs many of them.
. "$(dirname "$0")/lib.sh"
python3 tests/manual/examples.py parse "$SHOAL_BUILD/shoal_parse_only" >"$work/bad"
verdict "$work/bad" "a command that shoal does not accept"
