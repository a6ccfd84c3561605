#!/usr/bin/env bash
# Puts bugs into the protocol of mirrored volumes, one at a time: its simulator must find each. A bug also
# fails if its original line has changed, so the list stays valid.
set -euo pipefail
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
protocol=node/worker/mirror/protocol
sets=node/shared/object/volume_mirror.c
failed=0

compile() { cc -std=c17 -O1 -w -D_GNU_SOURCE -I. -x c -c - -o "$work/${1//\//_}.o"; } # FILE <TEXT
for file in "$protocol"/*.c "$sets" chaos/sim/mirror/*.c chaos/sim/{program,trace}.c; do
    compile "$file" <"./$file"
done

plant() { # MEANING FILE OLD NEW
    local text found
    text=$(<"$2")
    mv "$work/${2//\//_}.o" "$work/sound"
    compile "$2" <<<"${text/"$3"/"$4"}"
    # shellcheck disable=SC2046
    cc -o "$work/sim" "$work"/*.o "${SHOAL_BUILD:-build/ci}/libshoal_base.a" \
        $(pkg-config --libs msgpack 2>/dev/null || pkg-config --libs msgpack-c) -ljansson -lsodium -lm
    found=$("$work/sim" --once --count 5000 | grep FAILED || true)
    [[ $text == *"$3"* && -n $found ]] || { found="NOT NOTICED" failed=1; }
    echo "$1: $found"
    mv "$work/sound" "$work/${2//\//_}.o"
}

plant 'no flush at the mirror' $protocol/mirror.c 'r->cfg.io->begin_sync(r->cfg.ctx);' 'r->is_syncing = false;'
plant 'no check of the epoch' $protocol/replica.c ' || be_get(hello, 8) != s->epoch || !is_own(r, &s->mirror)' ''
plant 'failover to a copy outside the set' $sets 'if (!s->is_in_sync)' 'if (false)'
plant 'a wish counts for any version' $sets 'holder->set.version != s->version' 'holder->set.epoch != s->epoch'
plant 'no wait for a mirror that was offered' $protocol/holder.c \
    '!may_be_in_set(r) && r->session' '!r->cfg.state.set.is_in_sync && r->session'
plant 'a mark is not saved' $protocol/holder.c 'return is_marked ||' 'return true ||'
plant "the former holder's marks are ignored" $protocol/holder.c 'r->to_compare[i] |=' 'r->to_compare[i] ='
plant 'a new mirror gets only the marked extents' $protocol/replica.c 'if (mirror_copy_is_made(' 'if (0 && ('
plant 'a failed sync counts' $protocol/replica.c 'if (replica_check(r, err))' 'if (true)'
exit "$failed"
