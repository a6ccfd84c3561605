#!/usr/bin/env bash
# An owner finds the minute of a migration, sees what it has changed, tries several times, and returns to the present.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
for i in 1 2; do disk "$WORK/$i/state" 1G ext4; done # small, so that the volumes begin small
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 2
make_image
cluster_join
cd "$WORK"
export TZ=XST-5:30

deploy() { # VERSION [COMMAND OF A JOB]
    cat >compose.yaml <<YAML
x-shoal: {survive: true}
services:
  db:
    image: web:1
    command: [sleep, "100000"]
    stop_signal: KILL
    environment: {VERSION: "$1"}
    volumes: ["db:/db", "uploads:/uploads"]
    deploy: {update_config: {monitor: 1s}}
volumes: {uploads: {}, db: {}}
YAML
    [ $# = 1 ] || cat >job.yaml <<YAML
services:
  migrate:
    image: web:1
    command: [sh, -c, '$2']
    volumes: ["db:/db"]
    depends_on: [db]
    deploy: {mode: replicated-job, restart_policy: {condition: none}}
YAML
    shoal 1 stack deploy -c compose.yaml ${2:+-c job.yaml} blog
}
in_db() { shoal 1 exec blog_db.1 sh -c "$1"; }
store() { expect_within 60 in_db "echo $1 >/db/table; echo $1 >/uploads/photo; busybox sync -f /db /uploads"; }
expect_stored() { expect_match_within 60 "^$1 $1\$" in_db 'echo $(cat /db/table /uploads/photo)'; }
listed() { shoal 1 stack points blog | sed -n "s/ XST .*$1.*/ XST/p"; } # NOTE: prints its time
changes() { shoal 1 volume diff "$@" 2>/dev/null | xargs -d '\n'; }
large='busybox dd if=/dev/urandom of=/db/large bs=1M count=12 conv=notrunc,fsync'

expect_exit 0 shoal 1 image import image.tar web:1
expect_exit 0 deploy 1
for volume in db uploads; do expect_within 60 has_points blog_$volume; done
store one
expect_exit 0 in_db "$large; busybox mkdir /db/old; echo x >/db/old/file; echo x >/db/same; busybox sync -f /db"
expect_exit 0 deploy 2
store two
expect_exit 1 deploy 3 "$large; rm -r /db/old; echo x >\"/db/a name\"; busybox sync -f /db; exit 1"
expect_match '`shoal stack rewind blog --to 20[^ ]*\+05:30`'
before=$(grep -o '20[^ ]*+05:30' <<<"$ERR")

say "-- the lists name deploys and jobs, show how much changed, and are in the user's zone"
expect_success 'XST .* before deploying revision 2 of blog$' shoal 1 volume points blog_uploads
expect_match_within 90 'XST +[0-9.]+ MiB #{5,} +blog_db' shoal 1 stack points blog
expect_match_within 90 'XST +1[12]\.[0-9] MiB .*revision 1 of blog$|XST +1[12]\.[0-9] MiB #+ *$' shoal 1 volume points blog_db # new data
expect_success 'before job blog_migrate, while deploying revision 3$' shoal 1 stack points blog
expect_exit 0 shoal 1 volume points --format json blog_db
expect_json '(.FROM | test("Z$")) and (.CHANGED | tonumber >= 0)'
second=$(listed 'revision 2 of blog')
expect_exit 0 shoal 1 volume extract --at "$second" -o table blog_db /table
expect_match '^shoal: extracted from volume blog_db as of 20.* XST$'
expect_prints one cat table
shoal 1 volume extract --at "$before" blog_db /table >table 2>note
expect_success 'as of 20.* XST' cat note
expect_error 'it is now .* XST\); if you mean the day before, use --to "20' shoal 1 stack rewind --yes --to "$(date -d '+20 min' +%R)" blog

say "-- a folder at two times"
expect_prints 'C /table' changes --from "$second" --to "$before" blog_db
expect_prints 'A /a name C /large D /old/ D /old/file' changes --from "$before" blog_db
expect_prints 'D /old/ D /old/file' changes --from "$before" blog_db old
for node in 1 2; do expect_success '^C /photo$' shoal $node volume diff --from "$second" --to "$before" blog_uploads; done
expect_error 'had no file /none at either time' shoal 1 volume diff --from "$before" blog_db /none
expect_error 'can go back only to' shoal 1 volume diff --from 2h blog_db
expect_error 'needs --from' shoal 1 volume diff blog_db

say "-- after any number of rewinds, one command returns to the present"
store three
expect_error 'present has nothing to return to' shoal 1 stack rewind --yes --present blog
expect_exit 0 shoal 1 stack rewind --yes --to "$before" blog
expect_stored two
expect_success 'series of rewinds .* run `shoal stack rewind blog --present`' shoal 1 stack rewind --yes --to "$second" blog
expect_stored one
expect_exit 0 shoal 1 stack rewind --yes --undo blog
expect_stored two
expect_exit 0 shoal 1 stack rewind --yes --present blog
expect_stored three
expect_error 'present has nothing to return to' shoal 1 stack rewind --yes --present blog
expect_exit 0 shoal 1 stack rewind --yes --to "$(listed 'before a rewind' | sed -n 3p)" blog
expect_stored one
say "the right minute can be found"
