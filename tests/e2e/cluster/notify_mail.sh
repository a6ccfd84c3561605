#!/usr/bin/env bash
# Mail reaches servers that demand STARTTLS, check the greeting or take their time, and a refusal is quoted.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need openssl
/usr/bin/python3 -c 'import aiosmtpd' || skip "python3-aiosmtpd is not installed"

cat >"$WORK/receive.py" <<'P'
import asyncio, os, signal, ssl, sys
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import SMTP
os.chdir(sys.argv[1])
class Mail:
    def __init__(self, reply="250 OK", delay=0): self.reply, self.delay = reply, delay
    async def handle_DATA(self, server, session, envelope):
        with open("greetings", "a") as f: print(session.host_name, file=f)
        await asyncio.sleep(self.delay)
        return self.reply
class LateGreeting(SMTP):
    async def _handle_client(self):
        await asyncio.sleep(23 if os.path.exists("ready") else 0)
        await super()._handle_client()
class Late(Controller):
    def factory(self): return LateGreeting(self.handler, hostname="mail")
tls, broken = (ssl.create_default_context(ssl.Purpose.CLIENT_AUTH) for _ in range(2))
tls.load_cert_chain("cert.pem", "key.pem")
def serve(port, handler, kind=Controller, **more):
    kind(handler, hostname="10.99.0.100", port=port, server_hostname="mail", ready_timeout=60, **more).start()
serve(25, Mail(), tls_context=tls, require_starttls=True)
serve(26, Mail(), tls_context=broken)
serve(27, Mail("554 5.7.1 owner@example.com wants no spam"))
serve(28, Mail(delay=23))
serve(29, Mail(), Late)
open("ready", "w").close()
signal.pause()
P
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=mail \
    -keyout "$WORK/key.pem" -out "$WORK/cert.pem" 2>/dev/null
cluster_up 1
ip netns exec "$CLUSTER-client" /usr/bin/python3 "$WORK/receive.py" "$WORK" 2>/dev/null &
disown
cluster_join 1
expect_within 60 test -e "$WORK/ready"
add() { expect_exit 0 shoal 1 notify add --from shoal@example.com --to owner@example.com "$1" "smtp://$2"; }
add strict 10.99.0.100:25
add broken 10.99.0.100:26
add filter 10.99.0.100:27
add slow 10.99.0.100:28
add late 10.99.0.100:29
add login user:a/b@10.99.0.100:25

shoal 1 notify test slow &
slow=$!
shoal 1 notify test late &
late=$!

say "-- without a login, STARTTLS is used where it works"
expect_exit 0 shoal 1 notify test strict
expect_success "^\[$(address 1)\]" cat "$WORK/greetings"
expect_exit 0 shoal 1 notify test broken

say "-- a password goes only to a trusted server"
expect_error 'certificate' shoal 1 notify test login

say "-- a refusal is quoted without the address"
expect_error '554 and "5.7.1 \*+ wants no spam"' shoal 1 notify test filter

say "-- a server may take longer than a web server"
wait $slow || fail "a server that confirms late does not get the mail"
wait $late || fail "a server that greets late does not get the mail"
