#!/usr/bin/env bash
# Services whose log drivers send to a collector: what arrives, `service logs` besides, and a collector and
# a daemon that are away for a while.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq python3 ss
cluster_up 1
cluster_join 1
make_small_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null

# The journal's socket, in the host's own mount namespace.
in_host() { nsenter -t "$(cat "$WORK/1/mounts.pid")" -m "$@"; }
in_host sh -c 'mkdir -p /run/systemd && mount -t tmpfs none /run/systemd && mkdir /run/systemd/journal'
collector_start() {
    ip netns exec "$CLUSTER-client" nsenter -t "$(cat "$WORK/1/mounts.pid")" -m \
        python3 "$PWD/log_collector.py" 10.99.0.100 5514 /run/systemd/journal/socket >>"$WORK/collected" 2>&1 &
    collector=$!
    within 30 grep -q '^ready' "$WORK/collected" || fail "no collector: $(cat "$WORK/collected")"
}
collector_start
got() { within 20 grep -qE -- "$1" "$WORK/collected" || fail "nothing like /$1/ arrived: $(tail -n 5 "$WORK/collected")"; }
says_hello='echo hello; echo oops >&2; printf be; sleep 0.2; echo gun; i=0; while sleep 0.2; do i=$((i + 1)); echo "count $i"; done'
run() { # NAME OPTION..
    shoal 1 service create -d --name "$1" --stop-grace-period 0s "${@:2}" web:1 sh -c "$says_hello" >/dev/null
    expect_running 1 "$1" 1
}

say "-- what is refused"
expect_error "log driver 'splunk' is not supported" shoal 1 service create -d --log-driver splunk web:1
expect_error 'gelf-address: is required' shoal 1 service create -d --log-driver gelf web:1
expect_error 'must be rfc3164' shoal 1 service create -d --log-driver syslog --log-opt syslog-format=new web:1

say "-- each driver"
run sys --log-driver syslog --log-opt syslog-address=udp://10.99.0.100:5514 --log-opt tag='{{.Name}}' \
    --log-opt syslog-facility=local0 --log-opt syslog-format=rfc5424
got "^syslog '<134>1 [0-9T:-]{19}Z [^ ]+ sys\.1\.[a-z0-9]+ - sys\.1\.[a-z0-9]+ - hello.n'"
got '^syslog .<131>1 .* oops'
got '^syslog .* - begun'
run gelf --log-driver gelf --log-opt gelf-address=udp://10.99.0.100:5515 --log-opt env=COLOUR --env COLOUR=blue
got '^gelf .*"_COLOUR": "blue".*"_container_name": "gelf\.1\..*"level": 6, "short_message": "hello"'
run fluent --log-driver fluentd --log-opt fluentd-address=10.99.0.100:5516 --log-opt tag=app
got '^fluentd \["app", [0-9]+, \{"container_id": .*"container_name": "/fluent\.1\..*"log": "hello", "source": "stdout"\}\]'
run journal --log-driver journald
got '^journald .MESSAGE=hello.nPRIORITY=6.nCONTAINER_ID='

say "-- service logs has them too"
for s in sys gelf fluent journal; do
    has_hello() { shoal 1 service logs "$s" 2>&1 | grep -q hello; }
    within 30 has_hello || fail "service logs $s does not have them"
done

