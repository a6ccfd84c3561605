# shellcheck shell=bash
# Seeded edits, writes and deploys, under Compose and Shoal. After each deploy the application sees the same files
# under both, except for those that the deploy has warned of. REFEREE_SEED and REFEREE_STEPS choose the sequence.
# Compose has its own copy of the project, because the application writes to it.
# shellcheck disable=SC2016 # the containers expand

RANDOM=${REFEREE_SEED:-1}
SERVER=$WORK/server/edits LAPTOP=$WORK/laptop/edits
FOLDERS=(conf config data site) NAMES=(a.yaml b.yaml c.json notes sub/d.conf sub/e.json)

compose_edits() { on_h2 env -C "$SERVER" "$COMPOSE" "$@"; }
on_server() { compose_edits exec -T app sh -c "$1"; }
on_cluster() { shoal 1 exec edits_app.1 sh -c "$1" </dev/null; }
as_application() { expect_exit 0 on_server "$1"; expect_exit 0 on_cluster "$1"; }
files_seen() { "$1" 'cd /p; busybox find . -type f | busybox sort | busybox xargs busybox md5sum'; }

user_writes() { # FILE TEXT
    mkdir -p "$(dirname "$SERVER/$1")" "$(dirname "$LAPTOP/$1")"
    echo "$2" | tee "$SERVER/$1" >"$LAPTOP/$1"
}

# A conflict is settled as the deploy advises. A change in doubt is left, and must be named again.
judge_difference() { # FILE WARNINGS
    [[ $1 != */history.db* ]] || fail "step $step: the database $1 differs"
    if grep -qF "$1 stays in the cluster" <<<"$2"; then
        expect_exit 0 on_cluster "busybox rm /p/$1"
    elif grep -qF "$1 was not updated in the cluster" <<<"$2"; then
        if [ -e "$SERVER/$1" ]; then expect_exit 0 shoal 1 cp "$SERVER/$1" "edits_app:/p/$1"; fi
    else
        grep 'changes are not sent' <<<"$2" | grep -qF "$1" || fail "step $step: $1 differs, and the deploy says only: $2"
    fi
    named=$((named + 1))
}

deploy_and_compare() {
    local file warnings
    expect_exit 0 compose_edits up -d --pull never
    run_command shoal 1 stack deploy
    warnings=$ERR
    [ "$CODE" = "$(grep -cm 1 'the cluster, because the application has \(changed\|deleted\) it' <<<"$warnings")" ] ||
        unexpected "must fail if and only if it withholds an edit"
    files_seen on_server >"$WORK/docker.txt"
    files_seen on_cluster >"$WORK/shoal.txt"
    for file in $(sort "$WORK/docker.txt" "$WORK/shoal.txt" | uniq -u | cut -c 35- | sort -u); do
        judge_difference "$file" "$warnings"
    done
    # Only these may be deleted: Shoal cannot know of a file that comes and goes between two deploys.
    find . -type f -exec md5sum {} + | sort - "$WORK/shoal.txt" | uniq -d | cut -c 37- >"$WORK/arrived.txt"
}

take_step() {
    local folder=${FOLDERS[RANDOM % ${#FOLDERS[@]}]} file action=$((RANDOM % 12))
    file=$folder/${NAMES[RANDOM % ${#NAMES[@]}]}
    case $action:$folder in
    [0-2]:* | [5-8]:site) user_writes "$file" "user $step" ;;
    [34]:*) if grep -qxF "$file" "$WORK/arrived.txt"; then rm -f "$SERVER/$file" "$LAPTOP/$file"; fi ;;
    [56]:*) as_application "busybox mkdir -p /p/${file%/*}; echo application $step >/p/$file" ;;
    7:*) if grep -qxF "$file" "$WORK/arrived.txt" && on_cluster "cat /p/$file" 2>/dev/null | cmp -s - "$SERVER/$file"; then as_application "busybox rm /p/$file"; fi ;;
    8:data) printf 'laptop %s\0' "$step" | tee config/history.db >config/history.db-wal ;;
    8:*) as_application "cd /p/config; printf 'server $step\\0' >history.db; busybox rm -f history.db-wal" ;;
    *) deploy_and_compare ;;
    esac
}

mkdir -p "$SERVER" "$LAPTOP"
cd "$LAPTOP" || exit
tee "$SERVER/compose.yaml" >compose.yaml <<'YAML'
x-shoal: {survive: true}
services:
  app:
    image: app:1
    command: [sleep, 1d]
    stop_signal: KILL
    deploy: {update_config: {monitor: 100ms}}
    volumes: ["./conf:/p/conf", "./config:/p/config", "./data:/p/data", "./site:/p/site:ro"]
YAML
for folder in "${FOLDERS[@]}"; do
    for name in fixed.conf "${NAMES[@]:1}"; do user_writes "$folder/$name" first; done
done
printf 'first\0' | tee {"$SERVER","$LAPTOP"}/config/history.db{,-wal} >/dev/null
named=0 step=0
deploy_and_compare
for ((step = 1; step <= ${REFEREE_STEPS:-30}; step++)); do take_step; done
deploy_and_compare
say "differences, each named by its deploy: $named"
