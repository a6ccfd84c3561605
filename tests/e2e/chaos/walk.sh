#!/usr/bin/env bash
# The steps of the owner's walk that hold, in a fixed order: tests/soak/walk/README.md. No fault races with a command.
set -eu
. "$(dirname "$0")/lib_power.sh"
[ -c /dev/fuse ] || skip "the kernel lacks FUSE"
for tool in python3 restic rsync; do
    command -v "$tool" >/dev/null || skip "$tool is not installed"
done

python3 -B "$SHOAL_SOURCE/tests/soak/walk/test_model.py"
said=$(python3 -B "$SHOAL_SOURCE/tests/soak/walk" \
    change-setting rollback undo typo-key other-checkout rename-service nothing+power:all@0) || fail "$said"
echo "$said"
! grep -q '^missed' <<<"$said" || fail "a step has done nothing"
# A command that is refused breaks no rule.
[ "$(grep -o '\[.*\]$' <<<"$said" | xargs)" = '[0] [0] [0] [1] [0] [0, 0] []' ] || fail "a command has another exit status"
