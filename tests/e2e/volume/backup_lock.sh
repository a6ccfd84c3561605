#!/usr/bin/env bash
# A prune that ends without removing its lock stops no later backup, also of another machine.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_backup.sh
. ../lib_volume.sh
need jq restic rsync
scale_timers 2
mkdir "$WORK/bin" "$WORK/repository"
# With the file `cut`, a prune is killed while it has its lock: it hangs when it reads the named pipe in its index.
# A machine without power removes no lock afterwards.
cat >"$WORK/bin/restic" <<END
#!/bin/sh
hostname() { command hostname | sed 's/^[^-]*-//'; } # without the node's ID
case " \$* " in
*" unlock "*) [ ! -e "$WORK/dark.\$(hostname)" ] || exit 0 ;;
*" prune "*) if [ -e "$WORK/cut" ]; then
    pipe=$WORK/repository/data/index/$(printf %064d 0)
    mkfifo "\$pipe"
    (timeout 120 sh -c 'exec 3>"\$0"; rm "\$0"; kill -KILL \$1' "\$pipe" \$\$) >/dev/null 2>&1 &
    mv "$WORK/cut" "$WORK/\$(cat "$WORK/cut")"
fi ;;
esac
exec $(type -P restic) "\$@"
END
chmod +x "$WORK/bin/restic"
PATH=$WORK/bin:$PATH cluster_up 2
make_image
cluster_join 1
db_create 1 'exec sleep 1d'
expect_exit 0 shoal 1 secret create word - <<<hidden
expect_exit 0 shoal 1 volume backup --repository "$WORK/repository" --password-secret word --keep-last 1 data
locks() { find "$WORK/repository/data/locks" -type f | wc -l; }

say "-- only restic is killed"
echo killed >"$WORK/cut"
expect_error 'old backups were not removed.*killed' shoal 1 volume backup data
expect_prints 0 locks

say "-- its machine loses its power"
echo dark.h1 >"$WORK/cut"
expect_error 'old backups were not removed' shoal 1 volume backup data
expect_prints 1 locks
expect_exit 0 shoal 1 volume move data h2
echo orders >"$(data_on 2)/rows"
expect_exit 0 shoal 1 volume backup data
expect_prints 0 locks
expect_exit 0 shoal 1 volume restore --as copy data
expect_prints orders cat "$(volumes_of 2)/copy/_data/rows"
say "backups outlast a prune that was cut short"
