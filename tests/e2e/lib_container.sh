# shellcheck shell=bash
# One host with an image, for tests of single containers with the stock client. Source it, then: host_up.
. "$(dirname "${BASH_SOURCE[0]}")/lib_cluster.sh"
. "$(dirname "${BASH_SOURCE[0]}")/lib_docker.sh"

host_up() { # [PROGRAM..]: what else the test needs
    type -P docker >/dev/null || skip "docker is not installed"
    need jq "$@"
    cluster_up 1
    make_small_image
    shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
}

on_host() { nsenter -t "$(cat "$WORK/1/mounts.pid")" -m "$@"; } # with its mounts
once() { docker run --rm --pull never --network none "$@"; }
start() { expect_exit 0 docker run -d --pull never --network none --name "$@" web:1 sleep 1000; } # NAME [OPTION..]

with_each_runtime() { # FUNCTION: gets the daemon's options, and leaves no container running
    "$1"
    command -v runc >/dev/null || { say "skipped: runc is not installed"; return; }
    say "-- the same with runc"
    daemon_restart 1 TERM --oci-runtime runc
    "$1" --oci-runtime runc
}
