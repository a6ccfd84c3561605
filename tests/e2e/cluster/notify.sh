#!/usr/bin/env bash
# A mail server and a webhook hear of a lost leader and of a lost quorum, and the history outlasts both.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
/usr/bin/python3 -c 'import aiosmtpd' || skip "python3-aiosmtpd is not installed"

# Each message becomes lines of $WORK/got/NAME. A webhook counts only with the right signature.
cat >"$WORK/receive.py" <<'P'
import base64, email, email.policy, hmac, http.server, json, os, socketserver, sys
from aiosmtpd.controller import Controller
os.chdir(sys.argv[1])
def note(name, text):
    with open(name, "a") as f: print(text, file=f)
class Mail:
    async def handle_DATA(self, server, session, envelope):
        mail = email.message_from_bytes(envelope.content, policy=email.policy.strict)
        note("mail", f"{envelope.rcpt_tos[0]} {mail['Date'].datetime} {mail['Subject']}\n{mail.get_content()}")
        return "250 OK"
class Web(http.server.BaseHTTPRequestHandler):
    def answer(self, status):
        self.send_response(status); self.end_headers()
    def do_GET(self):
        note("beat", "."); self.answer(200)
    def do_POST(self):
        h, body = self.headers, self.rfile.read(int(self.headers["Content-Length"]))
        mac = hmac.digest(base64.b64decode(open("secret").read()[6:]), f"{h['webhook-id']}.{h['webhook-timestamp']}.".encode() + body, "sha256")
        if os.path.exists("down") or h["webhook-signature"] != "v1," + base64.b64encode(mac).decode(): return self.answer(503)
        for n in json.loads(body)["Notices"]: note("hook", f"{n['Kind']} {n.get('Code')} {n['Message']}")
        self.answer(204)
Controller(Mail(), hostname="10.99.0.100", port=25, server_hostname="mail", ready_timeout=60).start()
socketserver.ThreadingTCPServer(("10.99.0.100", 80), Web).serve_forever()
P
mkdir "$WORK/got"
DAEMON_OPTIONS+=(--metrics-listen 127.0.0.1:9323)
scale_timers 25
cluster_up 3
ip netns exec "$CLUSTER-client" /usr/bin/python3 "$WORK/receive.py" "$WORK/got" 2>/dev/null &
disown
make_small_image
cluster_join

say "-- receivers"
expect_error 'must begin with https' shoal 1 notify add bad file:///etc/passwd
expect_exit 0 shoal 1 notify add --from shoal@example.com --to owner@example.com mail smtp://10.99.0.100
printf 'http://10.99.0.100/hidden-path\r\n' | shoal 2 notify add hook - | tail -n 1 >"$WORK/got/secret"
expect_within 60 shoal 3 notify test
expect_success '^owner@example.com .* this is a test' cat "$WORK/got/mail"
expect_exit 0 shoal 1 notify add --from a@example.com --to b@example.com clear smtp://user:word@10.99.0.100
expect_error 'SSL' shoal 1 notify test clear
expect_exit 0 shoal 1 notify add closed http://127.0.0.1:1/
expect_error 'message to clear was not delivered: .*SSL' shoal 1 notify test
expect_match 'message to closed was not delivered'
expect_exit 0 shoal 1 notify rm closed
expect_exit 0 shoal 1 notify rm clear
expect_exit 0 shoal 1 notify add --type heartbeat watcher http://10.99.0.100/
expect_within 30 test -s "$WORK/got/beat"
for path in notify/receivers swarm info; do expect_absent hidden-path api 1 GET "/$path"; done
expect_success '^shoal_' host 1 curl -s http://127.0.0.1:9323/metrics
expect_exit 22 host 1 curl -sf http://127.0.0.1:9323/history

say "-- a failed task is counted and remembered"
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 service create -d --name once --restart-delay 10ms --restart-max-attempts 1 web:1 sh -c 'exit 7'
expect_match_within 60 'service once on h. exited with 7 \(the last of 2' shoal 3 history
expect_match_within 30 '^shoal_task_failures_total\{service="once"\} 2' api 2 GET /metrics
expect_match_within 30 '^shoal_task_restarts_total\{service="once"\} 1' api 2 GET /metrics
expect_exit 0 shoal 1 service rm once

say "-- the leader is lost while the webhook is down"
lost=$(leader 1) && other=$((lost % 3 + 1)) last=$(((lost + 1) % 3 + 1))
: >"$WORK/got/down"
daemon_kill "$lost"
expect_match_within 90 "warning: .*h$lost" cat "$WORK/got/mail"
expect_match_within 60 'receiver hook gets no messages: .* 503' shoal "$other" doctor
expect_success '^hook .* 503' shoal "$other" notify ls

say "-- a manager without a quorum says so itself"
daemon_kill "$other"
expect_match_within 90 "error: manager h$last has no leader.* cannot reach h., h." cat "$WORK/got/mail"
expect_success "node h$lost is down" shoal "$last" history

say "-- all return, and the webhook gets what it has missed"
rm "$WORK/got/down"
daemon_start "$lost"
daemon_start "$other"
expect_match_within 90 "^ended manager_unreachable .*h$lost" cat "$WORK/got/hook"
expect_prints 1 grep -c "^began manager_unreachable .*h$lost" "$WORK/got/hook"
expect_match_within 30 "began +manager h$last has no leader" shoal "$lost" history
expect_absent hidden-path cat "$WORK"/[123]/log
