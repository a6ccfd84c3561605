#!/usr/bin/env bash
# docker build and shoal image build on one host: options, the cache, errors, cancelling.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq docker python3
APP=$WORK/app STATE=$WORK/1/state/runtime
run() { d run --rm --network none "$@"; }
build_text() { printf '%b\n' "$1" | d build "${@:2}" -; } # DOCKERFILE [OPTION..]
is_clean() {
    local layer
    for layer in "$STATE"/layers/[1-9]*; do
        [ -e "$layer/cached" ] || readlink "$STATE"/layers/chain/* | grep -qx "../${layer##*/}" || return
    done
    nothing_arrives 1 && [ -z "$(ls "$STATE/containers")" ]
}
cache_holds() { api 1 GET '/system/df?type=build-cache' | holds ".BuildCache | $1"; }
start_endless_build() {
    DOCKER_HOST="unix://$WORK/1/run/shoal.sock" docker build -t never "$@" - <<<$'FROM base:1\nRUN sleep 77777' >/dev/null 2>&1 &
    CLIENT=$!
    within 60 runs_command 1 'sleep 77777' || fail "the build does not start"
}

cluster_up 1
expect_store 1
shell_tar | d import - base:1 >/dev/null
mkdir "$APP"
echo page >"$APP/page"
echo private >"$APP/private.key"
printf '*.key\nDockerfile\n.dockerignore\n' >"$APP/.dockerignore"
printf '#!/bin/sh\necho "starting as $(id -un)"\nexec "$@"\n' >"$APP/start.sh"
chmod +x "$APP/start.sh"
cat >"$APP/Dockerfile" <<'END'
ARG TAG=1
FROM base:${TAG} AS base
ARG WORD=none
RUN echo "$WORD" >/word && \
    cat /proc/sys/kernel/random/uuid >/unique

FROM base:1
COPY --from=base /word /unique /
COPY --chown=web:web . /app/
USER web
HEALTHCHECK --interval=5s CMD cat /word
ENTRYPOINT ["/app/start.sh"]
END

say "-- stages, arguments, labels, the ignore file"
expect_exit 0 d build -t app:1 -t app:also --build-arg WORD='a, b' --build-arg UNSET --label team=x "$APP"
expect_match '^Step 3/9 : RUN echo'
expect_match '^Successfully tagged app:also$'
expect_exit 0 run app:also sh -c 'cat /word; ls -A /app; stat -c %U /app/page'
expect_output $'starting as web\na, b\npage\nstart.sh\nweb'
expect_exit 0 d image inspect app:1
expect_json '.[0].Config | .Labels == {team: "x"} and .Healthcheck.Test == ["CMD-SHELL", "cat /word"]'
id=$(jq -r '.[0].Id' <<<"$OUT")

say "-- the cache gives the same image, also to our own command"
WORD='a, b' expect_exit 0 shoal 1 image build -q -f "$APP/Dockerfile" --build-arg WORD --label team=x "$APP"
expect_output "$id"
expect_exit 0 shoal 1 image build -t stage --no-cache --target base --build-arg WORD='a, b' "$APP"
expect_exit 0 run stage sh -c '[ ! -e /app ] && cat /unique'
[ "$OUT" != "$(run --entrypoint cat app:1 /unique)" ] || fail "--no-cache used the cache"

say "-- RUN reaches what the host reaches, unless it is told not to"
outside busybox httpd -f -p 80 -h "$APP" </dev/null >/dev/null 2>&1 &
within 20 host 1 curl -sf "http://$(address 100)/page" || fail "the web server does not start"
download="FROM base:1\nRUN cat /etc/hosts /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes; wget -qO- $(address 100)/page"
expect_error 'unreachable' build_text "$download" --network none
expect_exit 0 build_text "$download" --add-host mirror:10.99.0.77 --add-host node:host-gateway --memory 64m
expect_match '^[0-9.]+\.1\s+node'
expect_match '^page$'
expect_match '^10.99.0.77\s+mirror'
expect_match '^67108864$'

