#!/usr/bin/env bash
# macos.sh aarch64|x86_64: puts a compiler for macOS and the client's libraries into build/sysroots, unless they are there.
set -euo pipefail
here=$(realpath "$(dirname "$0")")
root=$(realpath -m "$here/../../build/sysroots/macos-$1")
zig=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/shoal-macos/zig
oldest=13.0
declare -A platforms=([aarch64]=osx-arm64 [x86_64]=osx-64)

command -v micromamba >/dev/null || { echo "the client for macOS is built with packages of conda-forge: install micromamba" >&2; exit 1; }
conda() { CONDA_OVERRIDE_OSX=$oldest micromamba create -qy --override-channels -c conda-forge -p "$@"; }

mkdir -p "${zig%/*}"
exec 9>"$zig.lock"
flock 9
[ -x "$zig/bin/zig" ] || conda "$zig" zig=0.15
! cmp -s "$0" "$root/made-by" || exit 0
rm -rf "$root"
conda "$root" --platform "${platforms[$1]}" libcurl libarchive openssl=3 libsodium yaml zstd
for tool in "cc -target $1-macos.$oldest -fno-sanitize=undefined" ar ranlib; do
    printf '#!/bin/sh\nexec "%s" %s "$@"\n' "$zig/bin/zig" "$tool" | install -D /dev/stdin "$root/tools/${tool%% *}"
done
AR=$root/tools/ar RANLIB=$root/tools/ranlib bash "$here/../client/libraries.sh" "$root/lib" "$1-apple-darwin" "$root/tools/cc" \
    jansson libmicrohttpd libunistring
cp -r /usr/include/{jansson*,microhttpd.h,msgpack*,lmdb.h,unistr.h,unitypes.h,unistring} "$root/include" # of msgpack and LMDB, the client needs no code
cp "$0" "$root/made-by"
