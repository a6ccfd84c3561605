#!/usr/bin/env bash
# ./dev first-hour: from a laptop that has only the static client and ssh, three machines with ufw and equal host names
# become the cluster of docs/start/tutorial.md, and are upgraded and rebooted. All four reach only the switch, where the
# release files are served, and the tutorial's images under the name of Docker Hub.
# shellcheck disable=SC2016 # the machines expand
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_tutorial.sh
. ../lib_debian.sh
. ../lib_laptop.sh

need gcc docker-registry skopeo
TOKEN='SHTKN-[0-9]+-[0-9a-z]{10}'
export DEBIAN_EXTRAS=ufw DEBIAN_HOSTNAME=debian DEBIAN_MIRRORS=1

on_each() { local i; for i in 1 2 3; do on h$i "$1" || return; done; }
words_of_each() { on_each "$1" | xargs; }
logins() { on_each 'journalctl -u ssh' | grep -c 'Accepted publickey'; }

# --- What the test provides

make_later_packages() { # this build under a later version, and one whose daemon exits
    BROKEN=9${VERSION:1}
    make_newer
    make_package "$NEWER~$SYSTEM"
    install /bin/false "$WORK/deb/usr/bin/shoal"
    make_package "$BROKEN~$SYSTEM"
}

serve_images() {
    local image
    cat >"$WORK/hub.yml" <<CONFIG
version: 0.1
storage: {filesystem: {rootdirectory: $WORK/hub}}
http: {addr: "$HUB_ADDRESS:443", tls: {certificate: $WORK/hub.crt, key: $WORK/hub.key}}
CONFIG
    host client docker-registry serve "$WORK/hub.yml" >"$WORK/hub.log" 2>&1 &
    expect_within 60 host client curl -k --noproxy '*' "https://$HUB_ADDRESS/v2/"
    tutorial_images "$SHOAL_BUILD/tutorial-images"
    for image in python:3-slim postgres:15; do
        quietly host client env no_proxy='*' skopeo copy --dest-tls-verify=false \
            "docker-archive:$SHOAL_BUILD/tutorial-images/${image%:*}.tar" "docker://$HUB_ADDRESS/library/$image"
    done
}

provide_with_ufw() { # NAME ADDRESS
    provide "$@"
    expect_exit 0 on "$1" 'apt-get update && apt-get install -y --no-install-recommends ufw && ufw allow ssh && ufw --force enable'
    kernel_state "$1" >"$WORK/$1/bare"
}

# A library that every program loads notes its arguments: looking at the list of processes would miss short ones.
note_arguments() {
    local i
    gcc -shared -fPIC -x c -o "$WORK/note.so" - <<'C'
#include <stdio.h>
__attribute__((constructor)) static void note(int argc, char **argv)
{
    FILE *started = fopen("/var/tmp/started", "ae");

    if (started == NULL)
        return;
    for (int i = 0; i < argc; i++)
        fprintf(started, "%s%c", argv[i], i + 1 < argc ? ' ' : '\n');
    fclose(started);
}
C
    for i in 1 2 3; do cp "$WORK/note.so" "$(root_of h$i)/usr/local/lib"; done
    on_each 'install -m 666 /dev/null /var/tmp/started && echo /usr/local/lib/note.so >/etc/ld.so.preload'
}

# --- Questions

nodes() { laptop 'shoal node ls --format json' | jq -r '.STATUS + "/" + .AVAILABILITY + "/" + .["MANAGER STATUS"]' | sort | xargs; }
names() { on_each 'shoal info' | jq -r .Name | xargs; }
are_managers() { [ "$(nodes)" = "$(echo ready/active/{leader,reachable,reachable})" ]; }
expect_managers() { within 120 are_managers || fail "$(laptop 'shoal node ls')"; }
shows_entry() { [ "$(page "$1")" = $'Guestbook\nHello' ]; }
installed() { words_of_each 'dpkg-query -W -f "\${Version}\n" shoal | sed "s/~.*//"'; }
daemons() { on_each 'systemctl show -P MainPID shoal'; }
all_containers() {
    on_each 'shoal container ps -q | xargs -r shoal container inspect' | jq -r '.[] | "\(.Id) \(.State.Pid) \(.State.StartedAt)"' | sort
}

