# shellcheck shell=bash
# Follows a guide: its `shoal` and `docker` commands and those after a `$` are read from the page, and run in their order
# against host $AT. A test must run or leave out each one, so a new command in a guide cannot go unnoticed.

TREE=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
STEPS=() # what is left of the guide: a command, the output that the page shows, the next command ..
GUIDES_SEEN=
AT=1

guide_end() { [ ${#STEPS[@]} = 0 ] || fail "$GUIDE: neither run nor left out: ${STEPS[0]}"; }
examples() { python3 "$TREE/tests/manual/examples.py" "$@"; }
guide_is_seen() { GUIDES_SEEN+=" $1${2:+#$2} "; } # NAME [SECTION]
guide() { # NAME [SECTION]: a page of docs/guides, or only the section with that anchor
    guide_end
    GUIDE=$TREE/docs/guides/$1.md
    GUIDE_TEXT=$(examples text "$GUIDE" "${@:2}") || fail "there is no guide $*"
    guide_is_seen "$@"
    say "-- $*, after $SECONDS s"
    mapfile -d '' STEPS < <(examples list "$GUIDE" "${@:2}")
}
leave_out_guide() { guide_is_seen "${@:2}"; say "-- ${*:2} is left out, $1"; } # WHY NAME [SECTION]
guide_runs_in() { # SCRIPT NAME [SECTION]: this guide needs other surroundings, which that test has
    grep -qxE "guide ${*:2}|GUIDE=.*/${*:2}.md" "$TREE/tests/e2e/$1" || fail "$1 does not follow the guide ${*:2}"
    guide_is_seen "${@:2}"
}
guides_end() {
    local page name sections section
    guide_end
    for page in "$TREE"/docs/guides/*.md; do
        name=$(basename "$page" .md)
        sections=$(examples sections "$page")
        for section in $sections; do
            [[ $GUIDES_SEEN == *" $name "* || $GUIDES_SEEN == *" $name#$section "* ]] || fail "$page#$section: neither opened nor left out"
        done
    done
}
guide_yaml() { awk '/^```/ { if (open) exit; open = $0 == "```yaml"; next } open' <<<"$GUIDE_TEXT"; } # its first such block

as_user() { # LINE: after the sed script $REPLACE
    host client env TZ=UTC PATH="$SHOAL_BUILD:$PATH" HOME="$WORK" SHOAL_HOST="$WORK/$AT/run/shoal.sock" \
        DOCKER_HOST="unix://$WORK/$AT/run/shoal.sock" bash -eo pipefail -c "$(sed "${REPLACE:-}" <<<"$1")" </dev/null
}

# Ages, IDs and most other words with a digit differ between runs. The lines of the first pattern do not.
general() {
    sed -E '/^([0-9]+ of [0-9]+ tasks running|(version )?[0-9]+)$/b
        s/just now|[^ ]+ (second|minute)s? ago/0/g; s/diverged-[a-z0-9]+|[a-z0-9]{25}/0/g; s/[^ ]*[0-9][^ ]*/0/g
        s/ +/ /g; s/^ | $//g; s/ times$/ time/'
}

# A table must have the page's heading, and a row if the page has one. Of other output the page's last line must be there:
# those before it are often progress.
output_fits() { # SHOWN
    local lines
    mapfile -t lines < <(grep -vxF -e ... -e '' <<<"$1" | general)
    if [ ${#lines[@]} -gt 1 ] && [[ ${lines[0]} =~ ^[[:upper:]\ ]+$ ]]; then
        [ -n "$(general <<<"$OUT" | grep -xF -A1 -e "${lines[0]}" | sed -n 2p)" ]
    elif [ ${#lines[@]} -gt 0 ]; then
        grep -qxF -e "${lines[-1]}" <<<"$(general <<<"$OUT"$'\n'"$ERR")"
    fi
}
step_works() { # EXIT-CODE
    run_command as_user "${STEPS[0]}"
    [ "$CODE" = "$1" ] && output_fits "${STEPS[1]}"
}
step_done() { say "$1: ${STEPS[0]}"; STEPS=("${STEPS[@]:2}"); }
step_failed() { unexpected "is not as in $GUIDE, which shows '${STEPS[1]}'"; }

run_with_exit() { step_works "$1" || step_failed; step_done run; }   # CODE
run() { for _ in $(seq "$1"); do run_with_exit 0; done; }            # COUNT
await() { within 90 step_works 0 || step_failed; step_done run; }    # a question whose answer takes a moment to become true
leave_out() { for _ in $(seq "$1"); do step_done "left out, $2"; done; } # COUNT WHY