say "-- a user's network"
expect_exit 0 d network create tools
expect_exit 0 d run -d --name helper --network tools --stop-signal KILL base:1 sleep 1000
expect_error 'bad address' build_text 'FROM base:1\nRUN busybox ping -c 1 helper'
expect_exit 0 build_text 'FROM base:1\nRUN busybox ping -c 1 helper' --network tools
expect_error 'network absent not found' build_text 'FROM base:1\nRUN busybox ping -c 1 helper' --network absent
expect_error 'name a network' build_text 'FROM base:1' --network container:helper
expect_exit 0 d rm -f helper

say "-- an image with an inline cache"
random='FROM base:1\nRUN cat /proc/sys/kernel/random/uuid >/random'
expect_exit 0 build_text "$random" -t inline --build-arg BUILDKIT_INLINE_CACHE=1
expect_exit 0 d builder prune -f
expect_success 'Using cache' build_text "$random" -t taken --cache-from absent --cache-from inline
expect_match 'absent is not used'
expect_prints "$(run inline cat /random)" run taken cat /random
expect_absent 'Using cache' build_text "$random 2>&1" --cache-from inline

limits='cat /proc/mounts; cd /sys/fs/cgroup; cat cpu.max cpu.weight cpu/cpu.cfs_quota_us cpu/cpu.cfs_period_us cpu/cpu.shares; true'
expect_exit 0 build_text "FROM base:1\nRUN $limits" --cpu-quota 70000 --cpu-period 80000 --cpu-shares 2 --shm-size 3m
expect_match '^70000( |$)'
expect_match '(^| )80000$'
expect_match '^[12]$' # 2 shares are a weight of 1
expect_match '/dev/shm .*size=3072k'

say "-- BuildKit's syntax; a Dockerfile from outside the context"
expect_exit 0 d build -t syntax:1 -f - "$APP" <<'END'
FROM localhost:1/absent AS unused
FROM base:1
ARG WORD=expanded
WORKDIR /app
COPY --link --chmod=600 page <<note ./
$WORD 'text'
note
RUN --network=none --mount=type=bind,source=page,target=bound <<EOF
# a comment
cat bound >copy
grep -c : /proc/net/dev >'interfaces'
EOF
RUN <<EOF
#!/bin/sh -e
cat <<'INNER' >>note
a\nb
INNER
EOF
END
expect_prints $'page\npage\n1\nexpanded \'text\'\na\\nb\n600' run syntax:1 sh -c 'cat page copy interfaces note; stat -c %a note'

say "-- a step sees the present files of its mounts; the steps before it are cached"
mkdir "$WORK/mounted"
cat >"$WORK/mounted/Dockerfile" <<'END'
FROM base:1 AS made
RUN cat /proc/sys/kernel/random/uuid >/unique
FROM made AS context
RUN --mount=type=cache,target=/k --mount=target=/c cat /c/word >/word
FROM base:1
RUN --mount=from=made,target=/m --mount=type=bind,from=context,target=/s cat /m/unique /s/word >/seen
ONBUILD RUN --mount=type=bind,source=word,target=/w cat /w >>/seen
END
unique=
for word in old new; do
    echo $word >"$WORK/mounted/word"
    expect_exit 0 d build -t "mounted:$word" "$WORK/mounted"
    expect_exit 0 d build -t triggered -f - "$WORK/mounted" <<<'FROM mounted:old'
    unique=${unique:-$(run mounted:old cat /seen | sed -n 1p)}
    expect_prints "$unique"$'\n'"$word" run "mounted:$word" cat /seen
    expect_prints "$unique"$'\nold\n'"$word" run triggered cat /seen
done

