#!/usr/bin/env bash
# A large volume of a project is imported straight into its mirrored volume, so the disk need not hold it twice.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh
needs_mirrors
need iptables runc docker-compose jq
. ../lib_overlay_firewalls.sh
packages_fetch docker.io containerd

HOSTS=2
echo "$GUARD $CLUSTER $HOSTS" >"$WORK/owner"
switch_up
make_image
for i in 1 2; do
    wire $i "$(address $i)"
    disk "$WORK/$i/state" $((7 * 1024 ** 3)) ext4
    host_start $i
done
packages_install 1 docker.io containerd
service_start 1 dockerd dockerd --data-root "$WORK/1/docker" --exec-root /run/docker --pidfile /run/docker.pid \
    --host unix:///run/docker.sock --storage-driver vfs --cgroup-parent "/$GROUP/docker"
for i in 1 2; do daemon_start $i --disk-min-free 10m; done
cluster_join 1
on_h1() { on_machine 1 env -u DOCKER_HOST -C "$WORK/media" HOME="$WORK" "$@"; }
import() { on_h1 "$SHOAL" --socket "$WORK/1/run/shoal.sock" stack import --survive "$@"; }

mkdir "$WORK/media"
cd "$WORK/media"
cat >compose.yaml <<'YAML'
services:
  app:
    image: "web:1"
    stop_signal: KILL
    command: sh -c 'busybox grep /films /proc/self/mountinfo >>/films/mounts; [ ! -e /films/refuse -o ! -e /sys/class/net/egress0 ] && exec sleep 1d'
    volumes: ["films:/films"]
volumes: {films: {}}
YAML
expect_within 90 on_h1 docker version
on_h1 docker import "$WORK/image.tar" web:1 >/dev/null
expect_exit 0 on_h1 /usr/bin/docker-compose -f compose.yaml up -d
FILMS=$(on_h1 docker volume inspect -f '{{.Mountpoint}}' media_films)
head -c 8M /dev/urandom >"$FILMS/film"
fallocate -l 4G "$FILMS/blank" # it counts as data
expect_success 'volume media_films' import --dry-run
truncate -s 260M "$FILMS/blank"

say "-- a move that fails leaves no files, and frees the name"
touch "$FILMS/refuse"
expect_error 'media has not moved to Shoal; it runs under Docker' import --timeout 5s
expect_match 'starting the project again'
expect_within 90 has_no_images 1
expect_within 90 has_no_copies 1
expect_absent media_films shoal 1 volume ls
expect_absent 'set aside as volume media_films' cat "$WORK/1/log"
expect_within 90 prints_no 'media_films ' shoal 1 volume ls --cluster

say "-- the move"
rm "$FILMS/refuse"
expect_success 'serves again after' import
expect_volume 1 media_films Mirror.Set.InSync=true Protection.Mirror=labels
expect_prints "$(sha256sum <"$FILMS/film")" shoal 1 exec media_app.1 sh -c 'busybox sha256sum </films/film'
# No task has had a plain folder of the node's disk.
expect_success ' /data /films ' shoal 1 exec media_app.1 cat /films/mounts
expect_absent runtime/volumes shoal 1 exec media_app.1 cat /films/mounts
expect_exit 0 shoal 1 volume move media_films h2
expect_match_within 60 "$(sha256sum <"$FILMS/film")" shoal 1 exec media_app.1 sh -c 'busybox sha256sum </films/film'
