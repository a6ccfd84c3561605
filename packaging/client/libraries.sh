#!/usr/bin/env bash
# libraries.sh DIR HOST COMPILER SOURCE..: builds static libraries from Debian's source packages, and copies them to DIR.
# All clones of a user share the result, until the installed versions change.
set -euo pipefail
. "$(dirname "$0")/../cross/lib.sh"
out=$1 host=$2
export CC=$3 CFLAGS='-O1 -fPIE -fstack-protector-strong -D_FORTIFY_SOURCE=2'
shift 3

build_curl() {
    cmake -B build -G Ninja -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_FIND_ROOT_PATH="$($CC -print-sysroot)" \
        -D{HTTP_ONLY,CURL_USE_OPENSSL,HAVE_POLL_FINE}=ON -DBUILD_{SHARED_LIBS,CURL_EXE,TESTING}=OFF \
        -D{CURL_USE_LIBPSL,CURL_USE_LIBSSH2,USE_LIBIDN2,USE_NGHTTP2,CURL_ZLIB,CURL_BROTLI,CURL_ZSTD}=OFF
    cmake --build build
    cp build/lib/libcurl.a "$dir"
}

build_libmicrohttpd() {
    ./configure --host="$host" --disable-{shared,https,curl,bauth,dauth,postprocessor,dependency-tracking}
    make -C src/microhttpd -j "$(nproc)" libmicrohttpd.la
    cp src/microhttpd/.libs/libmicrohttpd.a "$dir"
}

build_jansson() {
    cmake -B build -G Ninja -DCMAKE_SYSTEM_NAME=Generic -DCMAKE_{AR="$AR",RANLIB="$RANLIB"} -DJANSSON_BUILD_DOCS=OFF \
        -DCMAKE_POLICY_VERSION_MINIMUM=3.5
    cmake --build build --target jansson
    cp build/lib/libjansson.a "$dir"
}

build_libunistring() {
    ./configure --host="$host" --disable-{shared,namespacing,dependency-tracking}
    make -C lib -j "$(nproc)"
    cp lib/.libs/libunistring.a "$dir"
}

dir=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/shoal-static/$host
made_of=$(cksum <"$0" && dpkg-query -W libcurl4-openssl-dev libmicrohttpd-dev libjansson-dev libunistring-dev)
mkdir -p "$dir" "$out"
exec 9>"$dir.lock"
flock 9
[ "$(cat "$dir.made-of" 2>/dev/null)" != "$made_of" ] || exec cp -u "$dir"/* "$out"
work=$(mktemp -d)
exec 3>&2 >"$work/log" 2>&1
trap '[ $? = 0 ] || tail -n 40 "$work/log" >&3; rm -rf "$work"' EXIT
own_apt "$work/apt" deb-src "$(dpkg --print-architecture)"
for source; do
    cd "$work"
    apt-get source -qq "$source"
    cd "$source"-*/
    "build_$source"
    cp debian/copyright "$dir/$source.copyright"
    echo "$source=$(dpkg-parsechangelog -S Version)" >>"$work/sources"
done
cp "$work/sources" "$dir"
echo "$made_of" >"$dir.made-of"
cp "$dir"/* "$out"
