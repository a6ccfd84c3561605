#!/usr/bin/env bash
# Runs scenarios one after the other: run.sh [PATTERN]. Reports go to build/chaos, a table to its
# results.md, and with REWRITE=1 into docs/benchmarks/cluster.md. `everything` and `*-endure` take long:
# they run only by their full name. MINUTES sets the length of random phases, and SEED their faults.
set -u
: "${SHOAL_BUILD:?build directory}"
scenarios=$(cd "$(dirname "$0")" && pwd)
out=${CHAOS_OUT:-$SHOAL_BUILD/../chaos}
mkdir -p "$out"
names=$(cd "$scenarios" && for f in */*.txt; do
    name=$(basename "$f" .txt)
    case $f in */everything.txt | *-endure.txt) [ "$name" = "${1:-}" ] || continue ;; esac
    case $name in *"${1:-}"*) echo "$name" ;; esac
done | sort)
count=$(wc -w <<<"$names") number=0 failed=0 began=$SECONDS
[ "$count" -gt 0 ] || { echo "no scenario's name contains '${1:-}'" >&2; exit 2; }

seconds() { # MS: "0.4 s", "-" for nothing
    awk -v ms="$1" 'BEGIN { if (ms < 0.01) print "-"; else if (ms >= 1e9) print "never"; else printf "%.1f s\n", ms / 1000 }'
}

row() { # NAME
    local detected recovered lost sent verdict
    read -r detected recovered lost sent verdict < <(jq -r '
        [.clients[] | select(.client | test("^(http|tcp|dns)"))] as $c
        | [([.phases[].detected_ms] | max), ([.phases[] | if .recovered then .recovered_ms else 1e9 end] | max),
           ([$c[].lost] | add // 0), ([$c[].sent] | add // 0),
           (if .passed then "passed" else "FAILED: " + ([.findings[].rule] | unique | join(", ")) end)]
        | map(tostring) | join(" ")' "$out/$1.json")
    [ "$sent" = 0 ] && lost=- || lost="$lost of $sent"
    echo "| $1 | $(seconds "$detected") | $(seconds "$recovered") | $lost | $verdict |"
}

{
    echo '| scenario | detected | recovered | requests lost | verdict |'
    echo '|---|---|---|---|---|'
} >"$out/results.md"
for name in $names; do
    number=$((number + 1))
    left=$([ $number = 1 ] && echo "about $((count * 20 / 60 + 1)) min" ||
        echo "$((((SECONDS - began) * (count - number + 1) / (number - 1) + 59) / 60)) min left")
    printf '[%d/%d, %s] %s ' "$number" "$count" "$left" "$name"
    folder=$(dirname "$scenarios"/*/"$name.txt")
    [ ! -e "$folder/files/$name.sh" ] || bash "$folder/files/$name.sh" # makes what it needs
    if [ -n "${MINUTES:-}" ]; then
        timed=$scenarios/../../build/chaos/timed # as deep as the original, for its relative paths
        mkdir -p "$timed"
        ln -sfn "$folder/files" "$timed/files"
        sed "s/^random [^ ]*/random ${MINUTES}m/" "$folder/$name.txt" >"$timed/$name.txt"
        folder=$timed
    fi
    "$SHOAL_BUILD/shoal" chaos lab --quiet --seed "${SEED:-1}" --logs "$out/$name.logs" --report "$out/$name.html" \
        --report "$out/$name.json" --report "$out/$name.xml" "$folder/$name.txt" >"$out/$name.txt" 2>&1
    status=$?
    [ $status != 130 ] || exit 130
    if [ $status = 0 ]; then
        echo passed
    else
        failed=$((failed + 1))
        echo "FAILED: $out/$name.html"
        sed -n '/^shoal:\|^      not done:\|^  INCOMPLETE/p; /^  BROKEN/,/^  ok\|^$/{/^  ok\|^$/!p}' "$out/$name.txt"
    fi
    grep '^  values of\|^    from a power loss' "$out/$name.txt"
    [ ! -s "$out/$name.json" ] || row "$name" >>"$out/results.md"
done
if [ -n "${REWRITE:-}" ]; then # the table ends the page; scenarios that did not run keep their rows
    page=$scenarios/../../docs/benchmarks/cluster.md
    {
        sed '/^| scenario /,$d' "$page"
        sed -n 1,2p "$out/results.md"
        { sed 1,2d "$out/results.md"; sed '1,/^| scenario /d; /^|---/d' "$page"; } |
            LC_ALL=C sort -t '|' -k 2,2 -s -u
    } >"$out/page.md"
    cp "$out/page.md" "$page"
fi
echo "$((count - failed)) passed, $failed failed; $out/results.md"
[ $failed = 0 ]
