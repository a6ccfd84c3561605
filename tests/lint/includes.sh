#!/usr/bin/env bash
# Who may include whom. The table is the one that CMake links by (include-table.txt):
#   - a library's files may include headers of its own folder and of the folders in its USES;
#   - tests/<kind>/<folder>/ may include what the library of its suite links, directly or not, the simulated worlds
#     of chaos/, tests/support/ and the tests of its library, in its own folder without the path;
#   - headers do not include each other in a circle;
#   - a folder without .c files (overlaynet, runtime) holds the headers that its subfolders implement,
#     so those may include them;
#   - libraries do not use each other in a circle;
#   - base uses nothing; raft, gossip, mirror, overlaynet and runtime use base and their own subfolders; pure
#     libraries do not use base/sys. This
#     is stated here again so that editing the table is not enough to break the architecture.
#   - the layers of node/ use each other as node/README.md says, and the client and what it shares include
#     no header and name no call that only Linux has.
# chaos/ follows the table like any folder; it may simply name more libraries there.
. "$(dirname "$0")/lib.sh"

sources '*.c' '*.h' | xargs -d '\n' grep -Hn '^[[:space:]]*#[[:space:]]*include[[:space:]]*"' \
    >"$work/includes" || true

awk -F'|' -v includes="$work/includes" -v edges="$work/edges" -v libraries="$work/libraries" '
function owner(path,    d) { # the library of the deepest folder that holds path
    d = path
    while (sub(/\/[^\/]*$/, "", d))
        if (d in lib_of) return lib_of[d]
    return ""
}
function reach(lib,    i, n, list) { # marks what lib links, into seen[]
    if (lib in seen) return
    seen[lib] = 1
    n = split(uses[lib], list, ",")
    for (i = 1; i <= n; i++) reach(list[i])
}
function implements(from, to) { # `to` is a folder of headers only, above that of `from`
    return index(dir[from], dir[to] "/") == 1 && system("ls " dir[to] "/*.c >/dev/null 2>&1") != 0
}
function layer(lib,    part) { # "client" for node/client/cli, "raft" for raft
    split(dir[lib], part, "/")
    return part[1] == "node" ? part[2] : part[1]
}
function layer_may_use(from, to) {
    return layer(to) == layer(from) || index(" base " layers[layer(from)] " ", " " layer(to) " ") ||
        (layer(to) ~ /^(runtime|overlaynet|mirror|chaos)$/ && pure[to] == "*")
}
function suite(path,    part) { # the library that a test links: shoal_parts_of() in tests/CMakeLists.txt
    if (split(path, part, "/") == 4 && part[2] == "bench") return part[3]
    sub(/^tests\/[a-z]*\//, "", path)
    if (path ~ /^node\/manager\// && path !~ /^node\/manager\/(role|history)\//) return "manager"
    return path ~ /^node\/client\/stack\/[^\/]*$/ ? "node_cli" : owner(path)
}
BEGIN {
    layers["shared"] = ""
    layers["client"] = "shared"
    layers["tools"] = "shared client runtime chaos"
    layers["transport"] = "shared raft gossip"
    layers["manager"] = "shared transport raft"
    layers["worker"] = "shared transport mirror runtime overlaynet"
    layers["daemon"] = "shared transport manager worker raft gossip mirror runtime overlaynet"
}
{ pure[$1] = $4; dir[$1] = $2; lib_of[$2] = $1; uses[$1] = $3 }
$4 == "*" && $3 ~ /(^|,)base_(sys|threads|web)(,|$)/ { print "CMakeLists.txt: " $1 " USES base_sys, base_threads or base_web, but is pure" }
END {
    for (lib in uses) {
        top = lib
        sub(/_.*/, "", top)
        if (top !~ /^(base|raft|gossip|mirror|overlaynet|runtime)$/) continue
        n = split(uses[lib], list, ",")
        for (i = 1; i <= n; i++)
            if (lib == "base" || (list[i] !~ /^base(_sys|_threads|_web|_crypto)?$/ && list[i] != top && index(list[i], top "_") != 1))
                print "CMakeLists.txt: " lib " USES " list[i] ": the architecture allows " top " only base and subfolders of " top
    }
    for (lib in uses) {
        n = split(uses[lib], list, ",")
        for (i = 1; i <= n; i++) print list[i], lib >libraries
        if (dir[lib] !~ /^node\//) continue
        if (!(layer(lib) in layers)) print "CMakeLists.txt: " dir[lib] " is in no layer of node/README.md"
        else for (i = 1; i <= n; i++)
            if (!layer_may_use(lib, list[i]))
                print "CMakeLists.txt: " lib " USES " list[i] ": the layer " layer(lib) " may not use " layer(list[i])
    }
    while ((getline line <includes) > 0) {
        split(line, part, ":")
        file = part[1]
        header = line
        sub(/^[^"]*"/, "", header)
        sub(/".*/, "", header)
        where = file ":" part[2] ": \"" header "\": "
        if (file ~ /^tests\// && header !~ /\//) {
            beside = file
            sub(/[^\/]*$/, header, beside)
            header = beside
        }
        if ((getline probe <header) < 0) {
            print where "no such file; includes are written from the top of the tree"
            continue
        }
        close(header)
        if (file ~ /\.h$/) print header, file >edges
        to = owner(header)
        if (file ~ /^tests\//) {
            split(file, part, "/")
            lib = suite(file)
            if (header ~ /^(tests\/support|chaos)\// || (header ~ /^tests\// && suite(header) == lib)) continue
            delete seen
            if (lib in uses) reach(lib)
            if (to ~ /^base(_sys)?$/ && part[2] == "support") continue
            # The fixtures that the subfolders of node/manager share also serve the libraries above them.
            if (header ~ /^tests\/unit\/node\/manager\/support_/ && "manager_plan" in seen) continue
            if (!(to in seen)) print where "tests of " lib " may include only what it links"
        } else {
            from = owner(file)
            if (to == "" || from == "") print where "not in a library of CMakeLists.txt"
            else if (to != from && index("," uses[from] ",", "," to ",") == 0 && !implements(from, to))
                print where from " may not use " to " (shoal_library USES in CMakeLists.txt)"
        }
    }
}' "$SHOAL_BUILD/include-table.txt" >"$work/bad"

linux='<(linux/[a-z_0-9]+|sys/(epoll|eventfd|inotify|mount|prctl|signalfd|statfs|syscall|sysmacros|timerfd|vfs|xattr))\.h>'
linux+='|\b(accept4|memfd_create|pipe2|O_PATH|O_TMPFILE|SOCK_CLOEXEC|SOCK_NONBLOCK)\b|"/proc/'
sources '*.c' '*.h' | grep -E '^node/(client|shared)/' | xargs -rd '\n' grep -HnE "$linux" |
    sed 's|$|: only Linux has this; put it into base/sys|' >>"$work/bad" || true

if [ -f "$work/edges" ] && ! tsort "$work/edges" >/dev/null 2>"$work/loops"; then
    sed -n 's/^tsort: *-*: */include cycle: /p; s/^tsort: \([^ ]*\.h\)$/include cycle: \1/p' "$work/loops" |
        grep -v 'contains a loop' >>"$work/bad" || echo "include cycle" >>"$work/bad"
fi
tsort "$work/libraries" >/dev/null 2>"$work/loops" ||
    sed -n 's/^tsort: \([a-z_]*\)$/CMakeLists.txt: libraries use each other in a circle: \1/p' "$work/loops" >>"$work/bad"
verdict "$work/bad" "forbidden include"
echo "$(wc -l <"$work/includes") includes follow the table"
