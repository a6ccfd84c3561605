#!/usr/bin/env bash
# shellcheck disable=SC2016 # the shells inside expand
# PostgreSQL on a mirrored volume of the last release loses no commit: in an upgrade that fails and goes back, and in
# one with a failover in the middle.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_machines.sh
. ../lib_maintenance.sh
. ../lib_tutorial.sh
. ../lib_upgrade.sh
. ../lib_volume.sh
needs_mirrors

sql() { shoal 1 exec writer.1 psql -qAtc "$1" </dev/null; }
expect_no_commit_lost() {
    acknowledged_rows >"$WORK/acknowledged"
    expect_within 120 has_more_rows_than $(($(wc -l <"$WORK/acknowledged") + 1))
    expect_exit 0 sql 'select n from t'
    expect_prints '' comm -23 "$WORK/acknowledged" <(sort <<<"$OUT")
    say "all $(wc -l <"$WORK/acknowledged") commits are there"
}
expect_mirror_on() { expect_match_within 120 "its mirror is on h$1, and in sync" shoal 1 volume status rows; }

tutorial_images "$SHOAL_BUILD/tutorial-images"
last_release_up 4
expect_exit 0 shoal 1 image load -i "$SHOAL_BUILD/tutorial-images/postgres.tar"
expect_exit 0 shoal 1 network create back
expect_exit 0 shoal 1 secret create word - <<<word
allow_ledger_on 4
expect_exit 0 shoal 1 service create -d --name db --network back --constraint node.labels.ledger==yes --secret word \
    --env POSTGRES_PASSWORD_FILE=/run/secrets/word --env PGDATA=/var/lib/postgresql/data/pg \
    --mount type=volume,source=rows,target=/var/lib/postgresql/data,volume-label=shoal.volume.mirror=256M postgres:15 \
    sh -c 'mkdir -p $PGDATA && exec /start'
expect_running 1 db 1
allow_ledger_on 2
mkdir "$WORK/1/state/notes"
expect_exit 0 shoal 1 service create -d --name writer --network back --constraint node.hostname==h1 --stop-signal KILL \
    --env PGHOST=db --env PGUSER=postgres --env PGPASSWORD=word --mount type=bind,source=/var/lib/shoal/notes,target=/notes \
    postgres:15 sh -c 'n=0; while n=$((n + 1)); do
        ! timeout 5 psql -qc "insert into t values ($n)" || echo $n >>/notes/rows; sleep 0.1
    done'
expect_within 120 sql 'create table t (n int)'
expect_mirror_on 2
expect_no_commit_lost
before=$(containers 4)

say "-- the installation on the volume's node fails after the new daemon has run"
cp -a "$WORK/package-$VERSION" "$WORK/failing"
echo 'until shoal info | grep -q "\"LocalNodeState\": *\"active\""; do sleep 0.2; done; exit 1' >>"$WORK/failing/DEBIAN/postinst"
mkdir "$WORK/failing-files"
failing=$WORK/failing-files/$(basename "$(package_of "$VERSION")")
dpkg-deb --root-owner-group -Znone --build "$WORK/failing" "$failing" >/dev/null
expect_error 'has stopped: h4: .*gone back to its previous version' shoal 1 upgrade "$failing"
expect_prints "${LAST%.*}" cat "$WORK/4/state/format"
expect_within 60 runs_version 4 "$LAST"
expect_mirror_on 2
expect_no_commit_lost

say "-- the volume's node is upgraded, and loses its power while the upgrade goes on"
shoal 1 upgrade "$(package_of "$VERSION")" >"$WORK/upgrade" 2>&1 &
upgrade=$!
expect_within 120 grep -qx installed "$WORK/4/state/upgrade/job/result"
expect_prints "$before" containers 4
ip -n "$CLUSTER-4" link set eth0 down
machine_reset 4
expect_match_within 180 'volume rows is held on h2' shoal 1 volume status rows
expect_within 180 running_off 1 db 1 4
ip -n "$CLUSTER-4" link set eth0 up
wait "$upgrade" || fail "the upgrade: $(cat "$WORK/upgrade")"
export SHOAL=$CURRENT
expect_upgraded
expect_mirror_on 4
expect_no_commit_lost
say ok
