# shellcheck shell=bash
# shellcheck disable=SC2016 # the shells inside expand
# Upgrades from a released program: upgrade_state COMMIT, upgrade_offline COMMIT, and what the rolling upgrades
# share. Source it after lib_cluster.sh.

CURRENT=$SHOAL

need_released() { # COMMIT: its program is $RELEASED
    need jq git cmake ninja
    RELEASE=$1
    run_command bash "$(dirname "${BASH_SOURCE[0]}")/lib_build_released.sh" "$RELEASE"
    [ "$CODE" != 77 ] || skip "$ERR"
    [ "$CODE" = 0 ] || fail "$ERR"
    RELEASED=$OUT
    VERSION=$("$CURRENT" --version | cut -d ' ' -f 2)
}

is_early() { [ "$RELEASE" = 4af5701 ]; } # the early build of 0.1.0
has_protections() { ! is_early && [ "$RELEASE" != 4490a00 ]; }
is_since_0_13() { has_protections && [ "$RELEASE" != 47a59ab2 ] && [ "$RELEASE" != b12904fa ]; }
is_since_0_14() { is_since_0_13 && [ "$RELEASE" != e2fb048c ]; }
is_since_0_15() { is_since_0_14 && [ "$RELEASE" != 5dd916d5 ]; }

# --- A database, and its protections: the claim of its volume, a network rule, and a grant

# It serves its volume on the ports 80 and 81.
start_db() { # HOST
    expect_exit 0 shoal 1 service create -d --name db --network back --constraint "node.hostname==h$1" \
        --mount type=volume,source=rows,target=/rows --stop-grace-period 0s web:1 \
        sh -c '[ -e /rows/index.html ] || hostname >/rows/index.html; httpd -p 81 -h /rows; exec httpd -f -p 80 -h /rows'
    expect_running 1 db 1
    DB_HOST=$1
    expect_within 30 test -s "$WORK/$1/state/runtime/volumes/rows/_data/index.html"
    ROW=$(cat "$WORK/$1/state/runtime/volumes/rows/_data/index.html")
}

protect() {
    expect_match_within 30 "^rows +h$DB_HOST " shoal 1 volume ls --cluster
    expect_exit 0 shoal 1 service update --allow-add web:80 db
    TOKEN=$(shoal 1 access grant watcher --role read --token)
    # The command returns before the database's node has applied the rule.
    expect_within 30 fails_with '^curl: \(7\)' from_task "$(rows 1 web | sed -n '1s/ .*//p')" db:81
}

as_watcher() { SHOAL_ACCESS_TOKEN=$TOKEN shoal "$@"; }
from_task() { shoal 1 exec "$1" curl -sSf -m 20 "http://$2/"; } # TASK NAME:PORT

expect_protected() {
    local i id
    expect_exit 0 api 1 GET /cluster/volumes/rows
    expect_json '.NodeID == "'"$(shoal 1 node inspect "h$DB_HOST" | jq -r '.[0].ID')"'"'
    expect_exit 0 rows 1 web
    expect_match .
    for id in $(cut -d ' ' -f 1 <<<"$OUT"); do
        expect_prints "$ROW" from_task "$id" db:80
        expect_exit 7 from_task "$id" db:81 # refused
    done
    expect_prints "$ROW" from_task db.1 127.0.0.1:81
    for i in $(seq 1 "$HOSTS"); do
        expect_exit 0 as_watcher "$i" log-level
        expect_error 'needs the role admin, and this client has the role read' as_watcher "$i" log-level info
    done
}

# --- What 0.13.1 has added: a floating address, a receiver of notifications, the role deploy, and mirrors

FLOATING=50 # `ask` takes the last number of an address in the place of a host

