#!/usr/bin/env bash
# Some scenarios on real nodes; two labs at once; and nothing is left of a lab that is killed.
set -eu
cd "$(dirname "$0")"
: "${SHOAL_BUILD:?build directory}" "${SHOAL_SOURCE:?source directory}"
shoal=$SHOAL_BUILD/shoal
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

. "${SHOAL_SOURCE:?}/tests/e2e/lib_verdict.sh"
need_privileges
[ -x "$shoal" ] || skip "this build has no $shoal"
unshare -n true 2>/dev/null || skip "network namespaces cannot be made here"
for tool in crun conmon nft busybox jq mke2fs; do
    command -v "$tool" >/dev/null || skip "$tool is not installed"
done

lab() { # NAME [OPTION..]
    local name=$1
    shift
    "$shoal" chaos lab --seed 1 --report "$work/$name.json" "$@" "$SHOAL_SOURCE"/chaos/scenarios/*/"$name.txt"
}

# Two at the same time, with the same names and addresses.
lab leader-cut-off --quiet >"$work/other" 2>&1 &
other=$!
lab leader-killed || fail "leader-killed"
wait $other || { cat "$work/other"; fail "leader-cut-off, beside another lab"; }
cat "$work/other"
lab volume-without-power || fail "volume-without-power"
lab disk-paused || fail "disk-paused"
lab link-disordered || fail "link-disordered"
lab nodes-without-power || fail "nodes-without-power"
[ "$(jq -r .passed "$work/leader-killed.json")" = true ] || fail "the report says something else"

# A scenario that cannot hold must fail, and say which rule was broken.
cat >"$work/strict.txt" <<'EOT'
load writes
at 1s power all nodes for 2s
expect write-outage=1ms
EOT
! "$shoal" chaos lab --quiet --report "$work/strict.xml" "$work/strict.txt" >"$work/strict" ||
    fail "an outage of 2 s passes as 1 ms"
grep -q 'BROKEN' "$work/strict" || fail "the text names no broken rule"
grep -q '<failure' "$work/strict.xml" || fail "JUnit names no failure"

# Commands find their files; one that fails, and a text that is not printed, fail the run.
echo hello >"$work/page"
cat >"$work/commands.txt" <<'EOT'
cluster managers=1 workers=0
setup shoal config create page page
at 0s shoal config rm absent
expect "page" in shoal config ls
expect "other" in shoal config ls
expect recovery=1s
EOT
! "$shoal" chaos lab --quiet "$work/commands.txt" >"$work/commands" || fail "a missing text passes"
grep -q '"other" in shoal config ls: not found' "$work/commands" || fail "$(cat "$work/commands")"
grep -q 'failed: .*absent' "$work/commands" || fail "$(cat "$work/commands")"

# A compose file, with a global service that runs on some nodes only.
cat >"$work/compose.yml" <<'EOT'
services:
  edge:
    image: lab:1
    command: sleep 1d
    deploy: {mode: global, placement: {constraints: [node.role==worker]}}
EOT
printf 'cluster managers=1 workers=1\nsetup shoal image ls\nat 0s pause worker for 100ms\nexpect "1/1" in shoal service ls\n' >"$work/stack.txt"
"$shoal" chaos lab --quiet --stack "$work/compose.yml" "$work/stack.txt" >"$work/stack" 2>&1 || fail "$(cat "$work/stack")"

printf 'cluster managers=1 workers=1\nat 0s power h2 for 3s\nat 1s pause h2 for 1s\n' >"$work/overlap.txt"
"$shoal" chaos lab --quiet "$work/overlap.txt" >"$work/overlap" || fail "faults that overlap: $(cat "$work/overlap")"

# A health check that runs when the scenario ends is not a leak, but containers that stay behind are.
cat >"$work/checked.txt" <<'EOT'
cluster managers=1 workers=1
setup shoal service create --name slow --replicas 4 --health-cmd "sleep 2" --health-interval 2s lab:1 sleep 1d
at 0s pause worker for 1s
EOT
"$shoal" chaos lab --quiet "$work/checked.txt" >"$work/checked" || fail "$(cat "$work/checked")"
grep -q 'ok  *nodes use no more' "$work/checked" || fail "$(cat "$work/checked")"
printf 'cluster managers=1 workers=0\nsetup shoal image ls\n' >"$work/leak.txt"
printf 'at 0s shoal run -d --name c%s lab:1 sleep 1d\n' {1..6} >>"$work/leak.txt"
! "$shoal" chaos lab --quiet "$work/leak.txt" >"$work/leak" || fail "a leak passes"
grep -q 'BROKEN  *nodes use no more' "$work/leak" || fail "$(cat "$work/leak")"

await_text() { # TEXT FILE
    for _ in $(seq 300); do
        grep -qs "$1" "$2" && break
        sleep 0.1
    done
}

# A signal is the normal end of --keep, but a run that it cuts short has not passed.
printf 'cluster managers=1 workers=0\nat 0s shoal node ls\nat 10m kill h1 for 1s\n' >"$work/kept.txt"
"$shoal" chaos lab --keep "$work/kept.txt" >"$work/kept" &
kept=$!
await_text 'shoal node ls' "$work/kept"
kill $kept
! wait $kept || fail "an interrupted run passes: $(cat "$work/kept")"
grep -q INCOMPLETE "$work/kept" || fail "$(cat "$work/kept")"

# A lab that is kept gives its verdict while it stands, and only then.
printf 'cluster managers=1 workers=0\nat 0s shoal node ls\n' >"$work/stands.txt"
"$shoal" chaos lab --keep --report "$work/stands.json" "$work/stands.txt" >"$work/stands" &
kept=$!
await_text Ctrl-C "$work/stands"
passed=$(jq -r .passed "$work/stands.json") || true
kill $kept
wait $kept || fail "$(cat "$work/stands")"
[ "$passed" = true ] || fail "no report while the lab stands: $(cat "$work/stands")"
tail -n 1 "$work/stands" | grep -q Ctrl-C || fail "$(cat "$work/stands")"

# Killed, a lab takes its machines, disks, control groups and folder along.
printf 'at 1s pause leader for 60s\nat 1s cut h2 from others for 60s\n' >"$work/long.txt"
"$shoal" chaos lab "$work/long.txt" >"$work/long" &
killed=$!
await_text 'cut h2' "$work/long"
folder=$(readlink /proc/$killed/fd/* | sed -n 's|/lock$||p' | head -n 1)
[ -d "$folder" ] || fail "the lab has no folder"
has_disks() { grep -qs "$folder/" /sys/block/loop*/loop/backing_file; }
has_disks || fail "the lab has no loop devices"
kill -9 $killed
wait $killed 2>/dev/null || true
for _ in $(seq 200); do
    [ -e "$folder" ] || has_disks || break
    sleep 0.1
done
[ ! -e "$folder" ] || fail "$folder is left of a killed lab"
! has_disks || fail "loop devices are left of a killed lab"
! grep -lsa -- "$folder/" /proc/[0-9]*/cmdline >/dev/null || fail "processes are left of a killed lab"
! find /sys/fs/cgroup -maxdepth 3 -name "shoal-lab-${folder##*.}" | grep -q . ||
    fail "control groups are left of a killed lab"
echo "nothing is left of a killed lab"
