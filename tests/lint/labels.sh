#!/usr/bin/env bash
# Only node/shared/object/labels.h spells out the name of a label, so that its table knows every label.
# Tests and the lab write labels as users do. The table takes one name each from mirror/ and runtime/, which may not include it.
. "$(dirname "$0")/lib.sh"

# These names look like labels: files, a unit, a registry, and the contexts of signatures.
others='shoal\.(sock|yaml|service|alt|marks|record\.v1|accuse\.v1)$'

sources '*.c' '*.h' | grep -vE '^(tests/|chaos/|node/shared/object/labels\.h$|mirror/state/points_command\.h$|runtime/spec/names\.h$)' |
    { xargs -d '\n' grep -HnoP '"[^"]*?\b\Kshoal\.[a-z][-.a-z0-9]*' || true; } |
    { grep -vE ":$others" || true; } |
    sed -E 's|:(shoal[^:]*)$|: spells out \1; use a name from node/shared/object/labels.h|' >"$work/bad"
verdict "$work/bad" "label outside the table"
echo "all labels are in the table"
