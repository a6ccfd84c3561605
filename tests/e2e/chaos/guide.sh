#!/usr/bin/env bash
# Runs the guide to the lab with the page's files, on two nodes and with shorter pauses. The database is a web server that appends
# to a file, and host 1 stands in for Docker.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_guides.sh

need python3 docker mke2fs
[ -c /dev/loop-control ] || skip "the kernel lacks loop devices"
cluster_up 1
cd "$WORK"
mkdir -p root/{bin,www/cgi-bin}
install /dev/stdin root/bin/psql <<'SH'
#!/bin/sh
exec curl -fsS -m 5 "http://db/cgi-bin/table?$(echo "$*" | sed 's/[^0-9]//g')"
SH
install /dev/stdin root/www/cgi-bin/table <<'SH'
#!/bin/sh
echo "$QUERY_STRING" >>/data/t && busybox sync /data/t /data && printf 'Content-Type: text/plain\r\n\r\n' && cat /data/t
SH
make_image
for image in postgres:17 my-app:1; do expect_within 30 shoal 1 image import image.tar $image; done
cat >compose.yml <<'YAML'
services:
  db: {image: "postgres:17", command: httpd -f -h /www, stop_signal: SIGKILL, volumes: ["data:/data"]}
volumes: {data: {}}
YAML

guide chaos
{ echo 'cluster managers=1 workers=1' && sed -nE 's/^    (data )/\1/p' "$GUIDE"; } >data.txt
{ cat data.txt && sed -nE 's/\b[0-9]+s\b/2s/g; s/^    ((at|then) )/\1/p' "$GUIDE"; } >night.txt
run 1
as_user() { PATH=$SHOAL_BUILD:$PATH bash -ec "${1#sudo }" </dev/null; } # the lab makes its own hosts
run 1
expect_match '^  db.1 +(ok 0 lost +){6}$'
[ -s sweep.html ] || fail "there is no report"
leave_out 2 "is such a sweep with a flaw or with other reports, which sweep.sh has"
run 1
expect_match 'no acknowledged value of yours is lost \([1-9]'
[ -s night.html ] || fail "there is no report"
guide_end
say "the guide works"
