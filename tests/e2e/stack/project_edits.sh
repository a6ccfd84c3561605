#!/usr/bin/env bash
# Later deploys compare a project's files three ways: the user's edits arrive, the application's stay, and the deploy
# names what it leaves out.
# shellcheck disable=SC2016 # the containers expand
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need git
cluster_up 1
make_small_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1

mkdir -p "$WORK/first/home/"{config,conf/keys,site}
cd "$WORK/first/home"
cat >compose.yaml <<'YAML'
x-shoal: {survive: true}
services:
  app:
    image: "web:1"
    stop_signal: KILL
    command: [sleep, 1d]
    deploy: {update_config: {monitor: 100ms}}
    volumes: ["./config:/config", "./conf:/conf", "./site:/site:ro", "./data:/data"]
YAML
printf '%s\n' 'password' 'keys' 'history.db*' /data >.gitignore
echo 1 | tee config/{app,old}.yaml conf/{app.conf,keys/a} site/{index.html,old.html} >site/password
printf 'first\0' | tee config/history.db >config/history.db-wal
echo 1 >"conf/keys/$(printf 'cl\xe9')"
commit() { git add -A && git -c user.name=a -c user.email=a@example.com commit -qm "$1"; }
git init -q .
commit first
inside() { shoal 1 exec home_app.1 sh -c "$1"; }
expect_has() { expect_prints "$1" inside "echo \$($2)"; } # WORDS COMMAND
expect_exit 0 shoal 1 stack deploy
expect_prints 'no changes' shoal 1 stack diff
expect_exit 0 inside 'echo cluster >/config/history.db; busybox rm /config/history.db-wal'

say "-- an edit and a deletion arrive beside a database"
echo 2 >config/app.yaml
rm config/old.yaml
expect_success '^~ changed in the project: \./config/app.yaml$' shoal 1 stack deploy
expect_match '^- file \./config/old.yaml is no longer in the project'
expect_absent history echo "$OUT$ERR"
expect_has '2 cluster app.yaml history.db' 'cd /config; cat app.yaml history.db; busybox ls'

say "-- a rollback undoes both, and names what it deletes"
echo new >config/new.yaml
expect_exit 0 shoal 1 stack deploy
expect_success '^- file \./config/new.yaml is not in this revision' shoal 1 stack rollback --to 1 home
expect_has '1 cluster app.yaml history.db old.yaml' 'cd /config; cat app.yaml history.db; busybox ls'
rm config/new.yaml

say "-- each deploy fails and names a conflict, until its advice settles it"
expect_exit 0 inside 'echo own >/config/app.yaml'
for _ in first second; do
    expect_error '\./config/app.yaml was not updated in the cluster, because the application has changed it' shoal 1 stack deploy
done
expect_match '`shoal cp \./config/app.yaml home_app:/config/app.yaml`'
expect_has own 'cat /config/app.yaml'
expect_exit 0 shoal 1 cp ./config/app.yaml home_app:/config/app.yaml
expect_absent 'not updated' shoal 1 stack deploy
echo 3 >config/app.yaml
expect_exit 0 shoal 1 stack deploy
expect_has 3 'cat /config/app.yaml'

say "-- no file of a database that has run in the project arrives"
commit second
mkdir -p config/segments data/base
printf 'laptop\0' | tee config/history.db config/segments/1 >data/base/1
echo laptop | tee config/state.json data/VERSION >data/server.conf
expect_success '^no changes' shoal 1 stack deploy
expect_match 'not sent, .*: \./config/history.db, \./config/segments/1, \./config/state.json\. '
expect_match 'not sent, .*: \./data/VERSION, \./data/base/1, \./data/server.conf\. '
echo 4 >config/app.yaml
expect_exit 0 shoal 1 stack deploy
expect_has '4 cluster app.yaml history.db' 'cd /config; cat app.yaml history.db; busybox ls; busybox ls /data'
rm -r config/segments config/state.json
commit third

say "-- a second checkout deletes what Git has deleted, and not what it never had"
git clone -q . "$WORK/second/home"
cd "$WORK/second/home"
expect_success '^no changes' shoal 1 stack deploy
git rm -q site/old.html
for version in 2 3; do
    echo $version | tee conf/app.conf config/app.yaml >site/index.html
    expect_success 'the cluster keeps \./site/password, which this checkout lacks' shoal 1 stack deploy
done
expect_has '3 3 3 1 1 cluster index.html password' \
    'cat /site/index.html /conf/app.conf /config/app.yaml /site/password /conf/keys/a /config/history.db; busybox ls /site'
expect_has 1 'cat /conf/keys/cl*'

say "-- the checkout that has sent such a file deletes it"
cd "$WORK/first/home"
rm -r site/password conf/keys
expect_success '^- file \./site/password is no longer' shoal 1 stack deploy
expect_has 'app.conf index.html old.html' 'busybox ls /conf; busybox ls /site'

say "-- declared data is not read, and declared settings are not doubted"
echo 5 >config/app.yaml
sed -i '1s|.*|x-shoal: {survive: true, paths: {./config: data, ./data: settings}}|' compose.yaml
expect_exit 0 shoal 1 stack deploy
expect_absent 'not sent' echo "$ERR"
expect_has '4 laptop' 'cat /config/app.yaml /data/VERSION'

say "-- a read-only folder gets the mount point of a new volume inside it"
sed -i 's|"./data:/data"|&, "./site/uploads:/uploads"|' compose.yaml
expect_exit 0 shoal 1 stack deploy
expect_has 1 'echo 1 >/uploads/a; cat /site/uploads/a'

say "-- a link out of the project is named with its real path"
mv site "$WORK/outside"
ln -s "$WORK/outside" site
expect_success "\./site leads out of the project, to .*/outside" shoal 1 stack diff
