#!/usr/bin/env bash
# The WordPress example under a client that posts and uploads: a migration drops a table, a machine is lost, and the stack
# returns to the minute before, and then to the present. IMAGES is a folder that keeps the images between runs.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_volume.sh

needs_mirrors
need openssl
example=$(realpath ../../../chaos/examples/wordpress) images=${IMAGES:-$WORK/images} at=1

blog() { host client curl -fsSk -m 5 --connect-to ::10.99.0.150: "https://blog.test/gallery.php?$1"; }
in_db() { shoal "$at" exec blog_db.1 "$1" --socket /tmp/socket -ublog -pblog "${@:2}" </dev/null; }

# Each line of the files `post` and `upload` has a number, and the times of the request and of the answer.
store() { # KIND NUMBER
    local began
    began=$(milliseconds)
    if [ "$(blog "$1=$2")" = stored ]; then echo "$2 $began $(milliseconds)" >>"$WORK/$1"; fi
}
post_with_upload() {
    number=$((${number:-0} + 1))
    store upload "$number" &
    store post "$number"
}

# An upload is answered when its file is one second old, so all answers before the point count.
expect_state_of() { # KIND MILLISECONDS
    expect_exit 0 blog "$1s"
    sort <<<"$OUT" >"$WORK/$1.found"
    awk -v point="$2" '$3 < point { print $1 }' "$WORK/$1" | sort >"$WORK/$1.due"
    [ -s "$WORK/$1.due" ] || fail "the client has stored no $1 before the point"
    expect_prints '' comm -13 "$WORK/$1.found" "$WORK/$1.due"
    expect_prints '' comm -12 "$WORK/$1.found" <(awk -v point="$2" '$2 > point { print $1 }' "$WORK/$1" | sort)
}
expect_clean_tables() {
    expect_exit 0 in_db mariadb-check --extended blog
    [ -n "$OUT" ] && ! grep -qv ' OK$' <<<"$OUT" || unexpected "found a fault"
}

"$example/images.sh" "$images"
DAEMON_OPTIONS+=(--disk-min-free 100m)
for i in 1 2 3; do disk "$WORK/$i/state" 4G ext4; done
cluster_up 3
cluster_join
for name in wordpress mariadb redis caddy; do expect_exit 0 shoal 1 image load -i "$images/$name.tar"; done
expect_exit 0 shoal 1 secret create blog "$images/blog.pem"
expect_exit 0 shoal 1 https enable --image example-caddy:1 --acme off --certificate blog
expect_exit 0 shoal 1 address create public 10.99.0.150
expect_exit 0 shoal 1 stack deploy -c "$example/compose.yml" blog
expect_within 120 blog posts
expect_match_within 120 'survives the loss of any one machine' shoal 1 survival

LOAD_PAUSE=0.25 load_start client post_with_upload
point=$((($(date +%s) + 10) / 60 * 60 + 60))
sleep $((point + 3 - $(date +%s)))

say "-- a migration drops the posts, and the database's machine is lost"
cat >"$WORK/migration.yml" <<YAML
services:
  migrate:
    image: example-mariadb:1
    command: [mariadb, -hdb, -ublog, -pblog, blog, -e, drop table wp_posts]
    depends_on: [db]
    deploy: {mode: replicated-job}
YAML
expect_exit 0 shoal 1 stack deploy -c "$example/compose.yml" -c "$WORK/migration.yml" blog
expect_error "wp_posts' doesn't exist" in_db mariadb blog -e 'select 1 from wp_posts'
lost=$(holder_of blog_db "$at")
host_kill "$lost"
at=$((lost % 3 + 1))
expect_within 180 running_off "$at" blog_db 1 "$lost"
expect_within 180 blog uploads
load_stop client >/dev/null
expect_within 60 eval 'store upload 0; grep "^0 " "$WORK/upload"'

say "-- one command brings back the minute before"
began=$(milliseconds)
expect_exit 0 shoal "$at" stack rewind --yes --to "$(date -d "@$point" +%H:%M)" blog
ended=$(milliseconds)
expect_within 120 blog posts
say "the command takes $((ended - began)) ms, and the blog answers after $(($(milliseconds) - began)) ms"
expect_clean_tables
expect_state_of post "${point}000"
expect_state_of upload "${point}000"
say "mariadb-check finds nothing; $(wc -l <"$WORK/post.found") posts are back, and" \
    "$(comm -23 "$WORK/post.found" "$WORK/upload.found" | wc -l) of the last second lack their upload"

say "-- a second command returns to the present"
expect_exit 0 shoal "$at" stack rewind --yes --undo blog
expect_within 120 blog uploads
expect_error "wp_posts' doesn't exist" in_db mariadb blog -e 'select 1 from wp_posts'
expect_clean_tables
expect_state_of upload "$began"
say "mariadb-check finds nothing; the table is gone again, and all $(wc -l <"$WORK/upload.due") uploads are there"
