#!/usr/bin/env bash
# Published ports with the rules for old versions of nft, and after nft was upgraded. Here nft only
# reports an old version; `./dev distros` runs a real one.
set -eu
cd "$(dirname "$0")"
. ../lib_local.sh

need
# shellcheck disable=SC2016 # the script expands
printf '#!/bin/sh\n[ "$1" != --version ] || exec echo nftables v1.0.2\nexec %s "$@"\n' "$(command -v nft)" |
    install -D /dev/stdin "$WORK/bin/nft"
PATH=$WORK/bin:$PATH local_up 1
cluster_join 1
serve alone -p 8081:80 -p "$(address 1):8082:80"
expect_exit 0 shoal 1 service create -d --name web --replicas 2 -p 8080:80 web:1 sh -c "$(web_server web)"

both_answer() { [ "$(for _ in $(seq 8); do ask 1; done | sort -u | wc -l)" = 2 ]; }
has_rule() { host 1 nft list table inet shoal_ingress | grep -q "$1"; }
ports_answer() { # RULE
    expect_within 30 has_rule "$1"
    expect_within 30 both_answer
    expect_within 30 host_reaches client "$(address 1):8081" alone
    expect_within 30 host_reaches client "$(address 1):8082" alone
}
ports_answer 'tcp dport 8080'

say "-- the rules return after a flush"
host 1 nft flush ruleset
ports_answer 'tcp dport 8080'

say "-- and after chains were emptied"
host 1 nft 'flush chain inet shoal_egress from_outside; flush table inet shoal_ingress'
ports_answer 'tcp dport 8080'

say "-- a newer nft takes over"
daemon_stop 1 TERM
daemon_return 1
ports_answer @ports4
