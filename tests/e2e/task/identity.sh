#!/usr/bin/env bash
# --identity: PyJWT verifies the tokens of tasks with the published keys, through renewals and a rotation.
set -eu
cd "$(dirname "$0")"
. ../lib_task.sh

/usr/bin/python3 -c 'import jwt, cryptography' || skip "python3-jwt or python3-cryptography is not installed"
cluster_up 3
# shellcheck disable=SC2119 # no further programs
make_image
cluster_join 2
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 update --down-after 5m
cd "$WORK"
ISSUER=https://id.example.com/prod
SUBJECT=shoal:$(docker info -f '{{.Swarm.Cluster.ID}}'):stack:shop:service:shop_app

verify() { # FILE [KEYS]: as a provider that trusts only shop_app
    /usr/bin/python3 - "$1" "${2:-keys.json}" "$SUBJECT" <<'END'
import json, sys, jwt
token, keys, discovery = open(sys.argv[1]).read(), open(sys.argv[2]).read(), json.load(open("discovery.json"))
key = jwt.PyJWKSet.from_json(keys)[jwt.get_unverified_header(token)["kid"]].key
claims = jwt.decode(token, key, discovery["id_token_signing_alg_values_supported"], audience="sts",
                    issuer=discovery["issuer"], options={"require": discovery["claims_supported"]})
assert claims["sub"] == sys.argv[3], "another subject"
END
}
token() { shoal 3 exec "$APP" cat "/run/shoal/identity/${1:-aws}"; }
is_renewed() { token >new && ! cmp -s new old; }
expect_renewal() { token >old; expect_within 60 is_renewed; }
is_accepted() { token >new && verify new "$@"; }

say "-- any user of a task reads its tokens, on a worker"
expect_error 'shoal identity enable' shoal 1 service create -d --identity aws=sts web:1
expect_error 'shoal identity enable' shoal 1 identity keys
expect_error 'identity enable URL' shoal 1 identity enable --lifetime 10s
expect_exit 0 shoal 1 identity enable $ISSUER/typo
expect_error 'add --force' shoal 1 identity enable $ISSUER
expect_success "${SUBJECT%%:stack*}" shoal 2 identity enable --force --lifetime 10s $ISSUER
shoal 1 identity discovery >discovery.json
shoal 1 identity keys >keys.json
expect_exit 0 holds ".jwks_uri == \"$ISSUER/keys.json\"" <discovery.json
expect_exit 0 holds '.keys | map(keys) == [["alg", "e", "kid", "kty", "n", "use"]]' <keys.json
cat >stack.yml <<'END'
services:
  app:
    image: web:1
    command: sh -c 'test -s /run/shoal/identity/aws && exec sleep 1d'
    user: "1000"
    read_only: true
    tmpfs: [/run]
    stop_grace_period: 0s
    x-shoal: {identity: [aws=sts, vault=vault]}
    deploy: {placement: {constraints: [node.hostname==h3]}, restart_policy: {condition: none}}
END
expect_exit 0 shoal 1 stack deploy -d -c stack.yml shop
expect_running 1 shop_app 1
APP=$(docker service ps -q --no-trunc shop_app)
expect_within 30 is_accepted
cp new first
expect_error 'Read-only' shoal 3 exec -u 0 "$APP" mkdir /run/shoal/identity/x

say "-- tokens are renewed in place after a change of leader, and by a new daemon"
expect_exit 0 shoal 2 node demote h1
expect_within 60 leads 2 2
export ON=2
expect_renewal
daemon_restart 3 KILL
expect_within 30 token
expect_renewal

say "-- service why names a token that cannot be written, for a start and for a renewal"
touch 1/run/task-tokens
expect_within 10 mkdir "3/run/task-tokens/$APP/.next"
expect_exit 0 shoal 2 service create -d --name other --constraint node.hostname==h1 --identity aws=sts --identity b=c \
    --container-label com.docker.stack.namespace=shop --sidecar 'name=side,image=web:1,args=sleep 1d' web:1 sleep 1d
expect_match_within 60 'cannot get the token.*Not a directory' shoal 2 service why other
expect_exit 0 shoal 2 identity enable --lifetime 1h
expect_exit 0 shoal 2 identity rotate
rm 1/run/task-tokens
expect_within 60 running 2 other 1 # a start is tried again after up to 30 s
expect_match_within 60 'cannot renew the token.*Is a directory' shoal 2 service why shop_app
finds_renewal() { [[ $(shoal 2 doctor --format json) == *token_not_renewed* ]]; }
expect_exit 0 finds_renewal

say "-- a new key signs only when the rotation is finished, and the old one stays"
shoal 1 exec "other.1.$(docker service ps -q --no-trunc other).side" cat /run/shoal/identity/aws >other
expect_error 'another subject' verify other # so its signature is good
mv keys.json before.json
shoal 2 identity keys >keys.json
expect_exit 0 shoal 2 identity rotate --finish
expect_prints "$(cat keys.json)" shoal 2 identity keys
token >old
rmdir "3/run/task-tokens/$APP/.next"
expect_within 60 is_renewed
expect_exit 0 verify new
expect_error 'no key for kid' verify new before.json

say "-- the verifier refuses another service, another audience, other claims and an expired token"
expect_error 'another subject' verify other
token vault >vault
expect_error InvalidAudience verify vault
printf %s "$(cut -d. -f1,2 new).$(cut -d. -f3 vault)" >mixed
expect_error InvalidSignature verify mixed
expect_within 30 fails_with ExpiredSignature verify first

say "-- a restored cluster signs with the same key"
expect_exit 0 shoal 2 backup backup
shoal 2 backup-key >key
token >old
daemon_stop 3 # the next one renews at once
expect_exit 0 shoal 2 leave --force
expect_exit 0 shoal 2 restore --yes --advertise-addr "$(address 2)" backup <key
daemon_start 3
expect_within 60 is_renewed
expect_exit 0 verify new

say "-- the files go with the task"
expect_exit 0 shoal 2 service rm shop_app
expect_within 30 test ! -e "3/run/task-tokens/$APP"
