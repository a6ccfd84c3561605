#!/usr/bin/env bash
# A power cut takes a direct write that no flush has followed, and keeps a flushed one. The report names the cause.
set -eu
. "$(dirname "$0")/lib_power.sh"
[ -c /dev/fuse ] || skip "the kernel lacks FUSE"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

# Each value overwrites a block of its own, so the file system has nothing to add to its journal.
cat >add <<'EOT'
#!/bin/sh
echo "$QUERY_STRING" | busybox dd of=/data/values bs=4096 seek=$((QUERY_STRING - 1000000)) oflag=direct conv=sync,notrunc &&
    printf 'Content-Type: text/plain\r\n\r\n'
EOT
cat >list <<'EOT'
#!/bin/sh
printf 'Content-Type: text/plain\r\n\r\n'
busybox strings /data/values
EOT
cat >stack.yml <<'EOT'
services:
  db:
    image: lab:1
    command: sh -c "[ -e /data/values ] || busybox dd if=/dev/zero of=/data/values bs=1M count=8; busybox sync -f /data; httpd -f -h /www"
    configs: [{source: add, target: /www/cgi-bin/add, mode: 0755}, {source: list, target: /www/cgi-bin/list, mode: 0755}]
    volumes: ["data:/data"]
    ports: ["8080:80"]
    deploy: {placement: {constraints: [node.role==worker]}}
configs: {add: {file: add}, list: {file: list}}
volumes: {data: {}}
EOT
cat >night.txt <<'EOT'
cluster managers=1 workers=1
data db write GET /cgi-bin/add?$N
data db list GET /cgi-bin/list
at 0s shoal exec db.1 busybox sync -f /data
then power worker for 1s
# A flush covers the whole disk, and one of the daemon or the journal can fall just before a cut.
then power worker for 1s
then power worker for 1s
EOT
! "$SHOAL_BUILD/shoal" chaos lab --seed 1 --stack stack.yml night.txt >said 2>&1 || fail "no value is lost: $(cat said)"
cat said
grep -A 2 '^night: FAILED' said | grep -q 'longest outage for clients' || fail "the report does not begin with the outage"
grep -q 'Likely cause: the last writes before a power cut were not flushed' said || fail "the cause is not named"
