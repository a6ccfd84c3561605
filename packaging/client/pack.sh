#!/usr/bin/env bash
# pack.sh BUILD NAME DIR: writes the client of a build to DIR/NAME.tar.gz, with the licences of its libraries.
set -euo pipefail
build=$1 name=$2 dir=$3
source=$(dirname "$0")/../..
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
top=$stage/$name
licences=$top/share/doc/shoal/libraries

pack_linux() {
    "$(sed -n 's/^CMAKE_STRIP:FILEPATH=//p' "$build/CMakeCache.txt")" "$top/bin/shoal"
    cp -RL /usr/share/common-licenses "$build"/client/libraries/*.copyright "$licences"
    echo "The program contains these libraries of $(. /etc/os-release && echo "$PRETTY_NAME")." \
        '`apt-get source SOURCE=VERSION` fetches their source code.'
    cat "$build/client/libraries/sources"
    # The compiler's own libraries need no notice.
    sed -n 's|^LOAD \(/.*\.a\)$|\1|p' "$build/client/map" | xargs realpath | grep -v /lib/gcc | xargs dpkg-query -S |
        sed 's/: .*//' | sort -u | while read -r package; do
        cp "${SYSROOT:-}/usr/share/doc/${package%:*}/copyright" "$licences/${package%:*}.copyright"
        dpkg-query -W -f '${source:Package}=${source:Version}\n' "$package"
    done
}

# From the unpacked packages, because an installation writes its path into the libraries, which breaks their signatures.
add_libraries_of() { # FILE
    local library
    for library in $(grep -aoP '@rpath/\K[\w.+-]+\.dylib' "$1" | sort -u); do
        [ ! -e "$top/lib/shoal/$library" ] || continue
        install -D "$(package_of "$library")/lib/$library" "$top/lib/shoal/$library"
        add_libraries_of "$top/lib/shoal/$library"
    done
}

package_of() { jq -r --arg file "lib/$1" 'select(.files | index($file)).link.source' "$root"/conda-meta/*.json; }

pack_macos() {
    root=$build/../sysroots/macos-${name##*-}
    add_libraries_of "$top/bin/shoal"
    cp -RL /usr/share/common-licenses "$root"/lib/*.copyright "$licences"
    echo "The client has libraries from these source packages of Debian:"
    cat "$root/lib/sources"
    echo "and from these packages of conda-forge:"
    for library in "$top"/lib/shoal/* libarchive.a; do package_of "${library##*/}"; done | sort -u | while read -r package; do
        cp -R "$package/info/licenses" "$licences/${package##*/}"
        echo "${package##*/}"
    done
}

mkdir -p "$licences" "$dir"
install -D "$build/client/shoal" "$top/bin/shoal"
cp "$source/LICENSE" "$top/share/doc/shoal"
install -Dm 644 "$source/packaging/completion/shoal.bash" "$top/share/bash-completion/completions/shoal"
install -Dm 644 "$source/packaging/completion/_shoal" -t "$top/share/zsh/site-functions"
install -Dm 644 "$source/packaging/completion/shoal.fish" -t "$top/share/fish/vendor_completions.d"
case $name in
*-linux-*) pack_linux ;;
*-macos-*) pack_macos ;;
esac >"$licences/README"
tar -czf "$dir/$name.tar.gz" --owner=0 --group=0 -C "$stage" "$name"
realpath "$dir/$name.tar.gz"
