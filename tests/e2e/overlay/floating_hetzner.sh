#!/usr/bin/env bash
# The hook for Hetzner's Robot moves an address with one change, waits for the provider's lock, and gives way at a
# wrong login. The provider takes 9 s in place of a minute: more than a third of the limit, as a lock may.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
need python3 curl
A=192.0.2.50
sed "s|https://robot-ws.your-server.de|http://$(address 100)|; s|/etc/shoal|$WORK/etc-\$(hostname)|g" \
    "$SHOAL_SOURCE/packaging/hooks/hetzner-robot.sh" >"$WORK/hook"
chmod +x "$WORK/hook"
login() { echo "machine $(address 100) login shop password $2" >"$WORK/etc-h$1/hetzner.netrc"; }
for i in 1 2 3; do
    mkdir "$WORK/etc-h$i"
    address $i >"$WORK/etc-h$i/hetzner-ip"
    login $i hunter22
done
DAEMON_OPTIONS+=(--address-hook "$WORK/hook" --address-hook-timeout 18s)
cluster_up 3
cluster_join 1
host client python3 robot.py "$(address 100)" 9 "$WORK/limited" </dev/null >"$WORK/robot" 2>"$WORK/robot.log" &
expect_within 30 grep -q listening "$WORK/robot"
changes() { sed -n 's/^changing .*\.//p' "$WORK/robot"; }
has_changes() { [ "$(changes | wc -l)" = "$1" ]; }

expect_exit 0 shoal 1 address create --hook front $A
expect_match "held by h$(changes)\$"
first=$(changes)

say "-- the next holder fails during its change, and the third meets the lock; neither may query any more"
touch "$WORK/limited"
expect_exit 0 shoal 1 node update --availability drain "h$first"
expect_within 30 has_changes 2
second=$(changes | tail -n 1)
third=$((6 - first - second))
expect_exit 0 shoal 1 node update --availability drain "h$second"
expect_within 30 grep -q "FAILOVER_LOCKED $(address $third)" "$WORK/robot"
expect_exit 0 shoal 1 node update --availability active "h$first" # it would take over if the third gave way
expect_match_within 60 "held by h$third" shoal 1 address ls
expect_prints "$first"$'\n'"$second"$'\n'"$third" changes

say "-- a wrong login is tried once"
login "$first" mistyped
expect_exit 0 shoal 1 node update --availability drain "h$third"
expect_match_within 30 'its hook fails' shoal 1 address ls
expect_prints 1 grep -c UNAUTHORIZED "$WORK/robot"
say "the hook for Hetzner works"
