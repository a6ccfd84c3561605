#!/usr/bin/env bash
# A mirror works wherever its two nodes have a link: either copy dials, and if neither can, the daemons relay.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
need nft

close_ports() { # HOST
    host "$1" nft -f - <<'RULES'
table inet firewall {
    chain input {
        type filter hook input priority 0; policy drop;
        iifname != "eth0" accept
        ct state established,related accept
    }
}
RULES
}
status() { shoal 1 volume status --format json data; }
is_direct() { status | holds '.Mirror.Set.InSync and (.Mirror.Relayed | not)'; }
is_relayed() { status | holds '.Mirror.Set.InSync and .Mirror.Relayed'; }
write_on() { dd of="$(mounted_on "$1")/$2" if=/dev/urandom bs=1M count=4 conv=fsync status=none; }

cluster_up 3
make_small_image
for i in 2 3; do close_ports $i; done
cluster_join 1
db_create 1 'sleep 1d'

say "-- only the mirror can dial"
expect_exit 0 shoal 1 volume mirror --size 32M data h2
expect_within 60 is_direct
expect_within 60 db_is_on 1
epoch=$(status | jq .Mirror.Set.Version)
daemon_restart 2 TERM
expect_exit 0 write_on 1 first
expect_exit 0 status
expect_json ".Mirror.Set.Version == $epoch"

say "-- only the holder can"
expect_ready 1 2
expect_exit 0 shoal 1 volume move data h2
expect_within 60 is_direct

say "-- neither can"
expect_exit 0 shoal 1 node update --availability pause h1
expect_exit 0 shoal 1 volume mirror data h3
expect_within 60 is_relayed
expect_within 60 db_is_on 2
expect_exit 0 write_on 2 second
sum=$(cat "$(mounted_on 2)"/{first,second} | md5sum)
daemon_restart 3 TERM
expect_exit 0 write_on 2 third
expect_within 60 is_relayed
expect_exit 0 shoal 1 volume move data h3
expect_within 60 db_is_on 3
[ "$(cat "$(mounted_on 3)"/{first,second} | md5sum)" = "$sum" ] || fail "the relayed copy differs"
expect_within 60 is_relayed

say "-- a port is opened"
host 2 nft delete table inet firewall
expect_within 120 is_direct
say "the mirror has followed the links"
