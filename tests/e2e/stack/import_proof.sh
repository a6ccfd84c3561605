#!/usr/bin/env bash
# An import goes back unless the ports answer again, and leaves no other user of a volume behind. The stack sees the
# files as the containers did, although Docker maps their owners.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
need iptables runc rsync docker-compose
. ../lib_overlay_firewalls.sh
packages_fetch docker.io containerd
unshare --user true || skip "the kernel lacks user namespaces"

HOSTS=1
echo "$GUARD $CLUSTER $HOSTS" >"$WORK/owner"
chmod 755 "$WORK"
switch_up
wire client 10.99.0.100
wire 1 "$(address 1)"
host_start 1
make_small_image
packages_install 1 docker.io containerd
on_machine 1 sh -c 'echo daemon:200000:65536 | tee /etc/subuid >/etc/subgid'
service_start 1 dockerd dockerd --data-root "$WORK/1/docker" --exec-root /run/docker --pidfile /run/docker.pid \
    --host unix:///run/docker.sock --storage-driver vfs --cgroup-parent "/$GROUP/docker" --userns-remap daemon
daemon_start 1 --disk-min-free 10m
cluster_join 1
on_h1() { on_machine 1 env -u DOCKER_HOST -C "$WORK" HOME="$WORK" "$@"; }
import() { on_h1 "$SHOAL" --socket "$WORK/1/run/shoal.sock" stack import "$@"; }
page() { host client busybox timeout 5 busybox wget -q -Y off -O - "http://$(address 1):8080/"; }
in_web() { shoal 1 exec site_web.1 sh -c "$1"; }

umask 022
mkdir -p "$WORK/site/"{uploads,conf}
cd "$WORK/site"
echo 1 | tee conf/a real.ini >key
ln -s real.ini link.ini
chown 200033:200033 uploads
# In a task, the file /www/fault chooses a server that never listens, or one that only other containers reach.
cat >serve <<'SH'
[ ! -e /sys/class/net/egress0 ] || case $(cat /www/fault) in
    silent) exec sleep 1d ;;
    inward) exec httpd -f -h /www -p "$(busybox ip -o -4 addr show egress0 | busybox awk '{ sub("/.*", "", $4); print $4 }'):8000" ;;
esac
exec httpd -f -h /www -p 8000
SH
cat >compose.yaml <<'YAML'
services:
  web:
    image: web:1
    command: sh /serve
    user: "33:33"
    stop_signal: KILL
    restart: always
    ports: ["8080:8000", "127.0.0.1:8081:8000", {target: 8000, published: 8082, mode: host}]
    volumes: ["www:/www", "./uploads:/tmp", "./conf:/conf", "./link.ini:/app.ini", "./serve:/serve:ro", "./key:/key:ro"]
    deploy: {update_config: {monitor: 100ms}}
volumes: {www: {}}
YAML
expect_within 90 on_h1 docker version
on_h1 docker import -c 'VOLUME /state' "$WORK/image.tar" web:1 >/dev/null
expect_exit 0 on_h1 /usr/bin/docker-compose -f site/compose.yaml up -d # Compose 1 records that path as it is
WWW=$(on_h1 docker volume inspect -f '{{.Mountpoint}}' site_www)
echo old >"$WWW/index.html"
chown -R 200033:200033 "$WWW"
expect_exit 0 on_h1 docker exec -u 0 site_web_1 sh -c 'echo kept >/state/file'
expect_match_within 30 old page

say "-- another user of a volume, and a file that the stack could not read"
expect_exit 0 on_h1 docker run -d --name backup --network none -v site_www:/www:ro web:1 sleep 1d
expect_error "the container backup also uses Docker's volume site_www" import --dry-run
expect_exit 0 on_h1 docker kill backup
expect_match_within 30 'note: the container backup stays with Docker' import --dry-run
chown 200033 key
chmod 600 key
expect_error 'Docker remaps the user IDs of the files in ./key' import --dry-run
chmod 644 key

for fault in silent inward; do
    say "-- a port that is $fault in the stack"
    echo $fault >"$WWW/fault"
    expect_within 90 prints_no site shoal 1 volume ls --cluster
    expect_error 'site_web: port 8000/tcp answered under Docker, but does not answer now' import --timeout 30s
    expect_success 'site has not moved to Shoal; it runs under Docker' echo "$ERR"
    expect_match_within 30 old page
done

say "-- the move"
: >"$WWW/fault"
expect_within 90 prints_no site shoal 1 volume ls --cluster
expect_success 'serves again after' import
expect_prints old page
expect_exit 0 in_web 'echo new >/www/index.html && echo 1 >/tmp/upload'
expect_prints 1 in_web 'cat /app.ini'
expect_prints 33:33 in_web 'busybox stat -c %u:%g /tmp'

say "-- later deploys send the settings, and leave the data alone"
expect_exit 1 test -e compose.shoal.yaml
expect_success 'no changes' shoal 1 stack diff
echo 2 | tee conf/a real.ini >uploads/upload
expect_exit 0 shoal 1 stack deploy
expect_prints 2,2,1,new,kept in_web 'cat /conf/a /app.ini /tmp/upload /www/index.html /state/file | busybox paste -sd,'
expect_prints "$(on_h1 docker inspect -f '{{.Config.Hostname}}' site_web_1)" in_web 'busybox hostname'
