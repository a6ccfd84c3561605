# shellcheck shell=bash
# How a script ends early that does not use lib_cluster.sh.

skip() { echo "skipped: $*"; exit 77; }
fail() { echo "FAILED: $*" >&2; exit 1; }
need_privileges() { # SHOAL_LACKS has the result of ./dev's fuller probe
    [ -z "${SHOAL_LACKS:-}" ] && unshare -m -n true 2>/dev/null || skip "${SHOAL_LACKS:-needs root with all privileges}"
}
