#!/usr/bin/env bash
# ./dev first-hour: the guestbook runs under Docker Compose on one of three bare machines. A laptop types the commands of
# docs/start/from-compose.md, and then that machine loses power. Later the holder of the floating address does.
# A client writes all the time, and loses nothing.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_tutorial.sh
. ../../e2e/lib_volume.sh
. ../lib_debian.sh
. ../lib_laptop.sh

needs_mirrors
export DEBIAN_EXTRAS=docker.io,docker-compose DEBIAN_MIRRORS=1
FLOATING=150 # the end of the address that replaces the manual's

run_under_compose() {
    local project
    project=$(root_of h1)/srv/guestbook
    cp -r "$TUTORIAL/guestbook" "$project"
    # Without what is for a cluster, and without `name`, which Debian 12's Compose does not know.
    sed -i '/^name:/d; /^x-shoal:/d; /^    deploy:/,/^$/d' "$project/compose.yaml"
    tutorial_images "$SHOAL_BUILD/tutorial-images"
    cp "$SHOAL_BUILD"/tutorial-images/{python,postgres}.tar "$(root_of h1)/root"
    expect_exit 0 on h1 'apt-get update && apt-get install -y --no-install-recommends docker.io docker-compose'
    expect_within 90 on h1 'systemctl start docker'
    expect_exit 0 on h1 'docker load -i python.tar && docker load -i postgres.tar && rm ./*.tar'
    expect_exit 0 on h1 'cd /srv/guestbook && docker-compose up -d'
}

commands_of_manual() { sed -n "/^## /q; s/192.0.2.50/$(address $FLOATING)/; s/^    shoal /shoal /p" "$TUTORIAL/from-compose.md"; }

sign() { # MACHINE: $WORK/confirmed has each entry that the guestbook has confirmed, and when
    local entry
    entry=$(date +%s%N)
    [ "$(page "$1" -m 3 --data "$entry")" = 'Thank you.' ] && echo "$entry $(milliseconds)" >>"$WORK/confirmed"
}

start_signing() { # MACHINE
    rm -f "$WORK"/{confirmed,signing.*}
    expect_within 180 sign "$1"
    LOAD_PAUSE=0.2 load_start signing sign "$1"
}

stop_signing() {
    local good bad
    read -r good bad <<<"$(load_stop signing)"
    [ "$good" -gt 0 ] || fail "the client has written nothing"
    say "$good writes were confirmed and $bad have failed; the pauses above 2 s, in ms:" \
        "$(awk 'NR > 1 && $2 - last > 2000 { print $2 - last } { last = $2 }' "$WORK/confirmed" | xargs)"
    cut -d ' ' -f 1 "$WORK/confirmed" >>"$WORK/wanted"
}

survive() { # MACHINE
    step "$1 loses power"
    start_signing $FLOATING
    sleep 2
    debian_unplug "$1"
    expect_within 120 sign $FLOATING
    stop_signing
    expect_exit 0 page $FLOATING
    expect_prints '' comm -23 <(sort "$WORK/wanted") <(sort <<<"$OUT")
}

step "a laptop with Shoal, and three machines without it; h1 runs the guestbook under Docker Compose"
debian_up
make_keys
serve_releases "$VERSION"
for i in 1 2 3; do
    disk "$WORK/h$i" 5G ext4 # small, so that the mirrors are small
    provide h$i "$(address $i)"
done
furnish_laptop
run_under_compose
start_signing 1

mapfile -t commands < <(commands_of_manual)
[ ${#commands[@]} -le 5 ] || fail "the manual needs ${#commands[@]} commands, more than five"
for command in "${commands[@]}"; do types "$command"; done
expect_within 30 sign $FLOATING
stop_signing

expect_prints '' on h1 'docker ps -q'
expect_success 'h1 .*leader' laptop 'shoal node ls'
expect_success 'held on h1' laptop 'shoal volume status guestbook_data'
survive h1

# The address may have been elsewhere, and then it has not moved yet.
debian_plug h1 "$(address 1)"
expect_match_within 120 '^guestbook survives' laptop 'shoal survival'
survive "$(laptop 'shoal address ls' | sed -n 's/.*held by //p')"
step "${#commands[@]} commands have moved the guestbook in, and all $(wc -l <"$WORK/wanted") confirmed writes have survived"
