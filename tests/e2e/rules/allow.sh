#!/usr/bin/env bash
# --allow: who reaches a service on its own host and from another, by address and virtual IP, over IPv4
# and IPv6, and by other ways; changes of the rules; a daemon that is stopped.
set -eu
cd "$(dirname "$0")"
. ../lib_rules.sh

# shellcheck disable=SC2119 # no further programs
rules_up
start db 2 --network back --allow near:80/tcp --allow far:80 --allow far:82 --allow far:53/udp --allow late:80 \
    --publish 8080:81 --publish mode=host,published=8082,target=81
start near 2 --network back
start far 1 --network back
for service in db near far; do expect_listening $service; done
TASK=$(task_of db .ID) VIP=$(vip_of db back)
{ read -r DB && read -r DB6; } < <(addresses_of db eth1)
for service in near far; do expect_within 30 reaches $service "$VIP:80"; done
start near-other 2 --network back # their nodes route to db by now
start far-other 1 --network back
for service in near-other far-other; do expect_listening $service; done

say "-- only the named services, and only on their ports"
for to in "$DB" "[$DB6]" "$VIP"; do
    for service in near far; do
        expect_open $service "$to:80"
        expect_refused $service "$to:81"
        expect_refused $service-other "$to:80"
    done
done
datagram() { inside "$1" bash -c "exec 3<>/dev/udp/$DB/53; echo a >&3; read -r -t 20 <&3" || true; }
undelivered() { inside db grep '^Udp: [0-9]' /proc/net/snmp | cut -d ' ' -f 3; } # NoPorts
datagram near 2>/dev/null
expect_prints 0 undelivered
datagram far 2>/dev/null
expect_prints 1 undelivered

say "-- its own connections and its published ports work; other ways around do not"
expect_open db "$(addresses_of far-other eth0 | head -n 1):80"
expect_open db "$DB:81"
expect_within 30 ask 1
expect_within 30 ask 2 8082
expect_exit 7 host 2 "${GET[@]}" "http://$(addresses_of db egress0 | head -n 1):80/"
expect_exit 7 host 2 "${GET[@]}" "http://$(addresses_of db eth0 | head -n 1):80/"
expect_exit 0 shoal 2 image import "$WORK/image.tar" alone:1
expect_error 'refused' shoal 2 container run --rm --network back --name near alone:1 wget -O- "http://$DB:80/"

say "-- doctor names who was refused, also after it has gone; why names rules without effect"
expect_exit 0 shoal 1 service rm near-other
expect_within 30 prints_no near-other shoal 2 container ls
expect_finding 'node h2: service db has refused far-other on port 80/tcp'
expect_finding 'service db has refused near on port 53/udp, 1 time'
expect_finding 'service db has refused near-other on port 80/tcp, 3 times'
expect_success 'the rule late:80/tcp has no effect: the service late does not exist' shoal 1 service why db

say "-- a source that comes later is let in at its first attempt"
expect_exit 0 shoal 1 service create --name late --mode replicated-job --restart-condition none --network back \
    --constraint node.hostname==h1 web:1 curl -sSf http://db/

say "-- a rule that goes ends its connections; no task is replaced"
inside far bash -c "exec 3<>/dev/tcp/$DB/82; while echo a >&3 && read -r <&3; do : >'$WORK/echoed'; sleep 0.05; done" \
    2>/dev/null &
TALKER=$!
expect_within 30 test -e "$WORK/echoed"
expect_exit 0 shoal 1 service update --allow-add far-other db
expect_within 30 reaches far-other "$DB:81"
rm "$WORK/echoed"
expect_within 30 test -e "$WORK/echoed"
expect_exit 0 shoal 1 service update --allow-rm far:82 --allow-rm far-other db
expect_within 30 ended $TALKER
expect_refused far-other "$DB:81"
expect_error 'must be one of the service.s rules' shoal 1 service update --allow-rm far:82 db

say "-- also if the client ignores the reset and the server talks on"
expect_exit 0 shoal 1 service update --allow-add far:83 db
expect_within 30 inside far bash -c ": </dev/tcp/$DB/83"
inside far bash -c "exec 3</dev/tcp/$DB/83; while read -r <&3; do : >'$WORK/heard'; done" 2>/dev/null &
LISTENER=$!
expect_within 30 test -e "$WORK/heard"
expect_exit 0 inside far nft "table ip deaf { chain c { type filter hook prerouting priority raw
    tcp sport 83 tcp flags rst counter drop; }; }"
expect_exit 0 shoal 1 service update --allow-rm far:83 db
expect_match_within 30 'packets ([3-9]|[0-9]{2,}) ' inside far nft list table ip deaf # refused again and again
expect_exit 0 inside far nft delete table ip deaf
expect_within 60 ended $LISTENER

say "-- audit mode only counts"
expect_exit 0 shoal 1 service update --allow-mode audit db
expect_within 30 reaches far-other "[$DB6]:80"
expect_finding 'service db would have refused far-other on port 80/tcp'
expect_exit 0 shoal 1 service update --allow-mode enforce db
expect_within 30 fails_with 'connect' reaches far-other "$DB:80"

say "-- the rules hold without the daemon, and the next one changes them"
expect_exit 0 shoal 1 update --down-after 5m # or its tasks are replaced while a slow machine checks them
daemon_stop 2
expect_open far "$DB:80"
expect_refused far-other "$DB:80"
daemon_start 2
daemon_stop 2 KILL
expect_open near "$VIP:80"
expect_refused near "$VIP:81"
expect_success 'warning: service db: .* not confirmed by h2;' shoal 1 service update --allow-rm late:80 db
daemon_start 2
expect_exit 0 shoal 1 service update --allow-mode off db
expect_within 30 reaches far-other "$DB:80"
expect_error 'No such file' inside db nft list table inet shoal_allow
expect_prints "$TASK" task_of db .ID
