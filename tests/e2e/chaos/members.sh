#!/usr/bin/env bash
# Nodes join, retire, and are removed and replaced under load, also while the leader is cut off.
set -eu
: "${SHOAL_BUILD:?build directory}" "${SHOAL_SOURCE:?source directory}"
. "$SHOAL_SOURCE/tests/e2e/chaos/lib_lab.sh"

cat >members.txt <<'EOT'
cluster managers=3 workers=1
setup shoal node update --label-add old=yes h4
service web replicas=2 port=8080
probe http web
load writes
at 0s join manager
expect '"Role": "manager"' in shoal node inspect h5
then  retire h1
then  cut leader from others for 3s
at 0s replace h4
expect '"Labels": {}' in shoal node inspect h4
then  remove h2
EOT
lab 0 members.txt
is '[.faults[] | .nodes[0]] | del(.[2])' '["h5","h1","h4","h2"]'
is '[.states | group_by(.node)[] | last.state == "no member"]' '[true,true,false,false,false]'
echo "the members change"
