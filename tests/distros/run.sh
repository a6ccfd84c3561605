#!/usr/bin/env bash
# ./dev distros [debian13|debian11|arm64|armhf|release]..: the first four unless some are named; `release` installs the
# files of ./dev release, or those in RELEASE. docs/start/install.md says which systems each part stands for.
# The root file systems come from this machine's Debian mirror and stay in build/distros, next to the logs.
# TESTS names other end-to-end tests to run after a build from source.
# Ends with "N passed, N failed".
set -u
cd "$(dirname "$0")/../.." || exit 1
DIR=$PWD/build/distros
# Those that depend most on the OCI runtime, conmon, nft and the libraries.
TESTS=${TESTS:-container/attach container/change container/confinement container/files container/mounts
    local/ports cluster/ports overlay/dns image/registries daemon/remote_ssh}
TEST_PACKAGES="busybox-static curl jq iproute2 procps python3 openssl perl socat netcat-openbsd
    docker-registry skopeo musl-tools openssh-server"
PASSED=0 FAILED=0

step() { # NAME COMMAND..: a test that is skipped has failed
    local log=$DIR/$PART-${1//\//-}.log
    if "${@:2}" </dev/null >"$log" 2>&1; then
        PASSED=$((PASSED + 1))
        echo "ok      $PART: $1"
    else
        FAILED=$((FAILED + 1))
        echo "FAILED  $PART: $1; see $log"
        return 1
    fi
}

inside() { bash packaging/root.sh "$PART" "$@"; }

# shellcheck disable=SC2086 # a list of words
install_tools() { # PACKAGES
    printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$DIR/$PART/usr/sbin/policy-rc.d" # starts no server
    DEBIAN_FRONTEND=noninteractive inside apt-get install -y -q --no-install-recommends $1 &&
        install "$(command -v docker)" "$DIR/$PART/usr/local/bin/"
}

has_no_warnings() { ! grep ': warning: ' "$DIR/$PART-install.log"; } # in the files that this run compiled

debian() {
    local test
    step root inside true && step install inside ./dev install && step tools install_tools "$TEST_PACKAGES" || return
    step warnings has_no_warnings
    for test in $TESTS; do
        SHOAL_SOURCE=/src SHOAL_BUILD=/src/build/release step "$test" inside bash "tests/e2e/$test.sh"
    done
}

# A root that has never had a compiler or Shoal's libraries.
make_bare_root() {
    local bare=$DIR/${PART%-*}-bare
    bash packaging/root.sh "${bare##*/}" true && rm -rf --one-file-system "${DIR:?}/$PART" &&
        cp -a "$bare" "$DIR/$PART" && touch "$DIR/$PART.made" &&
        cp -r "${RELEASE:-build/dist}" "$DIR/$PART/root/release" && cp -r tests docs packaging "$DIR/$PART/root"
}

# shellcheck disable=SC2016 # the root's shell expands
without_sources() { inside sh -ec 'cd /root && umount -R /src && exec "$@"' sh "$@"; }

install_release() {
    if [ "${PART#*-}" = deb ]; then
        without_sources sh -ec "cd release; sha256sum -c SHA256SUMS; ../packaging/shoal-install install shoal_*~${PART%-*}_amd64.deb"
    else
        without_sources sh -ec 'cd release; sha256sum -c SHA256SUMS; tar -xf shoal-[0-9]*-x86_64.tar.gz
            shoal-*/lib/shoal/shoal-install install shoal-[0-9]*-x86_64.tar.gz; ! ldconfig -p | grep -E "libuv|libsodium|libmicrohttpd"'
    fi
}

release() {
    local test bin=/usr/local/bin
    [ "${PART#*-}" != deb ] || bin=/usr/bin
    step root make_bare_root && step install install_release &&
        step tools install_tools "busybox-static curl jq iproute2 procps tcpdump binutils" || return
    for test in cluster/demo image/build; do
        SHOAL_SOURCE=/root SHOAL_BUILD=$bin step "$test" without_sources bash "tests/e2e/$test.sh"
    done
}

passes_under_qemu() { # ctest's own patterns may have only nine groups
    local tests
    tests=$(ctest --test-dir build/arm64 -N | sed -n 's/.*Test *#[0-9]*: //p' |
        grep -xE -f tests/distros/not-under-qemu.txt | paste -sd '|')
    ctest --test-dir build/arm64 -j $(($(nproc) * 2)) --output-on-failure --no-tests=error -E "^($tests)\$"
}

is_refused_with() { # COMPILER
    CC=$1 cmake -S . -B "$DIR/$PART" -G Ninja 2>&1 | grep '32-bit systems are not supported'
}

[ $# -gt 0 ] || set -- debian13 debian11 arm64 armhf
mkdir -p "$DIR"
for PART in "$@"; do
    case $PART in
    debian13 | debian11) debian ;;
    arm64) step build ./dev build arm64 && step tests passes_under_qemu ;;
    armhf) step refusal is_refused_with arm-linux-gnueabihf-gcc ;;
    release) for part in debian12-deb debian13-deb debian13-archive debian11-archive; do PART=$part release; done ;;
    debian1[23]-deb | debian1[123]-archive) release ;;
    *) echo "usage: ./dev distros [debian13|debian11|arm64|armhf|release].." >&2; exit 2 ;;
    esac
done
printf '%d passed, %d failed\n' $PASSED $FAILED
[ $FAILED = 0 ]
