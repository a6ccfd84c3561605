#!/usr/bin/env bash
# Stacks share a volume, and the one with the oldest backup is restored first. That data does not become the writer's
# newest backup by itself, and the advice of each restore brings its own data back.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_backup.sh
need jq restic rsync
cluster_up 2
HOSTS=1 cluster_join 1
make_small_image
cd "$WORK"
expect_exit 0 shoal 1 image import image.tar base:1
expect_exit 0 shoal 1 secret create password - <<<word
mkdir repository
echo word >password
deploy() { # STACK ACCESS MODE
    cat >compose.yaml <<END
x-shoal: {backup: {repository: $WORK/repository, password-secret: password}}
services:
  app: {image: "base:1", command: [sleep, 1d], stop_signal: KILL, volumes: ["media:/media:$2"], deploy: {mode: $3, update_config: {monitor: 100ms}}}
volumes: {media: {name: media}}
secrets: {password: {external: true}}
END
    expect_exit 0 shoal 1 stack deploy -c compose.yaml "$1"
    expect_within 120 has_backup 1 "$1"
}
deploy writer rw replicated
deploy reader ro replicated
deploy agent ro global
for stack in reader writer agent; do
    expect_exit 0 shoal 1 exec writer_app.1 sh -c "echo of-$stack >/media/film"
    expect_exit 0 shoal 1 stack backup $stack
done

host_kill 1
expect_exit 0 shoal 2 init --advertise-addr "$(address 2)"
restore() { shoal 2 stack restore --repository "$WORK/repository" --password-file password "$1"; }
follow() { # WARNINGS WORDS: runs the command that begins with WORDS
    local words
    read -ra words < <(grep -o "\`shoal $2[^\`]*" <<<"$1") || fail "no advice \`$2\` in: $1"
    expect_exit 0 shoal 2 "${words[@]:1}"
}
has_film() { expect_within 60 prints_match "^$2\$" shoal 2 exec "$1" cat /media/film; } # SERVICE TEXT
expect_exit 0 restore reader

say "-- a global service takes no claim, so its data comes as a copy"
expect_success 'restored from an older backup' restore agent
follow "${ERR//NAME/copy}" 'stack restore --as'
has_film copy_app of-agent

say "-- the writer's schedule waits"
expect_success 'older backup than this one, so this stack makes no scheduled backup' restore writer
warnings=$ERR
has_film writer_app of-reader
expect_match_within 30 'scheduled backups of stack writer wait: volume media' shoal 2 doctor

say "-- its advice"
follow "$warnings" 'service update'
follow "$warnings" 'stack restore --replace'
follow "$warnings" 'service rollback'
for stack in reader writer agent; do has_film ${stack}_app of-writer; done
has_no_hold() { ! prints_match 'scheduled backups' shoal 2 doctor; }
expect_within 30 has_no_hold
say "the newer data is back"
