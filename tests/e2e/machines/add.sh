#!/usr/bin/env bash
# Bare machines become a cluster by two commands of an ordinary user, whose client then remembers it.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_machines.sh
. ../lib_setup.sh
setup_up 3

traces() { # of what a run could change
    local i
    for i in 1 2 3; do
        machine "$i" sh -c 'systemctl show -p MainPID --value shoal; wc -c /var/log/dpkg.log'
        grep -c 'audit: POST' "$WORK/$i/log"
    done
}
managers() { laptop shoal cluster show -q | xargs; }

say "-- a client that remembers nothing uses the local socket"
expect_error 'cannot connect to /run/shoal/shoal.sock' laptop shoal node ls
expect_error 'shoal init ssh://' laptop shoal node add ssh://root@h1
expect_prints '' managers

say "-- the client sends itself; ssh's aliases, ports and sudo work"
laptop sh -c 'printf "%s\n" "Host third" "HostName h3" "User root" "Port 2222" >.ssh/config'
machine 2 ip address add 10.98.0.2/24 dev eth0 # a machine with two addresses needs no option
expect_success "h1:2222: sending $PACKAGE" laptop shoal init ssh://root@h1:2222
expect_match 'h1:2222: ready as a manager'
expect_success 'h2: ready as a manager' laptop shoal node add --manager ssh://admin@h2 ssh://third
expect_match 'third: ready as a manager'
! grep -q SHTKN <<<"$OUT$ERR" || fail "a token was printed"
expect_exit 0 laptop shoal node ls --format json
[ "$(grep -c '"ready"' <<<"$OUT")" = 3 ] || unexpected "did not list three ready nodes"
expect_success '"NodeAddr": "10.99.0.2"' shoal 2 info
expect_prints 'ssh://root@h1:2222 ssh://admin@h2?sudo ssh://third' managers

say "-- a second run changes nothing"
before=$(traces)
expect_success 'a member already' laptop shoal init ssh://root@h1:2222
expect_success 'third: .*a member already' laptop shoal node add --manager ssh://admin@h2 ssh://third
expect_prints "$before" traces
expect_prints 'ssh://root@h1:2222 ssh://admin@h2?sudo ssh://third' managers

say "-- a machine is added only to vote"
expect_error 'shoal node update --voter' laptop shoal node add --voter ssh://third
expect_exit 0 shoal 3 leave --force
expect_exit 0 laptop shoal node rm --force h3
expect_success 'third: ready as a voter' laptop shoal node add --voter ssh://third
expect_success 'h3 +ready +drain +reachable' laptop shoal node ls
expect_success 'third: .*a member already' laptop shoal node add --voter ssh://third

say "-- the manager that the client talks to is retired, and returns with labels"
expect_success '"Name": "h1"' laptop shoal info
expect_success 'h1 is retired' laptop shoal node retire h1
expect_prints 'ssh://admin@h2?sudo ssh://third' managers
expect_match_within 30 '"LocalNodeState": "inactive"' shoal 1 info
expect_exit 0 laptop shoal node add --label "note=it's \$new" ssh://root@h1:2222
expect_success '"note": "it.s .new"' laptop shoal node inspect h1
expect_exit 0 laptop shoal node promote h1
expect_match_within 60 'h1 +ready +active +reachable' laptop shoal node ls
expect_exit 0 laptop shoal node add --manager ssh://root@h1:2222
laptop sh -c 'jq ".Managers |= [last] + .[:-1]" .config/shoal/cluster.json >reordered && cat reordered >.config/shoal/cluster.json'

say "-- a named node has priority, and commands about this machine stay here"
expect_success '"Name": "h3"' laptop shoal --host ssh://third info
expect_success '"Name": "h3"' laptop env SHOAL_HOST=ssh://third shoal info
expect_success '"Name": "h3"' laptop env DOCKER_HOST=ssh://third shoal info
expect_error 'cannot connect to /run/shoal/shoal.sock' laptop shoal leave --force

say "-- the client falls over to another manager, also while it runs"
laptop shoal ui --listen 127.0.0.1:7948 >"$WORK/ui" 2>&1 &
expect_within 60 grep -q 'http://' "$WORK/ui"
overview() { laptop curl -sf -m 30 "$(grep -o 'http://[^ ]*' "$WORK/ui")overview"; }
expect_within 60 overview
machine 1 systemctl stop shoal
expect_exit 0 overview
expect_success '"Name": "h[23]"' laptop shoal info
expect_success '^ssh://(admin@h2|third).* ssh://root@h1:2222' managers
machine 2 systemctl stop shoal
machine 3 systemctl stop shoal
expect_error 'no manager of the saved context can be used' laptop shoal node ls

say "-- forgetting"
expect_error 'not a manager that' laptop shoal cluster forget ssh://h9
expect_exit 0 laptop shoal cluster forget ssh://third 'ssh://admin@h2?sudo'
expect_prints ssh://root@h1:2222 managers
laptop sh -c 'echo damaged >.config/shoal/cluster.json'
expect_error 'cluster.json: .*shoal --context default cluster forget' laptop shoal node ls
expect_exit 0 laptop shoal cluster forget
expect_error 'cannot connect to /run/shoal/shoal.sock' laptop shoal node ls
say "three machines became a cluster"
