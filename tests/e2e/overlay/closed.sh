#!/usr/bin/env bash
# What was not opened is closed, and stays so: the rows "closed" of reach.txt. ROWS="dns later" tries only those.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_docker.sh
need jq docker python3
rows=${ROWS:-$(awk '$1 == "closed" { print $3 }' reach.txt)}
cluster_up 0
cd "$WORK"

OUTSIDE=$(address 100)
expect_exit 0 shoal 1 access cert nodes --node "$(address 1)" --node "$(address 2)"
echo "nameserver $OUTSIDE" >resolv.conf
HOSTS=2
echo "$GUARD $CLUSTER $HOSTS" >"$WORK/owner"
for i in 1 2; do
    wire $i "$(address $i)"
    host_start $i
    nsenter -t "$(cat "$WORK/$i/mounts.pid")" -m mount --bind "$WORK/resolv.conf" /etc/resolv.conf
    daemon_start $i --tls-listen 0.0.0.0:2376 --tls-dir "$WORK/nodes" --tls-allow-tokens
done
HOSTS=1 cluster_join 1
make_image
# In place of Caddy, the image has a server that only passes the health check.
printf '#!/bin/sh\necho ok >/dev/shm/health; exec httpd -f -p 8080 -h /dev/shm\n' >caddy
chmod +x caddy
tar -rf image.tar --transform 's|^|./bin/|' caddy
expect_exit 0 shoal 1 image import image.tar web:1

SERVER='image: "web:1", stop_signal: KILL, deploy: {update_config: {monitor: 100ms}}'
SERVER+=', command: [sh, -c, "mkdir /www; echo hello >/www/index.html; httpd -p 81 -h /www; exec httpd -f -p 80 -h /www"]'
GET=(curl -sSf -m 20 --noproxy '*')
gets() { shoal 1 exec "$1" "${GET[@]}" "http://$2/"; } # SERVICE HOST:PORT
deploy() { shoal 1 stack deploy -c "$1.yml" "$@"; }      # STACK [OPTION..]

row_sites() {
    expect_exit 0 shoal 1 https enable --acme off --image web:1
    for site in shop blog; do
        cat >$site.yml <<YAML
services:
  web: {$SERVER, networks: [shoal-https, z], x-shoal: {https: {hosts: [$site.example.test]}}}
  api: {$SERVER, networks: [shoal-https, z], x-shoal: {https: {hosts: [api.$site.example.test]}}}
networks: {z: {}, shoal-https: {external: true}}
YAML
        expect_exit 0 deploy $site -d
    done
    expect_within 60 gets shoal-https shop_web:80
    expect_within 60 gets blog_web blog_api:81 # over their own network, although that is not their first
    expect_exit 7 gets blog_web shop_web:81
    expect_exit 7 gets blog_web shop_web:80

    expect_exit 0 shoal 1 service create -d --name lone --network shoal-https --publish-host lone.example.test --stop-signal KILL --update-monitor 100ms \
        --canary 1 --canary-check "curl -sf --noproxy '*' --retry-connrefused --retry 5 http://\$SHOAL_CANARIES/" web:1 sh -c "$(web_server v1)"
    expect_within 60 gets lone lone:80
    expect_exit 0 shoal 1 service update --env-add A=1 lone
}

row_later() {
    setsid ip netns exec "$CLUSTER-client" busybox httpd -f -p 8000 -h "$WORK/" & # the clean-up ends what names that directory
    echo hello >index.html
    write() { printf 'services:\n  db: {%s, networks: [back]%s}\nnetworks: {back: {internal: %s}}\n' "$SERVER" "${2:-}" "$1" >app.yml; }
    has_proxy() { shoal 1 service inspect shoal-https >/dev/null 2>&1; }
    is_internal() { object_has app_back .Internal; }
    write false
    expect_exit 0 deploy app
    expect_within 30 gets app_db "$OUTSIDE:8000"

    expect_exit 0 shoal 1 service create -d --name guest --network app_back --replicas 0 web:1
    write true
    expect_error 'app_back cannot become internal while service guest uses it' deploy app
    expect_exit 0 shoal 1 service rm guest

    write true ', entrypoint: [/missing]' # The deploy fails, and its tasks get their way out back.
    expect_exit 1 deploy app
    expect_within 60 gets app_db "$OUTSIDE:8000"
    expect_exit 1 is_internal

    write true
    expect_exit 0 deploy app
    expect_exit 7 gets app_db "$OUTSIDE:8000"
    expect_exit 0 is_internal
    expect_prints 'no changes' deploy app

    has_proxy || expect_exit 0 shoal 1 https enable --acme off --image web:1
    write true ', x-shoal: {https: {hosts: [db.example.test]}}'
    expect_exit 0 deploy app
    expect_within 60 gets shoal-https app_db:80
    expect_exit 7 gets app_db "$OUTSIDE:8000"

    write false
    expect_exit 0 deploy app
    expect_exit 0 gets app_db "$OUTSIDE:8000"
    expect_exit 1 is_internal
}

