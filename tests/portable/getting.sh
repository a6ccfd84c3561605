#!/usr/bin/env bash
# The install script, the Homebrew formula and apt get their files from a web server on loopback.
# This machine's client is the real one; the other clients and the packages only tell their names.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_cluster.sh

need python3 gpg ruby apt-get dpkg-deb
source=$PWD/../.. own=linux-$(uname -m)
export HOME=$WORK/home GNUPGHOME=$WORK/gnupg no_proxy=127.0.0.1
cd "$WORK"
mkdir -m 700 dist home gnupg bin

for target in {linux,macos}-{x86_64,aarch64}; do
    printf '#!/bin/sh\necho %s\n' "$target" | install -D /dev/stdin "$target/bin/shoal"
    tar -czf "dist/shoal-client-1.2.3-$target.tar.gz" "$target"
done
expect_exit 0 bash "$source/packaging/client/pack.sh" "$SHOAL_BUILD" "shoal-client-1.2.3-$own" dist
for kind in debian1{2,3}_{amd64,arm64}; do
    printf 'Package: shoal\nVersion: 1.2.3~%s\nArchitecture: %s\nMaintainer: none\nDescription: none\n' "${kind%_*}" "${kind#*_}" |
        install -D /dev/stdin "$kind/DEBIAN/control"
    expect_exit 0 dpkg-deb -b "$kind" "dist/shoal_1.2.3~$kind.deb"
done
python3 -u -m http.server -b 127.0.0.1 -d "$WORK/dist" 0 >server.log 2>&1 &
expect_within 30 grep -q http:// server.log
url=$(grep -o 'http://[0-9.:]*' server.log)
index() { bash "$source/packaging/index.sh" dist 1.2.3 "$1"; }
expect_error 'is no URL' index dist
expect_success 'until they are signed' index "$url/"

say "-- the install script"
get() { curl -fsS "$url/install.sh" | sh -s "$@"; }
get_on() { # SYSTEM PROCESSOR
    printf '#!/bin/sh\n[ $1 = -s ] && echo %s || echo %s\n' "$1" "$2" | install /dev/stdin bin/uname
    PATH=$WORK/bin:$PATH get "$url" "$WORK/$1 $2"
}
expect_success "export PATH=\"$HOME/.local/bin" get "$url/"
expect_success '^installed shoal [0-9]' get "$url"
expect_prints "$url" cat home/.local/share/shoal/releases
expect_exit 0 test -s home/.local/share/doc/shoal/libraries/libssl-dev.copyright
expect_success 'installed macos-aarch64' get_on Darwin arm64
expect_error 'has no client for linux-armv7l' get_on Linux armv7l
expect_exit 2 get
expect_error "cannot download $url/absent/SHA256SUMS" get "$url/absent"
expect_error 'installed in another way' get "$url" "$WORK/$own"

say "-- the formula"
curl -fsSO "$url/shoal.rb"
brew() (cd "$(mktemp -d -p "$WORK")" && ruby "$source/tests/portable/brew.rb" "$WORK/shoal.rb" "$1" "$2" "$WORK/keg-$1-$2")
expect_prints macos-aarch64 brew macos arm
expect_prints macos-x86_64 brew macos intel
expect_success '^(shoal [0-9]|linux-x86_64)' brew linux intel
expect_prints "$url" cat keg-linux-intel/share/shoal/releases

say "-- apt"
apt_download() { # SYSTEM ARCHITECTURE
    rm -rf apt && mkdir -p apt/{etc/apt/{apt.conf.d,preferences.d},var/lib/apt/lists/partial,var/cache/apt}
    echo "deb [signed-by=$WORK/shoal.gpg] $url apt/$1/" >apt/etc/apt/sources.list
    echo "Dir \"$WORK/apt\"; APT { Architecture \"$2\"; Sandbox::User \"root\"; };" >apt/conf
    APT_CONFIG=apt/conf apt-get update -qq && APT_CONFIG=apt/conf apt-get download -qq shoal
}
expect_error 'is not signed' apt_download debian12 amd64
expect_exit 0 gpg --batch --passphrase '' --quick-generate-key test@localhost ed25519
SHOAL_SIGNING_KEY=test@localhost expect_exit 0 index "$url"
gpgconf --kill gpg-agent
curl -fsSO "$url/apt/shoal.gpg"
for kind in debian12_amd64 debian13_arm64; do
    expect_exit 0 apt_download "${kind%_*}" "${kind#*_}"
    expect_errors ''
    expect_exit 0 cmp {.,dist}/"shoal_1.2.3~$kind.deb"
done

say "-- a changed file"
echo >>"dist/shoal-client-1.2.3-$own.tar.gz"
expect_error 'does not have the sum' get "$url" "$WORK/unused"
[ ! -e unused ] || unexpected "has installed something"
