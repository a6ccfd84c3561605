# shellcheck shell=bash
# Hosts whose state is on a large, sparse disk of their own, so that the space of each can be counted.

hosts_with_disks() { # COUNT SIZE
    local i
    needs_mirrors
    for i in $(seq "$1"); do
        mkdir -p "$WORK/$i/state"
        truncate -s "$2" "$WORK/disk.$i"
        mkfs.ext4 -q -m 0 -J size=64 -G 4096 -E lazy_itable_init,lazy_journal_init "$WORK/disk.$i"
        expect_within 10 mount -o loop,discard,noinit_itable "$WORK/disk.$i" "$WORK/$i/state"
    done
    cluster_up "$1"
    make_small_image split
}

disks_used() { # HOST..: in MiB
    local i sum=0
    for i in "$@"; do sum=$((sum + $(df -m --output=used "$WORK/$i/state" | tail -n 1))); done
    echo $sum
}
