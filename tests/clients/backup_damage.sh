#!/usr/bin/env bash
# A current restic reports and repairs damage in its own way.
set -eu
cd "$(dirname "$0")"
exec bash ../e2e/stack/backup_damage.sh
