# shellcheck shell=bash
# shellcheck disable=SC2016 # the machine expands
# Three bare machines become the cluster of docs/start/tutorial.md, and are upgraded and rebooted: sourced by run.sh.
#
# The user's computer is a copy of the machines' root, on this machine's kernel. All four reach only the switch,
# where the test serves Debian's packages, and the tutorial's images under the name of Docker Hub.
. ../e2e/lib_tutorial.sh

BARE=$IMAGE/bare LAPTOP=$WORK/laptop
HUB=registry-1.docker.io TOKEN='SHTKN-[0-9]+-[0-9a-z]{10}'

# --- What the test provides

package_of() { echo "shoal_$1~debian12_amd64.deb"; } # VERSION
make_package() { # VERSION, of the files in $WORK/deb
    sed -i "s/^Version: .*/Version: $1~debian12/" "$WORK/deb/DEBIAN/control"
    dpkg-deb --root-owner-group -Zgzip -b "$WORK/deb" "$LAPTOP/root/$(package_of "$1")"
}

make_packages() { # this build; the same under a later version; and one whose daemon exits
    (cd "$SHOAL_BUILD" && cpack -G DEB -B "$WORK" -D CPACK_DEBIAN_COMPRESSION_TYPE=none)
    dpkg-deb -R "$WORK"/shoal_*.deb "$WORK/deb"
    rm -f "$WORK/deb/DEBIAN/md5sums"
    make_package "$VERSION"
    LC_ALL=C sed -i "s/${VERSION//./\\.}\\x00/$NEWER\\x00/g" "$WORK/deb/usr/bin/shoal"
    make_package "$NEWER"
    install /bin/false "$WORK/deb/usr/bin/shoal"
    make_package "$BROKEN"
}

make_repository() { # what the package needs and a bare machine lacks
    local needs dir=$BARE/repository
    needs=$(sed -n 's/^\(Depends\|Recommends\): //p' "$WORK/deb/DEBIAN/control" | paste -sd ,)
    [ "$(cat "$dir/needs" 2>/dev/null)" != "$needs" ] || [ "$BARE/base.list" -nt "$dir/needs" ] || return 0
    rm -rf "$dir"
    mkdir -p "$dir/partial"
    apt-get satisfy -qy --download-only --no-install-recommends -o "Dir::Cache::archives=$dir" \
        -o "Dir::State::status=$BARE/base/var/lib/dpkg/status" -o APT::Sandbox::User=root "$needs"
    (cd "$dir" && dpkg-scanpackages . >Packages)
    echo "$needs" >"$dir/needs"
}

serve_packages_and_images() {
    local image
    ip -n "$SWITCH" link set lo up
    client busybox httpd -p 10.99.0.254:80 -h "$BARE/repository"
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=hub \
        -addext "subjectAltName=DNS:$HUB" -keyout "$WORK/hub.key" -out "$WORK/hub.crt"
    cat >"$WORK/hub.yml" <<CONFIG
version: 0.1
storage: {filesystem: {rootdirectory: $WORK/hub}}
http: {addr: "10.99.0.254:443", tls: {certificate: $WORK/hub.crt, key: $WORK/hub.key}}
CONFIG
    client setsid -f docker-registry serve "$WORK/hub.yml" >"$WORK/hub.log" 2>&1
    within 10 client curl -k --noproxy '*' https://10.99.0.254/v2/
    tutorial_images "$IMAGE/tutorial-images"
    for image in python:3-slim postgres:15; do
        client env no_proxy='*' skopeo copy -q --dest-tls-verify=false \
            "docker-archive:$IMAGE/tutorial-images/${image%:*}.tar" "docker://10.99.0.254/library/$image"
    done
}

settings() { # the commands that a provider of machines would have run
    cat <<SETTINGS
printf '%s\n' '127.0.0.1 localhost' 10.99.0.{1\ h1,2\ h2,3\ h3} '10.99.0.254 $HUB' >/etc/hosts
echo 'deb [trusted=yes] http://10.99.0.254/ ./' >/etc/apt/sources.list
mkdir -p /root/.ssh /usr/local/share/ca-certificates
echo '$(cat "$LAPTOP/root/.ssh/id_ed25519.pub")' >/root/.ssh/authorized_keys
echo '$(cat "$WORK/hub.crt")' >/usr/local/share/ca-certificates/hub.crt
SETTINGS
}

