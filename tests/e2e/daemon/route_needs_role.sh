#!/usr/bin/env bash
# A row of the route table without a role does not compile, also without -Werror.
set -euo pipefail
cd "$(dirname "$0")/../../.."
export LC_ALL=C
compile() { "$1" -std=c23 -D_GNU_SOURCE -I. -fsyntax-only -x c - 2>&1; } # COMPILER
table=node/daemon/api/routes/routes.c

for cc in gcc clang-22; do
    command -v $cc >/dev/null || continue
    if errors=$(sed 's/handle_version, ACCESS_DISCOVER/handle_version/' $table | compile $cc); then
        echo "FAILED: $cc compiles a row without a role"
        exit 1
    fi
    grep "error: missing .*'role'" <<<"$errors"
done
