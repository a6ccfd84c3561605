#!/usr/bin/env bash
# Builds the released programs from the git history, for the tests of upgrades. They are kept in the
# user's cache, which all builds and clones share.
#   lib_build_released.sh           builds those that are missing
#   lib_build_released.sh COMMIT    builds that one if it is missing; COMMIT may be "newest"
# Prints the path of each `shoal`. The `shoal-mirror` of a release that has one is in the same folder.
# Exits with 77 if the history lacks a commit that must be built.
set -euo pipefail

SOURCE=${SHOAL_SOURCE:-$(dirname "$0")/../..}
RELEASES=$(xargs <"$SOURCE/tests/gate/releases.txt")
CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/shoal-released

# The build type None adds no flags, so there is no optimisation and no debug information. Each is built
# once, so ccache would only add its own cost.
# The releases were written for GCC 12, which allows implicit declarations, and clears a whole union with { 0 }.
build() { # COMMIT DIRECTORY
    rm -rf "$2/source" "$2/build" && mkdir "$2/source" &&
        git -C "$SOURCE" archive "$1" | tar -C "$2/source" -x &&
        cmake -G Ninja -S "$2/source" -B "$2/build" -DCMAKE_BUILD_TYPE=None \
            -DCMAKE_C_FLAGS='-pipe -fpermissive -fzero-init-padding-bits=unions' &&
        CCACHE_DISABLE=1 cmake --build "$2/build" --target shoal --parallel "$(nproc)" &&
        { [ ! -e "$2/build/shoal-mirror" ] || mv "$2/build/shoal-mirror" "$2/shoal-mirror"; } &&
        mv "$2/build/shoal" "$2/shoal" && rm -rf "$2/source" "$2/build"
}

provide() { # COMMIT
    local dir=$CACHE/$1
    mkdir -p "$dir"
    {
        flock 9
        # A program no longer starts when the system has replaced one of its libraries.
        if ! "$dir/shoal" --help >/dev/null 2>&1; then
            if ! git -C "$SOURCE" cat-file -e "$1^{tree}" 2>/dev/null; then
                echo "the git history lacks the released commit ${1:0:7}; in a shallow clone, run git fetch --unshallow" >&2
                exit 77
            fi
            echo "building the released commit ${1:0:7} in $dir" >&2
            build "$1" "$dir" >"$dir/build.log" 2>&1 9>&- || {
                tail -n 20 "$dir/build.log" >&2
                echo "the released commit ${1:0:7} does not build; see $dir/build.log" >&2
                exit 1
            }
        fi
    } 9>"$dir/lock"
    echo "$dir/shoal"
}

[ "${1:-}" != newest ] || set -- "${RELEASES##* }"
[[ $# = 0 || " $RELEASES" = *" $1"* ]] || { echo "$1 is not a released commit: $RELEASES" >&2; exit 2; }
for commit in $RELEASES; do
    [[ $commit != "${1:-}"* ]] || provide "$commit"
done