laptop() { # COMMAND: a line of bash, in the tutorial's folder; what it prints is also kept
    client sh -c 'mount -t proc proc "$0/proc" && mount --rbind /dev "$0/dev" && exec "$@"' "$LAPTOP" \
        chroot "$LAPTOP" env -i -C /root/guestbook HOME=/root PATH=/usr/sbin:/usr/bin bash -ec "$1" </dev/null 2>&1 |
        tee -a "$WORK/laptop.log"
    return "${PIPESTATUS[0]}"
}

provides() {
    cp -a "$BARE/base" "$LAPTOP"
    cp -r "$TUTORIAL/guestbook" ../../packaging/shoal-install "$LAPTOP/root"
    mkdir -p "$LAPTOP/root/.ssh"
    ssh-keygen -q -t ed25519 -N '' -f "$LAPTOP/root/.ssh/id_ed25519"
    echo "h1,h2,h3,10.99.0.* $(cat "$BARE/base/etc/ssh/ssh_host_ed25519_key.pub")" >"$LAPTOP/root/.ssh/known_hosts"
    make_packages
    make_repository
    serve_packages_and_images
    laptop "$(settings)"
    laptop "sh ../shoal-install install ../$(package_of "$VERSION") && rm ../$(package_of "$VERSION")"
}

# --- Cases

# The kernel notes the arguments of every program: looking at the list of processes would miss short ones.
note_arguments() { # MACHINE
    local n probe='p:started __x64_sys_execve'
    for n in $(seq 0 15); do probe+=" +u0(+u$((n * 8))(+104(%di))):ustring"; done # 104: the register with argv
    vm "$1" "cd /sys/kernel/tracing && echo 32768 >buffer_size_kb && echo '$probe' >kprobe_events &&
        echo 1 >events/kprobes/started/enable"
}

boots_bare() {
    local i
    for i in 1 2 3; do
        vm_wait $i
        vm $i "$(settings)"
        vm $i 'systemctl is-active ssh && ! type -P shoal crun conmon nft buildah rsync && ! ldconfig -p | grep libuv'
        note_arguments $i
    done
}

nodes() { laptop 'shoal node ls --format json' | jq -r "$1" | sort | xargs; } # FILTER
are_managers() { [ "$(nodes '.STATUS + "/" + .AVAILABILITY + "/" + .["MANAGER STATUS"]')" = "$(echo ready/active/{leader,reachable,reachable})" ]; }
page() { client curl -fsS -m $((10 * SLOW)) --noproxy '*' "${@:2}" "http://$(address "$1"):8080/"; } # MACHINE [OPTION..]
shows_entry() { [ "$(page "$1")" = $'Guestbook\nHello' ]; }
on_each() { local i; for i in 1 2 3; do vm $i "$1"; done; }
versions() { on_each 'dpkg-query -W -f "\${Version}\n" shoal' | sed 's/~.*//' | xargs; }
daemons() { on_each 'systemctl show -P MainPID shoal'; }
containers() {
    on_each 'shoal container ps -q | xargs -r shoal container inspect' | jq -r '.[] | "\(.Id) \(.State.Pid) \(.State.StartedAt)"' | sort
}

adds_managers() {
    laptop 'shoal node add --manager ssh://root@h2 ssh://root@h3'
    are_managers || complain "$(laptop 'shoal node ls')"
}

deploys() {
    local i
    laptop 'shoal stack deploy'
    page 1 --data Hello
    for i in 1 2 3; do shows_entry $i; done
}

shows_no_token() {
    local i
    for i in 1 2 3; do
        vm $i 'cd /sys/kernel/tracing && echo 0 >events/kprobes/started/enable && cat trace >/root/started'
        vm $i 'grep -q "\"--install\"" /root/started' || complain "machine $i has not noted the arguments of dpkg"
        vm $i "journalctl -o export >/root/journal && ! grep -raE '$TOKEN' /root/{started,journal} /var/log \$(find /var/lib/shoal -name '*.log')"
        say ": machine $i: $(vm $i 'grep -c started: /root/started') programs"
    done
    ! grep -E "$TOKEN" "$WORK/laptop.log" || complain "the client has printed a token"
    [[ $(vm 1 'shoal token worker -q') =~ $TOKEN ]] || complain "tokens do not look like $TOKEN"
}

