# shellcheck shell=sh
# What runs as root on a machine that is being set up. script.c puts variables before this text and the
# name of a step after it; the rest of standard input is the step's own. Each step prints lines for
# facts.h, and ends with the facts as they then are. On failure the cause is on standard error.
#
#   INSTALLER        the text of packaging/shoal-install
#   MANAGER          HOST:PORT of the manager to join; empty for the first node
#   FILE, SUM        install: name and SHA-256 of the file on standard input
#   ADVERTISE        join: the address to advertise, or empty; the token is on standard input
set -u
export LC_ALL=C PATH="$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/sbin"
LOGIN_UID=$1 SSH_ADDRESS=${4:-}
UPLOADS=/var/cache/shoal-setup # a directory that begins so remains from an unfinished installation
printf '\nstarted=yes\n'

has() { command -v "$1" >/dev/null 2>&1; }
installer() { printf '%s' "$INSTALLER" | sh -s "$@"; }
node() { shoal --socket /run/shoal/shoal.sock "$@"; }

# Passes a command's output on as progress, and keeps its status.
relay() {
    { status=$({ { "$@" 3>&- 4>&-; echo $? >&3; } | while read -r line; do printf 'say=%s\n' "$line"; done >&4; } 3>&1); } 4>&1
    return "${status:-1}"
}

print_taken_ports() {
    # With ports of its own choice, the daemon checks them when it joins.
    ! grep -rhsE '^[^#]*(listen|-port)' /etc/shoal /etc/systemd/system/shoal.service.d |
        grep -qvE '(tls|metrics|registry)-listen' || return 0
    ! grep -qsE "^ *[0-9]+: [0-9A-F]+:0949 [0-9A-F:]+ 0A " /proc/net/tcp /proc/net/tcp6 || echo taken=2377/tcp
    for port in 2377 7946 7947; do
        ! grep -qsE "^ *[0-9]+: [0-9A-F]+:$(printf %04X $port) " /proc/net/udp /proc/net/udp6 || echo taken=$port/udp
    done
}

print_network() {
    host=$(echo "${MANAGER%:*}" | tr -d '[]')
    address=$SSH_ADDRESS
    [ -z "$MANAGER" ] || address=$(ip -o route get "$host" 2>/dev/null | sed -n 's/.* src \([^ ]*\).*/\1/p')
    echo "address=${address:-$SSH_ADDRESS}"
    echo "addresses=$(ip -o -4 address show scope global 2>/dev/null | grep -cvE '^[0-9]+: (shoal|docker)')"
    [ -z "$MANAGER" ] || ! has bash || ! has timeout ||
        timeout 10 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$host" "${MANAGER##*:}" 2>/dev/null || echo cut_off=yes
}

print_facts() {
    installer system || exit
    echo "kernel=$(uname -s) $(uname -r)"
    echo "machine=$(cat /proc/sys/kernel/random/boot_id) $(uname -n)"
    echo "time=$(date +%s)"
    echo "uid=$LOGIN_UID"
    state=/var/lib/shoal
    [ -d $state ] || state=/var/lib
    df -Pk $state | { read -r _; read -r _ _ _ free _; echo "free_kib=$free"; }
    [ ! -e /var/lib/shoal/member ] || echo has_membership=yes
    for upload in "$UPLOADS".*; do [ ! -d "$upload" ] || echo unfinished=yes; done
    ! has shoal || printf 'info=%s\n' "$(node info 2>/dev/null | tr -d '\n')"
} </dev/null

step_inspect() {
    print_taken_ports
    print_network
    print_facts
}

step_install() {
    earlier=$(echo "$UPLOADS".*)
    upload=$(mktemp -d "$UPLOADS.XXXXXX") || exit
    trap 'rm -f "$upload/$FILE"' EXIT
    trap 'exit 1' HUP PIPE TERM
    cat >"$upload/$FILE" || exit
    [ "$(sha256sum <"$upload/$FILE")" = "$SUM  -" ] || { echo "$FILE did not arrive whole" >&2; exit 1; }
    relay installer install "$upload/$FILE" || exit
    # shellcheck disable=SC2086 # a list
    rm -rf "$upload" $earlier
    step_inspect
}

step_join() {
    relay node join --token-stdin ${ADVERTISE:+--advertise-addr "$ADVERTISE"} "$MANAGER" || exit
    print_facts
}
