#!/usr/bin/env bash
# ./dev bench growth [DEPLOYS]: each node's disk and memory after 20 deploys with a build and a new secret, and after 200.
# It exits with 1 if one of them has grown by more than a tenth.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_image.sh

need jq
DEPLOYS=${1:-200}
# shellcheck disable=SC2034 # lib_cluster.sh uses it
DAEMON_OPTIONS=(--image-min-age 1s) # the default of five minutes is longer than the run
cluster_up 3
cluster_join 2 # and one worker
shell_tar | shoal 1 image import - localhost/base:1 >/dev/null
mkdir "$WORK/app"
cd "$WORK/app"
printf 'FROM localhost/base:1\nCOPY release /release\n' >Dockerfile
printf 'key\n' >.dockerignore
cat >compose.yaml <<'END'
services:
  web:
    build: .
    command: [sleep, "1000"]
    stop_signal: KILL
    secrets: [key]
    deploy: { mode: global, update_config: { parallelism: 0, monitor: 1ms } }
secrets:
  key: { file: key }
END

measure() { # DEPLOYS
    sleep 35 # the daemons return free memory every 30 s
    for i in 1 2 3; do
        echo "h$i disk $(du -skx "$WORK/$i/state" | cut -f 1)"
        echo "h$i memory $(awk '/^RssAnon/ { print $2 }' "/proc/$(cat "$WORK/$i/pid")/status")"
    done >"$WORK/after-$1"
    say "after $1 deploys: $(shoal 1 secret ls -q | wc -l) secrets, $(shoal 1 image ls -q | wc -l) images; h1 has in KiB:"
    api 1 GET /metrics 2>/dev/null | grep '^shoal_raft' | sed 's/^/    /'
    (cd "$WORK/1/state" && du -kx -a -d 2 -t 100K . | sed 's/^/    /')
}

for n in $(seq "$DEPLOYS"); do
    head -c "${BYTES:-5M}" /dev/urandom >release
    echo "$n" >key
    expect_exit 0 shoal 1 stack deploy
    [ "$n" != 20 ] || measure 20
done
measure "$DEPLOYS"
paste "$WORK/after-20" "$WORK/after-$DEPLOYS" |
    awk '{ printf "%s %-6s %8d KiB -> %8d KiB %+6.1f %%\n", $1, $2, $3, $6, 100 * ($6 - $3) / $3; if ($6 > 1.1 * $3) grows = 1 }
         END { exit grows }'
