# shellcheck shell=bash
# dockerd on a host of lib_cluster.sh, in place of Shoal's daemon and on its socket. Source it after need().

. "$(dirname "${BASH_SOURCE[0]}")/lib_peer.sh"

# dockerd and containerd write to /etc, /opt, /run and /var/lib whatever their options say, and they look
# for their interfaces in /sys. The host gets its own of each.
cover_machine() { # HOST
    on_machine "$1" sh -es "$WORK/$1/covers" <<'SH'
for folder in /etc /opt /var/lib; do
    mkdir -p "$1$folder/changes" "$1$folder/work"
    [ ! -d $folder ] ||
        mount -t overlay overlay -o "lowerdir=$folder,upperdir=$1$folder/changes,workdir=$1$folder/work" $folder
done
mount -t tmpfs none /run
mkdir /run/cgroup
mount --rbind /sys/fs/cgroup /run/cgroup
mount -t sysfs sysfs /sys
mount --move /run/cgroup /sys/fs/cgroup
mount --make-rshared /
SH
}

# Swarm would ask a registry at each start of a task. Debian 12's runc has no time namespaces.
dockerd_start() { # HOST
    host_start "$1"
    cover_machine "$1" || fail "the folders of host $1"
    echo '{"features": {"time-namespaces": false}}' >"$WORK/$1/daemon.json"
    ln -s log "$WORK/$1/dockerd.log"
    service_start "$1" dockerd env -i PATH="$PEER:/usr/sbin:/usr/bin:/sbin:/bin" \
        DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1 DOCKER_MIN_API_VERSION=1.41 \
        dockerd --config-file "$WORK/$1/daemon.json" --host "unix://$WORK/$1/run/shoal.sock" \
        --data-root "$WORK/$1/state" --storage-driver overlay2 --cgroup-parent "/$GROUP/h$1" </dev/null
    disown
    cp "$WORK/$1/dockerd.service" "$WORK/$1/pid"
}
