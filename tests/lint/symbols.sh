#!/usr/bin/env bash
# No two objects of our libraries define one name. The libraries are static, so the linker would take
# the first for the callers of both, without a word.
. "$(dirname "$0")/lib.sh"

while IFS='|' read -r _ dir _ _ objects; do
    for source in "$dir"/*.c; do
        object=$SHOAL_BUILD/$objects/${source##*/}.o
        [ ! -f "$object" ] || echo "$object $source"
    done
done <"$SHOAL_BUILD/include-table.txt" >"$work/objects"
[ -s "$work/objects" ] || { echo "no objects in $SHOAL_BUILD" >&2; exit 1; }

cut -d ' ' -f 1 "$work/objects" | xargs nm -APg --defined-only | awk '
FILENAME != "-" { source_of[$1 ":"] = $2; next }
{ source = source_of[$1] }
$2 in first { print source ": defines " $2 ", as " first[$2] " does"; next }
{ first[$2] = source }' "$work/objects" - >"$work/bad"
verdict "$work/bad" "a name that is defined twice"
echo "$(wc -l <"$work/objects") objects define no name twice"
