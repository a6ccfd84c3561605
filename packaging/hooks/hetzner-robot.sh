#!/bin/sh
# An address hook that moves an IPv4 failover address between Hetzner's dedicated servers, which takes 40 to 60 s. It needs curl.
#
#     /etc/shoal/hetzner-ip      the server's main address
#     /etc/shoal/hetzner.netrc   mode 600: machine robot-ws.your-server.de login USER password PASSWORD
#
# Robot allows 100 queries and 50 changes an hour. Each address takes 60 of these, so one account can have two.
url=https://robot-ws.your-server.de/failover/$2
me=$(cat /etc/shoal/hetzner-ip) || exit 78
ask() { curl -sS --connect-timeout 10 --netrc-file /etc/shoal/hetzner.netrc "$@" "$url" | tr -d ' \n'; }

answer=$(ask) # Robot limits the rate of changes, so look first
case $answer in
*"\"active_server_ip\":\"$me\""*) exit 0 ;;
*'"failover":'* | *RATE_LIMIT_EXCEEDED*) answer=$(ask -d "active_server_ip=$me") ;;
esac
echo "$answer" >&2
case $answer in
*"\"active_server_ip\":\"$me\""* | *FAILOVER_ALREADY_ROUTED*) exit 0 ;;
*FAILOVER_LOCKED* | *FAILOVER_NOT_COMPLETE*) exit 75 ;;
*'"status":40'[014]*) exit 78 ;;
*) exit 1 ;;
esac
