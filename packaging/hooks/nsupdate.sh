#!/bin/sh
# An address hook that points a name at this node by dynamic DNS (RFC 2136). It needs nsupdate.
#
#     /etc/shoal/nsupdate.key      mode 600: a key that may change the name's A and AAAA records, as tsig-keygen prints it
#     /etc/shoal/nsupdate-server   the address of the zone's primary server
lifetime=30
server=$(cat /etc/shoal/nsupdate-server) && command -v nsupdate >/dev/null && [ -r /etc/shoal/nsupdate.key ] || exit 78
case $SHOAL_PUBLIC_ADDRESS in
*:*) type=AAAA ;;
*) type=A ;;
esac

answer=$(nsupdate -t 10 -k /etc/shoal/nsupdate.key 2>&1 <<END
server $server
update delete $2. A
update delete $2. AAAA
update add $2. $lifetime $type $SHOAL_PUBLIC_ADDRESS
send
END
) && exit 0
echo "$answer" >&2
case $answer in
*REFUSED* | *NOTAUTH* | *NOTZONE* | *TSIG*) exit 77 ;;
*) exit 1 ;;
esac
