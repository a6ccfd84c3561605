# shellcheck shell=bash
# What must work over every remote connection. Source it after lib_cluster.sh.

unset DOCKER_HOST DOCKER_CONTEXT DOCKER_CERT_PATH SHOAL_CERT_PATH
export DOCKER_CONFIG=$WORK/docker

expect_remote_works() { # CLIENT: a command like docker or shoal, for host 1. Needs make_image
    local client=$1 follower
    expect_exit 0 "$client" node ls
    expect_match 'h1'
    expect_error 'absent' "$client" service inspect absent
    expect_exit 0 "$client" image import "$WORK/image.tar" "$client:1"
    expect_exit 0 "$client" container run -d --network none --name "$client" "$client:1" sh -c 'echo up; exec sleep 600'

    say "-- $client: exec and attach carry both directions, and output follows the end of input"
    head -c 8000000 /dev/urandom >"$WORK/random"
    "$client" exec -i "$client" cat <"$WORK/random" | cmp - "$WORK/random" || fail "exec changed the bytes"
    [ "$(head -c 20000000 /dev/zero | "$client" exec -i "$client" \
        sh -c 'head -c 20000000 /dev/zero; cat >/dev/null' | wc -c)" = 20000000 ] ||
        fail "a command that writes before it reads lost output"
    [ "$(yes | "$client" exec -i "$client" head -n 1)" = y ] || fail "unread input cost the output"
    expect_exit 3 "$client" exec -i "$client" sh -c 'cat; echo after; echo error >&2; exit 3' <<<input
    expect_output $'input\nafter'
    expect_errors error
    expect_exit 4 "$client" container run --rm -i --network none "$client:1" sh -c 'cat; echo after; exit 4' <<<input
    expect_output $'input\nafter'

    say "-- $client: the connection of a client that is killed closes"
    "$client" logs -f "$client" >"$WORK/$client.followed" 2>&1 &
    follower=$!
    disown
    within 30 grep -q '^up$' "$WORK/$client.followed" || fail "logs -f prints nothing"
    ! has_no_connections || fail "the connection is not seen"
    tree_kill "$follower" || true
    within 30 has_no_connections || fail "connections remain: $(host 1 ss -txp)"
}

has_no_connections() {
    prints_no . host 1 ss -Ht state established state close-wait && prints_no shoal.sock host 1 ss -Hx
}
