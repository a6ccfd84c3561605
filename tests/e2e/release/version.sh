#!/usr/bin/env bash
# The program tells its version and commit, with and without a daemon.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
version=$(sed -n 's/^project(shoal VERSION \([0-9.]*\).*/\1/p' ../../../CMakeLists.txt)
commit=$(cut -d '"' -f 2 "$SHOAL_BUILD/generated/commit.h")
line="shoal $version${commit:+ (commit $commit)}"

say "-- without a daemon"
expect_exit 0 shoal 1 --version
expect_output "$line"
expect_exit 0 "$SHOAL" --version
expect_output "$line"
expect_exit 0 "$SHOAL" daemon --state-dir "$WORK/unused" --run-dir "$WORK/unused" --version
expect_output "$line"
[ ! -e "$WORK/unused" ] || fail "daemon --version starts a node"
expect_exit 1 shoal 1 version
expect_output "client: $line"
expect_match "$WORK/1/run/shoal.sock"

say "-- with a daemon"
cluster_up 1
cluster_join 1
expect_exit 0 curl -sf --unix-socket "$WORK/1/run/shoal.sock" http://shoal/version
expect_json "[., .Components[0] + .Components[0].Details] | all(.Version == \"$version\" and .GitCommit == \"$commit\")"
api_version=$(jq -r .ApiVersion <<<"$OUT")
expect_exit 0 shoal 1 version
expect_output "shoal $version (API $api_version)
${commit:+daemon: commit $commit
}client: $line"
expect_exit 0 shoal 1 info
expect_json ".ServerVersion == \"$version\""
expect_exit 0 shoal 1 node ls --format json
expect_json ".VERSION == \"$version\""
