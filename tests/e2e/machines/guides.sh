#!/usr/bin/env bash
# Runs the guides that need SSH or a package, as the user of a laptop.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_guides.sh
. ../lib_machines.sh
. ../lib_maintenance.sh

need python3 curl
NEW=8${VERSION:1}
as_user() { laptop bash -eo pipefail -c "$(sed "$REPLACE" <<<"$1")" </dev/null; }
release() { # VERSION: puts its files into the user's home
    make_package "$1"
    machine_put laptop "$(package_of "$1")" "/home/me/$(basename "$(package_of "$1")")"
    laptop sh -c 'sha256sum *.deb >SHA256SUMS'
}
machines_up 2
machine_put laptop "$SHOAL" /usr/local/bin/shoal
release "$VERSION"
expect_exit 0 laptop shoal init --package /home/me ssh://root@h1

guide access several-clusters
REPLACE='s|ssh://root@s1|--package /home/me ssh://root@h2|'
run 2
expect_match '^staging +\* '
run 2
expect_success ' h1 ' laptop shoal node ls
expect_success ' h2 ' laptop shoal --context staging node ls

guide operations the-web-page
serve_page() { # MACHINE COMMAND..: the step, which runs until the test ends
    "${@:2}" bash -c "${STEPS[0]/admin@/root@}" </dev/null >"$WORK/$1/url" &
    expect_within 60 grep -q '^http://127.0.0.1:' "$WORK/$1/url"
    expect_success '"h1"' machine "$1" curl -fsS -m 60 "$(cat "$WORK/$1/url")overview"
    step_done run
}
serve_page 1 machine 1
serve_page laptop laptop

guide upgrades
release "$NEW"
REPLACE="s|shoal_[^ ]*deb|$(basename "$(package_of "$NEW")")|"
run 1
expect_match "^all nodes run $NEW"
guide_end
say "the guides work"
