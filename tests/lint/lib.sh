# Shared by the checks in this folder. Each check is run with
#   SHOAL_SOURCE   the tree to judge
#   SHOAL_BUILD    its build directory: objects, include-table.txt, compile_commands.json
#   SHOAL_CHANGED  optional: a file that lists the only files which the slow checks judge
#   SHOAL_ANALYZE  optional: "all", or a commit that has passed every check: see `affected`
# prints what breaks the rule as file:line: text, and exits 1 if anything did.
# shellcheck shell=bash
set -euo pipefail
: "${SHOAL_SOURCE:?}" "${SHOAL_BUILD:?}"
cd "$SHOAL_SOURCE"
export LC_ALL=C

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# sources PATTERN..: files of the tree with one of these names, sorted, without build output.
sources() {
    local args=()
    for pattern in "$@"; do args+=(-o -name "$pattern"); done
    find . \( -path ./build -o -name .git \) -prune -o -type f \( "${args[@]:1}" \) -print | sed 's|^\./||' | sort
}

# judged: of the file names on standard input, those that this run judges.
judged() {
    if [ -n "${SHOAL_CHANGED:-}" ]; then awk 'FILENAME != "-" { changed[$1]; next } $1 in changed' "$SHOAL_CHANGED" -; else cat; fi
}

# affected REACH [SETTINGS..]: of the file names on standard input, those that the changes since SHOAL_ANALYZE affect;
# affected.py explains REACH. All are affected if the history lacks the commit, or the check or its settings differ.
affected() {
    local commit=${SHOAL_ANALYZE:-all}
    if [ "$commit" != all ] && git diff --quiet "$commit" -- "tests/lint/${0##*/}" "${@:2}" 2>/dev/null; then
        python3 "$(dirname "${BASH_SOURCE[0]}")/affected.py" "$commit" "$1"
    else
        cat
    fi
}

# verdict FILE WHAT: fails with the lines of FILE if it has any.
verdict() {
    if [ -s "$1" ]; then
        cat "$1"
        echo "$(wc -l <"$1") x $2" >&2
        exit 1
    fi
}
