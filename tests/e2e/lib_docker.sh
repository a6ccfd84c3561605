# shellcheck shell=bash
# The stock client. Source it after lib_cluster.sh. From here on, `need docker` finds this function.

# On host $ON, or the first.
docker() { DOCKER_CONFIG=$WORK/docker command docker -H "unix://$WORK/${ON:-1}/run/shoal.sock" "$@"; }
object_has() { docker inspect "$1" | holds ".[0] | $2"; } # OBJECT CONDITION
expect_has() { expect_exit 0 docker inspect "$1"; expect_json ".[0] | $2"; }
