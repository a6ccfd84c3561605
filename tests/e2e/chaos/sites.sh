#!/usr/bin/env bash
# The lab's topologies do to packets what the scenario says; --seeds and --shrink.
set -eu
: "${SHOAL_BUILD:?build directory}" "${SHOAL_SOURCE:?source directory}"
shoal=$SHOAL_BUILD/shoal
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

. "$SHOAL_SOURCE/tests/e2e/lib_verdict.sh"
need_privileges
[ -x "$shoal" ] || skip "this build has no $shoal"
unshare -n true 2>/dev/null || skip "network namespaces cannot be made here"
for tool in crun conmon nft busybox jq mke2fs; do
    command -v "$tool" >/dev/null || skip "$tool is not installed"
done

# Containers on the host's network of h1 ask a server on h2, which tells their address and its MTU.
cat >paths.txt <<'EOT'
cluster managers=1 workers=1
site home subnet=192.168.1.0/24 nodes=h1 nat=masquerade mapping=60s delay=20ms path-mtu=1300 block=81/tcp
network lan subnet=192.168.7.0/24 nodes=h1,h2 mtu=1400 advertise=private
setup shoal config create ask ask.sh
setup shoal config create answer answer.sh
setup shoal service create -d --name s --network host --constraint node.hostname==h2 --config answer lab:1 sh /answer
setup shoal service create -d --name c --network host --constraint node.hostname==h1 --config ask lab:1 sh /ask
expect "from 10.99.0.64 mtu 1400, 81 blocked, 1300 passes, 1301 is lost, late" in shoal service logs c
then new-address home
expect "from 10.99.0.65" in shoal service logs c
EOT
cat >answer.sh <<'EOT'
mkdir -p /w/cgi-bin
cat >/w/cgi-bin/who <<'END'
#!/bin/sh
echo
echo "from $(echo "$REMOTE_ADDR" | sed 's/.*://; s/]//') mtu $(cat /sys/class/net/eth1/mtu)"
END
chmod +x /w/cgi-bin/who
httpd -p 81 -h /w
exec httpd -f -p 80 -h /w
EOT
cat >ask.sh <<'EOT'
while sleep 0.1; do
    who=$(timeout 5 wget -qO- http://10.99.0.2/cgi-bin/who) || continue
    timeout 1 wget -qO- http://10.99.0.2:81/cgi-bin/who >/dev/null && port=open || port=blocked
    ms=$(ping -c 1 -W 5 -s 1272 10.99.0.2 | sed -n 's/.*time=\([0-9]*\).*/\1/p')
    ping -c 1 -W 1 -s 1273 10.99.0.2 >/dev/null && large=passes || large='is lost'
    [ -n "$ms" ] && [ "$ms" -ge 40 ] && echo "$who, 81 $port, 1300 passes, 1301 $large, late"
done
EOT
# Their HTTP is not encrypted, which the lab must notice also behind a gateway.
! "$shoal" chaos lab --quiet --report paths.json paths.txt >paths 2>&1 || fail "plain HTTP passes"
[ "$(jq -c '[.findings[].rule] | unique' paths.json)" = '["encrypted"]' ] || fail "$(cat paths)"
grep -q 'site home 192.168.1.0/24: h1, behind NAT' paths || fail "$(cat paths)"
! grep -q INCOMPLETE paths || fail "$(cat paths)"

cat >closed.txt <<'EOT'
cluster managers=1 workers=1
site home subnet=192.168.1.0/24 nodes=h1 nat=masquerade
at 0s kill h2
EOT
! "$shoal" chaos lab --quiet --report closed.json closed.txt >closed 2>&1 || fail "a manager behind NAT is joined"
jq -r '.findings[].text' closed.json | grep -q 'does not form.*h2.*h1 cannot be reached from outside home' ||
    fail "$(cat closed)"

printf 'cluster managers=1 workers=0\nat 0s pause h1 for 10ms\n' >sound.txt
"$shoal" chaos lab --quiet --seed 7 --seeds 2 sound.txt >sound 2>&1 || fail "$(cat sound)"
grep -q '^seed 7: passed' sound && grep -q ', seed 8$' sound || fail "$(cat sound)"

printf 'cluster managers=1 workers=0\nload writes\nat 0s pause node for 10ms\nat 0s pause node for 20ms\nexpect write-outage=1ms\n' >strict.txt
! "$shoal" chaos lab --quiet --shrink strict.txt >strict 2>&1 || fail "a run that is shrunk passes"
[ "$(grep '^at ' strict)" = 'at 0s pause h1 for 20ms' ] || fail "$(cat strict)"
