#!/usr/bin/env bash
# docs/security.md says who can reach what exactly as the table does that e2e/overlay/reach walks.
# REWRITE=1 makes the section from the table.
. "$(dirname "$0")/lib.sh"
table=tests/e2e/overlay/reach.txt page=docs/security.md

awk -F ' *[|] *' '
    $1 == "way" { is_way[$2]; ways = ways "| " $2 " | " $3 " |\n" }
    $1 == "source" { sources++; head = head " " $3 " |"; line = line "---|" }
    $1 == "target" {
        if (NF != sources + 3) print FILENAME ":" FNR ": needs one cell for each source" >bad
        rows = rows "| " $3 " |"
        for (i = 4; i <= NF; i++) {
            for (k = split($i, words, " "); k > 0; k--)
                if ($i != "no" && !(words[k] in is_way)) print FILENAME ":" FNR ": unknown way " words[k] >bad
            cell = $i
            gsub(/ +/, ", ", cell)
            rows = rows " " cell " |"
        }
        rows = rows "\n"
    }
    $1 == "closed" { closed = closed "| " $3 " | " $4 " | " $5 " |\n" }
    END {
        printf "\n| target |%s\n|---|%s\n%s\n| way | reaches |\n|---|---|\n%s\n", head, line, rows, ways
        printf "| target | source | reaches |\n|---|---|---|\n%s\n", closed
    }
' bad="$work/bad" "$table" >"$work/section"
verdict "$work/bad" "a wrong row"

begin="<!-- Made from $table by tests/lint/reach.sh. -->" end='<!-- End of the table. -->'
for mark in "$begin" "$end"; do
    [ "$(grep -cxF "$mark" "$page")" = 1 ] || echo "$page: needs the line '$mark' once"
done >"$work/bad"
verdict "$work/bad" "a missing mark"

awk -v begin="$begin" -v end="$end" -v section="$work/section" '
    $0 == end { is_inside = 0 }
    !is_inside { print }
    $0 == begin { is_inside = 1; while ((getline text <section) > 0) print text }
' "$page" >"$work/page"
[ -z "${REWRITE:-}" ] || cat "$work/page" >"$page"
cmp -s "$work/page" "$page" || echo "$page: differs from $table; run REWRITE=1 ./dev lint reach" >"$work/bad"
verdict "$work/bad" "a stale section"
echo "$page has the table"
