#!/usr/bin/env bash
# From a Dockerfile to three hosts and on to a second version, without a registry.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq docker
APP=$WORK/app
expect_everywhere() { expect_tasks_print web 3 "$1" wget -qO- 127.0.0.1; }
large_blobs() { find "$WORK"/[123]/state/runtime/blobs/outlines -type f -printf '%i %p\n' | sort; }

cluster_up 3
cluster_join 1
shell_tar | docker_on 3 import - base:1 >/dev/null
mkdir "$APP"
head -c 3M /dev/urandom >"$APP/library"
cat >"$APP/Dockerfile" <<'END'
FROM base:1
COPY library /lib/
COPY index.html /www/
HEALTHCHECK --interval=200ms --retries=100 CMD wget -qO- 127.0.0.1
CMD ["httpd", "-f", "-h", "/www"]
END

say "-- a worker builds, on a base image that another node has"
echo one >"$APP/index.html"
expect_exit 0 docker_on 2 build -t web "$APP"
expect_exit 0 shoal 1 service create --name web --mode global --stop-grace-period 0s --update-monitor 1ms web
expect_everywhere one
before=$(large_blobs)
[ "$(wc -l <<<"$before")" = 6 ] || fail "each host should have two large layers: $before"

say "-- the second version transfers only its own layer"
echo two >"$APP/index.html"
expect_exit 0 shoal 2 image build -t web "$APP"
expect_everywhere one
expect_exit 0 shoal 1 service update --image web web
expect_everywhere two
expect_exit 0 large_blobs
expect_output "$before"

say "-- a newer base image is used with --pull"
shell_tar | docker_on 3 import -c 'ENV BASE=new' - base:1 >/dev/null
expect_exit 0 docker_on 2 build -q --pull "$APP"
expect_exit 0 docker_on 2 image inspect "$OUT"
expect_json '.[0].Config.Env | index("BASE=new")'
say "ok"
