# shellcheck shell=bash
# Appended to a release's lib_cluster.sh: an expectation that fails only for the wording of one of Shoal's
# sentences is listed in SHOAL_SENTENCES, and the script goes on.

for name in shoal run_command expect_exit unexpected; do eval "released_$(declare -f $name)"; done
unset name

# Scripts wrap their commands in functions, so the last call of `shoal` in a command is recorded.
shoal() {
    [ -z "${LAST_CALL:-}" ] || echo " ${*:2} " >"$LAST_CALL"
    released_shoal "$@"
}
run_command() {
    local LAST_CALL=$WORK/last-call
    : >"$LAST_CALL"
    released_run_command "$@"
    EXPECTED_CODE=
}
expect_exit() {
    released_expect_exit "$@"
    EXPECTED_CODE=$1
}

# Tables, JSON, identifiers and whatever containers and volumes hold are data.
printed_sentences() {
    local data='exec|run|attach|logs|cp|extract|inspect|ls|ps|port|points|history|token|keys|-q|--quiet|--format[^ ]*'
    [ -s "$WORK/last-call" ] && ! grep -qE " ($data) " "$WORK/last-call" && [[ $OUT != [\[\{]* ]]
}
printed_an_error() { [ "$CODE" != 0 ] && [ -z "$OUT" ] && [[ $ERR = 'shoal: '* ]]; }

# `expect_error` accepts any failure, but a refusal that has become a usage error or a crash is a break.
has_lost_its_meaning() {
    [[ $CODE -gt 1 && $CODE != "${EXPECTED_CODE:-}" || $OUT$ERR =~ unknown\ (option|command) ]]
}
# These say in sentences what state a script waits for. A state that never comes looks like other words.
reports_a_state() { grep -qE ' (volume status|diff|survival) ' "$WORK/last-call"; }

is_about_wording() { # COMPLAINT
    ! has_lost_its_meaning || return 1
    case $1 in
    'printed nothing that matches'* | 'did not print the errors'*) printed_sentences || printed_an_error ;;
    'did not print'*) [[ $COMMAND = 'shoal '* && $1 = *\'*' '* ]] && printed_sentences ;;
    'never printed'*) printed_sentences && ! reports_a_state ;;
    *) false ;;
    esac
}

unexpected() {
    is_about_wording "$1" || released_unexpected "$1"
    echo "'${COMMAND:0:100}' ${1//$'\n'/ }" >>"$SHOAL_SENTENCES"
}

expect_why() { expect_match_within 90 "$2" shoal 1 service why "$1"; }
