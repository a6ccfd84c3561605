#!/usr/bin/env bash
# Over ssh:// a base image is sent, and a stack is built on it.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_ssh.sh
. ../lib_image.sh

export HOME=$WORK
name_image localhost/base:1 "$(add_image "$ARCH" "$(shell_layer)")"
tar -C "$LAYOUT" -cf "$WORK/base.tar" .
mkdir "$WORK/app"
cd "$WORK/app"
head -c 3M /dev/urandom >library
printf 'FROM localhost/base:1\nCOPY . /app\nCMD ["ls", "/app/library"]\n' >Dockerfile
echo 'services: { job: { build: ., deploy: { mode: replicated-job } } }' >compose.yaml
touch compose.override.yaml

expect_error 'base image localhost/base:1: .*shoal image send --input' by_shoal stack deploy
expect_success '^sending 1 of 1 layers' by_shoal image send -i ../base.tar
expect_success '^app_job: completed' by_shoal stack deploy
expect_match 'compose.override.yaml is ignored, .* To read both files, pass -c'
expect_prints 'no changes' by_shoal stack deploy
say "ok"
