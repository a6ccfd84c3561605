#!/usr/bin/env bash
# A client that knows only a name is served again after the loss of the node that it led to. The hook changes it in BIND.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
need named nsupdate tsig-keygen dig curl

SERVER=$(address 100)
sed "s|/etc/shoal|$WORK|g" "$SHOAL_SOURCE/packaging/hooks/nsupdate.sh" >"$WORK/hook"
chmod +x "$WORK/hook"
echo "$SERVER" >"$WORK/nsupdate-server"
tsig-keygen shoal >"$WORK/nsupdate.key"

# AppArmor lets the program at its usual path read only the system's folders.
mkdir "$WORK/bind"
cp "$(command -v named)" "$WORK/bind/named"
printf '$TTL 60\n@ SOA ns admin 1 60 60 600 60\n@ NS ns\nns A %s\nwww AAAA 2001:db8::1\n' "$SERVER" >"$WORK/bind/zone"
cat >"$WORK/bind/named.conf" <<T
include "$WORK/nsupdate.key";
options {
    directory "$WORK/bind"; pid-file none; session-keyfile none;
    listen-on { $SERVER; }; listen-on-v6 { none; };
    recursion no; dnssec-validation no; notify no;
};
controls { };
zone "example.test" { type primary; file "zone"; update-policy { grant shoal name www.example.test. A AAAA; }; };
T
ask_dns() { host client dig +short +time=1 +tries=1 "@$SERVER" "$@"; }
is_served() { host client curl -sf -m 1 "http://$(ask_dns www.example.test A):8080/"; }
holder() { shoal "$1" address ls | sed -n 's/^public .*held by h//p' | grep .; }

DAEMON_OPTIONS+=(--address-hook "$WORK/hook")
cluster_up 3
make_small_image
host client "$WORK/bind/named" -g -n 1 -c "$WORK/bind/named.conf" </dev/null >"$WORK/bind/log" 2>&1 &
expect_match_within 30 "^$SERVER" ask_dns ns.example.test
cluster_join 3

say "-- a private address is published only if a setting says so"
expect_error 'without --public-address' shoal 1 address create --hook public www.example.test
for i in 1 2 3; do
    options=("${DAEMON_OPTIONS[@]}")
    DAEMON_OPTIONS+=(--public-address "$(address $i)")
    daemon_restart $i TERM
    DAEMON_OPTIONS=("${options[@]}")
    expect_ready $i 1 2 3
done
for i in 1 2 3; do expect_exit 0 shoal $i image import "$WORK/image.tar" web:1; done
expect_exit 0 shoal 1 service create --name web --mode global --publish 8080:80 --stop-signal KILL web:1 sh -c "$(web_server hello)"
expect_error 'its hook fails' shoal 1 address create --hook other mail.example.test
expect_exit 0 shoal 1 address create --hook public WWW.example.test
first=$(holder 1)
expect_prints "$(address "$first")" ask_dns www.example.test A
expect_prints '' ask_dns www.example.test AAAA
expect_within 30 is_served
expect_settled
expect_match_within 30 'the floating address www.example.test' shoal 1 survival

say "-- the holder is cut off"
began=$(milliseconds)
ip -n "$CLUSTER-sw" link set "p$first" down
expect_within 60 is_served
say "the name is served again after $(($(milliseconds) - began)) ms"
other=$((first % 3 + 1))
expect_within 30 holder $other
expect_prints "$(address "$(holder $other)")" ask_dns www.example.test A
