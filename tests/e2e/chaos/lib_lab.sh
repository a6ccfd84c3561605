# shellcheck shell=bash
# For tests that run a lab in a folder of their own, and look at its report.
shoal=$SHOAL_BUILD/shoal
. "$SHOAL_SOURCE/tests/e2e/lib_verdict.sh"
need_privileges
[ -x "$shoal" ] || skip "this build has no $shoal"
unshare -n true 2>/dev/null || skip "network namespaces cannot be made here"
for tool in crun conmon nft busybox jq; do
    command -v "$tool" >/dev/null || skip "$tool is not installed"
done
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1

lab() { # STATUS ARGUMENT..: what it prints is in the file `said`
    local status=0
    rm -f report.json
    "$shoal" chaos lab --report report.json "${@:2}" >said 2>&1 || status=$?
    cat said
    [ $status = "$1" ] || fail "chaos lab ${*:2}: exit status $status, not $1"
}
is() { [ "$(jq -c "$1" report.json)" = "$2" ] || fail "$1 is $(jq -c "$1" report.json), not $2"; }
