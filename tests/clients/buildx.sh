#!/usr/bin/env bash
# Builds with the buildx plugin installed, as Docker's own packages have it, and no variable set.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_local.sh
. ./lib_clients.sh

need_plugin buildx
need_compose
need ssh-keygen docker-registry python3 git
unset DOCKER_BUILDKIT {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
local_up 1 ssh-add
mkdir -p "$WORK"/{app/sub,other}
cd "$WORK"
export DOCKER_CONFIG=$WORK/docker
client() { host 1 env -C "$WORK" DOCKER_HOST="unix://$WORK/1/run/shoal.sock" docker "$@"; }
build() { client build -t built:1 "$@"; }
steps() { printf '%s\n' 'FROM web:1' "$@" >app/Dockerfile; }
in_image() { docker run --rm --network none "${IMAGE:-built:1}" "$@"; }

say "-- progress, and the names of the result"
echo one >app/word
head -c 9000000 /dev/urandom >app/sub/large
ln app/sub/large app/sub/twin
touch app/{gone,ignoré}
echo ignoré >app/.dockerignore
steps 'COPY . /app' 'ARG A' 'RUN echo "said $A"; cat /etc/hosts; ulimit -n'
expect_success '\[3/3\] RUN echo' build --build-arg A=this --label l=v --add-host h:host-gateway --ulimit nofile=777 \
    --iidfile id --metadata-file facts app
for text in 'said this' 'transferring: 9.00MB' '\.1\sh$' ' 777$'; do expect_match "$text"; done
expect_prints "$(cat id) v" docker inspect -f '{{.Id}} {{.Config.Labels.l}}' built:1
expect_prints "$(cat id)" jq -r '."containerimage.digest"' facts

say "-- a large file is not sent again"
echo two >app/word
rm app/gone
expect_success 'transferring: 7[0-9]B' build app
expect_prints $'two\nDockerfile\nsub\nword' in_image sh -c 'cat /app/word; ls /app'
expect_success CACHED build --cache-from localhost:1/cache --iidfile id app
expect_match 'cache-from localhost:1/cache is not used'
expect_prints "$(cat id)" build -q app

say "-- files of the same size and time in another directory are other files"
git init -q repo
git -C repo -c user.name=n -c user.email=n@example.com commit -q --allow-empty -m first
steps 'COPY word /first' 'COPY --from=more src/word /second'
for name in a b; do
    mkdir -p repo/$name/src
    echo $name >repo/$name/src/word
    touch -d 2020-01-01 repo/$name/src/word
    expect_exit 0 build -f app/Dockerfile --build-context more=repo/$name repo/$name/src
    expect_prints $name$'\n'$name in_image cat /first /second
done
steps 'COPY . /app'
mkdir -p {a,b}/src
for name in a b; do
    echo $name >$name/src/small
    yes $name | head -c 100000 >$name/src/large
    touch -d '2020-01-01 00:00:00.5' $name/src/small
    touch -d 2020-01-01 $name/src/large
    expect_exit 0 build -f app/Dockerfile $name/src
    expect_prints $name$'\n'$name in_image head -qn 1 /app/small /app/large
done

say "-- a wrong line of .dockerignore is named"
printf '# rules\nd/[\n' >a/src/.dockerignore
expect_error 'ERROR.*\.dockerignore, line 2: d/\[' build -f app/Dockerfile a/src

say "-- a private repository as the context, and the frontend as an argument"
printf 'FROM web:1\nCOPY a/src/word /\n' >repo/Dockerfile
git -C repo add .
git -C repo -c user.name=n -c user.email=n@example.com commit -q -m second
git clone -q --bare repo private.git
git -C private.git update-server-info
cat >private.py <<'P'
import base64, http.server, socketserver
class Private(http.server.SimpleHTTPRequestHandler):
    def do_GET(self):
        if self.headers["Authorization"] != "basic " + base64.b64encode(b"x-access-token:word").decode(): return self.send_error(401)
        super().do_GET()
socketserver.ThreadingTCPServer(("127.0.0.1", 8070), Private).serve_forever()
P
host 1 env -C "$WORK" python3 private.py </dev/null >/dev/null 2>&1 &
disown
expect_within 30 host 1 curl -s http://127.0.0.1:8070/
echo word >token
expect_error 'could not read Username' build --secret id=GIT_AUTH_TOKEN.other.test,src=token http://127.0.0.1:8070/private.git
for name in GIT_AUTH_TOKEN GIT_AUTH_TOKEN.127.0.0.1:8070; do
    expect_exit 0 build --secret id=$name,src=token http://127.0.0.1:8070/private.git
done
expect_exit 0 build --build-arg BUILDKIT_SYNTAX=docker/dockerfile:1 repo
expect_error 'frontend other/frontend:1' build --build-arg BUILDKIT_SYNTAX=other/frontend:1 repo

say "-- other outputs and contexts"
echo other >other/word
ln -s large app/sub/link
steps 'FROM scratch AS files' 'COPY sub /sub' 'COPY --from=more word /' 'FROM web:1' 'RUN exit 7'
expect_exit 0 client build --target files --build-context more=other -o out app
expect_exit 0 diff -r --no-dereference app/sub out/sub
expect_prints other cat out/word
archive() { client build --target files --build-context more=other "$@" app; }
expect_exit 0 archive -o type=tar,dest=files.tar
mkdir unpacked
tar -C unpacked -xf files.tar
expect_exit 0 diff -r --no-dereference out unpacked
expect_exit 0 archive -t packed:1 -o type=oci,dest=oci.tar --metadata-file facts
expect_error 'No such image' docker image inspect packed:1
expect_prints "$(jq -r '."containerimage.digest"' facts)" jq -r '.manifests[0].digest' <(tar -xOf oci.tar index.json)
expect_success 'Loaded image: packed:1' docker load -i "$WORK/oci.tar"
expect_prints "$(jq -r '."containerimage.config.digest"' facts)" docker image inspect -f '{{.Id}}' packed:1
expect_exit 0 archive -o type=docker,dest=docker.tar
expect_exit 0 tar -tf docker.tar manifest.json
expect_error 'line 6: RUN exit 7' build -o type=cacheonly app
expect_exit 0 build -f - other <<<$'FROM web:1\nCOPY word /'
expect_prints other in_image cat /word
steps 'COPY word /'
expect_exit 0 build - < <(tar -C app -c .)
expect_prints two in_image cat /word
tar -C app -czf other/app.tgz Dockerfile word
host 1 busybox httpd -f -p 127.0.0.1:8000 -h "$WORK/other" </dev/null >/dev/null 2>&1 &
expect_within 30 host 1 curl -s http://127.0.0.1:8000/
expect_success 'COPY word' build http://127.0.0.1:8000/app.tgz

say "-- secrets and SSH agents"
ssh-keygen -q -t ed25519 -N '' -f key
steps 'RUN --mount=type=secret,id=s,required --mount=type=secret,id=absent cat /run/secrets/s >/seen' \
    'RUN --mount=type=ssh,required ssh-add -l && ssh-add -l'
expect_error 'ERROR.*secret s\b' build app
expect_error 'ERROR.*--ssh' build --secret id=s,src=other/word app
expect_success ED25519 build --secret id=s,src=other/word --ssh default=key app
expect_prints other in_image cat /seen

say "-- what is not supported is named"
expect_error 'compression=zstd: is not supported' build -o type=oci,dest=out.tar,compression=zstd app
expect_error 'cache-to type=local: is not supported.*buildx create --use' build --cache-to type=local,dest=cache app
expect_error 'platform=.*: is not supported.*buildx create --use' build --platform linux/amd64,linux/arm64 app
expect_error 'Attestations are not supported' build --provenance=true app
expect_error 'check.* is not supported' build --check app
expect_error 'multi-platform=true: is not supported' build --build-arg BUILDKIT_MULTI_PLATFORM=1 app
expect_error 'annotation.* is not supported' build --load --annotation a=b app
expect_error 'security.insecure: is not supported' build --allow security.insecure app
expect_error 'URL: is not supported' build -f http://localhost:1/Dockerfile app
printf 'package docker\ndecision := {"allow": false}\n' >app/Dockerfile.rego
expect_error 'policy: is not supported' build app
rm app/Dockerfile.rego
expect_error 'History: is not supported' client buildx history ls

say "-- Compose and bake, with a target that is the context of another"
printf 'FROM web:1 AS base\nCOPY word /\nENV E=inherited\nFROM linked AS top\nRUN echo $E >>/word\n' >app/Dockerfile
cat >compose.yml <<'END'
name: shop
services:
  base: {image: "base:1", build: {context: app, target: base}}
  top: {image: "top:1", build: {context: app, additional_contexts: {linked: "service:base"}}}
END
expect_exit 0 client buildx bake top
IMAGE=top:1 expect_prints $'two\ninherited' in_image cat /word
number_buildx
echo three >app/word
expect_exit 0 client compose build
IMAGE=top:1 expect_prints $'three\ninherited' in_image cat /word

say "-- a registry that wants a login"
python3 -W ignore -c 'import crypt; print("me:" + crypt.crypt("word", "$2b$04$" + "." * 22))' >logins
cat >registry.yml <<END
version: 0.1
storage: {filesystem: {rootdirectory: $WORK/registry}}
http: {addr: "127.0.0.1:5000"}
auth: {htpasswd: {realm: test, path: $WORK/logins}}
END
host 1 docker-registry serve "$WORK/registry.yml" </dev/null >registry.log 2>&1 &
expect_within 30 host 1 curl -s http://127.0.0.1:5000/v2/
expect_error 'cannot push 127.0.0.1:5000/private:1: .*login' client build --push -t 127.0.0.1:5000/private:1 -f - other <<<$'FROM scratch\nCOPY word /'
expect_exit 0 client login -u me -p word 127.0.0.1:5000
expect_exit 0 client build --push -t 127.0.0.1:5000/private:1 -t 127.0.0.1:5000/private --metadata-file facts -f - other <<<$'FROM scratch\nCOPY word /'
for tag in 1 latest; do
    expect_success "$(jq -r '."containerimage.digest"' facts)" host 1 curl -sI -u me:word \
        -H 'Accept: application/vnd.oci.image.manifest.v1+json' http://127.0.0.1:5000/v2/private/manifests/$tag
done
expect_exit 0 docker image inspect "$(jq -r '."containerimage.digest"' facts)"
expect_exit 0 docker rmi 127.0.0.1:5000/private:{1,latest}
steps 'COPY --from=127.0.0.1:5000/private:1 /word /'
expect_success 'pull 127.0.0.1:5000/private' build app
expect_exit 0 client logout 127.0.0.1:5000
expect_error 'base image 127.0.0.1:5000/private' build --pull - <<<'FROM 127.0.0.1:5000/private:1'

say "-- the cache"
expect_success source.local client buildx du --verbose
expect_error 'shared.* is not supported' client builder prune -f --filter shared=true
expect_success 'Total:\s+0B' client builder prune -f --filter until=1h
expect_success 'Total:.*MB' client builder prune -f
expect_success 'Total:\s+0B' client buildx du

say "-- a pushed image is the cache of a node that has none"
expect_exit 0 client login -u me -p word 127.0.0.1:5000
steps 'RUN cat /proc/sys/kernel/random/uuid >/first' 'COPY word /' 'RUN cat /proc/sys/kernel/random/uuid >/last'
cached=127.0.0.1:5000/cached:1
forget() { docker rmi "$@" && client builder prune -f; }
expect_exit 0 client build --push -t $cached --cache-to type=inline --cache-from $cached app
first=$(IMAGE=$cached in_image cat /first) last=$(IMAGE=$cached in_image cat /last)
id=$(docker image inspect -f '{{.Id}}' $cached)
expect_exit 0 forget $cached
expect_exit 0 build --cache-from $cached --build-arg BUILDKIT_INLINE_CACHE=1 app
expect_prints "$id" docker image inspect -f '{{.Id}}' built:1
echo four >app/word
expect_exit 0 build --cache-from type=registry,ref=$cached app
expect_prints "$first"$'\nfour' in_image cat /first /word
expect_absent "$last" in_image cat /last
expect_success 'built:1 is not used: it has no inline cache' build --cache-from built:1 app
expect_success 'only images are supported' build --cache-from type=gha,url=http://127.0.0.1:1,token=t app
expect_exit 0 build --no-cache --cache-from $cached app
expect_absent "$first" in_image cat /first

say "-- a step ends with its client, and with the daemon"
steps "RUN sleep 9$$"
sleeps() { [ "$(pgrep -fcx "sleep 9$$")" = "$1" ]; }
start_sleeping() {
    DOCKER_HOST=unix://$WORK/1/run/shoal.sock docker-buildx build app >said 2>&1 &
    expect_within 30 sleeps 1
}
for signal in TERM KILL; do
    start_sleeping
    kill -$signal $!
    expect_within 30 sleeps 0
done
start_sleeping
daemon_stop 1 TERM
! wait $! || fail "the client reports success: $(cat said)"
expect_within 30 sleeps 0

say "-- over TLS"
expect_exit 0 shoal 1 access cert node --node "$(address 1)"
expect_exit 0 shoal 1 access cert admin --no-grant
daemon_start 1 --tls-listen "$(address 1):2376" --tls-dir "$WORK/node"
expect_within 30 shoal 1 image ls
remote() { DOCKER_CERT_PATH=$WORK/admin host client docker --tlsverify -H "tcp://$(address 1):2376" "$@"; }
steps 'FROM scratch' 'COPY sub /'
expect_exit 0 remote build -o "$WORK/back" "$WORK/app"
expect_exit 0 cmp app/sub/large back/large
