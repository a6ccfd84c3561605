#!/usr/bin/env bash
# Commands with a terminal, under each OCI runtime: output, input, exit codes, and a missing program.
# shellcheck disable=SC2016 # the shells inside expand
set -eu
cd "$(dirname "$0")"
. ../lib_container.sh

host_up
start plain
expect_exit 0 docker run -t --name talker "$(docker inspect -f '{{.Config.Image}}' plain)" echo on a terminal
expect_prints $'on a terminal\r' shoal 1 container logs talker
expect_exit 0 docker rm -f plain talker

type_line() { # LINE COMMAND
    echo "$1" | DOCKER_HOST=unix://$WORK/1/run/shoal.sock DOCKER_CONFIG=$WORK/docker-config script -qec "$2" /dev/null
}

story() {
    start box
    expect_exit 127 docker exec box absent
    expect_exit 126 docker exec box /etc/hosts
    if [ "${2:-}" = runc ] && conmon --version | grep -qE 'version 2\.0\.([0-2]?[0-9]|30)$'; then
        say "skipped: a terminal under runc needs conmon 2.0.31"
        expect_exit 0 docker rm -f box
        return
    fi
    expect_exit 4 docker exec -t box sh -c 'echo one >/dev/tty; exit 4'
    expect_output $'one\r'
    expect_exit 137 docker exec -t box sh -c 'kill -9 $$'
    expect_exit 0 type_line hello "docker exec -it box sh -c 'read line; echo got \$line'"
    expect_match 'got hello'
    expect_exit 127 docker exec -t box absent
    expect_match 'absent.*not found'
    expect_exit 255 docker exec -t box sh -c 'echo "exec: \"own\": failed"; exit 255'
    expect_exit 126 docker exec -t box /etc/hosts
    expect_exit 0 docker rm -f box
}
with_each_runtime story
