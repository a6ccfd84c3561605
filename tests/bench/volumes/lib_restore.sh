# shellcheck shell=bash
# What the benchmarks of restores share.

# Linux shares busy processors among sessions, and a manager raises the share of its own.
as_daemon() { # HOST COMMAND..
    setsid -w sh -c '[ ! -e "$0" ] || cut -d " " -f 3 "$0" >/proc/self/autogroup; exec "$@"' \
        "/proc/$(cat "$WORK/$1/pid")/autogroup" "${@:2}"
}
