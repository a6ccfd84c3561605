#!/usr/bin/env bash
# A server with a proxy that reads docker.sock, and a folder that two stacks share, comes back on one bare machine.
# Its sites then answer through the proxy.
# shellcheck disable=SC2016 # the containers expand
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_backup.sh
. ../lib_volume.sh
need curl jq restic rsync
needs_mirrors
for i in 1 2 3; do disk "$WORK/$i/state" 3G ext4; done # small, so that the volumes begin small
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 3
make_small_image curl
HOSTS=2 cluster_join 1
cd "$WORK"
expect_exit 0 shoal 1 image import image.tar web:1
expect_exit 0 shoal 1 network create proxy
mkdir -p repository server/{edge/cgi-bin,fetcher,player,downloads/films}
echo word >password
echo old >server/downloads/films/old

# /cgi-bin/go?SITE/FILE asks the container with the label site=SITE.
cat >server/edge/cgi-bin/go <<'END'
#!/bin/sh
address=$(curl -gs --unix-socket /var/run/docker.sock "http://docker/containers/json?filters={\"label\":[\"site=${QUERY_STRING%%/*}\"]}" |
    sed -n 's/.*"IPAddress": *"\([0-9.]*\)".*/\1/p')
echo
[ -z "$address" ] || wget -q -O - "http://$address/${QUERY_STRING#*/}"
END
chmod +x server/edge/cgi-bin/go
deploy() { # STACK MEMBERS-OF-ITS-SERVICE
    cat >"server/$1/compose.yaml" <<END
x-shoal: {survive: true, backup: {repository: $WORK/repository, password-secret: password}}
networks: {default: {name: proxy, external: true}}
secrets: {password: {file: $WORK/password}}
services:
  app: {image: "web:1", restart: always, stop_signal: KILL, command: [httpd, -f, -h, /www], labels: {site: $1},
        deploy: {update_config: {monitor: 100ms}}, $2}
END
    expect_exit 0 shoal 1 stack deploy -c "server/$1/compose.yaml" "$1"
}
deploy edge 'ports: ["80:80"], volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro", "./cgi-bin:/www/cgi-bin:ro"]'
deploy fetcher 'volumes: ["../downloads:/www"]'
deploy player 'volumes: ["../downloads/films:/www:ro"]'
visit() { host client curl -sS -m 10 "http://$(address "$1")/cgi-bin/go?$2"; } # HOST SITE/FILE
expect_exit 0 shoal 1 exec fetcher_app.1 sh -c 'echo new >/www/films/new'
expect_match_within 60 '^new$' visit 1 player/new
for stack in edge fetcher player; do expect_exit 0 shoal 1 stack backup $stack; done

say "-- only the repository and its password are left"
for i in 1 2; do host_unplug $i; done
rm -r server
expect_exit 0 shoal 3 init --advertise-addr "$(address 3)"
for stack in edge fetcher player; do
    expect_exit 0 shoal 3 stack restore --repository "$WORK/repository" --password-file password $stack
done
expect_match_within 60 '^old$' visit 3 fetcher/films/old
expect_match_within 60 '^new$' visit 3 player/new

say "-- the two stacks still share their folder"
expect_exit 0 shoal 3 exec fetcher_app.1 sh -c 'echo later >/www/films/later'
expect_prints later visit 3 player/later
say "a whole server comes back"
