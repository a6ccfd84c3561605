# shellcheck shell=sh
# Runs in the tasks of the services "source" and "sink": one TCP connection that lasts the whole scenario.
#   send             sends a line every 100 ms to whoever connects
#   receive          connects once, and notes each pause of more than a second
#   verdict SECONDS  waits for a line on that connection; fails if it has ended, or a pause was longer
set -u

now() { # in hundredths of a second
    read -r seconds _ </proc/uptime
    NOW=${seconds%.*}${seconds#*.}
}

send() { exec nc -l -p 7 -e sh -c 'while echo line; do sleep 0.1; done'; }

receive() {
    : >/tmp/pauses
    until [ -e /tmp/line ]; do
        address=$(nslookup -type=a tasks.source. | sed -n '/^Name:/,$s/^Address: //p')
        [ -z "$address" ] || nc "$address" 7 -e sh /stream note_pauses
        sleep 0.1
    done
    : >/tmp/ended
    exec sleep 1d
}

note_pauses() {
    last=
    while read -r _; do
        now
        [ $((NOW - ${last:-$NOW})) -le 100 ] || echo $(((NOW - last) * 10)) >>/tmp/pauses
        last=$NOW
        : >/tmp/line
    done
}

verdict() {
    [ -e /tmp/line ] || { echo "the connection was never made"; exit 1; }
    rm /tmp/line
    until [ -e /tmp/line ]; do
        [ ! -e /tmp/ended ] || { echo "the connection has ended"; exit 1; }
        sleep 0.1
    done
    echo "pauses in ms: $(xargs </tmp/pauses)" | tee /proc/1/fd/1
    [ "$(sort -n /tmp/pauses | tail -n 1 | grep . || echo 0)" -le $(($1 * 1000)) ]
}

"$@"
