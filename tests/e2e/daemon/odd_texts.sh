#!/usr/bin/env bash
# Control characters in what a daemon answers do not reach the terminal; messages keep their lines.
set -eu
cd "$(dirname "$0")"

command -v python3 >/dev/null || { echo "skipped: python3 is not installed"; exit 77; }
work=$(mktemp -d)
mkfifo "$work/ready"
python3 odd_texts.py "$work/socket" >"$work/ready" &
server=$!
trap 'kill "$server"; rm -rf "$work"' EXIT
read -r _ <"$work/ready"

status=0
prints() { # TEXT ARGUMENT..: whether the command succeeds or not
    local out
    out=$("$SHOAL_BUILD/shoal" --socket "$work/socket" "${@:2}" 2>&1) || true
    [[ $out != *"$1"* || $out = *$'\e'* ]] || return 0
    printf 'FAILED: shoal %s printed %q\n' "${*:2}" "$out" >&2
    status=1
}

odd='a\x1b[2Jb'
prints "$odd: installing: $odd"$'\n'"shoal: no node was changed: $odd" upgrade
prints "no node was changed: $odd" operation ls
prints "failed: no node was changed: $odd" operation wait upgrade:cluster
prints "its last move failed: one"$'\n\t'"two $odd"$'\n' volume status data
prints "shoal $odd (API" version
prints "warning: $odd" network create back
prints "$odd" volume prune
prints "$odd" volume create data
prints "warning: $odd" container update --cpus 1 web
prints "$odd"$'\n'"shoal: $odd" image pull web
prints "shoal: $odd" image pull broken
prints "shoal: $odd" events
prints "$odd: $odd" service why web
exit "$status"
