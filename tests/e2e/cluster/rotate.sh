#!/usr/bin/env bash
# Keys are rotated under load: the gossip key when a node is removed, the root CA key on request. No
# container is touched, no node loses the cluster, no request fails.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 4
cluster_join 3
make_small_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
shoal 1 service create -d --name web --mode global --prefer-local -p 8080:80 web:1 sh -c "$(web_server web)" >/dev/null
expect_running 1 web 4
# A host that knows of its own web server asks no other. Until then a client of it may be led to host 4,
# which is about to be killed.
each_its_own() {
    local i answers=''
    for i in 1 2 3 4; do
        answers+=$(for _ in $(seq 8); do ask "$i"; done | sort -u)$'\n'
    done
    [ "$(grep -c . <<<"$answers")" = 4 ] && [ "$(sort -u <<<"$answers" | grep -c .)" = 4 ]
}
within 20 each_its_own || fail "hosts do not answer by their own web servers"

for i in 1 2 3; do LOAD_PAUSE=0.02 load_start "host$i" ask_cheaply "$i"; done

say "-- the gossip key changes when a node is removed"
host_kill 4
within 30 node_is 1 4 down || { shoal 1 node ls; fail "host 4 is not down"; }
within 30 shoal 1 node rm h4 || fail "host 4 cannot be removed"
for i in 1 2 3; do
    within 30 grep -qE 'gossip.* key 2\b.*(only|alone)' "$WORK/$i/log" || fail "host $i does not change its gossip key"
done
expect_ready 1 1 2 3
# Host 4 was unreachable; nobody else was, for want of the new key.
for i in 1 2 3; do
    [ "$(grep -c 'is unreachable' "$WORK/$i/log")" -le 1 ] || fail "the new key cut off a node"
done

say "-- the root CA key changes; a node that is away delays it and is not locked out"
daemon_kill 3
within 30 node_is 1 3 down || { shoal 1 node ls; fail "host 3 is not down"; }
old_token=$(shoal 1 token worker -q)
old_root=$(shoal 1 ca)
shoal 1 ca --rotate --detach || fail "the rotation does not begin"
# rotates HOST: as that manager sees it
rotates() { api "$1" GET /swarm 2>/dev/null | holds .RootRotationInProgress >/dev/null; }
rests() { api "$1" GET /swarm 2>/dev/null | holds '.RootRotationInProgress == false' >/dev/null; }
behind() { # the nodes without a certificate of the new root
    local root
    root=$(api 1 GET /swarm 2>/dev/null | jq .TLSInfo.TrustRoot)
    api 1 GET /nodes 2>/dev/null |
        jq -r --argjson root "$root" '.[].Description | select(.TLSInfo.TrustRoot != $root) | .Hostname'
}
waits_for_3() { rotates 1 && [ "$(behind)" = h3 ] && shoal 1 ca | grep -q '^2 of 3 .*h3'; }
within 30 waits_for_3 || { shoal 1 ca; fail "the rotation does not wait for host 3 alone"; }
[ "$(shoal 1 token worker -q)" = "$old_token" ] || fail "the token changed before the end"
leads 1 1 && daemon_kill 1 && daemon_start 1 # and a new leader continues it
within 30 waits_for_3 || { shoal 1 ca; fail "the next leader does not continue the rotation"; }
daemon_start 3
over() { local root; root=$(shoal "$1" ca) && [ "$root" != "$old_root" ] && rests "$1"; }
for i in 1 2 3; do within 30 over "$i" || { shoal "$i" ca; fail "the rotation does not end on host $i"; }; done
expect_ready 1 1 2 3
[ "$(shoal 1 token worker -q)" != "$old_token" ] || fail "the join token still names the old root"
for i in 1 2 3; do
    daemon_kill "$i"
    daemon_start "$i"
done
expect_ready 1 1 2 3 # under the new root
wire 5 "$(address 5)"
HOSTS=5
echo "$GUARD $CLUSTER $HOSTS" >"$WORK/owner" # for the end
daemon_start 5
expect_error "token|cluster" shoal 5 join --token "$old_token" --advertise-addr "$(address 5)" "$(address 1):2377"
expect_exit 0 shoal 5 join --token "$(shoal 1 token worker -q)" --advertise-addr "$(address 5)" "$(address 1):2377"
expect_ready 1 5
expect_exit 0 shoal 1 ca --rotate # again, and it waits until it is done
rests 1 || fail "ca --rotate returns before the rotation is done"

for i in 1 2 3; do
    read -r good bad <<<"$(load_stop "host$i")"
    say "host $i: $good requests answered, $bad failed"
    [ "$good" -gt 20 ] || fail "too few requests to host $i to judge by"
    [ "$bad" = 0 ] || fail "requests to host $i failed"
done
