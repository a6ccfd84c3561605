#!/usr/bin/env bash
# A client with several clusters sends each command where it was told to, and names the cluster that it changes.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq docker
unset SHOAL_HOST DOCKER_HOST SHOAL_CONTEXT DOCKER_CONTEXT
export DOCKER_CONFIG=$WORK/docker XDG_CONFIG_HOME=$WORK/config

url() { echo "unix://$WORK/$1/run/shoal.sock"; }
remember() { # HOST FILE
    shoal "$1" info | jq --arg url "$(url "$1")" '{Cluster: .Swarm.Cluster.ID, Managers: [$url]}' >"$XDG_CONFIG_HOME/shoal/$2"
}
says() { [[ $ERR == *"$1"* && -n $1 || $ERR == "$1" ]] || fail "standard error has '$ERR', not '$1'"; }
reaches() { expect_success "\"Name\": \"$1\"" "$SHOAL" "${@:2}" info; says ''; } # NAME [OPTION..]

cluster_up 3
for i in 1 2 3; do expect_exit 0 shoal $i init --advertise-addr "$(address $i)"; done
mkdir -p "$XDG_CONFIG_HOME/shoal/clusters"
remember 1 cluster.json
expect_exit 0 docker context create lab --docker "host=$(url 3)"

say "one cluster is named only while docker uses a context"
expect_exit 0 "$SHOAL" network create a
says ''
expect_exit 0 docker context use lab
expect_exit 0 "$SHOAL" network rm a
says 'using the cluster default'
expect_exit 0 docker context use default

say "the order of options and variables"
remember 2 clusters/staging.json
reaches h1
expect_exit 0 "$SHOAL" cluster use staging
reaches h2
DOCKER_CONTEXT=default reaches h2
DOCKER_CONTEXT=lab reaches h3
DOCKER_CONTEXT=lab SHOAL_CONTEXT=default reaches h1
SHOAL_CONTEXT=default DOCKER_HOST=$(url 3) reaches h3
SHOAL_HOST=$(url 3) reaches h1 --context=default
expect_prints $'default\nstaging\nlab' "$SHOAL" cluster ls -q
expect_success '"NAME":"staging","CURRENT":"\*"' "$SHOAL" cluster ls --format json
expect_exit 0 "$SHOAL" network create b
says 'using the cluster staging'
expect_exit 0 shoal 2 network inspect b
DOCKER_CONTEXT=lab expect_exit 0 "$SHOAL" cluster use staging
says 'DOCKER_CONTEXT is set'

say "what is in doubt is refused"
DOCKER_CONTEXT=labb expect_exit 1 "$SHOAL" network create c
says 'is named labb'
expect_exit 1 "$SHOAL" cluster use labb
expect_exit 2 "$SHOAL" --context ../cluster info
expect_exit 2 "$SHOAL" --context '' info
expect_exit 2 "$SHOAL" --context lab --host "$(url 1)" info
expect_exit 2 "$SHOAL" --context lab join --token none 10.77.0.1
says 'name it with --host'
expect_exit 1 "$SHOAL" --context lab cluster forget
reaches h2

say "a context of Docker with the same name may lead elsewhere"
expect_exit 0 docker context create staging --docker "host=$(url 3)"
expect_absent 'docker context use' "$SHOAL" cluster use staging
reaches h2
expect_exit 0 "$SHOAL" cluster forget
says "now leads to $(url 3)"
remember 2 clusters/staging.json
expect_exit 0 docker context rm staging

say "no other cluster takes the place of a forgotten one"
expect_exit 0 "$SHOAL" cluster forget
expect_exit 1 "$SHOAL" info
says 'is named staging'
expect_exit 0 "$SHOAL" cluster use default
reaches h1
