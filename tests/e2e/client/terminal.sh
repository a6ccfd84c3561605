#!/usr/bin/env bash
# What a person at a terminal of 80 columns sees: tables, a stack's logs, progress and hints.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq script

on_terminal() { script -qec "stty cols 80; $SHOAL --socket $WORK/1/run/shoal.sock $*" /dev/null </dev/null | tr -d '\r'; }
service() { echo "  $1: { image: '$IMAGE', command: [sh, -c, 'echo from-$1; exec sleep 1d'], stop_grace_period: 0s, ${2:-} }"; }
IMAGE=images.alt/a-team-with-a-long-name/web:1

cluster_up 1
cluster_join 1
make_small_image
expect_exit 0 shoal 1 image import "$WORK/image.tar" $IMAGE
{ echo services:; service web 'ports: ["8080:80", "8443:443"]'; service agent 'tty: true, deploy: { mode: global }'; } >"$WORK/compose.yml"
expect_exit 0 shoal 1 stack deploy -c "$WORK/compose.yml" shop

say "a stack's logs have its services, also later ones, and no others"
shoal 1 stack logs -f shop >"$WORK/followed" 2>&1 &
expect_match_within 30 '^shop_web.1 . from-web' cat "$WORK/followed"
expect_match_within 30 '^shop_agent.h1 . from-agent' cat "$WORK/followed"
expect_exit 0 shoal 1 service create --name shop_other --stop-grace-period 0s $IMAGE sh -c 'echo stranger; exec sleep 1d'
service db >>"$WORK/compose.yml"
expect_exit 0 shoal 1 stack deploy -c "$WORK/compose.yml" shop
expect_match_within 30 '^shop_db.1 . from-db' cat "$WORK/followed"
expect_exit 0 shoal 1 stack logs shop
[ "$(wc -l <<<"$OUT") $(wc -l <"$WORK/followed")" = '3 3' ] || fail "other lines: $OUT $(cat "$WORK/followed")"
expect_exit 0 shoal 1 service create --name cut --label com.docker.stack.namespace=cut --mode replicated-job --replicas 2 $IMAGE echo -n half
expect_exit 0 shoal 1 stack logs cut
[ "$(sort <<<"$OUT")" = $'cut.1 | half\ncut.2 | half' ] || unexpected "joins unfinished lines"
expect_error 'stack sho not found' shoal 1 stack logs sho
expect_exit 0 shoal 1 logs shop_web
expect_error 'shoal stack logs' shoal 1 logs shop

say "tables fit and lose no cell, and pipes get them whole"
expect_exit 0 shoal 1 service create -d --name broken --restart-condition none \
    --mount type=volume,src=v,dst=/v,volume-opt=type=nofs,volume-opt=device=none $IMAGE sleep 1d
expect_match_within 30 'volume v: mount' shoal 1 service ps broken
[[ $(shoal 1 service ps broken) != *'\n'* ]] || fail "the error of a mount has line ends"
for command in 'node ls' 'service ls' 'service ps broken' 'stack ps shop' ps 'network ls' history 'operation ls'; do
    on_terminal "$command" | tee "$WORK/table"
    head -n 1 "$WORK/table" | grep -qE '^[A-Z ]+$' || fail "$command prints no table"
    [ "$(grep '[^ ] ' "$WORK/table" | wc -L)" -le 80 ] || fail "$command is too wide"
done
for cell in "$IMAGE" 8443 replicated; do expect_success "$cell" on_terminal service ls; done
expect_exit 0 shoal 1 node inspect "$(on_terminal node ls | awk 'NR == 2 { print $1 }')"
expect_success "shop_web .*$IMAGE.*8443" shoal 1 service ls

say "a long request shows progress, on a terminal only"
expect_exit 0 shoal 1 run -d --name deaf $IMAGE sleep 1d
expect_success 'waiting for the node' on_terminal container restart -t 4 deaf
expect_exit 0 shoal 1 container stop -t 3 deaf
[ -z "$ERR" ] || fail "a pipe got '$ERR'"

say "formats and hints"
for command in 'node inspect h1' 'service inspect broken' 'container diff deaf' version info; do
    # shellcheck disable=SC2086 # a list of words
    expect_exit 0 shoal 1 $command --format json
    jq -e type <<<"$OUT" >/dev/null || fail "$command prints no JSON"
done
expect_exit 0 shoal 1 version --format json
expect_json '.Client.Version == .Version'
expect_exit 2 shoal 1 node inspect --format '{{.ID}}' h1
while IFS=: read -r typed meant; do
    # shellcheck disable=SC2086 # a list of words
    expect_exit 2 shoal 1 $typed
    [ "$(sed -n 's/.*did you mean .shoal \(.*\).?/\1/p' <<<"$ERR")" = "$meant" ] || fail "$typed: $ERR"
done <<<'servce ls:service ls
node list:node ls
deploy:stack deploy
images:image ls
docter:doctor
snapshot create:stack points
volume snapshot:volume points
dashboard:ui
node xy:
xy:'
