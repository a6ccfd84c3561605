#!/bin/sh
# An address hook that points a name at this node in Cloudflare's DNS. It needs curl and jq.
#
#     /etc/shoal/cloudflare-token   mode 600: an API token that may edit the zone's DNS
#     /etc/shoal/cloudflare-zone    the zone's ID
#
# A record that exists keeps its lifetime, and stays proxied if it is. A new one lives for 60 s, which is the least.
token=$(cat /etc/shoal/cloudflare-token) && zone=$(cat /etc/shoal/cloudflare-zone) && command -v jq >/dev/null || exit 78
api=https://api.cloudflare.com/client/v4/zones/$zone
case $SHOAL_PUBLIC_ADDRESS in
*:*) type=AAAA ;;
*) type=A ;;
esac

# Sets $answer, or exits. The token is in no argument, which other users could read.
ask() { # PATH [CURL-OPTION..]
    path=$1
    shift
    answer=$(echo "Authorization: Bearer $token" |
        curl -sS -m 20 -H @- -H 'Content-Type: application/json' -w '\n%{http_code}' "$@" "$api/$path") || exit 1
    status=$(printf '%s\n' "$answer" | tail -n 1)
    answer=$(printf '%s\n' "$answer" | sed '$d')
    case $status in 2??) return ;; esac
    printf '%s\n' "$answer" >&2
    case $status in
    401 | 403) exit 77 ;;
    400 | 404) exit 78 ;;
    *) exit 1 ;;
    esac
}
field() { printf '%s\n' "$answer" | jq -r "$@"; }

ask "dns_records?name=$2"
records=$(field '.result[] | select(.type == "A" or .type == "AAAA") | "\(.id)/\(.content)"') || exit 1
kept=$(echo "$records" | grep -m 1 "/$SHOAL_PUBLIC_ADDRESS\$")
record="\"type\":\"$type\",\"name\":\"$2\",\"content\":\"$SHOAL_PUBLIC_ADDRESS\""
if [ -z "$records" ]; then
    ask dns_records -d "{$record,\"ttl\":60}"
elif [ -z "$kept" ]; then
    kept=$(echo "$records" | head -n 1)
    ask "dns_records/${kept%/*}" -X PATCH -d "{$record}"
fi
for other in $records; do # they would lead some clients to a lost node
    [ "$other" = "$kept" ] || ask "dns_records/${other%/*}" -X DELETE
done
