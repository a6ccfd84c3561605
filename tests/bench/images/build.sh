#!/usr/bin/env bash
# ./dev bench images build [ROUNDS]: `docker build` against Shoal and dockerd in turns. Prints medians of the rounds (5), and
# fails if a target is missed. Needs docker 29 and buildx in PATH.
#   PEER     an absolute path to Docker's programs (../cluster/lib_peer.sh); by default Debian's, whose BuildKit is old
#   SYSTEMS  some of "dockerd shoal classic"; the last is Shoal with DOCKER_BUILDKIT=0
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_image.sh
. ../../e2e/lib_dockerfiles.sh

ROUNDS=${1:-5} MISSED=0
GROWTH_MB=25 # a twentieth of the large context
read -ra NAMES <<<"${SYSTEMS:-dockerd shoal classic}"
need python3
need_buildx
[[ ${NAMES[*]} != *dockerd* ]] || need_peer

make_contexts() {
    mkdir "$WORK"/{unchanged,changed,cold,bytes,times}
    python3 - "$WORK" <<'END'
import pathlib, sys
for context, count in ("unchanged", 100), ("changed", 20000):
    for n in range(count):
        file = pathlib.Path(sys.argv[1], context, "src", str(n // 100), str(n))
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(f"line {n:10}\n" * 64)
END
    printf '%s\n' 'FROM base:1' 'WORKDIR /app' 'COPY src/0/1 list' 'RUN cat list >installed' 'COPY . .' 'RUN cat src/0/0 >built' |
        tee "$WORK/unchanged/Dockerfile" >"$WORK/changed/Dockerfile"
    { echo 'FROM base:1'; seq 20 | sed 's|.*|RUN echo & >/&|'; } >"$WORK/cold/Dockerfile"
    printf 'FROM base:1\nCOPY data /\n' >"$WORK/bytes/Dockerfile"
}

build() { # HOST CONTEXT [OPTION..]
    local variables=("DOCKER_HOST=unix://$WORK/$1/run/shoal.sock")
    [ "${NAMES[$1 - 1]}" != classic ] || variables+=(DOCKER_BUILDKIT=0)
    expect_exit 0 nsenter --net="/run/netns/$CLUSTER-$1" env "${variables[@]}" docker build -t "$2" "${@:3}" "$WORK/$2"
}
measure() { # as build
    local start
    sync -f "$WORK"
    start=$(milliseconds)
    build "$@"
    echo $(($(milliseconds) - start)) >>"$WORK/times/$2-${NAMES[$1 - 1]}"
}
median() { sort -n "$WORK/times/$1" | awk '{ t[NR] = $1 } END { print t[int((NR + 1) / 2)] }'; }
row() { # TITLE CONTEXT TARGET
    local name peer=0
    say "$1"
    [ ! -e "$WORK/times/$2-dockerd" ] || peer=$(median "$2-dockerd")
    for name in "${NAMES[@]}"; do
        sort -n "$WORK/times/$2-$name" | awk -v name="$name" -v m="$(median "$2-$name")" -v peer="$peer" -v target="$3" '
            { t[NR] = $1 }
            END {
                printf "    %-8s %6d ms (%d to %d)", name, m, t[1], t[NR]
                if (peer && name != "dockerd") printf "   %.2f times as fast", peer / m
                if (peer && name == "shoal") printf " (at least %d)%s", target, (missed = peer / m < target) ? " MISSED" : ""
                print ""
                exit missed
            }' || MISSED=1
    done
}

peak_megabytes() { # HOST BYTES: of the daemon's process, while it builds a context of that size
    local process
    process=/proc/$(cat "$WORK/$1/pid")
    head -c "$2" /dev/urandom >"$WORK/bytes/data"
    echo 5 >"$process/clear_refs" # resets the peak
    build "$1" bytes
    awk '/^VmHWM/ { printf "%d", $2 * 1024 / 1000000 }' "$process/status"
}
memory_row() { # HOST
    local small large verdict=''
    small=$(peak_megabytes "$1" 1000000)
    large=$(peak_megabytes "$1" 500000000)
    [ "${NAMES[$1 - 1]}" = dockerd ] || [ $((large - small)) -le $GROWTH_MB ] || verdict=' MISSED' MISSED=1
    printf '    %-8s %6d MB %6d MB%s\n' "${NAMES[$1 - 1]}" "$small" "$large" "$verdict"
}

builders_up "${NAMES[@]/classic/shoal}"
make_contexts
order=$(seq ${#NAMES[@]})
# First, because memory that larger builds have freed would hide growth.
say "the daemon's peak memory with a context of 1 MB and of 500 MB (at most $GROWTH_MB MB more)"
for i in $order; do
    shell_tar | docker_on "$i" import - base:1 >/dev/null
    memory_row "$i"
    build "$i" unchanged
    build "$i" changed
done
for round in $(seq "$ROUNDS"); do
    echo "$round" >>"$WORK/changed/src/0/0"
    for i in $order; do measure "$i" unchanged; done
    for i in $order; do measure "$i" changed; done
    for i in $order; do measure "$i" cold --no-cache; done
    order=$(tac <<<"$order")
done
row "nothing changed, 100 files" unchanged 3
row "one of 20 000 files changed" changed 2
row "20 short steps without the cache" cold 2
exit "$MISSED"
