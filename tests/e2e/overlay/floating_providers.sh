#!/usr/bin/env bash
# The hooks for Cloudflare and Hetzner's cloud change only what differs, and tell a wrong setting from a wait.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
need python3 curl jq

HOSTS=0
echo "$GUARD $CLUSTER $HOSTS" >"$WORK/owner"
switch_up
wire client "$(address 100)"
host client python3 providers.py 127.0.0.1 "$WORK/locked" </dev/null >"$WORK/changes" 2>"$WORK/providers.log" &
expect_within 30 grep -q listening "$WORK/changes"
hook() { # NAME ADDRESS [PUBLIC]
    sed "s|https://api[a-z.]*|http://127.0.0.1|; s|/etc/shoal|$WORK|g" "$SHOAL_SOURCE/packaging/hooks/$1.sh" >"$WORK/hook"
    host client env -i PATH="$PATH" SHOAL_PUBLIC_ADDRESS="${3:-}" sh "$WORK/hook" acquire "$2" 1
}
seen=1
expect_changes() { # LINE..
    expect_prints "$(printf '%s\n' "$@")" tail -n +$((seen + 1)) "$WORK/changes"
    seen=$((seen + $#))
}

expect_exit 78 hook cloudflare www.example.test 192.0.2.1
echo wrong | tee "$WORK/cloudflare-token" >"$WORK/hcloud-token"
echo z1 >"$WORK/cloudflare-zone"
echo 42 >"$WORK/hcloud-server"
expect_exit 77 hook cloudflare www.example.test 192.0.2.1
expect_exit 77 hook hetzner-cloud 198.51.100.55
echo right | tee "$WORK/cloudflare-token" >"$WORK/hcloud-token"

say "-- Cloudflare"
for _ in 1 2; do expect_exit 0 hook cloudflare www.example.test 192.0.2.11; done
expect_changes 'POST www.example.test A 192.0.2.11 False'
expect_exit 0 hook cloudflare www.example.test 192.0.2.1
expect_changes 'PATCH www.example.test A 192.0.2.1 False'
expect_exit 0 hook cloudflare two.example.test 192.0.2.2
expect_changes 'PATCH two.example.test A 192.0.2.2 True' 'DELETE two.example.test AAAA 2001:db8::1 False'

say "-- Hetzner's cloud"
expect_exit 78 hook hetzner-cloud 198.51.100.99
touch "$WORK/locked"
expect_exit 75 hook hetzner-cloud 198.51.100.55
rm "$WORK/locked"
for _ in 1 2; do expect_exit 0 hook hetzner-cloud 198.51.100.55; done
expect_changes 'assign 55 42' 'done'
