# shellcheck shell=bash
# Docker's programs for the benches that compare with them. need_peer() uses WORK, fail() and skip().
# PEER is a folder with dockerd, docker-proxy, containerd, containerd-shim-runc-v2 and runc.

. "$(dirname "${BASH_SOURCE[0]}")/../../e2e/lib_overlay_firewalls.sh"

# Without PEER, Debian's programs. They are only unpacked: an installed dockerd would start as a service.
need_peer() {
    local program
    if [ -z "${PEER:-}" ]; then
        PEER=${XDG_CACHE_HOME:-$HOME/.cache}/shoal-peer
        mkdir -p "${PEER%/*}"
        (flock 9 && unpack_peer) 9>"$PEER.lock" || fail "Debian's dockerd cannot be unpacked"
    fi
    for program in dockerd docker-proxy containerd containerd-shim-runc-v2 runc; do
        [ -x "$PEER/$program" ] || fail "$PEER has no $program: PEER must name a folder with Docker's programs"
    done
}

unpack_peer() {
    local name
    [ ! -d "$PEER" ] || return 0
    DEBS=$WORK/debs
    mkdir "$DEBS" && packages_fetch docker.io containerd runc || return
    for name in "$DEBS"/*.tar; do tar -C "$DEBS" -xf "$name" || return; done
    mkdir -p "$PEER.new" &&
        find "$DEBS"/usr/{,s}bin -type f -regex '.*/\(dockerd\|docker-proxy\|containerd\|.*runc-v2\|runc\)' \
            -exec cp -t "$PEER.new" {} + &&
        mv "$PEER.new" "$PEER"
}