row_dns() {
    setsid ip netns exec "$CLUSTER-client" python3 -u -c '
import socket, sys
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.bind((sys.argv[1], 53))
print("listening")
while True:
    query, sender = s.recvfrom(2000)
    print(query[12:])
    s.sendto(query[:2] + b"\x81\x83" + query[4:], sender)' "$OUTSIDE" "$WORK/" >queries &
    expect_within 30 grep -q listening queries
    cat >names.yml <<YAML
services:
  inner: {$SERVER, networks: [closed], dns: [127.0.0.11]}
  outer: {$SERVER, networks: [closed, default]}
networks: {closed: {internal: true}}
YAML
    expect_exit 0 deploy names
    expect_exit 0 shoal 1 network create -d bridge --internal cellar
    expect_exit 6 shoal 1 run --rm --network cellar web:1 "${GET[@]}" http://from-inner.example.test/
    expect_exit 6 gets names_inner from-inner.example.test
    expect_exit 0 gets names_inner outer
    expect_exit 6 gets names_outer from-outer.example.test
    expect_within 30 grep -q from-outer queries
    expect_absent from-inner cat queries
}

row_redeploy() {
    write() { printf 'version: "3.8"\nservices:\n  admin: {%s, ports: ["127.0.0.1:%s:80", "1%s:81"]}\n' "$SERVER" "$1" "$1" >local.yml; }
    write 8079
    expect_exit 0 deploy local
    for port in 8080 8081; do
        write $port
        expect_exit 0 docker stack deploy --resolve-image never -c local.yml local
        expect_within 30 host 1 "${GET[@]}" "http://127.0.0.1:$port/"
        expect_within 30 host client "${GET[@]}" "http://$(address 1):1$port/" # The deploy has reached the node.
        expect_exit 7 host client "${GET[@]}" "http://$(address 1):$port/"
    done
    expect_exit 0 shoal 1 service update --publish-add 8081:80 local_admin
    expect_within 30 host client "${GET[@]}" "http://$(address 1):8081/"
}

row_restore() { # It ends host 1, so it is the last row.
    local kept leaked join
    with() { SHOAL_ACCESS_TOKEN=$1 SHOAL_CERT_PATH=$WORK/guest host client "$SHOAL" --host "tcp://$(address 2):2376" node ls; }
    mkdir guest
    cp ca/cert.pem guest/ca.pem
    kept=$(shoal 1 access grant kept --role admin --token)
    leaked=$(shoal 1 access grant leaked --role admin --token)
    join=$(shoal 1 token manager -q)
    shoal 1 backup-key >key
    expect_exit 0 shoal 1 backup backup
    expect_exit 0 shoal 1 access revoke leaked
    host_kill 1
    restore() { shoal 2 restore --yes backup <key; }
    expect_success 'shoal access resume' restore
    expect_match_within 30 'leaked +admin +token +suspended' shoal 2 access ls
    expect_exit 1 with "$kept"
    expect_exit 0 shoal 2 access resume kept
    expect_exit 0 with "$kept"
    expect_success 'kept +admin +token +20' shoal 2 access ls
    expect_exit 1 with "$leaked"
    expect_absent "$join" shoal 2 token manager -q
}

for row in $rows; do
    say "-- $row"
    "row_$row"
done
say ok
