#!/usr/bin/env bash
# For mirrors-endure.txt and plugs-endure.txt: the images of PostgreSQL and SQLite.
set -eu
chaos=$(dirname "$0")/../../..
out=$chaos/../build/chaos/mirrors
mkdir -p "$out"
for name in postgres sqlite; do
    [ -s "$out/$name.tar" ] || "$chaos/examples/image.sh" $name "$out/$name.tar"
done
