#!/bin/sh
# The command of the scenarios' PostgreSQL. A first start that is interrupted leaves nothing under /data/pg.
if [ ! -e /data/pg ]; then
    rm -rf /data/new && initdb -A trust --no-locale /data/new &&
        echo 'host all all all trust' >>/data/new/pg_hba.conf && mv /data/new /data/pg && sync -f /data
fi
# A power cut while PostgreSQL creates its lock file leaves that without a number, on any disk. It then refuses to start.
if [ -e /data/pg/postmaster.pid ]; then
    read -r pid </data/pg/postmaster.pid
    [ -n "$pid" ] || rm /data/pg/postmaster.pid
fi
exec postgres -D /data/pg -c listen_addresses='*' -c unix_socket_directories=/tmp "$@"
