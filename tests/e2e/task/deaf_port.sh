#!/usr/bin/env bash
# A task is not ready while it is deaf on a published port on which its predecessor listened.
set -eu
cd "$(dirname "$0")"
. ../lib_task.sh

pair_up
serve() { echo "echo $1 >/tmp/index.html; until [ -e /tmp/go ] || [ -z '${3:-}' ]; do sleep 0.1; done; exec httpd -f -p $2 -h /tmp"; }
update() { shoal 1 service update -d --args "sh -c \"$1\"" "${@:2}" web; }
answers() { for i in $(seq 10); do ask $((i % 2 + 1)) || echo lost; done | sort -u | xargs; }
expect_deaf() { expect_match_within 30 'receives no connections: .*does not listen on port 80, as its predecessor did' shoal 1 service why web; }

say "-- a port that never had a listener holds up nothing"
expect_exit 0 shoal 1 service create --name web --replicas 2 -p 8080:80 -p 8081:81 --stop-signal KILL \
    --update-monitor 100ms --health-cmd true --health-interval 100ms web:1 sh -c "$(serve one 80)"
expect_exit 0 shoal 1 service update --args "sh -c \"$(serve two 80)\"" web
expect_match_within 30 '^two$' answers

say "-- a version that listens on loopback gets no traffic, although it is healthy, and so does the next such version"
for version in three four; do
    expect_exit 0 update "$(serve $version 127.0.0.1:80)"
    expect_match_within 30 "^$version\$" shoal 1 exec web.1 cat /tmp/index.html
    expect_deaf
    expect_match_within 30 '^two$' answers
done

say "-- so does a rollback to a version that has never worked"
expect_exit 0 shoal 1 service rollback -d web
expect_match_within 30 '^three$' shoal 1 exec web.1 cat /tmp/index.html
expect_deaf
expect_match_within 30 '^two$' answers

say "-- a slow version becomes ready when it listens"
expect_exit 0 update "$(serve five 80 slow)"
for slot in 1 2; do
    expect_match_within 30 '^five$' shoal 1 exec web.$slot cat /tmp/index.html
    expect_deaf
    expect_exit 0 shoal 1 exec web.$slot sh -c 'echo >/tmp/go'
done
expect_match_within 30 '^five$' answers

say "-- a port that falls deaf later, or leads to a wrong target, gets no traffic either"
expect_exit 0 update 'httpd -f -p 80 -h /tmp & until [ -e /tmp/go ]; do sleep 0.1; done; kill \$!; exec sleep 1d' --replicas 1
expect_match_within 60 'has converged' shoal 1 service why web
expect_exit 0 shoal 1 exec web sh -c 'echo >/tmp/go'
expect_deaf
expect_exit 0 shoal 1 service update --args "sh -c \"$(serve six 80)\"" web
expect_exit 0 shoal 1 service update -d --publish-rm 80 --publish-add 8080:90 web
expect_match_within 30 'does not listen on port 90' shoal 1 service why web
expect_exit 0 shoal 1 service rollback web

say "-- a version that has worked returns, although a later one has listened on a further port"
expect_exit 0 shoal 1 service update --args "sh -c \"httpd -p 81 -h /tmp; $(serve seven 80)\"" web
expect_exit 0 shoal 1 service update --args "sh -c \"$(serve six 80)\"" web
expect_match_within 30 '^six$' answers

say "-- the port can be given up"
expect_exit 0 shoal 1 service update --publish-rm 80 --args 'sleep 1d' web

say "-- after a crash, a program serves again without the port that it opened only once"
expect_exit 0 shoal 1 service create --name setup -p 8090:80 -p 8091:81 --stop-signal KILL --update-monitor 100ms \
    --restart-delay 0s --constraint node.hostname==h1 --mount source=state,target=/state web:1 sh -c \
    'if [ -e /state/crash ]; then echo again >/state/index.html; exec httpd -f -p 80 -h /state; fi
    httpd -p 81 -h /state; sleep 1; httpd -p 80 -h /state; until [ -e /state/crash ]; do sleep 0.1; done; exit 1'
expect_exit 0 shoal 1 exec -d setup sh -c 'echo >/state/crash'
expect_match_within 30 '^again$' ask 2 8090

say "-- a forced update owes each port that the program had opened before it was ready"
expect_exit 0 shoal 1 service create --name both -p 8092:80 -p 8093:81 --stop-signal KILL --update-monitor 100ms \
    --constraint node.hostname==h1 --mount source=both,target=/state web:1 sh -c \
    'httpd -p 80; [ -e /state/bad ] || httpd -p 81; exec sleep 1d'
expect_exit 0 shoal 1 exec both sh -c 'echo >/state/bad'
expect_exit 0 shoal 1 service update -d --force both
expect_match_within 30 'does not listen on port 81' shoal 1 service why both
say "a deaf version is not ready"
