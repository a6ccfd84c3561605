#!/usr/bin/env bash
# Names, as containers look them up on a host of a company: with a search domain, and a name server that
# sees what it should not be asked, or does not answer. Two name servers give different addresses.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
need jq python3 musl-gcc
. ../lib_overlay_firewalls.sh

task() { rows 1 "$1" | head -n 1 | cut -d ' ' -f 1; }
inside() { local name=$1; shift; shoal 1 exec "$(task "$name")" "$@"; }
create() { shoal 1 service create -d --network back "$@" >/dev/null || fail "create $2"; }
resolves() { inside "$1" nslookup "$2" 2>/dev/null | grep -qF "$3"; } # SERVICE NAME ANSWER

# name_server ADDRESS ANSWER: every name that ends in .example has that address; what it was asked is in
# $WORK/asked.ADDRESS. It answers SERVFAIL while $WORK/asked.ADDRESS.fail exists.
# It does not answer while $WORK/asked.ADDRESS.silent exists.
name_server() {
    ip -n "$CLUSTER-client" addr add "$1/24" dev eth0 2>/dev/null || true
    setsid ip netns exec "$CLUSTER-client" python3 - "$1" "$2" "$WORK/asked.$1" <<'PYTHON' &
import os, socket, sys
address, answer, log = sys.argv[1:]
server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
server.bind((address, 53))
open(log, "a").close()
while True:
    query, client = server.recvfrom(4096)
    end, labels = 12, []
    while query[end]:
        labels.append(query[end + 1:end + 1 + query[end]].decode())
        end += 1 + query[end]
    name, kind, end = ".".join(labels), query[end + 2], end + 5
    with open(log, "a") as f:
        f.write(name + "\n")
    if os.path.exists(log + ".silent"):
        continue
    known = labels[-1] == "example" and labels[0] == "outside"
    record = b"\xc0\x0c\0\1\0\1\0\0\0\1\0\4" + socket.inet_aton(answer) if known and kind == 1 else b""
    flags = b"\x81\x80" if known else b"\x81\x83"
    if os.path.exists(log + ".fail"):
        flags, record = b"\x81\x82", b""
    server.sendto(query[:2] + flags + b"\0\1" + (b"\0\1" if record else b"\0\0") + b"\0\0\0\0" + query[12:end] + record, client)
PYTHON
    within 30 test -e "$WORK/asked.$1" || fail "name server $1 does not start"
}

# As cluster_up 1, but the host has its resolv.conf before the daemon starts.
HOSTS=1
echo "$GUARD $CLUSTER $HOSTS" >"$WORK/owner"
switch_up
wire 1 "$(address 1)"
wire client 10.99.0.100
host_start 1
name_server 10.99.0.53 192.0.2.1
name_server 10.99.0.54 192.0.2.2
printf 'nameserver 10.99.0.53\nsearch corp.example\n' >"$WORK/resolv.conf"
on_machine 1 mount --bind "$WORK/resolv.conf" /etc/resolv.conf
daemon_start 1
mkdir -p "$WORK/root/bin"
musl-gcc -static -x c -o "$WORK/root/bin/musl-lookup" - <<'C'
#include <netdb.h>
int main(int argc, char **argv) { struct addrinfo *a; return argc != 2 || getaddrinfo(argv[1], 0, 0, &a); }
C
make_image
cluster_join 1
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
shoal 1 network create back >/dev/null
create --name web web:1 sh -c "$(web_server inner)"
create --name client web:1 sleep 1d
create --name other --dns 10.99.0.54 web:1 sleep 1d
for name in web client other; do within 20 running 1 $name 1 || fail "$name does not run"; done

inside client cat /etc/resolv.conf | grep -qx 'options ndots:0' || fail "no ndots:0: $(inside client cat /etc/resolv.conf)"
for name in client other; do
    within 30 inside "$name" curl -sf -m 2 http://web/ || fail "$name does not reach web by its name"
    resolves $name "web.back" 10. || fail "$name does not resolve web with its network"
done
! grep -h web "$WORK"/asked.* || fail "a name server outside was asked for a service"
within 30 resolves client outside.example 192.0.2.1 || fail "the host's name server is not asked"
inside client curl -s -m 1 http://outside/ || true # only the C library uses search domains
grep -qx outside.corp.example "$WORK/asked.10.99.0.53" || fail "the search domain is not used"
within 30 resolves other outside.example 192.0.2.2 || fail "the name server of --dns is not asked"
address=$(inside web ip -o -4 addr show | awk '$4 !~ /^127/ { sub("/.*", "", $4); print $4; exit }')
inside client nslookup "$address" | grep -q 'web\.1\..*\.back' || fail "$address has no name: $(inside client nslookup "$address")"

say "-- an outside name whose address lies in the task's own network"
expect_absent 'cannot reach the external host' shoal 1 doctor
name_server 10.99.0.55 "${address%.*}.200"
create --name hidden --dns 10.99.0.55 web:1 sleep 1d
expect_running 1 hidden 1
within 30 resolves hidden outside.example .200 || fail "the third name server is not asked"
expect_match_within 30 "cannot reach the external host outside.example, because that host's address ${address%.*}.200 is inside the subnet of the container's network back" shoal 1 doctor

say "-- behind a closed port and three silent name servers, the last is reached within the container's one attempt"
ip -n "$CLUSTER-client" addr add 10.99.0.56/24 dev eth0
for i in 57 58 59; do
    : >"$WORK/asked.10.99.0.$i.silent"
    name_server "10.99.0.$i" 192.0.2.7
done
create --name hasty --dns=10.99.0.{56,57,58,59,54} --dns-option attempts:1 web:1 sleep 1d
expect_running 1 hasty 1
expect_exit 0 inside hasty musl-lookup outside.example
expect_exit 0 grep -qx outside.example "$WORK/asked.10.99.0.59"

say "-- musl, as in Alpine, finds services while the name server outside fails"
expect_exit 0 inside client musl-lookup outside.example
: >"$WORK/asked.10.99.0.53.fail"
expect_exit 0 inside client musl-lookup web
expect_exit 0 inside client musl-lookup tasks.web
say ok
