# shellcheck shell=bash disable=SC2016 # expanded in containers
# Each function use_NAME runs once in a round, checks its results, and removes what it has made.

IMAGE=localhost/soak:1
QUICK=(--stop-signal KILL --update-monitor 100ms --rollback-monitor 100ms)
FLOOD='yes $(seq -s "" 400) | head -n 1500' # 1.6 MB, more than the buffers on the way hold

any_host() { H=$((RANDOM % 2 + 1)); }
page_is() { prints_match "^$1" outside curl -sf --noproxy '*' -m 20 "http://$(address "$H"):8080/"; }
has_lines() { [ "$("${@:2}" | wc -l)" = "$1" ]; } # COUNT COMMAND..
start_box() { ok d "$H" run -d --name box "$IMAGE" sh -c "${1:-}${1:+;} exec sleep 1d"; } # [SCRIPT]
start_task() { ok s 1 service create --name task --constraint node.hostname==h2 "${QUICK[@]}" "$IMAGE" sh -c "${1:-}${1:+;} exec sleep 1d"; }

use_service() {
    any_host
    ok s 1 network create back
    ok s 1 service create --name web --network back -p 8080:80 -e V=one "${QUICK[@]}" "$IMAGE" sh -c "$(web_server '$V')"
    soon page_is one
    ok s 1 service update --env-add V=two --update-order "$( ((H == 1)) && echo start || echo stop)-first" web
    soon page_is two
    ok s 1 service rollback web
    soon page_is one
    ok s 1 service scale web=2
    running 1 web 2 || fail "web was not scaled"
    ok s 1 service update -d --force web
    sleep "0.$((RANDOM % 10))" # it is removed in the middle of the update
    ok s 1 service rm web
    soon s 1 network rm back
}

use_sidecar() {
    local first
    any_host
    ok s 1 service create --name pod --constraint "node.hostname==h$H" --restart-delay 100ms "${QUICK[@]}" \
        --mount type=volume,target=/www \
        --sidecar "name=side,image=$IMAGE,args=httpd -f -h /www,stop-signal=KILL,health-cmd=echo,health-interval=2s" \
        "$IMAGE" sh -c 'echo page >/www/index.html; exec sleep 1d'
    soon prints_match page s 1 exec pod.1.side wget -qO- http://127.0.0.1/
    first=$(d "$H" ps -q --filter label=shoal.sidecar=side)
    ok d "$H" kill "$first"
    soon prints_match 'sidecar side: non-zero exit' d 1 service ps --no-trunc pod
    ok s 1 service rm pod
}

use_job() {
    ok s 1 service create --name job --mode replicated-job --replicas 2 "$IMAGE" echo finished
    expect_match '^2 of 2 '
    soon has_lines 2 d 1 service logs job
    ok s 1 service rm job
}

use_secret() {
    ok s 1 secret create key - <<<"one $ROUND"
    ok s 1 config create settings - <<<plain
    ok s 1 service create --name keeper --secret key --config settings "${QUICK[@]}" "$IMAGE" sleep 1d
    expect_prints "one $ROUND"$'\nplain' s 1 exec keeper.1 cat /run/secrets/key /settings
    ok s 1 secret update key - <<<"two $ROUND"
    soon prints_match "two $ROUND" s 1 exec keeper.1 cat /run/secrets/key
    ok s 1 service rm keeper
    # shellcheck disable=SC2046 # a list of ids
    ok d 1 secret rm $(d 1 secret ls -q)
    ok s 1 config rm settings
}

use_stack() {
    any_host
    cd "$WORK" || exit
    cat >compose.yaml <<FILE
name: shop
services:
  app:
    image: $IMAGE
    command: sh -c 'cat /run/secrets/word >/tmp/index.html; exec httpd -f -h /tmp'
    stop_signal: SIGKILL
    ports: ["8080:80"]
    secrets: [word]
    deploy: {update_config: {monitor: 100ms}}
secrets: {word: {content: "\$WORD"}}
FILE
    for WORD in red green; do
        export WORD
        ok s 1 stack deploy --timeout "${PATIENCE}s"
        soon page_is "$WORD"
    done
    ok s 1 stack rm shop
    soon prints_no shop d 1 network ls
}

use_container() {
    any_host
    expect_exit 3 d "$H" run --rm -i "$IMAGE" sh -c 'cat; exit 3' <<<input
    expect_output input
    start_box
    ok d "$H" pause box
    ok d "$H" unpause box
    ok d "$H" restart -t 0 box
    cut_early d "$H" wait box
    cut_early d "$H" stop -t 1 box
    ok d "$H" rm -f box
}

use_exec() {
    start_task
    for H in 1 2; do # through the manager, and where the task runs
        local target=task.1
        [ "$H" = 1 ] || target=$(d 2 ps -q --filter name=task)
        d "$H" exec -i "$target" cat <"$WORK/files/data" | cmp - "$WORK/files/data"
        cut_download 500000 d "$H" exec "$target" sh -c "$FLOOD"
        cut_download 50000 d "$H" exec -t "$target" sh -c "$FLOOD"
        cut_upload "$WORK/files/data" d "$H" exec -i "$target" sh -c 'cat >/dev/null'
        cut_early d "$H" exec "$target" sleep 1d
    done
    ok s 1 service rm task
}

