#!/usr/bin/env bash
# The lab writes to a stack's services by a command and by HTTP, and tells which of them lost values.
# A drained node has no client, which is no finding; a number in a warning is no value.
set -eu
: "${SHOAL_BUILD:?build directory}" "${SHOAL_SOURCE:?source directory}"
shoal=$SHOAL_BUILD/shoal
. "$SHOAL_SOURCE/tests/e2e/lib_verdict.sh"
need_privileges
[ -x "$shoal" ] || skip "this build has no $shoal"
unshare -n true 2>/dev/null || skip "network namespaces cannot be made here"
for tool in crun conmon nft busybox jq iconv; do
    command -v "$tool" >/dev/null || skip "$tool is not installed"
done
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

cat >add <<'EOT'
#!/bin/sh
echo "$QUERY_STRING" >>/www/values && printf 'Content-Type: text/plain\r\n\r\n'
EOT
cat >"my stack.yml" <<'EOT'
x-store: &store
  image: lab:1
  command: httpd -f -h /www
  configs: [{source: add, target: /www/cgi-bin/add, mode: 0755}]
services:
  careless: {<<: *store, environment: {STORE: "http://careless"}}
  careful: {<<: *store, ports: ["8080:80"]}
configs: {add: {file: add}}
EOT
sed 's/$/\r/' <<'EOT' | iconv -t UTF-16 >night.txt
cluster managers=1 workers=1
setup shoal node update --availability drain h2
data careless timeout=60s
data careless write wget -q -O - $STORE/cgi-bin/add?$N
data careless list wget -q -O - $STORE/values && echo "warning 1000001 1000001" >&2
data careful timeout=60s clients=1
data careful write GET /cgi-bin/add?$N
data careful list GET /values
at 0s shoal exec careless.1 sh -c "echo >/www/values"
EOT
! "$shoal" chaos lab --seed 1 --stack "my stack.yml" --report report.json night.txt >said 2>&1 || fail "lost values pass"
cat said
is() { [ "$(jq -c "$1" report.json)" = "$2" ] || fail "$1 is $(jq -c "$1" report.json), not $2"; }
is '[.values[] | [.service, .acknowledged > 0, .lost > 0]]' '[["careless",true,true],["careful",true,false]]'
is '[.incomplete, ([.findings[].rule] | unique)]' '[false,["data-lost"]]'
is '.rules[] | select(.rule == "writes") | .verdict' '"not checked"'
is '[.tasks[] | select(.service == "careful") | .node]' '[1]'
grep -qF "again: shoal chaos lab --seed 1 --stack 'my stack.yml' night.txt" said || fail "the run cannot be repeated"

echo 'service web' >idle.txt
status=0
"$shoal" chaos lab idle.txt 2>said || status=$?
[ $status = 2 ] && grep -q 'checks nothing' said || fail "a scenario without faults or checks: $(cat said)"
echo "lost values are found"
