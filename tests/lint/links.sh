#!/usr/bin/env bash
# Every relative link in a Markdown file leads to a file that exists, and to a heading that it has.
. "$(dirname "$0")/lib.sh"
sources '*.md' >"$work/pages"
find . \( -path ./build -o -name .git \) -prune -o -printf '%P\n' >"$work/paths"
awk '
function resolve(page, target,    part, kept, count, depth, i, path) {
    if (target == "") return page
    count = split(page "/../" target, part, "/")
    for (i = 1; i <= count; i++) {
        if (part[i] == "..") { if (--depth < 0) return ".." }
        else if (part[i] != "" && part[i] != ".") kept[++depth] = part[i]
    }
    for (i = 1; i <= depth; i++) path = path (i > 1 ? "/" : "") kept[i]
    return path
}
function scan(page,    line, number, fenced, anchor, link, part) {
    while ((getline line <page) > 0) {
        number++
        if (line ~ /^ *```/) fenced = !fenced
        if (fenced) continue
        if (match(line, /^#+ /)) {
            anchor = tolower(substr(line, RLENGTH + 1))
            gsub(/[^a-z0-9_ -]/, "", anchor)
            gsub(/ /, "-", anchor)
            exists[page "#" anchor]
        }
        gsub(/`[^`]*`/, "", line)
        while (match(line, /\]\([^) ]+\)/)) {
            link = substr(line, RSTART + 2, RLENGTH - 3)
            line = substr(line, RSTART + RLENGTH)
            if (link ~ /^[a-z]+:/) continue
            split(link, part, "#")
            wanted[page ":" number ": " link] = resolve(page, part[1]) (part[2] == "" ? "" : "#" part[2])
        }
    }
    close(page)
}
NR == FNR { exists[$0]; next }
{ scan($0) }
END { for (place in wanted) if (!(wanted[place] in exists)) print place }
' "$work/paths" "$work/pages" | sort >"$work/bad"
verdict "$work/bad" "a link to a file or heading that does not exist"
echo "all links lead somewhere"
