#!/usr/bin/env bash
# Deploys, diffs, rollbacks and their errors name a value that may be secret, and print it only on request.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

cluster_up 1
make_small_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
cd "$WORK"

expect_discreet() { [[ $OUT$ERR != *hush* ]] || unexpected "printed a secret value"; }
refuses() { # PATTERN KEYS: the keys of a service
    echo "services: {db: {image: 'web:1', $2}}" >bad.yaml
    expect_error "$1" shoal 1 stack deploy -c bad.yaml bad
    expect_discreet
}

cat >compose.yaml <<'FILE'
name: shop
services:
  db:
    image: web:1
    stop_signal: KILL
    command: [sh, -c, exec sleep 1d, "${WORD}"]
    environment: {PASSWORD: "${WORD}"}
    healthcheck: {test: "true ${WORD}", interval: 200ms}
    deploy: {update_config: {monitor: 100ms}}
FILE
echo WORD=hush-1 >.env
expect_exit 0 shoal 1 stack deploy

say "-- a change is named"
echo WORD=hush-2 >.env
expect_success '\+ Env: "PASSWORD=hush-2"' shoal 1 stack diff --show-values
for command in diff deploy 'rollback --dry-run shop' 'rollback shop'; do
    # shellcheck disable=SC2086 # the words of the command
    expect_success '~ Env: PASSWORD \(changed\)' shoal 1 stack $command
    expect_match '~ Args \(changed\)'
    expect_match '~ Healthcheck.Test \(changed\)'
    expect_discreet
done
expect_absent hush shoal 1 stack history shop
expect_absent hush shoal 1 service history shop_db

say "-- an error says where the value is"
refuses 'bad.yaml:1: command: has an unclosed quote' "command: login 'hush"
refuses 'Env: KEY: the \{\{ in line 1, column 6' "environment: {KEY: 'a{{hush}}'}"
refuses 'bad.yaml:1: KEY: .* must be' "environment: {KEY: 'a\${hush!}'}"
refuses 'log address' "logging: {driver: syslog, options: {syslog-address: 'ftp://me:hush@127.0.0.1'}}"
# shellcheck disable=SC2016 # a password with a dollar sign
echo 'WORD=a$hush' >.env
expect_success '.env:1: a variable in this value is not set' shoal 1 stack diff
expect_discreet
for option in "--entrypoint=login 'hush" --env==hush --sidecar=name=a,env=KEY=hush \
    --mount=target=/a,volume-opt=o=user=me,password=hush '--container-label=shoal.sidecars=[hush]'; do
    expect_error . shoal 1 service create "$option" web:1
    expect_discreet
done
expect_error 'must not contain a user or a password' shoal 1 image pull me:hush@127.0.0.1/web
expect_discreet
expect_error . shoal 1 service create --envv=KEY=hush web:1
expect_discreet
expect_error 'does not exist' shoal 1 secret create mistaken hush
expect_discreet
