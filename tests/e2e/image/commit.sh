#!/usr/bin/env bash
# docker commit, and --change of commit and import.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq docker busybox
cluster_up 1
expect_store 1

say "-- import --change"
shell_tar >"$WORK/shell.tar"
expect_exit 0 d import -c 'ENV A=1 B="two words"' -c 'CMD echo $A $B' -c 'ONBUILD RUN ls' "$WORK/shell.tar" base:1
expect_exit 0 d run --rm --network none base:1
expect_output '1 two words'
expect_error 'change "RUN ls": must be CMD, .*docker build' d import -c 'RUN ls' "$WORK/shell.tar" never

say "-- a running container: new, removed and linked files, a replaced directory, no volumes"
expect_exit 0 d run -d --name work --network none -e C=3 -v data:/data base:1 sleep 1d
expect_exit 0 d exec work sh -ec 'mkdir -p /new/old; echo text >/new/a; ln /new/a /new/b; ln -s /new/a /new/c
    busybox chown 33 /new/a; busybox chmod 4750 /new/a; rm /bin/wget; echo x >/data/x; echo x >/new/old/x'
expect_exit 0 d commit -a Ann -m first -c 'WORKDIR /new' work saved:1
id=$OUT
expect_exit 0 d image inspect saved:1
expect_json ".[0] | .Id == \"$id\" and .Author == \"Ann\" and .Comment == \"first\" and (.RootFS.Layers | length) == 2"
expect_json '.[0].Config | .Cmd == ["sleep", "1d"] and .OnBuild == ["RUN ls"]'
expect_exit 0 d run --name second --network none saved:1 sh -ec 'echo $A $C; cat c; stat -c "%h %u %a" b
    [ ! -e /bin/wget ]; [ ! -e /data/x ]; rm -r old; mkdir old; echo y >old/y'
expect_output $'1 3\ntext\n2 33 4750'

expect_exit 0 d commit --pause=false work
expect_prints $'pause\ncommit\ncommit' d events --since 1 --until "$(date +%s.%N)" -f container=work -f event=pause -f event=commit --format '{{.Action}}'

say "-- a stopped container, with settings in the body"
expect_exit 0 curl -sf --unix-socket "$WORK/1/run/shoal.sock" 'http://shoal/commit?container=second&repo=saved&tag=2' \
    -H 'Content-Type: application/json' -d '{"Env": ["A=9"], "Cmd": ["sh", "-c", "echo $A $C; ls old"]}'
expect_exit 0 d run --rm --network none saved:2
expect_output $'9 3\ny'

say "-- errors leave the container running"
expect_error 'No such container: absent' d commit absent
expect_error 'must be EXPOSE PORT' d commit -c 'EXPOSE http' work never
expect_exit 0 d exec work mkdir -p "$(printf '/d%.0s' $(seq 300))"
expect_error 'cannot commit the container: /d/d.*too long' d commit work never
expect_exit 0 d inspect -f '{{.State.Status}}' work
expect_output running
expect_error 'No such image' d image inspect never
expect_exit 0 nothing_arrives 1
say "ok"

say "-- an archive or a Dockerfile at a URL"
mkdir "$WORK/served"
cp "$WORK/shell.tar" "$WORK/served"
printf 'FROM fetched\nVOLUME /new/dir\nRUN cd /new/dir\n' >"$WORK/served/recipe"
host 1 busybox httpd -f -p 127.0.0.1:8000 -h "$WORK/served" &
within 20 host 1 curl -sf 127.0.0.1:8000/recipe || fail "the web server does not start"
expect_error 'status 404' d import http://127.0.0.1:8000/none fetched
expect_exit 0 d import http://127.0.0.1:8000/shell.tar fetched
for source in "$WORK/shell.tar" "file://$WORK/shell.tar"; do
    run_command api 1 POST "/images/create?fromSrc=$source"
    expect_json '.message | contains("URL")'
done
expect_exit 0 api 1 POST '/build?t=made&networkmode=none&dockerfile=other&remote=http://127.0.0.1:8000/recipe'
expect_match 'Successfully built'
for line in 'Running in ' 'Removed intermediate container ' '> Done' 'tagged made:latest'; do expect_match "$line"; done
