#!/usr/bin/env bash
# A migration rewrites PostgreSQL's largest table three times, and fails. After a drain of each node, the command that the
# deploy has printed undoes it. SCALE is that of pgbench.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_volume.sh

needs_mirrors
need "$PG/pgbench"

in_db() { shoal 1 exec shop_db.1 "$@" </dev/null; }
sql() { in_db "$PG/psql" -qAtc "$1"; }
accounts() { sql 'select count(*), sum(abalance), sum(hashtext(a::text)::bigint) from pgbench_accounts a'; }
expect_protected() { expect_match_within 180 'and in sync' shoal 1 volume status shop_db; }

DAEMON_OPTIONS+=(--disk-min-free 1G)
cluster_up 3
make_postgres_image
cluster_join 1
cd "$WORK"
for i in 1 2 3; do expect_exit 0 shoal $i image import image.tar web:1; done
cat >compose.yaml <<YAML
x-shoal: {survive: true}
volumes: {db: {}}
services:
  db:
    image: web:1
    user: "70:70"
    stop_signal: INT
    environment: {PGHOST: /tmp}
    command:
      - sh
      - -c
      - |
        [ -e /data/PG_VERSION ] || { $PG/initdb -N -k -A trust --locale=C -D /data && echo 'host all all all trust' >>/data/pg_hba.conf; }
        exec $PG/postgres -D /data -k /tmp -h '*' -c max_wal_size=64MB -c min_wal_size=32MB
    healthcheck: {test: [CMD, $PG/pg_isready], interval: 5s, start_interval: 1s, start_period: 2m}
    volumes: ["db:/data", "/usr:/usr:ro"]
    deploy:
      labels: {shoal.volume.mirror: 512m}
YAML
expect_exit 0 shoal 1 stack deploy shop
expect_protected
expect_within 90 sql 'select 1'
expect_exit 0 in_db "$PG/pgbench" -i -s "${SCALE:-3}"
expect_exit 0 in_db "$PG/pgbench" -n -t 100
before=$(accounts)

rewrite='-c, "alter table pgbench_accounts alter abalance type bigint using abalance + 1"'
cat >>compose.yaml <<YAML
  migrate:
    image: web:1
    user: "70:70"
    command: [$PG/psql, -h, db, -v, ON_ERROR_STOP=1, $rewrite, $rewrite, $rewrite, -c, "select 1 / 0"]
    volumes: ["/usr:/usr:ro"]
    deploy: {mode: replicated-job, restart_policy: {condition: none}}
YAML
if shoal 1 stack deploy shop >deploy.log 2>&1; then fail "the migration has not failed"; fi
read -ra advice < <(grep -oE 'shoal stack (rewind|rollback --with-data)[^`;]*' deploy.log | tail -n 1) ||
    fail "the deploy names no command: $(cat deploy.log)"
expect_prints t sql 'select count(*) filter (where abalance = 3) > count(*) / 2 from pgbench_accounts'

for i in 1 2 3; do
    expect_exit 0 shoal 1 node update --availability drain --wait "h$i"
    expect_exit 0 shoal 1 node update --availability active "h$i"
    expect_protected
done
start=$(milliseconds)
expect_exit 0 shoal 1 "${advice[@]:1}" --yes
expect_within 120 sql 'select 1'
took=$(($(milliseconds) - start))
expect_prints "$before" accounts
expect_exit 0 in_db "$PG/pg_amcheck" --install-missing --heapallindexed
say "\`${advice[*]}\` has undone the migration in $took ms, and pg_amcheck finds nothing"
