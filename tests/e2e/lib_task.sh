# shellcheck shell=bash
# For the tests of docs/reference/tasks.md: a manager and a worker, and the image web:1 on the manager.
. "$(dirname "${BASH_SOURCE[0]}")/lib_cluster.sh"

need jq docker
. "$(dirname "${BASH_SOURCE[0]}")/lib_docker.sh"

pair_up() {
    cluster_up 2
    # shellcheck disable=SC2119 # no further programs
    make_image
    cluster_join 1
    expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
}

worker_restart() { # SIGNAL [OPTION..]
    shoal 1 update --down-after 5m >/dev/null # or a slow start has its tasks replaced
    kill "-$1" "$(cat "$WORK/2/pid")"
    within 20 ended "$(cat "$WORK/2/pid")" || fail "the daemon does not exit"
    daemon_start 2 "${@:2}"
}
