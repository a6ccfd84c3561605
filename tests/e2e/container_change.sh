#!/usr/bin/env bash
# Changes of existing containers.
set -eu
cd "$(dirname "$0")"
. ./lib_container.sh

host_up

say "-- rename"
start first
expect_exit 0 docker create --name other web:1 echo
expect_exit 0 docker rename first second
inspected second '.Name == "/second" and .State.Running'
expect_error 'No such container' docker rename first third
expect_error 'already in use' docker rename second other
expect_error 'same name' docker rename second second
expect_error 'Invalid container name' docker rename second 'a b'
expect_exit 0 shoal 1 container rename other first
expect_exit 0 docker events --since 1 --until "$(($(date +%s) + 1))" --filter event=rename
expect_match 'name=second, oldName=/first'
daemon_restart KILL
prints $'first\nsecond' docker ps -a --format '{{.Names}}'
