# shellcheck shell=bash
# The service db with the volume "data". Source it after lib_cluster.sh.

volumes_of() { echo "$WORK/$1/state/runtime/volumes"; }
data_on() { echo "$(volumes_of "$1")/data/_data"; }
db_is_on() { rows 1 db | grep -qw "h$1"; }
has_no_copies() { [ -z "$(ls -A "$(volumes_of "$1")/.copies" 2>/dev/null)" ]; }

# db_create HOST COMMAND: the task goes to the volume that is made there.
db_create() {
    expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
    expect_exit 0 shoal "$1" volume create --label kind=rows data
    expect_match_within 30 "^data +h$1 +local" shoal 1 volume ls --cluster
    expect_exit 0 shoal 1 service create -d --name db --stop-signal KILL --restart-delay 100ms \
        --mount type=volume,source=data,target=/data web:1 sh -c "$2"
    expect_within 60 db_is_on "$1"
}

# Before cluster_up. While $WORK/hold exists, an rsync that finds CONDITION true writes $WORK/held and waits.
rsync_holds_if() { # CONDITION
    mkdir "$WORK/bin"
    cat >"$WORK/bin/rsync" <<T
#!/bin/sh
if [ -e "$WORK/hold" ] && $1; then
    : >"$WORK/held"
    while [ -e "$WORK/hold" ]; do sleep 0.05; done
fi
exec $(command -v rsync) "\$@"
T
    chmod +x "$WORK/bin/rsync"
    PATH=$WORK/bin:$PATH
}
