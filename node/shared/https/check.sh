# shellcheck shell=sh
# The health check of the proxy's tasks: Caddy answers, and has served each name that start.sh noted.
get() { wget -q -O /dev/null "http://127.0.0.1:8080/$1"; }
get health || exit 1
for note in /dev/shm/awaited.*; do
    [ -s "$note" ] || continue
    get "serves?${note#*.}" || { echo "cannot serve ${note#*.}, as other tasks do"; exit 1; }
    : >"$note"
done
