# shellcheck shell=bash
# shellcheck disable=SC2016 # the machine expands
# One cluster of an x86-64 and an arm64 machine, each with its package from the folder PACKAGES: sourced by run.sh.

REGISTRY=$(address 254):5000

package_for() { ls "${PACKAGES:?}"/shoal_*"_$1.deb"; } # ARCHITECTURE

# The same package, with a program that calls itself by the version NEXT.
make_next_package() { # ARCHITECTURE
    local root=$WORK/next-$1 name
    name=$(basename "$(package_for "$1")")
    dpkg-deb -R "$(package_for "$1")" "$root"
    LC_ALL=C sed -i "s/\([^_]\)${VERSION//./\\.}\\x00/\\1$NEXT\\x00/g" "$root/usr/bin/shoal"
    sed -i "s/^Version: $VERSION/Version: $NEXT/" "$root/DEBIAN/control"
    dpkg-deb -Znone -b "$root" "$WORK/files/next/${name/$VERSION/$NEXT}"
}

push_two_platforms() {
    local arch
    for arch in amd64 arm64; do
        umoci init --layout "$WORK/$arch"
        umoci new --image "$WORK/$arch:1"
        umoci raw add-layer --image "$WORK/$arch:1" "$IMAGE-$arch/base/root/web.tar"
        umoci config --image "$WORK/$arch:1" --os linux --architecture $arch
        client skopeo --insecure-policy copy -q --preserve-digests --dest-tls-verify=false "oci:$WORK/$arch:1" "docker://$REGISTRY/web:$arch"
        jq --arg arch $arch '.manifests[] | .platform = {os: "linux", architecture: $arch}' "$WORK/$arch/index.json"
    done | jq -s '{schemaVersion: 2, manifests: .}' >"$WORK/index"
    client curl -sSf -T "$WORK/index" -H 'Content-Type: application/vnd.oci.image.index.v1+json' "http://$REGISTRY/v2/web/manifests/1"
}

serves_files() {
    mkdir -p "$WORK/files/next"
    cp "$(package_for amd64)" "$WORK/files/1.deb"
    cp "$(package_for arm64)" "$WORK/files/2.deb"
    make_next_package amd64
    make_next_package arm64
    tar -C "$WORK/files" -cf "$WORK/files/next.tar" next
    client busybox httpd -h "$WORK/files"
    printf 'version: 0.1\nstorage: {filesystem: {rootdirectory: %s}}\nhttp: {addr: "%s"}\n' "$WORK/registry" "$REGISTRY" >"$WORK/registry.yml"
    client setsid -f docker-registry serve "$WORK/registry.yml" >"$WORK/registry.log" 2>&1
    within 10 client curl -sf "http://$REGISTRY/v2/"
    push_two_platforms
}

installs_both() {
    local i
    for i in 1 2; do
        vm_wait $i
        vm $i "mkdir /etc/shoal && echo '{\"insecure-registries\": [\"$REGISTRY\"]}' >/etc/shoal/registries.json &&
            busybox wget -q http://$(address 254)/$i.deb && dpkg -i $i.deb"
        within 20 vm $i 'shoal version'
        say ": $(vm $i 'uname -rm')"
    done
}

# The arm64 machine joins as a manager, so it applies the other's log.
joins_both() {
    vm 1 'shoal init'
    vm 2 "$(vm 1 'shoal token manager' | grep -oE 'shoal join --token [^ ]+ [^ ]+')"
    within 20 vm 2 'shoal node ls --format json | grep -c "\"STATUS\":\"ready\"" | grep -x 2'
}

runs_on_both() {
    vm 2 "echo kept | shoal secret create word - && shoal network create back &&
        shoal service create --name web --mode global --network back --secret word --hostname '{{.Node.Hostname}}' \
            -p 8080:80 $REGISTRY/web:1 sh -c 'busybox uname -m >/tmp/index.html; seq 300000 >/tmp/large; exec httpd -f -h /tmp'"
}

in_task() { vm "$1" "shoal exec \$(shoal ps -q) $2"; } # MACHINE COMMAND
crosses_overlay() {
    [ "$(in_task 1 'wget -qO- http://h2/') $(in_task 2 'wget -qO- http://h1/')" = 'aarch64 x86_64' ]
    [ "$(in_task 1 'wget -qO- http://h2/large | cksum')" = "$(seq 300000 | cksum)" ]
    [ "$(in_task 2 'wget -qO- http://h1/large | cksum')" = "$(seq 300000 | cksum)" ]
    ask 1
    ask 2
}

upgrades_both() {
    local i before
    [ "$NEXT" != "$VERSION" ]
    before=$(vm 1 'shoal ps -q' && vm 2 'shoal ps -q')
    vm 1 "busybox wget -qO- http://$(address 254)/next.tar | tar -x && shoal upgrade next/*.deb"
    for i in 1 2; do vm $i "shoal version | grep '^shoal $NEXT '"; done
    [ "$(vm 1 'shoal ps -q' && vm 2 'shoal ps -q')" = "$before" ]
}

# The arm64 machine takes over the other's whole state directory, and its address.
opens_others_state() {
    local question='{ shoal service inspect web && shoal secret inspect word && shoal volume ls && shoal image ls; } | cksum' before
    vm 1 'shoal volume create data'
    before=$(vm 1 "$question")
    vm 1 'systemctl stop shoal && tar -C /var/lib -cSf /tmp/state.tar --one-file-system shoal && busybox httpd -h /tmp </dev/null &>/dev/null'
    vm 2 "systemctl stop shoal && shoal daemon --shut-down && rm -rf /var/lib/shoal &&
        busybox wget -qO- http://$(address 1)/state.tar | tar -C /var/lib -x"
    vm_cut 1
    vm 2 "ip address add $(address 1)/32 dev lo && systemctl start shoal"
    within 20 vm 2 'shoal service ls'
    [ "$(vm 2 "$question")" = "$before" ]
}

# Not joined by &&, which would keep a failing command from ending its case.
step() { if [ "$FAILED" = "$failed_before" ]; then case_of "$@"; fi; }

mixed() {
    local arch failed_before=$FAILED
    say "== x86-64 and arm64"
    for arch in amd64 arm64; do
        flock "$IMAGE.lock" unshare -m bash ./image.sh "$IMAGE-$arch" "$(package_for $arch)" || exit 1
    done
    VERSION=$(dpkg-deb -f "$(package_for amd64)" Version | grep -oE '^[0-9.]+')
    NEXT=${VERSION%?}9
    IMAGE=$IMAGE-amd64 CPUS=1 vm_start 1
    IMAGE=$IMAGE-arm64 CPUS=1 vm_start 2
    step "packages, and an image of two platforms" serves_files
    step "installation" installs_both
    step "two managers" joins_both
    step "a service on both" runs_on_both
    step "overlay and published port" crosses_overlay
    step "demotion" vm 1 'shoal node demote h2'
    step "upgrade, while the tasks continue" upgrades_both
    step "overlay and published port after it" crosses_overlay
    step "arm64 opens what x86-64 has stored" opens_others_state
    vms_off
}
