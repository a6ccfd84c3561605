# shellcheck shell=bash
# Checks that real programs flush a change before anything relies on it. Source it after lib_cluster.sh.
# The arguments are shell patterns for the lines of tests/support/call_log.h.

CALLS=$WORK/calls
[ -e "$SHOAL_BUILD/libcall_log.so" ] || skip "this build has no libcall_log.so"

# watched COMMAND..: the command, and all that it starts with its environment, log their calls.
watched() { SHOAL_CALL_LOG=$CALLS LD_PRELOAD=$SHOAL_BUILD/libcall_log.so "$@"; }
forget_calls() { : >"$CALLS"; }

# Prints "early" if a PROMISE comes after a CHANGE and before its FLUSH, and "kept" if one comes after both.
# An empty CHANGE stands for the start of the log, and an empty PROMISE for any time after the flush.
# shellcheck disable=SC2053
judge_calls() { # CHANGE FLUSH PROMISE
    local line state=unchanged verdict=waiting
    [ -n "$1" ] || state=dirty
    while read -r line; do
        if [[ $line = $3 && $state = dirty ]]; then
            verdict=early
            break
        fi
        [[ $line != $3 || $state != clean ]] || verdict=kept
        if [[ $line = $1 ]]; then
            state=dirty
        elif [[ $line = $2 && $state = dirty ]]; then
            state=clean
            [ -n "$3" ] || verdict=kept
        fi
    done <"$CALLS"
    echo "$verdict"
}

# Waits for the promise, because a daemon may make it in the background.
expect_flush() { # CHANGE FLUSH [PROMISE]
    within "${FLUSH_WAIT:-60}" prints_no waiting judge_calls "$1" "$2" "${3:-}" || true
    [ "$(judge_calls "$1" "$2" "${3:-}")" = kept ] || fail "not flushed: no '$2' after '$1'${3:+ and before "'$3'"}"
}

expect_saved() { # DIRECTORY NAME: it was flushed, renamed to that name, and then its directory was flushed
    expect_flush '' "flush */$1/$2.new" "rename * */$1/$2"
    expect_flush "rename * */$1/$2" "flush */$1"
}
