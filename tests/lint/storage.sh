#!/usr/bin/env bash
# Of the managers' code, only claims/, storage/ and the stacks' data/ and backup/ touch a volume's mirror, points and
# backups. The rest asks through claims.h, and hands work over through requests.h and hooks.h.
. "$(dirname "$0")/lib.sh"

# plan/invariants.c guards every plan against the loss of data, whoever has made it, and only reads.
sources '*.c' '*.h' | { grep '^node/manager/' || true; } |
    { grep -vE '^node/manager/(claims/|storage/|stacks/(data|backup)/|plan/invariants\.c$)' || true; } >"$work/others"

{
    xargs -rd '\n' grep -HnP '^#include "(node/manager/(storage/\w+/|stacks/(data|backup)/|claims/(?!claims\.h))|mirror/|node/shared/object/volume_(mirror|points)\.h)' <"$work/others" || true
    xargs -rd '\n' grep -HnP '(->|\w\.)(mirror|points|backups?)(->|\.(?![ch]\b|md\b)\w| [!=]= NULL)' <"$work/others" || true
} | sed 's|$|: ask through node/manager/claims/claims.h|' >"$work/bad"
sources '*.c' | { grep '^node/' || true; } | xargs -rd '\n' grep -HnP '(->|\.)phase = [^;]*\bMIRROR_' |
    sed 's|$|: call mirror_enter()|' >>"$work/bad" || true
verdict "$work/bad" "reach into storage"
echo "$(wc -l <"$work/others") files leave storage to storage/"
