#!/usr/bin/env bash
# A stack's backup has the volumes of two nodes from one instant, with their unsynced writes. It is tried, copied, thinned,
# and restored in a new cluster. Wrong keys replace nothing.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_backup.sh
. ../lib_volume.sh
need jq restic rsync
needs_mirrors
cluster_up 3
HOSTS=2 cluster_join 1
make_small_image
cd "$WORK"
expect_exit 0 shoal 1 image import image.tar base:1
mkdir -p project/app repository
echo word | tee password >project/password
echo token >project/token
# `files` writes each number, and only then has `db` write it. Neither syncs.
cat >project/app/files <<'END'
httpd -h /data
until [ -e /tmp/go ]; do sleep 0.1; done
n=1
while :; do echo $n >>/data/last; until wget -q -O /dev/null "http://db/cgi-bin/add?$n"; do sleep 0.1; done; n=$((n + 1)); sleep 0.02; done
END
# shellcheck disable=SC2016
printf '%s\n' '#!/bin/sh' 'echo "$QUERY_STRING" >>/data/last; echo' >project/app/add
chmod +x project/app/add
printf '%s\n' 'FROM base:1' 'VOLUME /cache' 'COPY files /' 'COPY add /www/cgi-bin/' >project/app/Dockerfile
cat >project/compose.yaml <<END
name: shop
x-shoal:
  backup: {repository: $WORK/repository, password-secret: password, keep-last: 1, trial: {schedule: "0 5 1 1 *"}}
x-quick: &quick {build: app, stop_signal: KILL}
services:
  files:
    <<: *quick
    command: [sh, /files]
    volumes: ["files:/data", "scratch:/scratch"]
    ports: ["8080:80"]
    deploy: {update_config: {monitor: 100ms}}
    x-shoal: {volume: {mirror: 64M, rewind: 1h}}
  db:
    <<: *quick
    command: [httpd, -f, -h, /www]
    volumes: ["db:/data", "dumps:/dumps"]
    secrets: [token]
    deploy: {placement: {constraints: [node.hostname == h2]}, update_config: {monitor: 100ms}}
    x-shoal: {backup: {hook: "echo dump >/data/dump; echo run >>/dumps/runs", trial: {cmd: "cat /data/dump /run/secrets/token"}}}
volumes: {files: {}, db: {}, dumps: {}, scratch: {labels: {shoal.volume.cache: "true"}}}
secrets: {password: {file: password}, token: {file: token}}
END
deploy() { shoal 1 stack deploy -c project/compose.yaml shop; }
inside() { shoal "$1" exec "$2.1" sh -c "$3" </dev/null; } # MANAGER SERVICE COMMAND
snapshots() { find "repository/$1/snapshots" -type f | wc -l; }
expect_one_instant() { # MANAGER STACK
    local files db
    files=$(inside "$1" "$2_files" "sed -n '\$p' /data/last") db=$(inside "$1" "$2_db" "sed -n '\$p' /data/last")
    [ "$db" -ge "$BEFORE" ] && [ $((files - db)) -ge 0 ] && [ $((files - db)) -le 1 ] || fail "files has $files, and db $db of at least $BEFORE"
}
restore() { shoal 3 stack restore --repository "$WORK/repository" --password-file password "$@"; }

say "-- the first deploy says what to keep, and is followed by a backup and a trial"
expect_success "shoal stack restore --repository '$WORK/repository' --password-file PASSWORD shop" deploy
expect_within 180 has_backup 1 shop
expect_prints run restic --no-cache --no-lock -r repository/shop_dumps -p password dump latest /data/runs
expect_exit 0 shoal 1 operation wait stack-trial:shop
run_command shoal 1 survival --format json
expect_json '.Stacks | length == 1 and (.[0].AllMachines | .BackedUpAt != null and .TriedAt != null and .TrialFailed != true)'
expect_within 120 prints_no trial- shoal 1 operation ls
expect_absent trial- ls "$(volumes_of 1)" "$(volumes_of 2)"
expect_absent 'trial-|restore-key' shoal 1 secret ls

