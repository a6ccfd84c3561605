#!/usr/bin/env bash
# The manual lists exactly the releases from which the gate upgrades, and each of them has its two upgrade tests.
. "$(dirname "$0")/lib.sh"
list=tests/gate/releases.txt page=docs/reference/versions.md

# The table has the newest version first, and only that one may be in development.
awk -F ' *[|] *' -v bad="$work/bad" '
    /^## / { is_inside = $0 == "## Releases" }
    !is_inside || !/^\|/ || ++row <= 2 || (row == 3 && $3 == "in development") { next }
    $3 ~ /^[0-9a-f]+$/ && length($3) == 8 { print $3; next }
    { print FILENAME ":" FNR ": " $2 " has no commit of 8 digits" >bad }
' "$page" | tac >"$work/manual"
cut -c 1-8 "$list" >"$work/gate"

{
    awk '!/^[0-9a-f]+$/ || length != 40 { print FILENAME ":" FNR ": must be a full hash" }' "$list"
    comm -23 <(sort "$work/manual") <(sort "$work/gate") | sed "s|.*|$list: lacks &, which $page lists|"
    comm -13 <(sort "$work/manual") <(sort "$work/gate") | sed "s|.*|$page: lacks &, which $list lists|"
    while read -r commit; do
        for kind in cluster state; do
            compgen -G "tests/e2e/upgrade/${kind}_${commit:0:7}*.sh" >/dev/null ||
                echo "tests/e2e/upgrade/${kind}_$commit.sh: is missing"
        done
    done <"$work/gate"
} >>"$work/bad"
verdict "$work/bad" "a release that is not both listed and tested; see packaging/README.md"

cmp -s "$work/manual" "$work/gate" || echo "$list: must have the releases of $page, oldest first" >"$work/bad"
verdict "$work/bad" "another order"
differences=tests/compat/differences.txt
grep -sHvE -e '^#' -e "^$(tail -n 1 "$work/gate") [|] .* [|] .* [|] (changelog|never promised): ." $differences >"$work/bad" || true
verdict "$work/bad" "a difference from an earlier release, or one without a reason"
{ grep -sv '^#' $differences || true; } | sed -n 's/.* | changelog: //p' | while read -r title; do
    grep -qF "**$title**" CHANGELOG.md || echo "$differences: CHANGELOG.md has no entry **$title**"
done >"$work/bad"
verdict "$work/bad" "a difference that the changelog does not list"
echo "$page and $list have the same $(wc -l <"$work/gate") releases"
