#!/usr/bin/env bash
# A folder of the one machine that a stack came from is one folder in the cluster, wherever it is and whoever mounts it first.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh
. ../lib_overlay_firewalls.sh

needs_mirrors
SRV=$WORK/srv # each machine has its own
mkdir "$SRV"
for i in 1 2 3; do
    disk "$WORK/$i/state" 3G ext4 # small, so that the volumes begin small
    mkdir "$WORK/$i/srv"
done
DAEMON_OPTIONS+=(--disk-min-free 10m --allow-privileged)
HOSTS=3
echo "$GUARD $CLUSTER $HOSTS" >"$WORK/owner"
switch_up
for i in 1 2 3; do
    wire $i "$(address $i)"
    host_start $i
    on_machine $i mount --bind "$WORK/$i/srv" "$SRV"
    daemon_start $i
done
make_small_image
cluster_join
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 image save -o "$WORK/saved.tar" web:1
for i in 2 3; do expect_exit 0 shoal $i image load -i "$WORK/saved.tar"; done

IDLE='image: "web:1", restart: always, stop_signal: KILL, command: [sleep, 1d]'
write() { mkdir -p "$WORK/$1" && { echo 'x-shoal: {survive: true}'; echo services:; cat; } >"$WORK/$1/compose.yaml"; } # STACK <SERVICES
service() { echo "  $1: {$IDLE, volumes: [$2], ${4:+$4, }deploy: {update_config: {monitor: 100ms}${3:+, placement: {constraints: [$3]\}}}}"; } # NAME MOUNTS [CONSTRAINT] [MORE]
project() { service app "${@:2}" | write "$1"; } # STACK MOUNTS ..
stack() { shoal 1 stack "$1" -c "$WORK/$2/compose.yaml" "${@:3}" "$2"; } # COMMAND STACK [OPTION..]
inside() { shoal 1 exec "$1_app.1" sh -c "$2"; } # STACK COMMAND

say "-- an absolute path that exists nowhere gets a volume, which a later stack shares"
project notes "'$SRV/notes/data:/data', '$SRV/books:/books:ro'"
expect_success "path $SRV/notes/data is treated as application data" stack deploy notes
expect_exit 0 inside notes 'echo first >/data/rows'
expect_success '^no changes' stack deploy notes
project reader "'$SRV/notes/data:/data:ro'"
expect_success 'shared with stack notes' stack deploy reader
expect_prints first inside reader 'cat /data/rows'

say "-- a removal names who else uses a volume, and the data is found again"
expect_success 'service reader_app of stack reader still uses volume notes_' shoal 1 stack rm notes
expect_exit 0 stack deploy notes
expect_prints first inside notes 'cat /data/rows'

say "-- another stack does not start empty beside a removed stack's data"
project early "'$SRV/lib:/data'"
expect_exit 0 stack deploy early
expect_exit 0 shoal 1 stack rm early
for mount in "'$SRV/lib:/data'" "'$SRV/lib/part:/data:ro'"; do
    project later "$mount"
    expect_error 'would start empty, but the volume early_.* keeps what stack early has written' stack deploy later
done

say "-- files that reach a node after the first deploy are named"
holder=$(shoal 1 volume ls --cluster | awk '/^notes_/ {print substr($2, 2)}')
on_machine $((holder % 3 + 1)) sh -c "mkdir -p '$SRV/notes/data' '$SRV/books'"
expect_success '^no changes' stack deploy notes
expect_match "$SRV/notes/data exists on a node now"
expect_match "$SRV/books exists now, but not on node h$holder"
on_machine "$holder" sh -c "mkdir '$SRV/books'; echo book >'$SRV/books/one'"
expect_exit 0 stack deploy notes
expect_prints book inside notes 'cat /books/one'

say "-- a path that a node has, or that an unmounted disk may have, gets none"
on_machine 3 sh -c "mkdir '$SRV/old' '$SRV/disk'; echo old >'$SRV/old/rows'"
for mount in "'$SRV/old:/data'" "'$SRV/disk/app:/data'" "{type: bind, source: '$SRV/long', target: /data}"; do
    project probe "$mount"
    expect_success 'stays a bind mount' stack diff probe
