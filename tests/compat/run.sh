#!/usr/bin/env bash
# Runs a release's own end-to-end scripts against the program in SHOAL_BUILD: README.md.
#   run.sh [--of COMMIT] [--all | SCRIPT..]     SCRIPT as in volume/move
set -euo pipefail
: "${SHOAL_BUILD:?build directory}"
HERE=$(realpath "$(dirname "$0")")
cd "$HERE/../.."

RELEASE=$(tail -n 1 tests/gate/releases.txt) SINCE=$(cat tests/gate/checkpoint.txt)
[ "${1:-}" != --of ] || { RELEASE=${2:?a commit} SINCE=$2 && shift 2; }
git cat-file -e "$RELEASE^{tree}" 2>/dev/null ||
    { echo "skipped: the git history lacks ${RELEASE:0:8}; in a shallow clone, run git fetch --unshallow"; exit 77; }
RELEASE=$(git rev-parse "$RELEASE")
git merge-base --is-ancestor "$RELEASE" "$SINCE" 2>/dev/null || SINCE=$RELEASE

# release/version compares the program with the tree around the script. Scripts that need an earlier release do
# not test the last release's promises.
as_names() { sed -En '/\/lib[^/]*$/d; /release\/version|upgrade\/(cluster|state)_|stack\/managed/d; s|^tests/e2e/(.*)\.sh$|\1|p' | sort -u; }
all_scripts() { git ls-tree -r --name-only "$RELEASE" tests/e2e; }

has_lost() { git diff -U0 "$SINCE" -- "$1" | sed '/^--- /d; /^- *#/d' | grep -E "^-.*($2)" >/dev/null; } # FILE PATTERN
changed_scripts() {
    local file
    for file in $(git diff --name-only --no-renames --diff-filter=MD "$RELEASE" -- tests/e2e); do
        if [[ $file = *.sh && $file != */lib_* ]]; then
            ! has_lost "$file" . || echo "$file"
        elif has_lost "$file" 'expect_|fail|assert'; then
            { git grep -lF "${file##*/}" "$RELEASE" -- tests/e2e || true; } | cut -d : -f 2
        fi
    done
    git diff -U0 "$SINCE" -- "$HERE/differences.txt" | sed -n "s,^[-+]${RELEASE:0:8} | \([^ ]*\) .*,tests/e2e/\1.sh,p"
}

differences() { sed -n "s/^${RELEASE:0:8} | //p" "$HERE/differences.txt"; }

judge() { # SCRIPT STATUS LOG
    local excused
    excused=$(differences | awk -F ' [|] ' -v script="$1" '$1 == script { print $2 }')
    [ ! -e "$3.sentences" ] || sed "s|^|reworded: $1: |" "$3.sentences"
    if [ "$2" = 77 ]; then
        echo "$(grep -m 1 ^skipped "$3") ($1)"
    elif [ "$2" = 0 ] && [[ -z $excused || $excused = *'|passes' ]]; then
        echo "holds: $1"
    elif [ "$2" = 0 ]; then
        echo "BROKEN: $1 passes, so delete its line in tests/compat/differences.txt"
    elif [ -n "$excused" ] && { grep -m 1 ^FAILED "$3" || tail -n 1 "$3"; } | grep -qE -- "$excused"; then
        echo "allowed: $1"
    else
        echo "BROKEN: $1"
        { grep -A 10 ^FAILED "$3" || tail -n 10 "$3"; } | sed 's/^/    /'
    fi
}

run_script() { # SCRIPT
    local log=$SCRATCH/${1//\//_} status=0
    SHOAL_SENTENCES=$log.sentences SHOAL_SOURCE=$SCRATCH/tree timeout --foreground -k 60 1200 \
        bash "$SCRATCH/tree/tests/e2e/$1.sh" >"$log" 2>&1 </dev/null || status=$?
    judge "$1" "$status" "$log" >"$log.verdict"
    cat "$log.verdict"
}

case ${1:-} in
'') scripts=$(changed_scripts | as_names) ;;
--all) scripts=$(all_scripts | as_names) ;;
*) scripts=$* ;;
esac

# Not in /tmp, which some scripts cover with a mount.
SCRATCH=$(mktemp -d -p "$SHOAL_BUILD" compat.XXXXXX)
trap 'rm -rf "$SCRATCH"' EXIT
chmod 755 "$SCRATCH"
git clone -q --shared --no-checkout . "$SCRATCH/tree"
git -C "$SCRATCH/tree" checkout -q --detach "$RELEASE"
{ grep '^ldd()' "$HERE/../e2e/lib_cluster.sh" && cat "$HERE/lib_sentences.sh"; } >>"$SCRATCH/tree/tests/e2e/lib_cluster.sh"

export HERE RELEASE SCRATCH
export -f run_script judge differences
# shellcheck disable=SC2016 # that shell expands it
xargs -r -n 1 -P $(($(nproc) * 3)) bash -c 'run_script "$0"' <<<"$scripts" | tee "$SCRATCH/verdicts"
broken=$(grep -c ^BROKEN "$SCRATCH/verdicts") || true
echo "$broken of $(wc -w <<<"$scripts") scripts of ${RELEASE:0:8} are broken"
[ "$broken" = 0 ]
