#!/usr/bin/env bash
# Removes one flush at a time: a test in which the lab cuts the power must notice each. Usage: flushes.sh [NAME..]
set -eu
. "$(dirname "$0")/lib_plant.sh"

only=$* tried=0 noticed=0
mutate() { # NAME FILE OLD NEW TEST
    local own=$work/$1 began=$SECONDS finding
    [ -z "$only" ] || [[ " $only " == *" $1 "* ]] || return 0
    tried=$((tried + 1))
    plant "$own" "$2" "$3" "$4"
    if SHOAL_BUILD=$own bash "$SHOAL_SOURCE/tests/e2e/chaos/$5.sh" >"$own/log" 2>&1; then
        echo "$1: NOT NOTICED by $5 after $((SECONDS - began)) s"
    elif finding=$(grep -A 1 -m 1 '^  BROKEN' "$own/log"); then
        echo "$1: noticed by $5 after $((SECONDS - began)) s: $(tr -s ' \n' ' ' <<<"$finding" | cut -c 1-240)"
        noticed=$((noticed + 1))
    else
        echo "$1: $5 could not run: $(tail -n 2 "$own/log")"
    fi
}

mutate mirror node/worker/mirror/program/serve.c \
    'int err = fdatasync(MIRROR_IMAGE_FD) < 0 ? -errno : 0;' 'int err = 0;' power_mirror
mutate conversion node/worker/volumes/data_dir.c \
    'rc = syncfs(fd) < 0 ? -errno : 0;' 'rc = 0;' power_mirror
mutate raft-log node/transport/driver/raft_disk.c \
    'return fdatasync(fd) < 0 ? -errno : 0;' 'return 0;' power_manager
mutate store node/shared/store/lmdb_check.c \
    'mdb_env_open(env, dir, MDB_NOTLS, 0600)' 'mdb_env_open(env, dir, MDB_NOTLS | MDB_NOSYNC, 0600)' power_manager
mutate history node/daemon/notifier.c '#include "base/sys/state_file.h"' '#include "base/sys/state_file.h"
#include "base/sys/file.h"
#define state_file_write(dir, name, bytes) file_replace_in(dir, name, bytes, 0600, FILE_CACHED)' power_manager
echo "$noticed of $tried removed flushes noticed"
[ "$tried" -gt 0 ] && [ "$noticed" = "$tried" ]
