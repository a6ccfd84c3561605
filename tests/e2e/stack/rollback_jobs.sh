#!/usr/bin/env bash
# A rollback restores the specs of jobs, and runs only those that ask for it. A server always returns.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq

service() { # NAME SCRIPT [MORE OF deploy]
    echo "  $1: { image: 'web:1', restart: 'no', stop_grace_period: ${GRACE:-0s}, volumes: ['$WORK/runs:/runs'],"
    echo "    command: [sh, -c, 'echo $VERSION >>/runs/$1; $2'], deploy: { ${3:-} } }"
}
deploy() { # VERSION
    VERSION=$1
    {
        echo services:
        GRACE=8s service migrate "[ $1 != bad ] || exec sleep 1d" 'mode: replicated-job'
        service wanted true 'mode: replicated-job, labels: [shoal.job.on-rollback=run]'
        [ "$1" = 2 ] || VERSION=1 service dropped true 'mode: global-job'
        service once "[ $1 != bad ] || { until grep -q bad /runs/migrate; do sleep 0.1; done; exit 1; }"
        service server 'exec sleep 1d' 'update_config: { monitor: 100ms }'
    } >"$WORK/compose.yml"
    shoal 1 stack deploy --prune -c "$WORK/compose.yml" shop
}
expect_runs() { expect_match_within 30 "^$2\$" xargs -a "$WORK/runs/$1"; } # SERVICE VERSIONS
once_has_completed() { [ "$(shoal 1 service ps shop_once | grep -c ' complete')" = "$1" ]; }

cluster_up 1
cluster_join 1
make_small_image
mkdir "$WORK/runs"
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
for version in 1 2; do
    expect_exit 0 deploy $version
    expect_within 30 once_has_completed $version
done

say "-- asked for"
expect_success 'shop_migrate.*not run again' shoal 1 stack rollback shop
expect_success 'echo 1 ' shoal 1 service inspect shop_migrate
expect_success 'no changes' deploy 1
expect_exit 0 shoal 1 doctor
expect_runs wanted '1 2 1'
expect_runs server '1 2 1'
expect_runs migrate '1 2'
expect_runs once '1 2'
expect_runs dropped 1

say "-- after a failed deploy, whose job hangs"
expect_error 'was rolled back' deploy bad
expect_absent shop_migrate shoal 1 ps
expect_runs migrate '1 2 bad'
expect_absent 'service shop_migrate' shoal 1 doctor
expect_runs once '1 2 bad'

say "-- the next change runs it"
expect_exit 0 shoal 1 service update --force shop_migrate
expect_runs migrate '1 2 bad 1'

say "-- a server returns whose new version has the same container, and has exited with 0"
deploy_server() { # MEMORY
    VERSION=run
    { echo services:; service lone 'grep -c run /runs/lone | grep -qx 2 || exec sleep 1d' "resources: { limits: { memory: $1 } }"; } >"$WORK/compose.yml"
    shoal 1 stack deploy -c "$WORK/compose.yml" other
}
expect_exit 0 deploy_server 64m
expect_error 'was rolled back' deploy_server 128m
expect_runs lone 'run run run'

say "-- a server keeps its replicas although one of them has exited with 0"
deploy_pair() { # LABEL
    VERSION=run
    { echo services:; service pair 'until rmdir /runs/quit; do sleep 0.1; done' "replicas: 2, labels: [v=$1]"; } >"$WORK/compose.yml"
    shoal 1 stack deploy -c "$WORK/compose.yml" third
}
expect_exit 0 deploy_pair 1
expect_exit 0 deploy_pair 2
mkdir "$WORK/runs/quit"
expect_match_within 30 ' complete' shoal 1 service ps third_pair
expect_absent 'not run again' shoal 1 stack rollback third
expect_running 1 third_pair 1
