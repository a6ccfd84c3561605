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
libraries() { ldd "$prefix/bin/shoal" "$prefix/lib/shoal/shoal-mirror" | grep -v ':$' | grep -o '/[^ ]*' | sort -u; }
# dpkg is asked without patterns, which are slow. It lists a file either with /usr or without.
owners_of() { sed 's|^/usr||; p; s|^|/usr|' | xargs dpkg-query -S 2>/dev/null || true; } # <PATHS
owner_of() { awk -F ': ' -v file="${1#/usr}" '$2 == file || $2 == "/usr" file { print $1; exit }' <<<"$owners"; } # PATH

# A newer compiler may put its own libstdc++ first in the linker's cache, or point the system's link to it. Such a
# file has no package, and so neither a known licence nor a source. The archive gets the package's own file instead.
mkdir "$stage/originals"
LD_LIBRARY_PATH=$stage/originals:/lib/$(uname -m)-linux-gnu
export LD_LIBRARY_PATH
owners=$({ libraries && libraries | xargs realpath; } | owners_of)
for library in $(libraries); do
    owner=$(owner_of "$(realpath "$library")") original=$library
    if [ -z "$owner" ]; then
        owner=$(owner_of "$library")
        original=$([ -z "$owner" ] || dpkg-query -L "$owner" | grep "/${library##*/}\.[0-9.]*\$") && [ -f "$original" ] ||
            { echo "archive.sh: no package has $library, so its licence is unknown; install Debian's library" >&2 && exit 1; }
        ln -s "$original" "$stage/originals/${library##*/}"
    fi
    package=${owner%:*}
    cp "${SYSROOT:-}/usr/share/doc/$package/copyright" "$doc/libraries/$package.copyright"
    dpkg-query -W -f "${library##*/} $package \${source:Package}=\${source:Version}\n" "$owner"
done >>"$doc/libraries/README"

sh "$source/packaging/shoal-install" repack "$dir" "$prefix" "$version"
