#!/usr/bin/env bash
# A server with a proxy that reads docker.sock, a folder that two stacks share, and a VPN comes back on one bare machine.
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
# A program behind another's network, with a secret and a volume that its image declares; and a long name.
mkdir -p server/media/fetch
printf '%s\n' 'FROM web:1' 'VOLUME /www' >server/media/fetch/Dockerfile
echo token >server/media/key
LONG=machine-learning-worker-for-recognizing-the-faces-in-photos
cat >server/media/compose.yaml <<END
x-shoal: {survive: true, backup: {repository: $WORK/repository, password-secret: password}}
networks: {default: {name: proxy, external: true}}
secrets: {password: {file: $WORK/password}, key: {file: key}}
x-idle: &idle {restart: always, stop_signal: KILL, command: [httpd, -f, -h, /www]}
services:
  vpn: {<<: *idle, image: "web:1", command: [sleep, 1d], labels: {site: vpn}, deploy: {update_config: {monitor: 100ms}}}
  fetch: {<<: *idle, build: fetch, network_mode: "service:vpn", secrets: [key]}
  $LONG: {<<: *idle, build: fetch, labels: {site: faces}, x-shoal: {survive: false}, deploy: {update_config: {monitor: 100ms}}}
END
expect_exit 0 shoal 1 stack deploy -c server/media/compose.yaml media
expect_exit 0 shoal 1 exec media_vpn.1.fetch sh -c 'echo queue >/www/list'
faces=$(shoal 1 service ls | sed -n 's/.*\(media_machine[^ ]*\).*/\1/p')
expect_exit 0 shoal 1 exec "$faces.1" sh -c 'echo anna >/www/list'
visit() { host client curl -sS -m 10 "http://$(address "$1")/cgi-bin/go?$2"; } # HOST SITE/FILE
expect_exit 0 shoal 1 exec fetcher_app.1 sh -c 'echo new >/www/films/new'
expect_match_within 60 '^new$' visit 1 player/new
for stack in edge fetcher player media; do expect_exit 0 shoal 1 stack backup $stack; done

say "-- only the repository and its password are left"
for i in 1 2; do host_unplug $i; done
rm -r server
expect_exit 0 shoal 3 init --advertise-addr "$(address 3)"
for stack in edge fetcher player media; do
    expect_exit 0 shoal 3 stack restore --repository "$WORK/repository" --password-file password $stack
done
expect_match_within 60 '^old$' visit 3 fetcher/films/old
expect_match_within 60 '^new$' visit 3 player/new
expect_match_within 60 '^queue$' visit 3 vpn/list
expect_match_within 60 '^anna$' visit 3 faces/list
expect_prints token shoal 3 exec media_vpn.1.fetch cat /run/secrets/key

say "-- the two stacks still share their folder"
expect_exit 0 shoal 3 exec fetcher_app.1 sh -c 'echo later >/www/films/later'
expect_prints later visit 3 player/later
say "a whole server comes back"