done

say "-- nor does one that takes the place of a bind, since it may be mistyped"
project typo "'$SRV/old:/data'" node.hostname==h3
expect_exit 0 stack deploy typo
for mount in "'$SRV/odl:/data:ro'" "'$SRV/odl:/other'" "'$SRV/odl:/data'"; do
    project typo "$mount" node.hostname==h3
    run_command stack diff typo
    expect_match "takes the place of $SRV/old in service typo_app"
done
expect_error 'bind source path does not exist' stack deploy typo
expect_prints old inside typo 'cat /data/rows'

say "-- a privileged service finds the one node with its folder, also beside a new one"
on_machine 2 sh -c "mkdir '$SRV/of2'; echo 2 >'$SRV/of2/rows'"
project tool "'$SRV/of2:/old', '$SRV/tool:/new'" '' 'privileged: true'
expect_exit 0 stack deploy tool
expect_prints 2 inside tool 'cat /old/rows'
expect_success '^no changes' stack deploy tool
expect_match_within 60 '^tool depends' shoal 1 survival tool

say "-- so do two services with a common volume, of which the second needs that folder"
{ service first "'./both:/both'"; service app "'./both:/both', '$SRV/old:/old'" '' 'depends_on: [first]'; } | write pair
expect_exit 0 stack deploy pair --timeout 30s
expect_prints old inside pair 'cat /old/rows'

say "-- a part of a folder is deployed before the whole"
mkdir -p "$WORK/media/"{tv,films,music}
echo film >"$WORK/media/films/old"
project series "'../media/tv:/tv'"
project movies "'../media/films:/films'"
project player "'../media/music:/music:ro'"
for name in series movies player; do expect_exit 0 stack deploy $name; done
expect_exit 0 inside series 'echo early >/tv/early'
project library "'../media:/media'"
expect_success 'stack player has a read-only copy' stack deploy library --timeout 40s
expect_exit 0 stack deploy player
expect_prints $'film\nearly' inside library 'cat /media/films/old /media/tv/early'
expect_exit 0 inside library 'echo late >/media/tv/late; echo song >/media/music/song'
expect_prints song inside player 'cat /music/song'
expect_prints late inside series 'cat /tv/late'
for name in series library; do expect_success '^no changes' stack deploy $name; done
mkdir -p "$WORK/photos/new"
project camera "'../photos/new:/new'"
project album "'../photos:/photos:ro'"
for name in camera album camera; do expect_exit 0 stack deploy $name; done
expect_errors ''

say "-- a local network with the name of the cluster's catches no task"
for i in 1 2; do expect_exit 0 docker_on $i network create proxy; done
for i in 1 2; do
    project site$i '' node.hostname==h$i
    echo 'networks: {default: {name: proxy, external: true}}' >>"$WORK/site$i/compose.yaml"
    expect_exit 0 shoal $i stack deploy -c "$WORK/site$i/compose.yaml" site$i
done
expect_exit 0 inside site2 'busybox ping -c 1 site1_app'
expect_exit 0 inside site1 'busybox ping -c 1 site2_app'
expect_exit 0 docker_on 2 run --rm --network proxy web:1 busybox ping -c 1 site1_app

say "-- it stays if standalone containers cannot use the cluster's"
expect_exit 0 docker_on 2 network create edge
expect_exit 0 docker_on 1 network create -d overlay edge
project closed ''
echo 'networks: {default: {name: edge, external: true}}' >>"$WORK/closed/compose.yaml"
expect_exit 0 shoal 2 stack deploy -c "$WORK/closed/compose.yaml" closed
expect_exit 0 docker_on 2 run --rm --network edge web:1 busybox true

say "-- a node that does not answer may have the path"
daemon_stop 3
project probe "'$SRV/unknown:/data'"
expect_success 'node h3 has not answered' stack diff probe
