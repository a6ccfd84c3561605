#!/usr/bin/env bash
# Every header compiles alone, with both compilers and all warnings: whoever includes it needs to
# include nothing before it. A header that was found right is remembered by its own text, that of our
# headers that it includes, and the flags and versions of the compilers. The cache is shared by all
# checkouts of a user.
. "$(dirname "$0")/lib.sh"
flags="-std=c23 -fsyntax-only -I. -Wall -Wextra -Wpedantic -Wconversion -Wsign-conversion -Wshadow
 -Wundef -Wstrict-prototypes -Wcast-qual -Wpointer-arith -Werror -Wno-unused-macros"

# headers of pure libraries get strict C23, others the extensions their folder is built with
while IFS='|' read -r _ dir _ pure _; do
    extensions=-D_GNU_SOURCE
    [ "$pure" = "*" ] && extensions=-DSHOAL_STRICT
    for header in "$dir"/*.h; do
        [ ! -e "$header" ] || printf '%s %s\n' "$header" "$extensions"
    done
done <"$SHOAL_BUILD/include-table.txt" >"$work/headers"
for header in tests/support/*.h; do
    [ ! -e "$header" ] || printf '%s -D_GNU_SOURCE\n' "$header" >>"$work/headers"
done

cut -d ' ' -f 1 "$work/headers" | judged | affected includers >"$work/names"
awk 'FILENAME == ARGV[1] { named[$1]; next } $1 in named' "$work/names" "$work/headers" >"$work/judged"

cache=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/shoal-headers
mkdir -p "$cache"
find "$cache" -type f -mtime +30 -delete
tool=$({ echo "$flags" && gcc --version && clang-22 --version; } | sha256sum)
flags+=" -isystem $SHOAL_BUILD/generated"

sources '*.h' | xargs -d '\n' sha256sum >"$work/sums"
sources '*.h' | xargs -d '\n' grep -H '^[[:space:]]*#[[:space:]]*include[[:space:]]*"' >"$work/includes" || true

# "header extensions<TAB>everything that decides", the latter hashed below.
awk -v tool="$tool" '
function visit(header,    i, n, list) {
    if (header in seen) return
    seen[header] = 1
    text = text header sum[header]
    n = split(uses[header], list, " ")
    for (i = 1; i <= n; i++) visit(list[i])
}
FILENAME == ARGV[1] { sum[$2] = $1; next }
FILENAME == ARGV[2] { split($0, part, "\""); sub(/:.*/, "", part[1]); uses[part[1]] = uses[part[1]] " " part[2]; next }
{ delete seen; text = ""; visit($1); print $0 "\t" tool $2 text }
' "$work/sums" "$work/includes" "$work/judged" |
    while IFS=$'\t' read -r header decides; do
        key=$(printf '%s' "$decides" | sha256sum | cut -c1-64)
        [ -e "$cache/$key" ] || echo "$header $key"
    done >"$work/changed"

check_header() { # FLAGS CACHE HEADER EXTENSIONS KEY
    local out
    out=$(for cc in gcc clang-22; do
        # shellcheck disable=SC2086
        printf '#include "%s"\ntypedef int not_empty;\n' "$3" | "$cc" $1 "$4" -x c - 2>&1 |
            sed "s|<stdin>|$3 alone|" | grep -E 'error|warning' || true
    done)
    if [ -z "$out" ]; then : >"$2/$5"; else printf '%s\n' "$out"; fi
}
export -f check_header
xargs -r -P "$(nproc)" -L 1 bash -c 'check_header "$0" "$1" "$2" "$3" "$4"' "$flags" "$cache" <"$work/changed" >"$work/bad"
verdict "$work/bad" "a header that does not compile alone"
echo "$(wc -l <"$work/judged") headers compile alone, $(wc -l <"$work/changed") of them checked now"
