#!/usr/bin/env bash
# Runs the commands of docs/start/tutorial.md from its second section on; `./dev first-hour` has the first.
# Only the names of machines, the floating address, the ACME server and the folder of backups are replaced.
# shellcheck disable=SC2034 # lib_guides.sh reads GUIDE, STEPS and REPLACE
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_acme.sh
. ../lib_guides.sh
. ../lib_tutorial.sh

need jq openssl pebble pebble-challtestsrv rsync restic apt-get
tutorial_blocks yaml 2 | diff - "$TUTORIAL/guestbook/compose.yaml" || fail "the page does not show the compose file"
tutorial_images "$SHOAL_BUILD/tutorial-images"
cluster_up 3
cluster_join
for image in python postgres caddy; do expect_exit 0 shoal 1 image load -i "$SHOAL_BUILD/tutorial-images/$image.tar"; done
cd "$WORK"
acme_start "$(address 3)"
expect_exit 0 shoal 1 config create acme-ca acme.crt
cp -r "$TUTORIAL/guestbook" .
mkdir bin backups
ln -s "$SHOAL" bin/shoal
DRAINED=h2

follow() { # SECTION
    say "-- section $1"
    tutorial_blocks sh "$1" | sed -E "s|//h([123]):|//10.99.0.\\1:|; s| h2\$| $DRAINED|; s|/mnt/backups|$WORK/backups|
        s|https enable|& --acme https://$ACME:14000/dir --acme-ca acme-ca|; s|^curl|& -fsS -m 60 --noproxy '*'|" >commands
    [ -s commands ] || fail "section $1 has no commands"
    expect_exit 0 host client env -C guestbook PATH="$WORK/bin:$PATH" HOME="$WORK" SHOAL_HOST="$WORK/1/run/shoal.sock" \
        bash -ex ../commands
}
transcript() { # SECTION: the commands whose output it shows become the steps of lib_guides.sh
    GUIDE=$TUTORIAL/tutorial.md
    REPLACE="s/192.0.2.50/$(address 50)/; s/^curl/& -fsS -m 10 --noproxy '*'/"
    tutorial_blocks console "$1" | sed 's/^/    /' >transcript
    mapfile -d '' STEPS < <(examples list transcript)
}
is_in_sync() { prints_match 'its mirror is on h., and in sync' shoal 1 volume status guestbook_data; }
page() { host client curl -fsS -m 60 --noproxy '*' "http://$(address "$1"):8080/"; }
secure_page() {
    host client curl -fsS -m 60 --noproxy '*' --cacert trusted.crt --connect-to "::$(address 2):" https://guestbook.example.com/
}
shows() { [ "$("${@:2}")" = "$1"$'\nHello from h1' ]; } # TITLE COMMAND..
node_of_db() { rows 1 guestbook_db | cut -d ' ' -f 2; }

expect_exit 0 shoal 1 address create public "$(address 50)"
follow 2
expect_match '^Hello from h1$'
expect_running 1 guestbook_web 3
database=$(rows 1 guestbook_db)

follow 3
expect_within 120 shows Guestbook secure_page

LOAD_PAUSE=0.2 load_start visitors page 2
follow 4
expect_match '^Visitors$'
follow 5
expect_match '^Guestbook$'
read -r good bad <<<"$(load_stop visitors)"
[ "$good" -gt 0 ] && [ "$bad" = 0 ] || fail "update and rollback lost $bad requests, and answered $good"
[ "$(rows 1 guestbook_db)" = "$database" ] || fail "the database was restarted"

transcript 6
await
lost=$(node_of_db | tr -d h)
host_kill "$lost"
await
guide_end
ip -n "$CLUSTER-$lost" link set eth0 up
daemon_start "$lost"
expect_within 120 is_in_sync

DRAINED=$(node_of_db)
follow 6
expect_within 120 shows Guestbook page 1
[ "$(node_of_db)" != "$DRAINED" ] || fail "the database has not moved"

transcript 7
expect_within 120 is_in_sync
minute=$(date +%M)
is_next_minute() { [ "$(date +%M)" != "$minute" ]; }
expect_within 120 is_next_minute
# Each step has a shell of its own, so the variable of the first is passed on.
before=$(as_user "${STEPS[0]}; echo \$before")
export before
step_done run
await
run 1
await
guide_end
expect_within 120 shows Guestbook page 1

follow 7
expect_match '^Thank you'
expect_within 120 shows Visitors page 1 # the file still has the title of section 4

follow 8
expect_absent guestbook shoal 1 service ls
say "the tutorial works"
