# shellcheck shell=bash
# Builds the programs with one planted bug, for the scripts that run real nodes. Only a copy of the changed
# file is compiled, and linked before the library that has the sound one.
: "${SHOAL_BUILD:?build directory}" "${SHOAL_SOURCE:?source directory}"
. "$SHOAL_SOURCE/tests/e2e/lib_verdict.sh"
[ "$(id -u)" = 0 ] || skip "needs root"
[ -x "$SHOAL_BUILD/shoal" ] || skip "this build has no $SHOAL_BUILD/shoal"
[ -f "$SHOAL_BUILD/build.ninja" ] || skip "needs a build with ninja"
unshare -n true 2>/dev/null || skip "network namespaces cannot be made here"
for tool in crun conmon nft busybox jq python3; do
    command -v "$tool" >/dev/null || skip "$tool is not installed"
done
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
commands=$(ninja -C "$SHOAL_BUILD" -t commands shoal)

# Compiles as the build does, but from the copy.
make_shoal() { # FOLDER FILE
    local compile link program=shoal
    [[ $2 != mirror/*/* ]] || program=shoal-mirror
    cp "$SHOAL_BUILD"/{shoal,shoal-mirror} "$1"
    compile=$(grep -F -- " -c $SHOAL_SOURCE/$2" <<<"$commands")
    compile=${compile%% -MD *}
    link=$(grep -F -- " -o $program " <<<"$commands")
    link=${link#*&& }
    link=${link%% && :*}
    (cd "$SHOAL_BUILD" && eval "$compile -w -c $1/$2 -o $1/bug.o" &&
        eval "${link/ -o $program / $1/bug.o -o $1/$program }")
}

# Leaves `shoal` and `shoal-mirror` in FOLDER. FILE must have the text OLD exactly once.
plant() { # FOLDER FILE OLD NEW
    mkdir -p "$1/$(dirname "$2")"
    python3 - "$SHOAL_SOURCE/$2" "$1/$2" "$3" "$4" <<'PY' || return
import sys
source, copy, old, new = sys.argv[1:]
text = open(source).read()
if text.count(old) != 1:
    sys.exit(f"{source}: {text.count(old)} times: {old}")
open(copy, "w").write(text.replace(old, new))
PY
    make_shoal "$1" "$2"
}
