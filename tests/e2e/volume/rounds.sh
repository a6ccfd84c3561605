#!/usr/bin/env bash
# The rounds of a move end with the first that finds no changed file, however long that one takes.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

need jq rsync
[ "$(stat -f -c %T "$WORK")" != tmpfs ] || skip "on tmpfs every round sends all files"

# As between distant nodes: no round is short, and the first is by far the longest.
mkdir "$WORK/bin"
cat >"$WORK/bin/rsync" <<T
#!/bin/sh
case "\$*" in
*--ignore-times*) echo contents >>"$WORK/passes"; sleep 3 ;;
*--delete*) echo tree >>"$WORK/passes"; sleep 0.6 ;;
esac
exec $(command -v rsync) "\$@"
T
chmod +x "$WORK/bin/rsync"
PATH=$WORK/bin:$PATH

cluster_up 2
make_small_image
cluster_join 1
db_create 1 'sleep 1d'
echo rows >"$(data_on 1)/file"
sleep 1.5 # a younger file counts as changed

expect_success 'volume data is on h2' shoal 1 volume move data h2
expect_prints 'contents tree tree' paste -sd ' ' "$WORK/passes" # two rounds and the final sync
expect_prints rows cat "$(data_on 2)/file"
