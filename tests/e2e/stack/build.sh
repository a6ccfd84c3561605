#!/usr/bin/env bash
# `shoal stack deploy` with `build`: what is built and what is not, on three managers without a registry.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq
cluster_up 3
cluster_join 3
shell_tar | shoal 3 image import - localhost/base:1 >/dev/null
tasks() { shoal "$1" stack ps myshop --format json | jq -r 'select(.DESIRED == "running") | .ID' | sort; }
page() { shoal "$1" exec "$(rows "$1" "$2" | head -n 1 | cut -d ' ' -f 1)" "${@:3}"; } # MANAGER SERVICE COMMAND..

mkdir -p "$WORK/My Shop/app/"{.git,logs}
cd "$WORK/My Shop"
cat >compose.yaml <<'END'
x-quick: &quick
  stop_grace_period: 0s
  deploy: { update_config: { monitor: 1ms }, placement: { constraints: [node.hostname == h2] } }
services:
  web: { <<: *quick, build: app }
  twin: { <<: *quick, build: ./app }
END
printf 'FROM localhost/base:1\nCOPY www /www\nCMD ["sleep", "1000"]\n' >app/Dockerfile
printf 'logs\n**/*.key\n' >app/.dockerignore
mkdir app/www
echo one >app/www/page
echo private >app/www/private.key

say "-- a diff builds nothing"
expect_exit 3 shoal 1 stack diff --exit-code
expect_match '^myshop_web: would be built'
expect_absent shoal.alt shoal 1 image ls
expect_error 'nor an admin has built' shoal 1 stack deploy --no-build

say "-- one build serves two services, on a base image that another node has"
expect_success '^myshop_twin: ready' shoal 1 stack deploy
[ "$(grep -c ': building$' <<<"$OUT")" = 1 ] || unexpected "did not build once"
expect_prints page page 1 myshop_web ls /www
before=$(tasks 1)

say "-- another checkout, through another manager, changes nothing"
(umask 002 && mkdir "$WORK/copy" && cp -r --no-preserve=mode . "$WORK/copy/myshop")
cd "$WORK/copy/myshop"
echo other | tee app/.git/index app/logs/today >app/www/private.key
expect_prints 'no changes' shoal 3 stack deploy

say "-- a file that the image does not contain restarts nothing"
cd "$WORK/My Shop"
echo notes >app/notes
expect_success '^no changes' shoal 1 stack deploy
expect_prints 'no changes' shoal 2 stack deploy

say "-- a failed build changes no service"
echo two >app/www/page
cat >broken.yaml <<'END'
services:
  broken: { build: { dockerfile_inline: "FROM localhost/base:1\nRUN exit 7" } }
END
expect_error 'the build of myshop_broken has failed' shoal 1 stack deploy -c compose.yaml -c broken.yaml
expect_prints "$before" tasks 1

say "-- a change is deployed, and a rollback finds the earlier image after a prune"
expect_exit 0 shoal 1 stack deploy
expect_prints two page 1 myshop_web cat /www/page
for i in 1 2 3; do shoal "$i" image prune --all >/dev/null; done
expect_exit 0 shoal 1 stack rollback myshop
expect_prints one page 1 myshop_web cat /www/page

say "-- an image that exists is used as before, whatever its build says; one that does not is built"
shell_tar | shoal 1 image import - localhost/ready:1 >/dev/null
cat >both.yaml <<'END'
x-job: &job { command: ls, deploy: { mode: replicated-job } }
services:
  old: { <<: *job, image: localhost/ready:1, build: { context: missing, ssh: [default] } }
  child: { <<: *job, build: { dockerfile_inline: "FROM localhost/new:1\nENV A=1" } }
  new:
    <<: *job
    image: localhost/new:1
    build:
      args: [WORD=given]
      target: first
      dockerfile_inline: |
        FROM localhost/ready:1 AS first
        ARG WORD
        RUN test "$$WORD" = given
        FROM first
        RUN exit 1
  user: { <<: *job, image: localhost/new:1 }
END
expect_success 'both_old is not built, and runs its image' shoal 1 stack deploy -c both.yaml both
expect_success '"Image": "shoal.alt/localhost-new-1:' shoal 1 service inspect both_user
expect_prints 'no changes' shoal 2 stack deploy -c both.yaml both
sed 's|1, build: {.*} }|2, build: app }|' both.yaml >next.yaml
expect_success 'both_old is not built, and runs its image localhost/ready:2' shoal 1 stack diff -c next.yaml both
expect_error 'ssh: is not supported' shoal 1 stack deploy --build -c both.yaml both

say "-- without the node that has built them, an image that no task used is deployed, and an earlier one is found"
shell_tar | shoal 1 image import - localhost/base:1 >/dev/null
echo three >app/www/page
expect_error 'needs the secret' shoal 1 stack deploy -c compose.yaml \
    -c <(echo '{ services: { web: { secrets: [s] } }, secrets: { s: { external: true } } }')
host_kill 1
expect_within 60 shoal 3 node update --label-add quorum=yes h3
expect_absent building shoal 3 stack deploy
expect_prints three page 3 myshop_web cat /www/page
expect_exit 0 shoal 3 stack rollback --to 2 myshop
expect_prints two page 3 myshop_web cat /www/page
say "ok"