say "-- errors"
expect_error 'last words é' d build -t never - <<'END'
FROM base:1
RUN printf 'last words \303'; sleep 0.1; printf '\251 \377'; exit 3
END
grep -q 'line 2: .* printf.*non-zero code: 3' <<<"$ERR" || unexpected "did not name the step"
expect_error 'line 2: unknown instruction: RUNN$' build_text 'FROM base:1\nRUNN true' -t never
expect_error 'base image localhost:1/absent: .*localhost:1' build_text 'FROM localhost:1/absent' -t never
expect_error 'line 2: unknown flag: --future' build_text 'FROM base:1\nCOPY --future a b' -t never
expect_error 'squash.*not supported' curl -s --fail-with-body --unix-socket "$WORK/1/run/shoal.sock" -d x 'http://shoal/build?squash=1'
expect_error 'build context: ' curl -s --fail-with-body --unix-socket "$WORK/1/run/shoal.sock" -d 'not a tar' http://shoal/build
expect_error 'must be \[registry/\]name' shoal 1 image build -t Wrong "$APP"
mkdir "$WORK/linked"
ln -s "$APP/Dockerfile" "$WORK/linked/Dockerfile"
expect_error 'Dockerfile: not a file in the build context' shoal 1 image build "$WORK/linked"

say "-- a cancelled build leaves nothing, and holds up no other"
start_endless_build --network tools
expect_error 'container of a build' d network rm tools
expect_exit 0 shoal 1 image build --target base "$APP"
expect_exit 0 api 1 POST /build/prune
expect_exit 0 cache_holds 'map([.Description, .InUse]) == [["RUN sleep 77777", true]]'
expect_exit 0 build_text 'FROM base:1\nRUN ls'
kill "$CLIENT"
within 60 runs_no_command 1 'sleep 77777' || fail "the cancelled build continues"
within 30 is_clean || fail "the builds have left something"
expect_within 30 d network rm tools

say "-- builds that are cancelled during a pull make room for others"
host 1 python3 -c 'import socket, time; s = socket.create_server(("127.0.0.1", 5999), backlog=99); time.sleep(600)' </dev/null >/dev/null 2>&1 &
disown
expect_within 30 prints_match :5999 host 1 ss -ltn
echo 'FROM 127.0.0.1:5999/silent' >"$WORK/Dockerfile"
tar -C "$WORK" -cf "$WORK/silent.tar" Dockerfile
CLIENTS=()
for _ in $(seq 33); do # a further build as a probe could take the place of one of these
    curl -s --unix-socket "$WORK/1/run/shoal.sock" --data-binary "@$WORK/silent.tar" http://shoal/build >>"$WORK/answers" &
    CLIENTS+=($!)
done
expect_match_within 30 '32 builds are in progress' cat "$WORK/answers"
kill "${CLIENTS[@]}" 2>/dev/null || true # the refused client has ended
expect_within 5 build_text 'FROM base:1'

for signal in TERM KILL; do
    say "-- SIG$signal to the daemon stops the build"
    start_endless_build
    kill "-$signal" "$(cat "$WORK/1/pid")"
    within 60 runs_no_command 1 'sleep 77777' || fail "the build outlives the daemon"
    ! wait "$CLIENT" || fail "the client reports success"
    within 30 ended "$(cat "$WORK/1/pid")" || fail "the daemon does not stop"
    daemon_start 1
    expect_store 1
done
expect_success 'Using cache' build_text 'FROM base:1\nRUN ls'
within 30 is_clean || fail "the builds have left something"
expect_error 'No such image' d image inspect never

say "-- pruning removes the cache and no image"
expect_exit 0 d builder prune -f --filter until=1h
cache_holds 'length == 1' || fail "a recent cache was removed"
for limit in keep-storage reserved-space max-used-space; do
    expect_exit 0 api 1 POST "/build/prune?$limit=1000000000"
    expect_json '.SpaceReclaimed == 0'
done
expect_exit 0 d builder prune -f
cache_holds 'length == 0' || fail "the cache is still there"
expect_exit 0 run app:1 cat /word

say "-- the networks of the stopped builds are gone"
expect_exit 0 build_text "$download"
expect_within 30 prints_no '^e[a-z0-9]{14}' host 1 ip -brief link
say "ok"
