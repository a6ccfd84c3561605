#!/bin/sh
# install.sh URL [PREFIX]: installs Shoal's client for this computer from the release files at URL, by default
# into ~/.local. The client takes the files for servers from the same URL.
set -eu

die() {
    echo "install.sh: $*" >&2
    exit 1
}

has() { command -v "$1" >/dev/null 2>&1; }

download() { # NAME
    if has curl; then curl -fsSL -o "$work/$1" "$url/$1"; else wget -q -O "$work/$1" "$url/$1"; fi ||
        die "cannot download $url/$1: give the URL of the folder that has the release files"
}

sum() { if has sha256sum; then sha256sum; else shasum -a 256; fi | cut -d ' ' -f 1; }

main() {
    case $#:${1:-} in
    [12]:http://* | [12]:https://* | [12]:file:///*) ;;
    *) echo "usage: install.sh URL [PREFIX]" >&2 && exit 2 ;;
    esac
    url=${1%/} prefix=${2:-$HOME/.local}
    has curl || has wget || die "downloading needs curl or wget: install one of them"
    [ ! -e "$prefix/bin/shoal" ] || { [ ! -L "$prefix/bin/shoal" ] && [ -e "$prefix/share/shoal/releases" ]; } ||
        die "$prefix/bin/shoal was installed in another way: remove it, or give another prefix after the URL"
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    trap 'exit 1' HUP INT TERM

    target=$(echo "$(uname -s)-$(uname -m)" | sed 's/^Linux/linux/; s/^Darwin/macos/; s/arm64$/aarch64/')
    download SHA256SUMS
    line=$(grep " shoal-client-[0-9.]*-$target\.tar\.gz\$" "$work/SHA256SUMS" | sort -V -k 2 | tail -n 1)
    [ -n "$line" ] || die "$url has no client for $target: use 64-bit Linux or macOS; on Windows, WSL"
    name=${line##* }
    download "$name"
    [ "$(sum <"$work/$name")" = "${line%% *}" ] ||
        die "$url/$name does not have the sum that SHA256SUMS states, so nothing was installed: tell its publisher"

    mkdir -p "$prefix/share/shoal" && echo "${url#file://}" >"$prefix/share/shoal/releases" &&
        tar -xzof "$work/$name" -C "$prefix" --strip-components 1 ||
        die "cannot write to $prefix: give another prefix after the URL"
    version=$("$prefix/bin/shoal" --version)
    echo "installed $version as $prefix/bin/shoal"
    [ "$(command -v shoal)" = "$prefix/bin/shoal" ] || echo "add this to your shell's profile: export PATH=\"$prefix/bin:\$PATH\""
}

main "$@" # last, so that half a download does nothing