expect_no_token_in() { # FILES, of each machine
    expect_exit 0 on_each "journalctl -o export >journal && grep -qa shoal.service journal &&
        { grep -raE '$TOKEN' journal $1 || [ \$? = 1 ]; }"
    expect_output ''
}

under_load() { # FUNCTION: while it runs no request fails and no container starts
    local before i good bad
    before=$(all_containers)
    [ "$(wc -l <<<"$before")" -ge 4 ] || fail "the guestbook's containers are not all there: $before"
    for i in 1 2 3; do LOAD_PAUSE=0.2 load_start "$1$i" shows_entry $i; done
    "$1"
    for i in 1 2 3; do
        read -r good bad <<<"$(load_stop "$1$i")"
        [ "$good" -gt 0 ] && [ "$bad" = 0 ] || fail "h$i has lost $bad requests, and answered $good"
        say "h$i has answered all $good requests"
    done
    expect_prints "$before" all_containers
}

upgrade() {
    on_each 'mkdir -p /etc/shoal && echo "# mine" >>/etc/shoal/daemon.conf'
    types "shoal upgrade $RELEASES/$NEWER"
    expect_absent 'cannot connect' cat "$WORK/printed"
    expect_prints "$NEWER $NEWER $NEWER" installed
    expect_exit 0 on_each 'shoal info'
    [ "$(jq -r .ServerVersion <<<"$OUT" | xargs)" = "$NEWER $NEWER $NEWER" ] || unexpected "shows an old daemon"
    expect_exit 0 on_each "grep -qx '# mine' /etc/shoal/daemon.conf"
    expect_managers
}

undo() {
    local before
    before=$(daemons)
    step "a package whose daemon exits is undone on the first node"
    expect_exit 0 laptop 'shoal update --down-after 30s' # so the node keeps its tasks while it has no daemon
    expect_error 'gone back' laptop "shoal upgrade $RELEASES/$BROKEN"
    expect_prints "$NEWER $NEWER $NEWER" installed
    [ "$(on_each "grep 'upgrade shoal.* $BROKEN~$SYSTEM\$' /var/log/dpkg.log || true" | grep -c .)" = 1 ] ||
        fail "the package has not reached exactly one machine"
    [ "$(diff <(echo "$before") <(daemons) | grep -c '^>')" = 1 ] || fail "daemons before: $before; after: $(daemons)"
    expect_managers
    expect_exit 0 laptop 'shoal update --down-after 1s'
}

step "a laptop with Shoal, a registry, and three machines without Shoal"
debian_up
make_later_packages
make_keys
serve_images
serve_releases "$VERSION" "$NEWER" "$BROKEN"
for i in 1 2 3; do provide_with_ufw h$i "$(address $i)"; done
furnish_laptop "$TUTORIAL/guestbook"
note_arguments

types 'shoal init ssh://root@h1'
types 'shoal node add --manager ssh://root@h2 ssh://root@h3'

step "no token in any program's arguments or any log"
expect_exit 0 on_each 'rm /etc/ld.so.preload && grep -q "^dpkg .*--install" /var/tmp/started'
expect_no_token_in '/var/tmp/started /var/log $(find /var/lib/shoal -name "*.log")'
expect_absent "$TOKEN" cat "$WORK/printed"
expect_success "$TOKEN" on h1 'shoal token worker -q'

types 'shoal stack deploy'
say "the three commands have logged in $(logins) times"
[ "$(logins)" -le 6 ] || fail "that is more than six"
are_managers || fail "$(laptop 'shoal node ls')"
expect_prints 'debian h2 h3' names
expect_success 'Step 2/5 : RUN pip install' cat "$WORK/printed"
expect_exit 0 page 1 --data Hello
for i in 1 2 3; do expect_prints $'Guestbook\nHello' page $i; done

under_load upgrade
under_load undo

boots=$(on_each 'cat /proc/sys/kernel/random/boot_id')
types 'shoal node reboot --all'
for i in 1 2 3; do
    expect_booted h$i
    expect_absent "${boots//$'\n'/|}" on h$i 'cat /proc/sys/kernel/random/boot_id'
done
expect_managers
for i in 1 2 3; do expect_within 120 shows_entry $i; done
expect_no_token_in ''

step "apt purge on a node that serves the guestbook"
quietly on h3 'rm -r /etc/shoal && ufw delete allow in on eth0 to any port 2377' # settings, which a purge keeps
expect_purge h3
step "the first hour works"
