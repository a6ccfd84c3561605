#!/usr/bin/env bash
# A cluster with PostgreSQL, whose data and WAL are on two volumes, is rebuilt on new hosts by
# docs/guides/backups.md. It runs from this host's /usr.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_volume.sh

need rsync restic "$PG/pgbench"

in_db() { shoal "$1" exec shop_db.1 "$PG/$2" "${@:3}" </dev/null; }
show() { say "\$ shoal ${*:2}"; shoal "$@"; }

deploy_on() { # MANAGER WORKER
    expect_exit 0 shoal "$1" init --advertise-addr eth0
    expect_exit 0 shoal "$2" join --token "$(shoal "$1" token worker -q)" --advertise-addr eth0 "$(address "$1"):2377"
    expect_exit 0 shoal "$1" image import "$WORK/image.tar" postgres:15
    show "$1" stack deploy -c "$WORK/shop.yaml" shop
}

mkdir "$WORK/repository"
echo a-word >"$WORK/backup-password.txt"
cat >"$WORK/shop.yaml" <<Y
services:
  db:
    image: postgres:15
    user: "70:70"
    stop_signal: INT
    environment: {PGHOST: /tmp}
    command:
      - sh
      - -c
      - |
        [ -e /data/pg/PG_VERSION ] || $PG/initdb -N -k -A trust --locale=C --wal-segsize=1 -X /wal/pg -D /data/pg
        exec $PG/postgres -D /data/pg -k /tmp -c shared_buffers=16MB
    healthcheck: {test: $PG/pg_isready, interval: 1s, start_period: 90s}
    volumes: ["/usr:/usr:ro", "data:/data", "wal:/wal"]
    x-shoal:
      backup: {repository: $WORK/repository, password-secret: backup_password, schedule: "0 3 * * *", keep-daily: 7}
      standby: {every: 5m}
volumes: {data: {}, wal: {}}
secrets: {backup_password: {file: ./backup-password.txt}}
Y
cluster_up 4
make_postgres_image
install -d -o 70 -g 70 "$WORK/root/wal"
tar -C "$WORK/root" -cf "$WORK/image.tar" .

deploy_on 1 2
expect_exit 0 in_db 1 pgbench -i
expect_exit 0 in_db 1 pgbench -t 500
show 1 volume backup shop_data
show 1 volume status shop_data
host_kill 1
host_kill 2

deploy_on 3 4
expect_match_within 60 'shop_data is not backed up' shoal 3 doctor
show 3 doctor
show 3 volume restore --replace shop_data
expect_match_within 90 '^500$' in_db 3 psql -qAtc 'select count(*) from pgbench_history'
expect_exit 0 in_db 3 pg_amcheck --install-missing --heapallindexed
for name in data wal; do expect_match_within 60 'was taken' shoal 3 volume status shop_$name; done
show 3 volume backup shop_data
show 3 doctor
say "rebuilt, consistent, and protected again"
