#!/usr/bin/env bash
# Stacks that share a volume are backed up at the same time. Each removes old backups from that volume's repository,
# and must leave the snapshot that another has uploaded, but not yet recorded.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_backup.sh
need jq restic rsync
STACKS=(a b c)
cluster_up 1
cluster_join 1
make_small_image
cd "$WORK"
expect_exit 0 shoal 1 image import image.tar base:1
mkdir repository
echo word >password
cat >compose.yaml <<END
x-shoal: {backup: {repository: $WORK/repository, password-secret: password}}
services:
  app: {image: "base:1", command: [sleep, 1d], stop_signal: KILL, volumes: ["data:/data"], deploy: {update_config: {monitor: 100ms}}}
volumes: {data: {name: shared}}
secrets: {password: {file: password}}
END
for stack in "${STACKS[@]}"; do
    expect_exit 0 shoal 1 stack deploy -c compose.yaml "$stack"
    expect_within 120 has_backup 1 "$stack"
done

pids=()
for stack in "${STACKS[@]}"; do
    shoal 1 stack backup "$stack" >"$stack.out" 2>&1 &
    pids+=($!)
done
for i in "${!STACKS[@]}"; do
    wait "${pids[i]}" || fail "stack ${STACKS[i]}: $(cat "${STACKS[i]}.out")"
done
say "each stack has its backup"
