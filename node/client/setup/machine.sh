# shellcheck shell=sh
# What runs as root on a machine that is being set up. script.c puts variables before this text and the
# name of a step after it; the rest of standard input is the step's own. Each step prints lines for
# facts.h, and ends with the facts as they then are. On failure the cause is on standard error.
#
#   INSTALLER        the text of packaging/shoal-install
#   MANAGER          HOST:PORT of the manager to join or to dial; empty for the first node
#   FILE, SUM        install: name and SHA-256 of the file on standard input
#   ADVERTISE        prepare, join: the address to advertise, or empty; the token is on standard input
#   NEW_NAME         prepare: the name for the node, or empty
#   FIREWALL         prepare: the one in which to open the cluster's port, or empty
#   AVAILABILITY     join: that of the node, or empty
set -u
export LC_ALL=C PATH="$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/sbin"
LOGIN_UID=$1 SSH_ADDRESS=${4:-}
UPLOADS=/var/cache/shoal-setup # a directory that begins so remains from an unfinished installation
CONFIG=/etc/shoal/daemon.conf
printf '\nstarted=yes\n'

die() { echo "$*" >&2; exit 1; }
has() { command -v "$1" >/dev/null 2>&1; }
installer() { printf '%s' "$INSTALLER" | sh -s "$@"; }
node() { shoal --socket /run/shoal/shoal.sock "$@"; }
setting() { sed -n "s/^[[:space:]]*$1[[:space:]]*=[[:space:]\"]*\([^[:space:]\"#]*\).*/\1/p" $CONFIG 2>/dev/null; }
own_port() { setting listen | sed -n 's/.*:\([0-9]*\)$/\1/p' | grep . || echo 2377; }
manager_host() { echo "${MANAGER%:*}" | tr -d '[]'; }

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

own_address() {
    { [ -n "$MANAGER" ] && ip -o route get "$(manager_host)" 2>/dev/null | sed -n 's/.* src \([^ ]*\).*/\1/p' | grep .; } ||
        echo "$SSH_ADDRESS"
}

can_dial() { has bash && has timeout; }
dial() { timeout 10 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$(manager_host)" "${MANAGER##*:}" 2>/dev/null || echo cut_off=yes; }

print_network() {
    echo "address=$(own_address)"
    echo "addresses=$(ip -o -4 address show scope global 2>/dev/null | grep -cvE '^[0-9]+: shoal')"
    [ -z "$MANAGER" ] || ! can_dial || dial
}

# One that is active and has no rule for the cluster's port: an administrator's rule is not widened.
print_firewall() {
    if rules=$(ufw status 2>/dev/null) && [ "${rules#*Status: active}" != "$rules" ]; then
        firewall=ufw
    elif rules=$(firewall-cmd --list-all-zones 2>/dev/null); then
        firewall=firewalld
    else
        return 0
    fi
    echo "$rules" | grep -qw "$(own_port)" || echo firewall=$firewall
}

# What an installation needs, and cannot fetch.
print_missing() {
    tools="tar gzip sha256sum mktemp"
    if ! has apt-get && ! has dnf; then
        tools="$tools conmon nft"
        has runc || tools="$tools crun"
    fi
    echo "missing=$(for tool in $tools; do has "$tool" || printf ' %s' "$tool"; done)"
}

# The one with the advertised address; behind NAT, the one that leads to the manager or the client.
own_interface() {
    advertised=${ADVERTISE:-$(setting advertise)}
    for wanted in "$advertised" "$(echo "${advertised%:*}" | tr -d '[]')" "$(own_address)"; do
        ip -o address show scope global | while read -r _ name _ address _; do
            case $wanted in "$name" | "${address%/*}") echo "$name" ;; esac
        done | grep -m 1 . && return
    done
    ip -o route show default | sed -n 's/.* dev \([^ ]*\).*/\1/p' | grep -m 1 .
}

# For any source: later nodes are not known yet, and one behind NAT does not know its own.
open_firewall() {
    port=$(own_port) interface=$(own_interface) || return
    if [ "$FIREWALL" = ufw ]; then
        place="on $interface"
        ufw allow in on "$interface" to any port "$port" comment Shoal >&2 || return
    else
        zone=$(firewall-cmd --get-zone-of-interface="$interface" 2>/dev/null) || zone=$(firewall-cmd --get-default-zone)
        place="in the zone $zone"
        set -- --zone="$zone" --add-port="$port/tcp" --add-port="$port/udp"
        firewall-cmd --permanent "$@" >&2 && firewall-cmd "$@" >&2 || return
    fi
    echo "say=$FIREWALL: opened port $port, TCP and UDP, $place"
}

name_node() {
    mkdir -p "${CONFIG%/*}" && touch $CONFIG && sed -i '/^[[:space:]]*hostname[[:space:]]*=/d' $CONFIG &&
        printf '\nhostname = %s\n' "$NEW_NAME" >>$CONFIG && systemctl restart shoal.service
}

print_facts() {
    installer system || exit
    echo "kernel=$(uname -s) $(uname -r)"
    echo "machine=$(cat /proc/sys/kernel/random/boot_id) $(uname -n)"
    echo "name=$(setting hostname | grep . || uname -n)"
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
    print_firewall
    print_missing
    [ "$(getenforce 2>/dev/null)" != Enforcing ] || echo selinux=yes
    print_facts
}

step_install() {
    earlier=$(echo "$UPLOADS".*)
    upload=$(mktemp -d "$UPLOADS.XXXXXX") || exit
    trap 'rm -f "$upload/$FILE"' EXIT
    trap 'exit 1' HUP PIPE TERM
    cat >"$upload/$FILE" || exit
    [ "$(sha256sum <"$upload/$FILE")" = "$SUM  -" ] || die "$FILE did not arrive whole"
    relay installer install "$upload/$FILE" || exit
    # shellcheck disable=SC2086 # a list
    rm -rf "$upload" $earlier
    step_inspect
}

step_prepare() {
    [ -z "$NEW_NAME" ] || name_node || die "cannot set hostname in $CONFIG and restart the daemon; do so by hand"
    [ -z "$FIREWALL" ] || open_firewall || die "cannot open port $(own_port) in $FIREWALL; open it by hand, TCP and UDP"
    step_inspect
}

step_dial() {
    can_dial || die "it lacks bash or timeout"
    dial
    print_facts
}

step_join() { # [--label KEY=VALUE]..
    relay node join --token-stdin "$@" ${ADVERTISE:+--advertise-addr "$ADVERTISE"} ${AVAILABILITY:+--availability "$AVAILABILITY"} "$MANAGER" || exit
    print_facts
}
