#!/usr/bin/env bash
# The only manager of a cluster loses power, and keeps Raft's log, the store and the history.
# No other manager has a copy that could hide a missing flush.
set -eu
cd "$(dirname "$0")"
. ./lib_power.sh

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

# The log can rebuild a lost store until the log is compacted. With few entries, that happens at 128 MiB,
# which these 280 secrets of 500 KiB exceed.
head -c 500K /dev/zero >large
{
    echo 'services: {unused: {image: "lab:1", deploy: {replicas: 0}}}'
    echo 'secrets:'
    seq -f '  s%g: {file: large}' 280
} >ballast.yml

cat >manager-without-power.txt <<'EOT'
# The only manager loses power after it has compacted its log.
cluster managers=1 workers=0
setup shoal stack deploy -d -c ballast.yml ballast
load writes
# The power fails before the first task starts, because unpacking an image flushes the whole disk.
at 1s power h1 for 1s
expect "ballast_s280" in shoal secret ls
then shoal service create -d --name once --mode replicated-job --restart-condition none lab:1 sh -c "exit 7"
expect "exited with 7" in shoal history
# Without the service, the manager cannot derive this notice from the store again.
then shoal service rm once
# The history is saved in the background, and a daemon that stops waits for that.
then stop h1 for 100ms
then power h1 for 1s
expect "exited with 7" in shoal history
expect recovery=180s
EOT
lab manager-without-power.txt