use_attach() {
    any_host
    ok d "$H" run -d --name box "$IMAGE" sh -c 'while sleep 0.5; do yes $(seq -s "" 400) | head -n 100; done'
    cut_download 100000 d "$H" attach --no-stdin box
    cut_download 100000 s "$H" container attach box
    cut_early d "$H" attach --no-stdin box
    ok d "$H" rm -f box
}

use_logs() {
    start_task "$FLOOD"
    soon has_lines 1500 d 1 service logs task
    cut_download 500000 d 1 service logs -f task
    cut_download 500000 d 2 logs -f "$(d 2 ps -q --filter name=task)"
    cut_early d 1 service logs -f task
    ok s 1 service rm task
}

use_events_and_stats() {
    local since
    any_host
    since=$(($(date +%s) - 1))
    start_box
    cut_download 200 d "$H" events --since "$since"
    cut_download 100 d "$H" stats box
    expect_success box d "$H" stats --no-stream box
    cut_early d "$H" stats box
    ok d "$H" rm -f box
}

use_cp() {
    local target=task.1
    any_host
    start_task
    [ "$H" = 1 ] || target=$(d 2 ps -q --filter name=task)
    cut_upload "$WORK/data.tar" d "$H" cp - "$target:/bin"
    ok d "$H" cp "$WORK/files/data" "$target:/tmp/"
    d "$H" cp "$target:/tmp/data" - | tar -xO | cmp - "$WORK/files/data"
    cut_download 500000 d "$H" cp "$target:/tmp/data" -
    cut_download 500000 d 2 export "$(d 2 ps -q --filter name=task)"
    ok s 1 service rm task
}

new_image() { # HOST NAME: with a layer that no node has
    echo "$ROUND $2" >"$WORK/root/version"
    tar -C "$WORK/root" -cf "$WORK/new.tar" .
    ok d "$1" import "$WORK/new.tar" "$2"
}

use_save_and_load() {
    any_host
    new_image "$H" localhost/saved:1
    ok d "$H" save -o "$WORK/saved.tar" localhost/saved:1
    cut_download 300000 d "$H" save localhost/saved:1
    cut_upload "$WORK/saved.tar" d $((3 - H)) load
    cut_upload "$WORK/new.tar" d "$H" import -
    ok d $((3 - H)) load -i "$WORK/saved.tar"
    expect_prints "$ROUND localhost/saved:1" d $((3 - H)) run --rm --network none localhost/saved:1 cat /version
    for H in 1 2; do soon d "$H" image rm localhost/saved:1; done
}

use_registry() {
    local name=$REGISTRY/app:1 layer
    new_image 2 "$name"
    cut_early d 2 push "$name"
    ok d 2 push "$name"
    ok d 2 image rm "$name"
    ok d 2 pull "$name"
    expect_prints "$ROUND $name" d 2 run --rm --network none "$name" cat /version
    layer=$(ask_registry app/manifests/1 | jq -r '.layers[0].digest')
    cut_download 300000 ask_registry "app/blobs/$layer"
    cut_upload "$WORK/files/data" ask_registry "app/blobs/uploads/?digest=sha256:$(printf %064d 0)" -X POST -T -
    expect_success UNAUTHORIZED ask_registry app/tags/list -u ann:wrong
    soon d 2 image rm "$name"
    ok d 1 image rm app:1
}

use_tls() {
    H=1
    start_box "$FLOOD"
    expect_success h2 over_tls node ls
    over_tls exec -i box cat <"$WORK/files/data" | cmp - "$WORK/files/data"
    cut_download 500000 over_tls logs -f box
    cut_upload "$WORK/data.tar" over_tls cp - box:/tmp
    cut_early over_tls events
    expect_error . outside curl -sS --noproxy '*' --cacert "$WORK/tls/ca.pem" "https://$(address 1):2376/_ping"
    ok outside bash -c "head -c $((RANDOM % 300)) '$WORK/files/data' >/dev/tcp/$(address 1)/2376"
    ok over_tls rm -f box
}

use_backup() {
    cut_early s 1 backup "$WORK/files/cut"
    rm -f "$WORK"/files/cut*
    ok s 1 backup "$WORK/backup"
    ok s 1 restore --check "$WORK/backup" <<<"$(s 1 backup-key)"
}

use_volume() {
    any_host
    ok d "$H" volume create store
    ok d "$H" run --rm --network none -v store:/store "$IMAGE" sh -c "echo $ROUND >/store/round"
    ok s 1 service create --name reader --constraint "node.hostname==h$H" --mount source=store,target=/store \
        "${QUICK[@]}" "$IMAGE" sleep 1d
    expect_prints "$ROUND" s 1 exec reader.1 cat /store/round
    ok s 1 service rm reader
    soon d "$H" volume rm store
}
