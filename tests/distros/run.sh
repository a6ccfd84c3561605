#!/usr/bin/env bash
# ./dev distros [debian13|debian11|arm64|armhf]..: all parts unless some are named. docs/start/install.md says which
# systems each stands for. The root file systems come from this machine's Debian mirror and stay in
# build/distros, next to the logs. TESTS names other end-to-end tests to run in them.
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

inside() { bash tests/distros/enter.sh "$DIR/$PART" "$@"; }

make_root() { # SUITE
    local site
    [ ! -e "$DIR/$PART.made" ] || return 0
    # shellcheck disable=SC2016 # apt expands
    site=$(apt-get indextargets --format '$(SITE)' 'Label: Debian' | head -n 1)
    rm -rf --one-file-system "${DIR:?}/$PART"
    unshare -m debootstrap --variant=minbase "$1" "$DIR/$PART" "${site:?apt has no Debian mirror}" &&
        touch "$DIR/$PART.made"
}

# shellcheck disable=SC2086 # a list of words
install_tools() {
    printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$DIR/$PART/usr/sbin/policy-rc.d" # starts no server
    DEBIAN_FRONTEND=noninteractive inside apt-get install -y -q --no-install-recommends $TEST_PACKAGES &&
        install "$(command -v docker)" "$DIR/$PART/usr/local/bin/"
}

has_no_warnings() { ! grep ': warning: ' "$DIR/$PART-install.log"; } # in the files that this run compiled

debian() { # SUITE
    local test
    step root make_root "$1" && step install inside ./dev install && step tools install_tools || return
    [ "$1" = bullseye ] || step warnings has_no_warnings # gcc 10 has false alarms
    for test in $TESTS; do
        SHOAL_SOURCE=/src SHOAL_BUILD=/src/build/release step "$test" inside bash "tests/e2e/$test.sh"
    done
}

# The C library's and the kernel's headers are the target's; those of other libraries are this machine's.
compiles_with() { # COMPILER
    cmake -S . -B "$DIR/$PART" -G Ninja -DCMAKE_EXPORT_COMPILE_COMMANDS=ON -DSHOAL_WERROR=ON -DIPSEC_MB= || return
    cmake --build "$DIR/$PART" --target commit || return
    jq -r '.[].command | select(test("CMakeFiles/shoal[._]")) | sub("^[^ ]*"; "")' "$DIR/$PART/compile_commands.json" |
        sed "s| -isystem /usr/include/[^ /]*-linux-gnu||; s|^|$1 -fsyntax-only -idirafter /usr/include/$(gcc -print-multiarch)|" |
        xargs -d '\n' -n 1 -P "$(nproc)" sh -c
}

is_refused_with() { # COMPILER
    CC=$1 cmake -S . -B "$DIR/$PART" -G Ninja 2>&1 | grep '32-bit systems are not supported'
}

[ $# -gt 0 ] || set -- debian13 debian11 arm64 armhf
mkdir -p "$DIR"
for PART in "$@"; do
    case $PART in
    debian13) debian trixie ;;
    debian11) debian bullseye ;;
    arm64) step compile compiles_with aarch64-linux-gnu-gcc ;;
    armhf) step refusal is_refused_with arm-linux-gnueabihf-gcc ;;
    *) echo "usage: ./dev distros [debian13|debian11|arm64|armhf].." >&2; exit 2 ;;
    esac
done
printf '%d passed, %d failed\n' $PASSED $FAILED
[ $FAILED = 0 ]