# The webhook runs on the client's machine, and notes each message that is signed with the receiver's secret.
add_receiver() {
    need python3
    cat >"$WORK/webhook.py" <<'P'
import base64, hmac, http.server, os, socketserver, sys
os.chdir(sys.argv[1])
class Webhook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        h, body = self.headers, self.rfile.read(int(self.headers["Content-Length"]))
        secret = base64.b64decode(open("secret").read().removeprefix("whsec_"))
        mac = hmac.digest(secret, f"{h['webhook-id']}.{h['webhook-timestamp']}.".encode() + body, "sha256")
        is_signed = h["webhook-signature"] == "v1," + base64.b64encode(mac).decode()
        if is_signed:
            with open("messages", "ab") as f: f.write(body + b"\n")
        self.send_response(204 if is_signed else 401); self.end_headers()
socketserver.ThreadingTCPServer(("10.99.0.100", 80), Webhook).serve_forever()
P
    mkdir "$WORK/webhook"
    host client python3 "$WORK/webhook.py" "$WORK/webhook" </dev/null >/dev/null 2>&1 &
    disown
    expect_exit 0 shoal 1 notify add hook "http://$(address 100)/"
    tail -n 1 <<<"$OUT" >"$WORK/webhook/secret"
    expect_within 60 shoal 1 notify test hook
}

add_address_receiver_and_grant() {
    expect_success 'held by' shoal 1 address create public "$(address $FLOATING)"
    expect_within 30 ask $FLOATING
    add_receiver
    PIPELINE_TOKEN=$(shoal 1 access grant pipeline --role deploy --stack site --image web --token)
}

deploy_as_pipeline() { # MANAGER IMAGE
    SHOAL_ACCESS_TOKEN=$PIPELINE_TOKEN shoal "$1" stack deploy -d -c - site \
        <<<"services: {app: {image: '$2', environment: {V: '$SECONDS'}, deploy: {replicas: 0}}}"
}

expect_address_receiver_and_grant() { # MANAGER
    expect_within 30 ask $FLOATING
    : >"$WORK/webhook/messages"
    expect_exit 0 shoal "$1" notify test hook
    expect_success 'this is a test' cat "$WORK/webhook/messages"
    expect_exit 0 deploy_as_pipeline "$1" web:1
    expect_error 'grant pipeline .*--image other' deploy_as_pipeline "$1" other:1
}

# Succeeds if the release can mount a mirrored volume here. Otherwise it prints why that part is skipped.
can_mirror() {
    if [ ! -c /dev/fuse ] || [ ! -c /dev/loop-control ]; then
        say "skipped: the kernel lacks FUSE or loop devices, so no mirrored volume is upgraded"
        return 1
    elif [ "$RELEASE" = e2fb048c ] && ! printf '%s\n' 6.17 "$(uname -r)" | sort -CV; then
        say "skipped: the kernel lacks the loop driver of Linux 6.17, without which 0.13.1 mounts no mirrored volume"
        return 1
    fi
    PATH=$PATH:/usr/sbin:/sbin
    need rsync mkfs.ext4
}

# The service "ledger" appends rows to a mirrored volume, and notes each row outside the volume once it is synced.
# A write that fails ends the task. The task may run on the hosts that `allow_ledger_on` has named.
LEDGER=''
allow_ledger_on() { expect_exit 0 shoal 1 node update --label-add ledger=yes "h$1"; } # HOST
start_ledger() { # HOST NOTES: the folder of the notes, by its path on the hosts
    LEDGER=yes
    allow_ledger_on "$1"
    expect_exit 0 shoal 1 service create -d --name ledger --constraint node.labels.ledger==yes --stop-signal KILL \
        --mount type=volume,source=ledger,target=/data,volume-label=shoal.volume.mirror=32M \
        --mount "type=bind,source=$2,target=/notes" web:1 sh -ec 'while :; do
            read -r row </proc/sys/kernel/random/uuid
            echo $row >>/data/rows; busybox sync /data/rows /data; echo $row >>/notes/rows; sleep 0.1
        done'
    expect_within 90 has_more_rows_than 0
}

