#!/usr/bin/env bash
# PostgreSQL with its data and WAL on two volumes comes back from backups and standby copies that were taken
# under load. It runs from this host's /usr. ROUNDS sets how often.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_volume.sh

need jq rsync restic "$PG/pgbench"

in_db() { shoal 1 exec db.1 "$@" </dev/null; }
sql() { in_db "$PG/psql" -qAtc "$1"; }
transactions() { sql 'select count(*) from pgbench_history'; }
has_more_than() { [ "$(transactions)" -gt "$1" ]; }

# Sets `before` to the transactions that any later copy must have.
begin_load() {
    before=$(transactions)
    in_db sh -c "echo checkpoint | $PG/pgbench -n -c 2 -R 300 -T 600 -b tpcb-like@100 -f -@1" >/dev/null 2>&1 &
    expect_within 60 has_more_than $((before + 100))
    before=$(transactions)
}

check() { # TITLE
    expect_within 90 transactions
    expect_exit 0 has_more_than "$before"
    expect_prints 1 sql 'select count(*) from (select sum(abalance) from pgbench_accounts
        union select sum(bbalance) from pgbench_branches union select sum(delta) from pgbench_history) sums'
    expect_exit 0 in_db "$PG/pg_amcheck" --install-missing --heapallindexed
    say "$1: consistent, with $(transactions) transactions"
}

mkdir "$WORK/repository"
cluster_up 3
make_postgres_image
cluster_join 1
expect_exit 0 shoal 1 secret create word - <<<"a-word"
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
for name in data wal; do
    expect_exit 0 shoal 2 volume create $name
    chown 70:70 "$(volumes_of 2)/$name/_data"
done
expect_match_within 30 '^wal +h2' shoal 1 volume ls --cluster
expect_exit 0 shoal 1 service create --name db --user 70:70 --stop-signal INT --restart-delay 1s --env PGHOST=/tmp \
    --mount type=bind,source=/usr,target=/usr,readonly --mount type=volume,source=data,target=/data \
    --mount type=volume,source=wal,target=/wal web:1 sh -c "
    [ -e /data/pg/PG_VERSION ] || $PG/initdb -N -k -A trust --locale=C --wal-segsize=1 -X /wal/pg -D /data/pg
    exec $PG/postgres -D /data/pg -k /tmp -c shared_buffers=16MB"
expect_within 90 sql 'select 1'
expect_exit 0 in_db "$PG/pgbench" -i
for name in data wal; do
    expect_exit 0 shoal 1 volume backup --repository "$WORK/repository" --password-secret word --keep-last 2 $name
done

for round in $(seq "${ROUNDS:-5}"); do
    begin_load
    expect_exit 0 shoal 1 volume backup data
    expect_exit 0 shoal 1 volume restore --replace data
    check "backup $round"
done

holder=2
for round in $(seq "${ROUNDS:-5}"); do
    begin_load
    for name in data wal; do expect_exit 0 shoal 1 volume standby --every 1s $name "h$((5 - holder))"; done
    sleep "$round" # the holder is lost at another point of a refresh
    daemon_kill $holder
    expect_within 60 node_is 1 $holder down
    expect_exit 0 shoal 1 volume failover --yes data
    expect_within 60 db_is_on $((5 - holder))
    check "standby copy $round"
    daemon_start $holder
    expect_ready 1 3
    holder=$((5 - holder))
done
