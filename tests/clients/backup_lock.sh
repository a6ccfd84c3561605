#!/usr/bin/env bash
# A current restic reports a lock in its own way.
set -eu
cd "$(dirname "$0")"
exec bash ../e2e/volume/backup_lock.sh
