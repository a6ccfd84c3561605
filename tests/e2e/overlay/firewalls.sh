#!/usr/bin/env bash
# Hosts whose firewall drops what it does not know: containers reach the outside and published ports
# answer, whether the firewall or the daemon was there first, and again after a reload or when all rules
# were flushed. What the administrator forbids explicitly stays forbidden.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
need jq socat iptables iptables-legacy dbus-daemon
. ../lib_overlay_firewalls.sh
packages_fetch ufw firewalld python3-firewall python3-nftables python3-cap-ng libnm0 gir1.2-nm-1.0

task() { rows "$1" out | head -n 1 | cut -d ' ' -f 1; }
goes_out() { shoal "$1" exec "$(task "$1")" curl -sf -m 2 "http://10.99.0.100:9000/"; }
answers() { ask "$1" 8080 && ask "$1" 8081; }
is_closed() { run_command ask "$1" 8080; [[ $CODE =~ ^(7|28)$ ]]; } # curl: refused, or no reply in time
works() { # HOST WHEN
    within 10 goes_out "$1" || fail "$2: containers do not reach the outside"
    within 10 answers "$1" || fail "$2: published ports do not answer"
}
# The jump to our chain is before the log and the drop, and behind the administrator's rules.
place() { on_machine "$1" iptables -S FORWARD | grep -c '' | grep -q . && on_machine "$1" iptables -S FORWARD | grep -n SHOAL | cut -d : -f 1; }

cluster_up 3
make_image
mkdir -p "$WORK/www" && echo outside >"$WORK/www/index.html"
setsid ip netns exec "$CLUSTER-client" busybox httpd -f -p 9000 -h "$WORK/www" &
for i in 1 2 3; do # three clusters of one host each
    shoal "$i" init --advertise-addr "$(address "$i")" >/dev/null || fail "init"
    shoal "$i" image import "$WORK/image.tar" web:1 >/dev/null
    shoal "$i" service create -d --name out web:1 sleep 1d >/dev/null
    shoal "$i" service create -d --name web -p 8080:80 web:1 sh -c "$(web_server ingress)" >/dev/null
    shoal "$i" service create -d --name host --publish mode=host,published=8081,target=80 \
        web:1 sh -c "$(web_server host)" >/dev/null
done
for i in 1 2 3; do
    within 20 running "$i" out 1 && within 20 running "$i" web 1 && within 20 running "$i" host 1 \
        || fail "services of host $i do not run"
    works "$i" "no firewall"
done

say "-- ufw, with iptables on nf_tables"
ufw_install 1
on_machine 1 ufw --force enable >/dev/null
works 1 "ufw enabled"
on_machine 1 iptables -S FORWARD | grep -A 2 ufw-before-forward | grep -q SHOAL-FORWARD \
    || fail "the jump is not behind the rules of ufw: $(on_machine 1 iptables -S FORWARD)"
on_machine 1 ufw route deny proto tcp to any port 80 >/dev/null
within 10 is_closed 1 || fail "a port that ufw denies explicitly answers"
on_machine 1 ufw route delete deny proto tcp to any port 80 >/dev/null
works 1 "rule deleted"
on_machine 1 ufw reload >/dev/null
works 1 "ufw reloaded"
daemon_kill 1
on_machine 1 ufw --force reset >/dev/null
on_machine 1 ufw --force enable >/dev/null
daemon_start 1
works 1 "daemon started after ufw"
on_machine 1 ufw disable >/dev/null
works 1 "ufw disabled"

say "-- nf_tables: all rules flushed, then rules of the administrator"
on_machine 1 nft flush ruleset
works 1 "flushed"
on_machine 1 nft -f - <<'EOF'
flush ruleset
table inet filter {
  chain input { type filter hook input priority filter; policy drop; ct state established,related accept; tcp dport { 2377, 7946 } accept; }
  chain forward { type filter hook forward priority filter; policy drop; ct state established,related accept; }
}
EOF
works 1 "policy drop"

say "-- iptables-legacy"
on_machine 2 iptables-legacy -P FORWARD DROP
works 2 "policy"
on_machine 2 iptables-legacy -F
on_machine 2 iptables-legacy -A FORWARD -i lan0 -j ACCEPT
on_machine 2 iptables-legacy -A FORWARD -j REJECT
works 2 "flushed, last rule rejects"

say "-- firewalld"
firewalld_install 3
firewalld_start 3
works 3 "firewalld started"
on_machine 3 firewall-cmd --reload >/dev/null
works 3 "firewalld reloaded"
daemon_kill 3
service_stop 3 firewalld
firewalld_start 3
daemon_start 3
works 3 "daemon started after firewalld"
say ok