say "-- a wrong password fails the deploy, and the previous one keeps working"
[ "$(holder_of shop_files 1)" = 1 ] || expect_exit 0 shoal 1 volume move shop_files h1
expect_within 60 inside 1 shop_files ': >/tmp/go'
echo other >project/password
expect_error 'wrong password' deploy
finds 1 stack_backup_keys || fail "doctor does not report the password"
expect_error 'in use' shoal 1 secret rm shop_password
expect_success 'without some data' shoal 1 stack backup shop
expect_exit 0 inside 1 shop_db 'busybox head -c 600000 /dev/urandom >/data/large'
BEFORE=$(inside 1 shop_db "sed -n '\$p' /data/last")
expect_exit 0 shoal 1 stack backup shop

say "-- the retention leaves the last backup and the one that has passed; both share their images"
expect_prints 3 snapshots _stacks
expect_prints 2 snapshots shop_db
expect_prints dump restic --no-cache -r repository/shop_db -p password dump latest /data/dump

say "-- a copy runs beside the original"
expect_error 'stack shop exists' shoal 1 stack restore shop
expect_exit 0 shoal 1 stack restore --as copy shop
expect_one_instant 1 copy
expect_absent PublishedPort shoal 1 service inspect copy_files

say "-- a part that the catalog does not list is restored only by name"
expect_exit 0 inside 1 shop_db 'echo later >/dumps/runs'
mkdir -p part/data
echo half >part/data/runs
restic --no-cache -r repository/shop_files -p password dump latest /labels >part/labels
(cd part && restic --no-cache -q -r ../repository/shop_files -p ../password backup --host shoal \
    --tag "part-$(api 1 GET /swarm | jq -r .ID),backup-failed" data labels)
half=$(restic --no-cache -r repository/shop_files -p password snapshots --json | jq -r '.[-1].short_id')
expect_exit 0 shoal 1 volume restore --as whole shop_files
expect_exit 0 test -e "$(volumes_of 1)/whole/_data/last"
expect_exit 0 shoal 1 volume restore --as half shop_files "$half"
expect_prints half cat "$(volumes_of 1)/half/_data/runs"

say "-- the running stack gets all volumes back in one step, and answers when the command ends"
expect_success 'shop_dumps.diverged-' shoal 1 stack restore --replace shop
expect_one_instant 1 shop
expect_absent later inside 1 shop_db 'cat /dumps/runs'
expect_prints later cat "$(volumes_of 2)"/shop_dumps.diverged-*/_data/runs

say "-- all machines and the project are gone"
host_kill 1
host_kill 2
rm -r project
expect_exit 0 shoal 3 init --advertise-addr "$(address 3)"
expect_error 'wrong password' shoal 3 stack restore --repository "$WORK/repository" <<<other
expect_error 'oldest backup of stack shop' restore --at 24h
pack=$(find repository/shop_db/data -type f -size +500k)
cp "$pack" intact
expect_exit 0 dd if=/dev/zero of="$pack" bs=1k seek=300 count=1 conv=notrunc
expect_error 'the restore of stack shop has failed' restore
expect_absent shop_ shoal 3 service ls
cp intact "$pack"
expect_success 'is restored without its placement rule `node.hostname == h2`' restore
expect_one_instant 3 shop
expect_settled
run_command shoal 3 survival --format json
expect_json '.Stacks[0] | [.Backups[].BackedUpAt] - [null] == [.AllMachines | limit(5; .BackedUpAt | repeat(.))]'
expect_prints token inside 3 shop_db 'cat /run/secrets/token'
expect_within 30 host client curl -sf -o /dev/null --noproxy '*' "http://$(address 3):8080/last"
expect_exit 0 shoal 3 image inspect base:1
expect_success 'this stack was already restored' restore
expect_absent restore-key shoal 3 secret ls
expect_exit 0 shoal 3 stack backup shop
expect_success 'more than one cluster' restore
say "a stack comes back"
