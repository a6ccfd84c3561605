# shellcheck shell=bash
# Shared by the tests in which the lab cuts the power of nodes, whose disks then lose all that was not flushed.
: "${SHOAL_BUILD:?build directory}" "${SHOAL_SOURCE:?source directory}"
. "$SHOAL_SOURCE/tests/e2e/lib_verdict.sh"
PATH=$PATH:/usr/sbin:/sbin

need_privileges
[ -x "$SHOAL_BUILD/shoal" ] || skip "this build has no $SHOAL_BUILD/shoal"
unshare -n true 2>/dev/null || skip "network namespaces cannot be made here"
[ -c /dev/loop-control ] || skip "the kernel lacks loop devices"
for tool in crun conmon nft busybox mke2fs; do
    command -v "$tool" >/dev/null || skip "$tool is not installed"
done

lab() { "$SHOAL_BUILD/shoal" chaos lab --seed 1 "$1" || fail "the scenario ${1##*/} does not pass"; } # SCENARIO
