#!/usr/bin/env bash
# Each release has a test of its stored state, and what serves only an earlier release than the last is gone.
. "$(dirname "$0")/lib.sh"
list=tests/gate/releases.txt differences=tests/compat/differences.txt

{
    awk '!/^[0-9a-f]+$/ || length != 40 { print FILENAME ":" FNR ": must be a full hash" }' "$list"
    cut -c 1-7 "$list" | while read -r commit; do
        compgen -G "tests/e2e/upgrade/state_$commit*.sh" >/dev/null || echo "tests/e2e/upgrade/state_$commit.sh: is missing"
    done
} >"$work/bad"
verdict "$work/bad" "a release whose stored state is not tested; see packaging/README.md"

# The second number of the version rises by one with each release.
read -r major minor < <(sed -n 's/^project(shoal VERSION \([0-9]*\)\.\([0-9]*\)\..*/\1 \2/p' CMakeLists.txt)
last=$major.$((minor - 1))
grep -rLE "upgrade from $last\b" base/previous | sed "s/$/: is not for the upgrade from $last/" >"$work/bad" || true
verdict "$work/bad" "code for an earlier release than the last: delete it, and each branch that uses it"

grep -sHvE -e '^#' -e "^$(tail -n 1 "$list" | cut -c 1-8) [|] .* [|] .* [|] (changelog|never promised): ." $differences >"$work/bad" || true
verdict "$work/bad" "a difference from an earlier release, or one without a reason"
{ grep -sv '^#' $differences || true; } | sed -n 's/.* | changelog: //p' | while read -r title; do
    grep -qF "**$title**" CHANGELOG.md || echo "$differences: CHANGELOG.md has no entry **$title**"
done >"$work/bad"
verdict "$work/bad" "a difference that the changelog does not list"
echo "the states of $(wc -l <"$list") releases are tested, and base/previous serves only $last"
