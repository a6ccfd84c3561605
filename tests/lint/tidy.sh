#!/usr/bin/env bash
# clang-tidy over every source of the product and the tests; it also gives clang's warnings.
# A file that was found clean is remembered by the contents
# of everything that decides the verdict - its own text, our headers that it includes, its compile
# command, the configuration, the tool's version - together with its warnings, so only what changed
# is analysed again. The cache is shared by all checkouts of a user. The path-sensitive analyzer takes
# four times as long as all other checks, so it runs on the product only if SHOAL_ANALYZE is set: to "all", or to
# a commit, for the sources whose code the changes since then affect.
. "$(dirname "$0")/lib.sh"
cache=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/shoal-tidy
mkdir -p "$cache"
find "$cache" -type f -mtime +30 -delete
tool=$(clang-tidy-22 --version | sha256sum)$(sources .clang-tidy | xargs cat "${BASH_SOURCE[0]}" | sha256sum)

sources '*.c' | judged >"$work/sources"
affected users '*.clang-tidy' <"$work/sources" >"$work/judged"
: >"$work/analyzed"
[ -z "${SHOAL_ANALYZE:-}" ] || affected code '*.clang-tidy' <"$work/sources" >"$work/analyzed"
sources '*.c' '*.h' | xargs -d '\n' sha256sum >"$work/sums"
ninja -C "$SHOAL_BUILD" -t deps >"$work/deps"

# One line per source: "source<TAB>checks<TAB>everything that decides", the last hashed below.
# ccache may make the dependencies relative to the build directory.
awk -v root="$SHOAL_SOURCE/" -v relative="$(realpath --relative-to="$SHOAL_BUILD" "$SHOAL_SOURCE")/" -v build="$SHOAL_BUILD" -v tool="$tool" '
FILENAME == ARGV[1] { sum[$2] = $1; next }
FILENAME == ARGV[2] { # compile_commands.json
    if ($1 == "\"command\":") command = $0
    if ($1 == "\"file\":") {
        gsub(/[",]/, "", $2)
        gsub(build, "B", command)
        gsub(root, "", command)
        gsub(substr(root, 1, length(root) - 1), ".", command)
        command_of[substr($2, length(root) + 1)] = command
    }
    next
}
FILENAME == ARGV[3] { analyzed[$1]; next }
/^[^ ].*#deps/ { flush(); object = $1; source = text = ""; checks = "-clang-analyzer-*"; next }
/^ / {
    file = $1
    if (index(file, relative) == 1) file = root substr(file, length(relative) + 1)
    if (index(file, root) == 1) {
        file = substr(file, length(root) + 1)
        if (source == "") source = file
        if (source in analyzed) checks = "-none"
        if (file in sum) text = text file sum[file]
    }
}
END { flush() }
function flush() {
    if (object != "" && (source in sum) && !seen[source]++)
        print source "\t" checks "\t" checks tool command_of[source] text
    object = ""
}' "$work/sums" "$SHOAL_BUILD/compile_commands.json" "$work/analyzed" "$work/deps" | sort >"$work/objects"
[ -s "$work/objects" ] || { echo "no objects in $SHOAL_BUILD" >&2; exit 1; }
awk 'FILENAME == ARGV[1] { named[$1]; next } $1 in named' "$work/judged" "$work/objects" |
    while IFS=$'\t' read -r source checks decides; do
        key=$(printf '%s' "$decides" | sha256sum | cut -c1-64)
        echo "$source $key $checks"
    done >"$work/keys"

while read -r source key checks; do
    [ -e "$cache/$key" ] || echo "$source $key $checks"
done <"$work/keys" >"$work/changed"

tidy_one() { # BUILD CACHE SOURCE KEY CHECKS
    local out rc=0
    # A few functions have more paths than any limit, and would take most of the time with the default one.
    out=$(clang-tidy-22 -p "$1" --quiet --checks="$5" --extra-arg=-Wno-unknown-warning-option \
        --removed-arg=-fzero-init-padding-bits=all \
        --extra-arg={-Xclang,-analyzer-config,-Xclang,max-nodes=75000} "$3" 2>/dev/null) || rc=$?
    out=$(printf '%s\n' "$out" | grep -E '(error|warning):' |
        sed "s|^$PWD/||; /^[^:]*\.h:/s|\$| (seen in $3)|") || true
    if [ $rc = 0 ] && [[ $out != *error:* ]]; then
        printf '%s\n' "$out" >"$2/$4.$$" && mv "$2/$4.$$" "$2/$4"
    else
        printf '%s\n' "${out:-$3:1: error: clang-tidy failed with status $rc}"
    fi
}
export -f tidy_one
xargs -r -P "$(nproc)" -L 1 bash -c 'tidy_one "$0" "$1" "$2" "$3" "$4"' "$SHOAL_BUILD" "$cache" \
    <"$work/changed" >"$work/bad"
while read -r _ key _; do
    [ ! -e "$cache/$key" ] || sed '/^$/d' "$cache/$key"
done <"$work/keys" | sort -u
verdict "$work/bad" "clang-tidy error"
echo "$(wc -l <"$work/keys") files clean, $(wc -l <"$work/changed") of them analysed now"
