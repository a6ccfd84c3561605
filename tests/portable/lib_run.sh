#!/usr/bin/env bash
# lib_run.sh TEST: runs an end-to-end test with the portable client for every command but `daemon`.
set -eu
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT
install /dev/stdin "$build/shoal" <<SCRIPT
#!/bin/sh
[ "\$1" = daemon ] || exec '$SHOAL_BUILD/client/shoal' "\$@"
exec '$SHOAL_BUILD/shoal' "\$@"
SCRIPT
SHOAL_BUILD=$build bash "$1"
