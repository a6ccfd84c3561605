#!/usr/bin/env bash
# The names of the files that own lost sectors, as the installed debugfs gives them.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need mkfs.ext4 debugfs

LONG=$(printf 'x%.0s' {1..150})
mkdir -p "$WORK/root/data/sub"
for name in 'sub/two words' "$LONG"{1,2,3}; do echo text >"$WORK/root/data/$name"; done
expect_exit 0 mkfs.ext4 -q -b 4096 -d "$WORK/root" "$WORK/image" 32M

sectors_of() { for name; do printf '%s,' "$(debugfs -R "bmap \"/data/$name\" 0" "$WORK/image" 2>/dev/null)"; done; }
names() { "$SHOAL_BUILD/shoal-mirror" name-losses "$WORK" "$@" && tail -n 1 "$WORK/lost-files"; } # SECTORS STAGE

expect_prints '!sub/two words' names "$(sectors_of 'sub/two words' 'sub/two words')" first

say "-- an unused block may belong to a new file, until the answer is final"
expect_prints '?block 8000 of its file system' names 8000, first
expect_prints '!' names 8000, final
expect_prints '!block 0 of its file system' names 0, final

say "-- a list that may lack files says so"
expect_prints "!${LONG}1, ${LONG}2" names "$(sectors_of "$LONG"{1,2})" first
expect_prints "!at least ${LONG}1, ${LONG}2" names "$(sectors_of "$LONG"{1,2,3})" first
expect_success '^!at least block 8001 ' names "$(printf '%s,' {8001..8008})" final
