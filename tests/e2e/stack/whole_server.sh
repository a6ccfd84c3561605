#!/usr/bin/env bash
# What people do on a server with many Compose projects works in stacks with `survive` too.
# shellcheck disable=SC2016 # jq and the containers expand
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

need jq
needs_mirrors
for i in 1 2 3; do disk "$WORK/$i/state" 3G ext4; done # small, so that the volumes begin small
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 3
make_small_image
cluster_join
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 image save -o "$WORK/saved.tar" web:1
for i in 2 3; do expect_exit 0 shoal $i image load -i "$WORK/saved.tar"; done

write() { { echo 'x-shoal: {survive: true}'; echo 'networks: {default: {name: proxy, external: true}}'; echo services:; cat; } >"$WORK/$1.yaml"; } # STACK <SERVICES
deploy() { shoal 1 stack deploy -c "$WORK/$1.yaml" "${@:2}" "$1"; }                                                                              # STACK [OPTION..]
IDLE='image: "web:1", restart: always, stop_signal: KILL, command: [sleep, 1d]'
QUICK='update_config: {monitor: 100ms}'

say "-- a network that was made for one machine becomes the cluster's, unless a container needs it"
expect_exit 0 docker_on 1 network create proxy
expect_exit 0 docker_on 1 create --name solo --network proxy web:1 true
write edge <<END
  proxy: {$IDLE, ports: ["80:80"], volumes: ["/var/run/docker.sock:/var/run/docker.sock"], deploy: {$QUICK, placement: {constraints: [node.hostname==h2]}}}
END
expect_error 'the container solo uses it' deploy edge
expect_exit 0 docker_on 1 rm solo
expect_success '^\+ service edge_proxy' shoal 1 stack diff -c "$WORK/edge.yaml" edge
expect_prints local docker_on 1 network inspect -f '{{.Scope}}' proxy
expect_exit 0 deploy edge
expect_prints swarm docker_on 1 network inspect -f '{{.Scope}}' proxy

say "-- long names that begin alike stay apart, and keep their own names on the network"
LONG=machine-learning-worker-for-recognizing-the-faces-in-photos
write gallery <<END
  $LONG-1: {$IDLE, labels: {traefik.enable: "true"}, deploy: {$QUICK}}
  $LONG-2: {$IDLE, depends_on: [$LONG-1], deploy: {$QUICK}}
END
expect_exit 0 deploy gallery
expect_success '^no changes' deploy gallery
expect_exit 0 shoal 1 exec edge_proxy.1 busybox ping -c 1 "$LONG-2"

say "-- a stack behind a proxy survives only what the proxy does"
expect_exit 0 shoal 1 update --way-in dns
verdict() { shoal 1 survival --format json gallery | jq -c '.Stacks[0] | [.Verdict, (.Losses[] | select(.Cost == "outage") | .Node, .Reason)]'; }
expect_match_within 60 '^\["depends","h2","it is behind the proxy edge_proxy: ' verdict
sed -i 's/, placement: {constraints: \[node.hostname==h2\]}//' "$WORK/edge.yaml"
expect_exit 0 deploy edge
expect_match_within 60 "^gallery survives" shoal 1 survival gallery

say "-- so does it depend on a socket proxy in a stack of its own"
write guard <<END
  socket: {$IDLE, volumes: ["/var/run/docker.sock:/var/run/docker.sock"], deploy: {$QUICK, placement: {constraints: [node.hostname==h3]}}}
END
sed -i 's|, volumes: [^]]*\]||' "$WORK/edge.yaml"
for stack in guard edge; do expect_exit 0 deploy $stack; done
expect_match_within 60 '^\["depends","h3","it is behind the proxy guard_socket: ' verdict

say "-- a program behind another's network restarts alone, unless it keeps exiting"
write media <<END
  vpn: {$IDLE, deploy: {$QUICK}}
  fetch:
    {image: "web:1", restart: always, stop_signal: KILL, network_mode: "service:vpn", secrets: [key],
     command: [sh, -c, 'cat /run/secrets/key >>/tmp/runs; until [ -e /tmp/for-good ] || rm /tmp/once 2>/dev/null; do sleep 0.1; done']}