say "-- the collector is away, then the daemon"
last() { grep -E "^fluentd .*\"log\": \"count [0-9]+\"" "$WORK/collected" | tail -n 1 | sed 's/.*count \([0-9]*\).*/\1/'; }
got '^fluentd .*"log": "count 5"'
kill "$collector"
wait "$collector" 2>/dev/null || true
within 30 grep -q 'sys.*does not answer: Connection refused' "$WORK/1/log" || fail "the log does not say why lines wait"
printed() { shoal 1 service logs fluent 2>&1 | grep -q 'count 25$'; }
within 20 printed || fail "a container waits for its collector"
collector_start
got '^fluentd .*"log": "count 25"'
id=$(api 1 GET "/tasks/$(rows 1 fluent | cut -d ' ' -f 1)" | jq -er .Status.ContainerStatus.ContainerID)
has_logged() { find "$WORK/1/state" -type f -path "*$id*" -exec grep -aw "$1" {} + | grep -q .; }
host client nft 'add table ip silent; add chain ip silent in { type filter hook input priority 0; }; add rule ip silent in udp dport 53 drop'
printf '%s\n' 'nameserver 10.99.0.100' 'options timeout:30' >"$WORK/resolv.conf"
in_host mount --bind "$WORK/resolv.conf" /etc/resolv.conf
run nowhere --log-driver syslog --log-opt syslog-address=udp://logs.example:514
expect_match_within 30 ':53' host 1 ss -Hun 'dport = :53' # its name server does not answer
daemon_stop 1
! grep 'still pending' "$WORK/1/log" || fail "the daemon waits for a name before it stops"
before=$(last)
expect_within 30 has_logged "count $((before + 8))"
daemon_start 1
got "^fluentd .*\"log\": \"count $((before + 8))\""
numbers=$(grep -oE '^fluentd .*"log": "count [0-9]+"' "$WORK/collected" | sed 's/.*count \([0-9]*\).*/\1/')
missing=$(comm -13 <(sort -u <<<"$numbers") <(seq "$(tail -n 1 <<<"$numbers")" | sort -u) | tr '\n' ' ')
[ "$(wc -w <<<"$missing")" -le 1 ] || fail "lines are lost: $missing"
twice=$(sort <<<"$numbers" | uniq -d | wc -l)
[ "$twice" -le 1 ] || fail "$twice lines came twice"
kill "$collector"
say "the log drivers work"

say "-- json-file: a file of Docker's lines, which is rotated, continued after a restart, and removed with its container"
run json --log-driver json-file --log-opt env=COLOUR --env COLOUR=blue
run plain
inspect() { api 1 GET "/containers/$1/json" 2>/dev/null | jq -r "$2"; }
expect_prints '' inspect plain.1 '.LogPath // ""'
task=$(inspect json.1 .Id) path=$(inspect json.1 .LogPath)
long=$(basename "$(dirname "$path")")
expect_prints "$WORK/1/state/containers/$long/$long-json.log" echo "$path"
expect_prints "$task" inspect "${long:0:12}" .Id
expect_success "/docker-$long\$" cat "/proc/$(inspect json.1 .State.Pid)/cgroup"
expect_success "/$long/hostname /etc/hostname " shoal 1 container exec "$task" cat /proc/self/mountinfo
expect_match_within 20 '^\{"log":"oops\\n","stream":"stderr","attrs":\{"COLOUR":"blue"\},"time":"[0-9T:.-]+Z"\}$' cat "$path"
daemon_stop 1
daemon_start 1
expect_ready 1 1
last=$(shoal 1 service logs --tail 1 json | awk '{ print $NF + 2 }')
expect_match_within 20 "count $last" cat "$path"
expect_prints "$(seq "$last")" sh -c "jq -j .log '$path' | sed -n 's/^count //p' | head -n $last"
# The daemon stops in the middle of a write, and between lines that have the same time.
expect_exit 0 shoal 1 run -d --name burst --network none --log-driver json-file --log-opt max-size=100m web:1 seq 200000
daemon_restart 1 TERM
expect_ready 1 1
burst=$(inspect burst .LogPath)
expect_match_within 60 '"log":"200000' tail -n 1 "$burst"
expect_exit 0 cmp <(seq 200000) <(jq -j .log "$burst")
expect_exit 0 shoal 1 run -d --name loud --network none --log-driver json-file --log-opt max-size=100k --log-opt max-file=2 web:1 seq 2500
loud=$(inspect loud .LogPath)
expect_match_within 20 '"log":"2500' cat "$loud"
expect_prints "$loud $loud.1" echo "$loud"*
expect_exit 0 shoal 1 container rm loud
expect_within 40 test ! -e "$(dirname "$loud")"
expect_exit 0 test -e "$path"
