#!/usr/bin/env bash
# A sweep finds that a server never syncs, fails only its power cuts, and gives a scenario that shows the loss again.
# It fails an update that is rolled back, and passes no cell that it has not tried.
set -eu
: "${SHOAL_BUILD:?build directory}" "${SHOAL_SOURCE:?source directory}"
. "$SHOAL_SOURCE/tests/e2e/chaos/lib_lab.sh"

command -v python3 >/dev/null || skip "python3 is not installed"
cat >add <<'EOT'
#!/bin/sh
echo "$QUERY_STRING" >>/www/data/values && printf 'Content-Type: text/plain\r\n\r\n'
EOT
cat >compose.yml <<'EOT'
services:
  store:
    image: lab:1
    command: sh -c 'touch /www/data/values && sync && exec httpd -f -h /www'
    stop_signal: SIGKILL
    configs: [{source: add, target: /www/cgi-bin/add, mode: 0755}]
    ports: ["8080:80"]
    volumes: ["data:/www/data"]
    deploy: {restart_policy: {delay: 100ms}, update_config: {monitor: 1s}, placement: {constraints: [node.hostname==h2]}}
configs: {add: {file: add}}
volumes: {data: {}}
EOT
cat >data.txt <<'EOT'
cluster managers=1 workers=1
data store timeout=2s
data store write GET /cgi-bin/add?$N
data store list GET /data/values
EOT
lab 1 --sweep --stack compose.yml --report junit.xml data.txt
is '[.sweep[].role] | unique' '["holder of data","leader","store.1"]'
is '[.sweep[] | select(.role == "store.1") | [.fault, .verdict, .lost > 0]]' \
    '[["killed task","passed",false],["update","passed",false],["drain","passed",false],["pause","passed",false],["partition","passed",false],["power cut","failed",true]]'
is '.sweep[] | select(.role == "store.1" and .fault == "power cut") | [.outage_ms > 1000, (.note | contains("call fsync"))]' '[true,true]'
is '[.faults[] | select(.fault | test("^(cut|freeze) leader")) | .ended - .began >= 2000]' '[true,true]'
is '([.faults[].lost] | add) == .values[0].lost' true
jq -r '.sweep[] | select(.role == "store.1" and .fault == "power cut") | .scenario' report.json >again.txt
python3 - <<'EOT'
import xml.etree.ElementTree as xml
suite = xml.parse("junit.xml").getroot()
assert int(suite.get("tests")) == len(suite) and int(suite.get("failures")) == len(suite.findall("*[failure]"))
assert open("again.txt").read().strip() in suite.find("*[@name='power cut: store.1']/failure").text
EOT
sed -i '/^then/d; s/ for [0-9]*s$/ for 1s/' again.txt # one short cut is enough for this server
lab 1 --stack compose.yml again.txt
is '[.findings[].rule] | unique' '["data-lost"]'

# Each update of this service is rolled back. The sweep has no file, so it probes the published port.
cat >compose.yml <<'EOT'
services:
  once:
    image: lab:1
    command: sh -c 'echo >>/data/starts; [ "$$(wc -l </data/starts)" != 3 ] && exec httpd -f -h /www'
    healthcheck: {test: "wget -qO- http://127.0.0.1/", interval: 200ms}
    stop_signal: SIGKILL
    ports: ["8080:80"]
    volumes: ["data:/data"]
    deploy: {restart_policy: {delay: 100ms}, update_config: {monitor: 1s, failure_action: rollback}}
volumes: {data: {}}
EOT
"$shoal" chaos lab --sweep --stack compose.yml --report report.json >said 2>&1 &
sweep=$!
until grep -q '\] drain' said || ! kill -0 $sweep 2>/dev/null; do sleep 0.1; done
kill $sweep || true # it may have ended by itself
! wait $sweep || fail "an interrupted sweep has passed"
cat said
is '[.sweep[] | select(.role == "once.1") | .verdict] | .[:2] + .[3:]' '["passed","failed","not checked","not checked","not checked"]'
is '.findings[0].text | startswith("once: its update has failed")' true
echo "the sweep finds the flaws"
