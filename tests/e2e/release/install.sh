#!/usr/bin/env bash
# What `./dev install` lays down: a program that runs, manual pages that know every option of the
# daemon and none besides, and units that name the installed program.
set -euo pipefail
: "${SHOAL_BUILD:?}" "${SHOAL_SOURCE:?}"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() {
    echo "FAILED: $*" >&2
    exit 1
}

options_of() { # every --word of the text on standard input
    grep -oE -- '--[a-z][a-z-]*' | sort -u
}

cmake --install "$SHOAL_BUILD" --prefix "$work/usr" >"$work/log" || fail "$(cat "$work/log")"

"$work/usr/bin/shoal" daemon --help | options_of >"$work/said"
echo "--help" >>"$work/said"
sort -uo "$work/said" "$work/said"
sed 's/\\-/-/g' "$work/usr/share/man/man8/shoal-daemon.8" | options_of >"$work/documented"
diff "$work/said" "$work/documented" || fail "shoal-daemon(8) and shoal daemon --help differ"

for port in 2377/tcp 7946/udp 7947/udp 4789/udp; do
    grep -q $port "$work/usr/share/man/man8/shoal-daemon.8" || fail "shoal-daemon(8) does not name $port"
done

# `./dev install` where dnf is the only package manager, and fails.
if [ "$(id -u)" = 0 ]; then
    printf '#!/bin/sh\necho "dnf $*"\nexit 1\n' | install -D /dev/stdin "$work/bin/dnf"
    ln -s "$(command -v dirname)" "$(command -v id)" "$work/bin"
    said=$(PATH=$work/bin "$SHOAL_SOURCE/dev" install 2>&1) && fail "installed without packages"
    [[ $said == 'dnf install -y '*libuv-devel*'EPEL and CRB'* ]] || fail "with dnf: $said"
fi

page=$work/usr/share/man/man1/shoal.1
"$work/usr/bin/shoal" help | awk '/^  [a-z]/ { print }' | sed -E 's/^  (.*[^ ])  +.*/\1/' |
    sed -E 's/  +.*//' | grep -v '^daemon$' >"$work/commands"
[ "$(wc -l <"$work/commands")" -gt 30 ] || fail "shoal help lists too few commands"
while read -r command; do
    grep -qxF ".SS shoal \\&${command//-/\\-}" "$page" || fail "shoal(1) does not know '$command'"
done <"$work/commands"

program=$(sed -n 's/^ExecStart=\([^ ]*\) daemon$/\1/p' "$work/usr/lib/systemd/system/shoal.service")
[ "$program" = "$work/usr/bin/shoal" ] || fail "the unit starts '$program'"
grep -q '^WatchdogSec=' "$work/usr/lib/systemd/system/shoal.service" || fail "the unit has no watchdog"
grep -qx 'StartLimitIntervalSec=0' "$work/usr/lib/systemd/system/shoal.service" ||
    fail "systemd gives up after a few quick failures"
status=0
"$work/usr/bin/shoal" daemon --config none --log-level wrong 2>/dev/null || status=$?
grep -qx "RestartPreventExitStatus=$status" "$work/usr/lib/systemd/system/shoal.service" ||
    fail "systemd restarts a daemon with wrong options for ever"
for _ in 1 2 3 4 5; do # a file is no state directory
    said=$(NOTIFY_SOCKET=$work/none "$work/usr/bin/shoal" daemon --config none --state-dir "$page" --run-dir "$work/run" 2>&1) || true
done
[[ $said == *'4 starts in a row have failed, so this one waits 1 s'* ]] || fail "failed starts get no pause: $said"
grep -qx 'RequiresMountsFor=/var/lib/shoal' "$work/usr/lib/systemd/system/shoal.service" ||
    fail "the daemon does not wait for the disk of its state"
[ "$(grep -cxE 'Limit(NPROC|CORE)=infinity' "$work/usr/lib/systemd/system/shoal.service")" = 2 ] ||
    fail "containers inherit systemd's limits of processes and core dumps"
program=$(sed -n 's/^ExecStop=\([^ ]*\) daemon --shut-down$/\1/p' "$work/usr/lib/systemd/system/shoal-containers.service")
[ "$program" = "$work/usr/bin/shoal" ] || fail "the unit of containers stops them by '$program'"
