#!/bin/sh
# An address hook that assigns an IPv4 floating address to this server in Hetzner's cloud. It needs curl and jq.
#
#     /etc/shoal/hcloud-token    mode 600: an API token of the project that may write
#     /etc/shoal/hcloud-server   this server's ID
token=$(cat /etc/shoal/hcloud-token) && me=$(cat /etc/shoal/hcloud-server) && command -v jq >/dev/null || exit 78
api=https://api.hetzner.cloud/v1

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
    409 | 423) exit 75 ;; # another change is under way
    401 | 403) exit 77 ;;
    400 | 404) exit 78 ;;
    *) exit 1 ;;
    esac
}
field() { printf '%s\n' "$answer" | jq -r "$@"; }

page=1 found=
while [ -z "$found" ] && [ "$page" != null ]; do
    ask "floating_ips?per_page=50&page=$page"
    found=$(field --arg ip "$2" '.floating_ips[] | select(.ip == $ip) | "\(.id)/\(.server)"') &&
        page=$(field .meta.pagination.next_page) || exit 1
done
[ -n "$found" ] || { echo "the project has no floating address $2" >&2 && exit 78; }
[ "${found#*/}" != "$me" ] || exit 0

ask "floating_ips/${found%/*}/actions/assign" -d "{\"server\":$me}"
while [ "$(field .action.status)" = running ]; do
    sleep 1
    ask "actions/$(field .action.id)"
done
[ "$(field .action.status)" = success ] || { printf '%s\n' "$answer" >&2 && exit 1; }
