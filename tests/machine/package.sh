#!/usr/bin/env bash
# The life of the package on a user's machine: a bare Debian with systemd, where apt also installs what is recommended.
# shellcheck disable=SC2016 # the machine expands
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_cluster.sh
. ./lib_debian.sh

need git dpkg-shlibdeps
released=$(bash ../e2e/lib_build_released.sh newest) || { [ $? = 77 ] && skip "the git history lacks the newest release"; } ||
    fail "the newest release does not build"
last=$("$released" --version | cut -d ' ' -f 2)

run() { expect_exit 0 on h1 "$1"; }
apt_install() { run "apt-get install -y /srv/shoal/$(package_file "$1")"; } # VERSION
serves() { [ "$(ask 1)" = "$1" ]; }
container='$(shoal container ps -q)'
task_process() { on h1 "shoal container inspect $container" | jq -er '.[] | "\(.Id) \(.State.Pid) \(.State.StartedAt)"'; }
daemon_version() { on h1 'shoal info' | jq -r '.ServerVersion'; }

upgrade_to() { # VERSION: the daemon is replaced, and the container is not
    local before
    before=$(task_process)
    [ -n "$before" ] || fail "the task's container cannot be inspected"
    apt_install "$1~$SYSTEM"
    run 'test "$(readlink /proc/$(systemctl show -P MainPID shoal)/exe)" = /usr/bin/shoal'
    expect_prints "$1" daemon_version
    expect_match_within 60 ' 1/1 ' on h1 'shoal service ls'
    expect_prints "$before" task_process
}

released_libraries() { # as a package's dependencies; this build need not use the same
    mkdir -p "$WORK/source/debian"
    touch "$WORK/source/debian/control"
    env -C "$WORK/source" dpkg-shlibdeps -O "$released" "$released-mirror" 2>/dev/null | sed 's/^shlibs:Depends=//' | grep .
}

make_released_package() { # with the programs, the libraries, the scripts and the units of that commit
    local commit file
    commit=$(basename "${released%/*}")
    install -s "$released" "$WORK/deb/usr/bin/shoal"
    install -s "$released-mirror" "$WORK/deb/usr/lib/shoal/shoal-mirror"
    for file in preinst postinst prerm postrm; do
        git show "$commit:packaging/$file" >"$WORK/deb/DEBIAN/$file" 2>/dev/null || rm "$WORK/deb/DEBIAN/$file"
    done
    for file in shoal{,-containers}.service; do
        git -C ../.. archive "$commit" "*/$file" | tar -xO | sed 's|@CMAKE_INSTALL_PREFIX@|/usr|' >"$WORK/deb/usr/lib/systemd/system/$file"
    done
    sed -i "s/^Depends: /&$libraries, /" "$WORK/deb/DEBIAN/control"
    make_package "$last"
}

write_application() {
    mkdir -p "$1/web"
    cp "$WORK/image.tar" "$1"
    printf '%s\n' 'FROM base:1' 'RUN echo built >/word' >"$1/web/Dockerfile"
    cat >"$1/compose.yaml" <<'COMPOSE'
name: app
services:
  web:
    build: web
    command: [sh, -c, "[ -e /data/index.html ] || cat /word >/data/index.html; exec httpd -f -p 80 -h /data"]
    ports: ["8080:80"]
    volumes: ["data:/data"]
    stop_grace_period: 0s
volumes:
  data:
COMPOSE
}

libraries=$(released_libraries) || fail "dpkg-shlibdeps does not find the libraries of $released"
DEBIAN_EXTRAS=$libraries debian_up
make_newer
make_package "$NEWER~$SYSTEM"
make_released_package
make_image
debian_start h1 "$(address 1)"
write_application "$(root_of h1)/root"

step install
expect_bare h1
run 'apt-get update'
apt_install "$VERSION~$SYSTEM"
run 'systemctl is-enabled shoal && systemctl is-active shoal shoal-containers'
expect_prints 'installed installed' on h1 'dpkg-query -W -f "\${db:Status-Status}\n" rsync restic | xargs'

step build an image, and run a stack with a volume
run 'shoal init && shoal image import image.tar base:1'
run 'shoal stack deploy'
expect_within 60 serves built

step back up and restore
run 'mkdir /mnt/backups && echo secret >password && shoal secret create backup password'
run 'shoal volume backup --repository /mnt/backups --password-secret backup app_data && shoal volume backup app_data'
run "shoal exec $container sh -c 'echo changed >/data/index.html'"
expect_prints changed ask 1
run 'shoal volume restore --replace app_data'
expect_within 120 serves built

step upgrade
run "shoal exec $container sh -c 'echo kept >/data/index.html'"
upgrade_to "$NEWER"
expect_prints kept ask 1

step a removal that fails leaves the node running
run 'echo false >>/var/lib/dpkg/info/shoal.prerm && ! dpkg --remove shoal && sed -i /^false/d /var/lib/dpkg/info/shoal.prerm'
run 'echo shoal install | dpkg --set-selections'
expect_within 120 serves kept

step remove while the service runs: the data stays
run 'apt-get remove -y shoal'
expect_nothing_runs h1
apt_install "$NEWER~$SYSTEM"
expect_within 120 serves kept

step purge: only the volumes stay
expect_purge h1

step upgrade from the last release
apt_install "$last"
run 'shoal init && shoal image import image.tar base:1'
run "shoal service create --name old -p 8080:80 --mount source=old,target=/www --stop-grace-period 0s base:1 \
    sh -c 'echo old >/www/index.html; exec httpd -f -p 80 -h /www'"
expect_within 60 serves old
upgrade_to "$VERSION"
expect_prints old ask 1
expect_purge h1
step the package comes and goes
