#!/bin/sh
# toolchain.sh [--own]: prints the folders of GCC 16 and CMake 4.4, for the front of PATH.
# If PATH lacks either, or with --own, they come from conda-forge into the user's cache, and use the system's libraries.
set -eu
GCC=16 CMAKE=4.4
own=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/shoal-toolchain-$GCC-$CMAKE

is_at_least() { [ "$(printf '%s\n' "$1" "$2" | sort -V | head -n 1)" = "$2" ]; } # VERSION OLDEST
folder_of() { dirname "$(command -v "$1")"; }

gcc=$(gcc -dumpfullversion 2>/dev/null) || gcc=0
cmake=$(cmake --version 2>/dev/null | sed -n 's/^cmake version //p')
if [ "${1:-}" != --own ] && is_at_least "$gcc" $GCC && is_at_least "${cmake:-0}" $CMAKE; then
    echo "$(folder_of gcc):$(folder_of cmake)"
    exit
fi

fetch() {
    command -v micromamba >/dev/null || {
        echo "Shoal is built with GCC $GCC and CMake $CMAKE, and PATH has GCC $gcc and CMake ${cmake:-0}." \
            "Put newer ones first in PATH, or install micromamba, which then fetches them." >&2
        exit 1
    }
    echo "installing GCC $GCC and CMake $CMAKE from conda-forge into $own" >&2
    rm -rf "$own"
    micromamba create -qy -p "$own" --override-channels -c conda-forge "gcc_impl_linux-$platform=$GCC" "cmake=$CMAKE" >&2
    # Programs must not look for their libraries in this cache.
    sed -i 's|%{!static:-rpath [^}]*}||' "$own"/lib/gcc/*/*/specs
    mkdir "$own/tools.new"
    for name in gcc cc; do
        # shellcheck disable=SC2016 # that script expands it
        printf '#!/bin/sh\nexec "${0%%/*}/../bin/%s-conda-linux-gnu-gcc" --sysroot=/ "$@"\n' "$(uname -m)" |
            install /dev/stdin "$own/tools.new/$name"
    done
    ln -s ../bin/cmake ../bin/ctest ../bin/cpack "$own/tools.new"
    mv "$own/tools.new" "$own/tools"
}

platform=$(uname -m | sed s/x86_64/64/)
mkdir -p "${own%/*}"
exec 9>"$own.lock"
flock 9
[ -d "$own/tools" ] || fetch
echo "$own/tools"
