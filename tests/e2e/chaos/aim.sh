#!/usr/bin/env bash
# Faults hit the replica, the primary or the volume's holder that they name, and the report says what they hit.
# A wrong name is refused with its line, before a lab is built.
set -eu
: "${SHOAL_BUILD:?build directory}" "${SHOAL_SOURCE:?source directory}"
. "$SHOAL_SOURCE/tests/e2e/chaos/lib_lab.sh"

cat >compose.yml <<'EOT'
x-member: &member
  image: lab:1
  command: sleep 10000
  stop_signal: SIGKILL
  hostname: "n{{.Task.Slot}}"
services:
  db:
    <<: *member
    deploy: {replicas: 3, restart_policy: {delay: 100ms}}
    x-shoal: {primary: {cmd: [busybox, grep, -qx, n2, /etc/hostname]}}
  cache: {<<: *member, deploy: {replicas: 2, restart_policy: {delay: 100ms}}}
  files: {<<: *member, volumes: ["data:/data"], deploy: {placement: {constraints: [node.hostname==h2]}}}
volumes: {data: {}}
EOT
cat >aimed.txt <<'EOT'
cluster managers=1 workers=1
primary cache test $(hostname) = n1
at 0s kill-task db.3
at 0s kill-task primary of db
at 0s kill-task secondary of cache
then  pause holder of data for 100ms
EOT
lab 0 --stack compose.yml aimed.txt
is '[.faults[] | .hit]' '["db.3","db.2 as primary","cache.2","the volume data"]'
is '.faults[3].nodes' '["h2"]'
is '[.tasks | group_by([.service, .slot])[] | select(length > 1)[0] | "\(.service).\(.slot)"]' '["cache.2","db.2","db.3"]'

printf 'cluster managers=1 workers=0\nat 0s kill worker\n' >none.txt
lab 1 none.txt
is '[.incomplete, .faults[0].failure]' '[true,"no node fits at the moment"]'

# The managers still list the replicas of a node without power, but only one that runs can be killed.
cat >off.txt <<'EOT'
cluster managers=1 workers=1
setup shoal update --down-after 1m
service web replicas=2 command=trap exit TERM; sleep 10000 & wait
at 0s power h2 for 2s
at 1s kill-task web
then  remove leader
EOT
for seed in 1 2 3; do
    lab 1 --seed $seed off.txt
    is '[.faults[1:][] | [.nodes, .failure]]' '[[["h1"],""],[[],"too few managers would be left for a majority"]]'
done

refused() { # TEXT MESSAGE [OPTION..]
    printf '%b' "$1" >wrong.txt
    lab 2 --stack compose.yml "${@:3}" wrong.txt
    [ "$(wc -l <said)" = 1 ] && grep -qF "wrong.txt: $2" said || fail "'$1' is not refused at once with '$2'"
}
refused '\nat 1s kill-task bd' "line 2: kill-task bd: there is no service 'bd', only"
refused 'at 1s power db.4 for 1s' 'line 1: power db.4 for 1s: there is no db.4'
refused 'at 1s kill-task primary of cache' 'line 1: kill-task primary of cache: the primary of cache is not known'
refused 'at 1s power holder of date for 1s' "line 1: power holder of date for 1s: no service has a volume 'date'"
refused 'probe http db' "line 1: there is no service 'db' with a published port"
refused 'at 100000h kill leader' 'line 1: at 100000h: a time is at most 24h'
refused '' 'has no fault and checks nothing'
refused '' 'a sweep needs clients' --sweep
refused '\nat 1s kill leader' 'line 2: a sweep chooses its own faults' --sweep
echo 'services: {db: {image: "lab:1", deploy: {replicas: many}}}' >compose.yml
lab 2 --stack compose.yml aimed.txt
grep -q 'compose.yml:1' said || fail "the mistake of the compose file has no line"
echo "faults aim"