secrets: {key: {file: key}}
END
echo word >"$WORK/key"
expect_exit 0 deploy media
task=$(rows 1 media_vpn)
expect_exit 0 shoal 1 exec -d media_vpn.1.fetch busybox touch /tmp/once
expect_match_within 30 '^word word$' shoal 1 exec media_vpn.1.fetch sh -c 'echo $(cat /tmp/runs)'
expect_prints "$task" rows 1 media_vpn
expect_exit 0 shoal 1 exec -d media_vpn.1.fetch busybox touch /tmp/for-good
expect_task_error media_vpn 'sidecar fetch: exited'

say "-- two projects share a folder, or a part of it; a second stack of one project has its own"
mkdir -p "$WORK/"{fetcher,player,downloads/films}
echo old >"$WORK/downloads/films/old"
project() { write "$1/compose" <<<"  app: {$IDLE, volumes: [\"$2\"], deploy: {$QUICK}}"; } # FOLDER MOUNT
deploy_project() { shoal 1 stack deploy -c "$WORK/$1/compose.yaml" "${2:-$1}"; }            # FOLDER [STACK]
project fetcher ../downloads:/downloads
project player ../downloads/films:/films:ro
expect_exit 0 deploy_project fetcher
expect_success 'path \.\./downloads is shared with stack fetcher' deploy_project player
expect_exit 0 shoal 1 exec fetcher_app.1 sh -c 'echo new >/downloads/films/new'
expect_prints $'new\nold' shoal 1 exec player_app.1 sh -c 'cat /films/*'
mkdir "$WORK/elsewhere"
cp -r "$WORK/player" "$WORK/elsewhere/"
expect_success '^no changes' deploy_project elsewhere/player player
expect_success '^no changes' deploy_project fetcher
expect_errors ''
expect_exit 0 deploy_project fetcher staging
expect_prints old shoal 1 exec staging_app.1 sh -c 'cat /downloads/films/*'

say "-- a project keeps its own files beside a browser of all, and hears who sends a folder of its own"
mkdir -p "$WORK/all/"{browser,wiki/conf,edge/rules,editor}
echo 1 >"$WORK/all/edge/rules/a.yaml"
project all/edge ./rules:/rules:ro
project all/editor ../edge/rules:/rules
expect_exit 0 deploy_project all/editor editor
expect_success 'shared with stack editor' deploy_project all/edge edge2
expect_success 'sends no changes of ./rules; those of stack editor do' deploy_project all/edge edge2
project all/browser ..:/srv
expect_exit 0 deploy_project all/browser browser
echo mine >"$WORK/all/wiki/conf/a.yaml"
project all/wiki ./conf:/conf:ro
expect_success 'only as a part of a folder around this project' deploy_project all/wiki wiki2
expect_prints mine shoal 1 exec wiki2_app.1 cat /conf/a.yaml

say "-- two files of one folder share, and a bind beside their volume is named"
project all/wiki ./media:/media
expect_exit 0 deploy_project all/wiki wiki2
sed 's/^  app:/  other:/' "$WORK/all/wiki/compose.yaml" >"$WORK/all/wiki/other.yaml"
expect_success 'shared with stack wiki2' shoal 1 stack deploy -c "$WORK/all/wiki/other.yaml" other
mkdir "$WORK/all/wiki/media" # the nodes have it, so it stays a bind
project player "$WORK/all/wiki/media:/films"
expect_success "stack wiki2 keeps $WORK/all/wiki/media in a volume" shoal 1 stack diff -c "$WORK/player/compose.yaml" third

say "-- a long name on a stack's own network"
printf 'x-shoal: {survive: true}\nservices: {%s: {%s, deploy: {%s}}}\n' "$(printf 'long%.0s' {1..16})" "$IDLE" "$QUICK" >"$WORK/long.yaml"
expect_exit 0 shoal 1 stack deploy -c "$WORK/long.yaml" own

say "-- a device that no node allows is named at once"
write tunnel <<END
  vpn: {$IDLE, devices: [/dev/net/tun], volumes: ["state:/state"]}
volumes: {state: {}}
END
expect_success 'warning: tunnel_vpn: no node allows .* --allow-device /dev/net/tun' deploy tunnel --detach