# The file "past" has one text at the time $POINT, and another afterwards.
write_past() { expect_exit 0 shoal 1 exec ledger.1 sh -c "echo $1 >/data/past; busybox sync /data/past /data"; } # TEXT
# shellcheck disable=SC2120 # a script passes it
take_point() { # [MIRROR_HOST]
    is_since_0_14 || return 0
    write_past released
    expect_exit 0 shoal 1 service update --volume-rewind 24h ledger
    expect_match_within 60 'can go back to' shoal 1 volume status ledger
    # A mirror of 0.14.0 that hears of the setting after its holder begins with the next minute, and fetches no point.
    [ $# = 0 ] || expect_match_within 90 point- find "$WORK/$1/state/runtime/volumes" -name 'point-*'
    POINT=$(date -u +%Y-%m-%dT%H:%M:%S.%NZ)
    write_past later
}
expect_point_kept() { ! is_since_0_14 || expect_match_within 60 '^released$' shoal 1 volume extract --at "$POINT" ledger /past; }

acknowledged_rows() { cat "$WORK"/*/state/notes/rows 2>/dev/null | sort; }
has_more_rows_than() { [ "$(acknowledged_rows | wc -l)" -gt "$1" ]; }

# The task still writes, and its volume has every row that was acknowledged.
expect_ledger_whole() {
    acknowledged_rows >"$WORK/acknowledged"
    expect_within 90 has_more_rows_than $(($(wc -l <"$WORK/acknowledged") + 1))
    expect_running 1 ledger 1
    expect_exit 0 shoal 1 exec ledger.1 cat /data/rows
    sort <<<"$OUT" >"$WORK/stored"
    expect_prints '' comm -23 "$WORK/acknowledged" "$WORK/stored"
    expect_point_kept
}

expect_ledger_mirrored_on() { expect_match_within 90 "its mirror is on h$1, and in sync" shoal 1 volume status ledger; }

# --- A cluster

runs_version() { shoal 1 node ls --format json | holds "select(.HOSTNAME == \"h$1\") | .VERSION == \"$2\""; } # HOST VERSION

# Machines with the last release, whose version is $LAST. Needs lib_machines.sh and lib_maintenance.sh.
last_release_up() { # COUNT
    need_released "$(tail -n 1 "$SOURCE/tests/gate/releases.txt")"
    LAST=$("$RELEASED" --version | cut -d ' ' -f 2)
    make_package "$VERSION"
    make_released_package "$RELEASE" "$LAST" "$RELEASED"
    export SHOAL=$RELEASED
    packaged_cluster_up "$1" "$LAST"
}

expect_upgraded() {
    local i
    for i in $(seq 1 "$HOSTS"); do
        expect_within 30 runs_version "$i" "$VERSION"
        expect_match_within 60 "^${VERSION%.*}\$" cat "$WORK/$i/state/format"
    done
    expect_exit 0 api 1 GET /swarm
    expect_json ".ClusterVersion == \"${VERSION%.*}\""
    expect_success ' ADDRESS +PROBLEMS$' shoal 1 node ls
    run_command shoal 1 doctor --format json
    expect_json ".Nodes == $HOSTS"' and all(.Findings[]; .Code != "versions_differ")'
}

# --- Stored state

expect_kept() { # WHAT CONDITION COMMAND..: of the object that it prints, alone or in a list
    expect_exit 0 "${@:3}"
    expect_json "(if type == \"array\" then .[0] else . end) | $2"
    say "kept: $1"
}

deploy_shop() { # VALUE
    shoal 1 stack deploy -c - shop >/dev/null <<EOF
services:
  app:
    image: web:1
    command: [sleep, 1d]
    stop_grace_period: 0s
    environment: { V: "$1" }
EOF
}

# What the early build could not store.
store_later_formats() {
    deploy_shop 1
    deploy_shop 2
    shoal 1 service create -d --name nightly --schedule '0 3 1 1 *' web:1 echo >/dev/null
    shoal 1 service create -d --name paired --stop-grace-period 0s \
        --autoscale-min 1 --autoscale-max 2 --autoscale-cpu 0.9 \
        --sidecar 'name=side,image=web:1,args=sleep 1d,stop-grace-period=0s' web:1 sleep 1d >/dev/null
    echo first | shoal 1 secret create rotated - >/dev/null
    echo second | shoal 1 secret update rotated - >/dev/null
    shoal 1 container run -d --name always --restart always -p 9090:80 web:1 \
        sh -c 'mkdir -p /www; echo start >>/www/index.html; exec httpd -f -p 80 -h /www' >/dev/null
    within 20 ask 1 9090 || fail "the standalone container does not answer"
    expect_running 1 paired 1
    shoal 1 backup-key >"$WORK/backup.key"
    shoal 1 backup "$WORK/cluster.backup" >/dev/null
    shoal 1 service inspect shop_app nightly paired | jq 'map(.Spec)' >"$WORK/specs.json"
}

expect_later_formats() {
    expect_exit 0 shoal 1 service inspect shop_app nightly paired
    expect_json "length == 3 and (map(.Spec) | contains($(cat "$WORK/specs.json")))"
    expect_exit 0 shoal 1 stack rollback --dry-run shop
    expect_match '\+ Env: "V=1"'
    expect_exit 0 shoal 1 service why nightly
    expect_match 'next'
    expect_running 1 paired 1
    within 30 shoal 1 exec paired.1.side echo || fail "the sidecar does not run again"
    expect_kept "the rotated secret" '.Spec.Name == "rotated"' shoal 1 secret inspect rotated
    within 20 ask 1 9090 || fail "the standalone container is not restarted with its port"
    expect_exit 0 ask 1 9090
    expect_output $'start\nstart'
    expect_exit 0 shoal 1 restore --check "$WORK/cluster.backup" <"$WORK/backup.key"
}

store_protections() {
    need restic rsync
    start_db 1
    protect
    mkdir "$WORK/repository"
    expect_exit 0 shoal 1 volume backup --repository "$WORK/repository" --password-secret word --schedule '0 3 1 1 *' rows
    api 1 GET /cluster/volumes/rows 2>/dev/null >"$WORK/rows.json"
}

expect_stored_protections() {
    expect_within 60 running 1 db 1
    expect_protected
    expect_exit 0 api 1 GET /cluster/volumes/rows
    expect_json "contains($(jq '{ Backup }' "$WORK/rows.json")) and .Backup != null"
    echo damaged >"$WORK/1/state/runtime/volumes/rows/_data/index.html"
    expect_exit 0 shoal 1 volume restore --replace rows
    expect_match_within 60 "^$ROW\$" from_task db.1 127.0.0.1:80
}

# Each run of the step writes another number, so only the cache can give the same image twice.
build_unique_image() { shoal 1 image build -q --network none "$WORK/context"; }

store_formats_of_0_13() {
    add_address_receiver_and_grant
    mkdir "$WORK/context" "$WORK/1/state/notes"
    printf '%s\n' 'FROM web:1' 'RUN cat /proc/sys/kernel/random/uuid >/unique' >"$WORK/context/Dockerfile"
    expect_success . build_unique_image
    BUILT=$OUT
    expect_exit 0 shoal 1 identity enable https://id.example.com
    expect_success '"kid"' shoal 1 identity keys
    ISSUER_KEYS=$OUT
    expect_exit 0 shoal 1 service create -d --name once --restart-condition none web:1 sh -c 'exit 7'
    expect_within 60 grep -qa 'exited with 7' "$WORK/1/state/history"
    expect_exit 0 shoal 1 service rm once # so that only the file of the history has the notice
    if can_mirror; then
        start_ledger 1 "$WORK/1/state/notes"
        take_point
    fi
}

# Checks the signature of a task's token with the public key that the release has published.
is_signed_by_issuer() { # TOKEN
    python3 - "$1" "$ISSUER_KEYS" <<'P'
import base64, hashlib, json, sys
def number(text): return int.from_bytes(base64.urlsafe_b64decode(text + "=="), "big")
signed, _, signature = sys.argv[1].rpartition(".")
key, = json.loads(sys.argv[2])["keys"]
padded = pow(number(signature), number(key["e"]), number(key["n"]))
sys.exit(not f"{padded:x}".endswith(hashlib.sha256(signed.encode()).hexdigest()))
P
}

expect_formats_of_0_13() {
    expect_address_receiver_and_grant 1
    expect_prints "$BUILT" build_unique_image
    expect_match_within 30 'service once on h1 exited with 7' shoal 1 history
    expect_prints "$ISSUER_KEYS" shoal 1 identity keys
    expect_exit 0 shoal 1 service create -d --name known --identity aws=sts --stop-signal KILL web:1 sleep 1d
    expect_running 1 known 1
    expect_exit 0 is_signed_by_issuer "$(shoal 1 exec known.1 cat /run/shoal/identity/aws)"
    [ -z "$LEDGER" ] || expect_ledger_whole
    say "kept: the address, the receiver, the grant, the build cache, the history and the issuer"
}

# A stack with a folder and a file of its project, and a backup of that stack.
store_project() {
    mkdir -p "$WORK/project/data" "$WORK/stacks"
    echo sent >"$WORK/project/data/sent"
    echo setting >"$WORK/project/site.conf"
    echo word >"$WORK/project/password"
    cat >"$WORK/project/compose.yaml" <<END
x-shoal: {survive: true, backup: {repository: $WORK/stacks, password-secret: password}}
services:
  www: {image: "web:1", command: [sleep, 1d], stop_signal: KILL, volumes: ["./data:/data", "./site.conf:/site.conf:ro"]}
secrets: {password: {file: password}}
END
    expect_exit 0 shoal 1 stack deploy -c "$WORK/project/compose.yaml" wiki
    expect_exit 0 shoal 1 exec wiki_www.1 sh -c 'echo written >/data/written; busybox sync /data/written /data'
    expect_within 120 shoal 1 stack backup wiki
}

expect_project() {
    local stack
    expect_running 1 wiki_www 1
    expect_success 'no changes' shoal 1 stack deploy -c "$WORK/project/compose.yaml" wiki
    expect_exit 0 shoal 1 stack restore --repository "$WORK/stacks" --password-file "$WORK/project/password" --as copy wiki
    for stack in wiki copy; do
        expect_prints $'sent\nwritten\nsetting' shoal 1 exec "${stack}_www.1" cat /data/sent /data/written /site.conf
    done
    say "kept: the project's files, and the stack's backup"
}

# What a released node stored opens whole. All processes of the node are killed in the middle of an update of a
# service; the current program then finds every object, finishes the update and takes new work.
upgrade_state() { # COMMIT
    need_released "$1"
    export SHOAL=$RELEASED
    cluster_up 1
    cluster_join 1
    make_image
    shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
    shoal 1 node update --label-add zone=a h1 >/dev/null
    shoal 1 network create --subnet 10.77.0.0/24 back >/dev/null
    echo secret | shoal 1 secret create word - >/dev/null
    echo config | shoal 1 config create settings - >/dev/null
    shoal 1 volume create keep >/dev/null
    # The new task that is killed with the node counts as a failed one, which pauses an update by default.
    shoal 1 service create -d --name web --replicas 2 --network back -p 8080:80 --secret word --config settings \
        --mount type=volume,source=keep,target=/keep --stop-grace-period 0s --env VERSION=1 \
        --update-delay 5s --update-failure-action continue web:1 \
        sh -c 'echo "$VERSION" >>/keep/versions; mkdir -p /www; cat /run/secrets/word /settings >/www/index.html
            exec httpd -f -p 80 -h /www' >/dev/null
    expect_running 1 web 2
    shoal 1 container run -d --name alone web:1 sleep 1d >/dev/null
    is_early || store_later_formats
    ! has_protections || store_protections
    ! is_since_0_13 || store_formats_of_0_13
    [ -z "$LEDGER" ] || ! is_since_0_15 || store_project
    shoal 1 service update -d --env-add VERSION=2 web >/dev/null
    has_version_2() { grep -qx 2 "$WORK/1/state/runtime/volumes/keep/_data/versions"; }
    within 20 has_version_2 || fail "the update does not begin"
    host_kill 1
    within 10 group_gone "/$GROUP/h1" || fail "containers survive the kill of their host"
    kill -9 "$(cat "$WORK/1/mounts.pid")"
    rm -rf "$WORK/1/mounts.pid" "$WORK/1/run"

    say "-- the current program on that state"
    ip -n "$CLUSTER-1" link set eth0 up
    ip -n "$CLUSTER-1" route replace default via 10.99.0.254
    export SHOAL=$CURRENT
    daemon_start 1
    expect_ready 1 1
    expect_kept "the node's label" '.Spec.Labels.zone == "a"' shoal 1 node inspect h1
    expect_kept "the network" '.IPAM.Config[0].Subnet == "10.77.0.0/24"' shoal 1 network inspect back
    expect_kept "the secret" '.Spec.Name == "word"' shoal 1 secret inspect word
    expect_kept "the config" '.Spec.Data | @base64d == "config\n"' shoal 1 config inspect settings
    expect_kept "the image" '.RepoTags | index("web:1") != null' shoal 1 image inspect web:1
    expect_kept "the volume" '.Name == "keep"' shoal 1 volume inspect keep
    expect_kept "the standalone container" '.Name == "/alone"' shoal 1 container inspect alone
    expect_kept "the service and its update" \
        '.Spec.TaskTemplate.ContainerSpec.Env | index("VERSION=2") != null' shoal 1 service inspect web
    updated() { running 1 web 2 && [ "$(shoal 1 service inspect web | jq -r '.[0].UpdateStatus.State')" = completed ]; }
    within 60 updated || { shoal 1 service ps web; fail "the update is not finished"; }
    [ "$(head -n 1 "$WORK/1/state/runtime/volumes/keep/_data/versions")" = 1 ] || fail "the volume's content is lost"
    within 20 ask 1 || fail "the service does not answer"
    [ "$(ask 1)" = $'secret\nconfig' ] || fail "the service answers: $(ask 1)"
    is_early || expect_later_formats
    ! has_protections || expect_stored_protections
    ! is_since_0_13 || expect_formats_of_0_13
    [ ! -d "$WORK/project" ] || expect_project
    shoal 1 service create -d --name more --network back web:1 sleep 1d >/dev/null
    expect_running 1 more 1
    say "the state opens whole"
}

# The manual's way from any release: all nodes are shut down, and start with the current program. Three of them are managers.
# The worker with the database is upgraded last, and `while_worker_is_behind` runs before that.
upgrade_offline() { # COMMIT
    local i
    need_released "$1"
    export SHOAL=$RELEASED
    cluster_up 5
    HOSTS=4 cluster_join
    make_image
    expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
    expect_exit 0 shoal 1 network create back
    expect_exit 0 shoal 2 secret create word - <<<kept
    expect_exit 0 shoal 3 service create -d --name web --replicas 3 --network back --secret word --stop-signal KILL web:1 sleep 1d
    expect_running 1 web 3
    start_db 4
    for i in 4 3 2 1; do shut_down "$i"; done
    mkdir -p "$WORK/1/state/runtime/build-cache/overlay" # as the first releases left it

    for i in 1 2 3; do SHOAL=$CURRENT daemon_start "$i"; done
    daemon_start 4
    export SHOAL=$CURRENT
    for i in 1 2 3; do expect_ready "$i" 1 2 3; done
    while_worker_is_behind
    shut_down 4
    daemon_start 4
    expect_ready 1 4
    HOSTS=4 expect_upgraded
    expect_running 1 db 1
    expect_running 1 web 3
    for i in 1 2 3; do
        expect_prints kept shoal "$i" exec "web.$i" cat /run/secrets/word
        expect_match_within 60 "^$ROW\$" shoal "$i" exec "web.$i" curl -sSf -m 5 http://db/
    done
    expect_exit 1 test -e "$WORK/1/state/runtime/build-cache"
    say "upgraded offline"
}
