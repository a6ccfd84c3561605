#!/usr/bin/env bash
# `shoal volume restore` against restic alone, from one repository to one disk, in rounds of alternating order.
# MEGABYTES sets the size, and ROUNDS their number.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_volume.sh
. ./lib_restore.sh

need jq restic rsync
MEGABYTES=${MEGABYTES:-1000} ROUNDS=${ROUNDS:-5}
declare -A took

by_shoal() { shoal 1 volume restore --replace data; }
by_verifying() { by_plain --verify; }
by_plain() { # On disk, as a restored volume is.
    RESTIC_PASSWORD=word as_daemon 1 restic -q --no-cache -r "$WORK/repository/data" \
        restore --no-lock --target "$WORK/plain" "$@" latest && sync -f "$WORK/plain"
}

measure() { # WAY
    local start
    rm -rf "$WORK/plain" "$(data_on 1)/large"
    sync -f "$WORK"
    start=$(milliseconds)
    expect_exit 0 "by_$1"
    took[$1]=$(($(milliseconds) - start))
    expect_within 60 db_is_on 1
}

ratio_to() { # COLUMN
    awk -v column="$1" '{ print $1 / $column }' "$WORK/rounds" | sort -g | awk '{ r[NR] = $1 }
        END { printf "%.2f (%.2f to %.2f)", (r[int((NR + 1) / 2)] + r[int(NR / 2) + 1]) / 2, r[1], r[NR] }'
}

mkdir "$WORK/repository"
cluster_up 1
make_image
expect_exit 0 shoal 1 init --advertise-addr eth0
db_create 1 'sleep 1d'
mkdir "$(data_on 1)/large"
head -c "${MEGABYTES}000000" /dev/urandom | split -b 10000000 - "$(data_on 1)/large/"
expect_exit 0 shoal 1 secret create word - <<<word
expect_exit 0 shoal 1 volume backup --repository "$WORK/repository" --password-secret word data
expect_within 60 has_no_copies 1

orders=("verifying shoal plain" "plain shoal verifying")
for round in $(seq "$ROUNDS"); do
    for way in ${orders[round % 2]}; do measure "$way"; done
    echo "${took[shoal]} ${took[verifying]} ${took[plain]}" >>"$WORK/rounds"
    say "round $round: shoal ${took[shoal]} ms, restic ${took[verifying]} ms, without --verify ${took[plain]} ms"
done
say "restore of $MEGABYTES MB (ratio at most 1.2): $(ratio_to 2); to restic without --verify $(ratio_to 3)"