under_load() { # FUNCTION: while it runs no request fails and no container starts
    local before i
    before=$(containers)
    [ "$(wc -l <<<"$before")" -ge 4 ] || complain "the guestbook's containers are not all there: $before"
    rm -f "$WORK"/load.*
    for i in 1 2 3; do
        until [ -e "$WORK/load.stop" ]; do
            if shows_entry $i; then echo good; else echo "lost: machine $i at $(date +%T)"; fi
            sleep 0.$((SLOW > 1 ? 5 : 0))
        done >"$WORK/load.$i" &
    done
    trap ': >"$WORK/load.stop"' EXIT
    "$1"
    : >"$WORK/load.stop"
    wait
    say ": $(cat "$WORK"/load.* | grep -c good) requests answered, $(wc -l <<<"$before") containers"
    ! grep lost "$WORK"/load.* || complain "requests were lost"
    [ "$(containers)" = "$before" ] || complain "containers before: $before; after: $(containers)"
}

upgrades() {
    on_each 'mkdir -p /etc/shoal && echo "# mine" >>/etc/shoal/daemon.conf'
    laptop "shoal upgrade ../$(package_of "$NEWER")"
    [ "$(versions)" = "$NEWER $NEWER $NEWER" ] || complain "versions: $(versions)"
    [ "$(on_each 'shoal info' | jq -r .ServerVersion | xargs)" = "$NEWER $NEWER $NEWER" ] || complain "an old daemon runs"
    on_each "grep -qx '# mine' /etc/shoal/daemon.conf"
    within 20 are_managers
}

undoes() {
    local before installed
    before=$(daemons) installed=$(versions)
    laptop "shoal update --down-after $((30 * SLOW))s" # what a stopped daemon is given, on a machine as slow as this
    ! laptop "shoal upgrade ../$(package_of "$BROKEN")" || complain "the upgrade has succeeded"
    tail -n 5 "$WORK/laptop.log" | grep 'gone back'
    [ "$(versions)" = "$installed" ] || complain "versions: $(versions)"
    [ "$(on_each "grep 'upgrade shoal.* $BROKEN~debian12\$' /var/log/dpkg.log || true" | grep -c .)" = 1 ] ||
        complain "the package has not reached exactly one machine"
    [ "$(diff <(echo "$before") <(daemons) | grep -c '^>')" = 1 ] || complain "daemons before: $before; after: $(daemons)"
    within 20 are_managers
    laptop 'shoal update --down-after 1s'
}

reboots_all() {
    local before i
    before=$(on_each 'cat /proc/sys/kernel/random/boot_id')
    laptop 'shoal node reboot --all'
    for i in 1 2 3; do
        vm_wait $i
        [[ $before != *"$(vm $i 'cat /proc/sys/kernel/random/boot_id')"* ]] || complain "machine $i has not rebooted"
    done
    within 20 are_managers
    for i in 1 2 3; do within 60 shows_entry $i; done
    on_each "! journalctl -o export | grep -aE '$TOKEN'"
}

first_hour() {
    local i
    say "== Three bare machines"
    VERSION=$("$SHOAL_BUILD/shoal" --version | cut -d ' ' -f 2)
    NEWER=8${VERSION:1} BROKEN=9${VERSION:1} # as long, to replace it in the program
    for i in 1 2 3; do IMAGE=$BARE CPUS=1 MEMORY=1024 vm_start $i; done
    case_of "a computer with Shoal; servers of packages and images" provides &&
        case_of "the machines start, and have nothing of Shoal" boots_bare &&
        case_of "shoal init ssh://root@h1" laptop 'shoal init ssh://root@h1' &&
        case_of "shoal node add --manager ssh://root@h2 ssh://root@h3" adds_managers && {
        case_of "no token in any program's arguments or any log" shows_no_token
        case_of "shoal stack deploy: every machine serves the guestbook" deploys
    } && {
        case_of "shoal upgrade: no request is lost, no container restarts" under_load upgrades
        case_of "a package whose daemon exits is undone on the first node" under_load undoes
        case_of "shoal node reboot --all" reboots_all
    }
    vms_off
}
