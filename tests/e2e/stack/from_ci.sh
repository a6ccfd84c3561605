#!/usr/bin/env bash
# Follows the guide "Deploy from CI": the scripts of both jobs deploy through a real sshd, with a key as a
# web form saves it. In place of the release, install.sh links the program.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_guides.sh
. ../lib_ssh.sh

need python3
cd "$WORK"
mkdir app release
echo "mkdir -p ~/.local/bin; ln -s $SHOAL ~/.local/bin/shoal" >release/install.sh
# ssh itself ignores HOME.
# shellcheck disable=SC2016
sed -i 's|-i "[^"]*"|-i "$HOME/.ssh/id_ed25519"|; s|HostsFile=[^ ]*|HostsFile="$HOME/.ssh/known_hosts"|' client-bin/ssh
expect_exit 0 shoal 1 image import image.tar python:3
cat >compose.yml <<'END'
services:
  web:
    build: app
    ports: ["8080:80"]
    stop_grace_period: 0s
    deploy: { update_config: { monitor: 1s }, rollback_config: { monitor: 100ms } }
END
commit() { printf 'FROM python:3\nRUN echo %s >/index.html\nCMD %s\n' "$1" "${2:-httpd -f}" >app/Dockerfile; }
as_runner() { host client env HOME="$RUNNER" SHOAL_HOST="$URL" SHOAL_RELEASE="file://$WORK/release" KNOWN_HOSTS="$(cat ssh/known)" "$@"; }
job() { # NUMBER KEY
    RUNNER=$WORK/runner$1
    rm -rf "$RUNNER"
    as_runner DEPLOY_KEY="$2" bash -eo pipefail -c "$(awk -v n="$1" '/^```/ { on = 0 } on; /[-:] \|$/ { on = ++seen == n }' "$GUIDE")"
}

GUIDE=$TREE/docs/guides/deploy-from-ci.md
mapfile -t commands < <(sed -nE 's/^    (\$ )?((shoal|ssh-keygen) .*)/\2/p' "$GUIDE")
[ ${#commands[@]} = 6 ] || fail "the guide has other commands"
expect_exit 0 as_user "${commands[0]}; ${commands[1]} >>ssh/authorized"
printf %s "$(sed 's/$/\r/' deploy-key)" >pasted

commit github
expect_exit 0 job 1 "$(cat pasted)"
expect_prints github ask 1
commit gitlab
expect_exit 0 job 2 "$WORK/pasted"
expect_prints gitlab ask 1
commit broken 'exit 3'
expect_error 'was rolled back' job 2 "$WORK/pasted"
expect_prints gitlab ask 1

RUNNER=$WORK/runner2
for command in "${commands[@]:2:3}"; do expect_exit 0 as_runner PATH="$RUNNER/.local/bin:$PATH" sh -c "$command"; done
expect_prints github ask 1
expect_exit 0 as_user "${commands[5]}"
expect_error 'has no grant' job 1 "$(cat pasted)"
say "both jobs deploy"
