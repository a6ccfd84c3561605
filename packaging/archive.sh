#!/usr/bin/env bash
# archive.sh BUILD VERSION DIR: writes the archive of a build into DIR, and prints its path. It has the
# licence and the source package of each library in it, which only dpkg is asked for.
set -euo pipefail
build=$1 version=$2 dir=$3
source=$(dirname "$0")/..
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
prefix=$stage/usr/local
doc=$prefix/share/doc/shoal

DESTDIR=$stage cmake --install "$build" --prefix /usr/local --strip >/dev/null
mkdir -p "$doc/libraries"
cp "$source/LICENSE" "$doc"
[ ! -d "$build/../docs" ] || cp -R "$build/../docs" "$doc/html" # the site, as `./dev package` leaves it
cp -RL /usr/share/common-licenses "$doc/libraries" # the licences refer to these
cat >"$doc/libraries/README" <<TEXT
The libraries in lib/shoal are unchanged copies from $(. /etc/os-release && echo "$PRETTY_NAME").
Each has the licence that PACKAGE.copyright states. \`apt-get source SOURCE=VERSION\` fetches its source code.

LIBRARY PACKAGE SOURCE=VERSION
TEXT
LD_LIBRARY_PATH=/lib/$(uname -m)-linux-gnu # Debian's libstdc++, also beside that of a newer compiler
export LD_LIBRARY_PATH
libraries=$(ldd "$prefix/bin/shoal" "$prefix/lib/shoal/shoal-mirror" | grep -v ':$' | grep -o '/[^ ]*' | sort -u)
# dpkg is asked once, and without patterns, which are slow. It lists a file either with /usr or without.
path_of() { realpath "$@" | sed 's|^/usr||'; }
# shellcheck disable=SC2086 # a list of paths
owners=$(path_of $libraries | sed 'p; s|^|/usr|' | xargs dpkg-query -S 2>/dev/null) || true
for library in $libraries; do
    owner=$(awk -F ': ' -v file="$(path_of "$library")" '$2 == file || $2 == "/usr" file { print $1; exit }' <<<"$owners")
    package=${owner%:*}
    cp "${SYSROOT:-}/usr/share/doc/$package/copyright" "$doc/libraries/$package.copyright"
    dpkg-query -W -f "${library##*/} $package \${source:Package}=\${source:Version}\n" "$owner"
done >>"$doc/libraries/README"

sh "$source/packaging/shoal-install" repack "$dir" "$prefix" "$version"
