# shellcheck shell=bash
# A service with the mirrored volume `data` on hosts 1 and 2. Needs lib_cluster.sh and lib_volume.sh.

mirrored_db() { # MANAGER [OPTION..]
    expect_exit 0 shoal "$1" service create --name db --stop-signal KILL "${@:2}" \
        --mount type=volume,source=data,target=/data,volume-label=shoal.volume.mirror=64M web:1 sleep 1d
}
write_row() { expect_within 60 shoal "$1" exec db.1 sh -c "echo $2 >/data/row && busybox sync /data/row /data"; } # MANAGER TEXT
expect_row() { expect_match_within 60 "^$2\$" shoal "$1" exec db.1 cat /data/row; }                               # MANAGER TEXT

two_machines_up() { # MANAGERS HOLDER
    needs_mirrors
    cluster_up 2
    cluster_join "$1"
    make_small_image
    expect_exit 0 shoal 2 image import "$WORK/image.tar" web:1
    expect_exit 0 shoal "$2" volume create data
    mirrored_db 1
    expect_mirror_on $((3 - $2))
    write_row 1 first
}

# Host 1 follows the advice for a machine that returns, and gets the mirror.
expect_rejoin() {
    expect_exit 0 shoal 1 leave --force
    expect_exit 0 shoal 1 join --token "$(shoal 2 token worker -q)" --advertise-addr "$(address 1)" "$(address 2):2377"
    expect_mirror_on 1 2
}
