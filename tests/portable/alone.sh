#!/usr/bin/env bash
# The portable client needs no other file, has the program's commands, and names those that it cannot do.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_cluster.sh

need chroot
mkdir "$WORK/root" "$WORK/bin"
cp "$SHOAL_BUILD/client/shoal" "$WORK/root"
client() { chroot "$WORK/root" /shoal "$@"; }

say "-- the same commands"
first_words() { "$@" help --complete '' | cut -f 1; }
groups=$(first_words "$SHOAL")
expect_prints "$groups" first_words client
for group in $(grep -vxE 'chaos|daemon|help|-.*' <<<"$groups"); do
    expect_prints "$("$SHOAL" help "$group")" client help "$group"
done

say "-- what only a node can do"
expect_error '`daemon` needs .* only the client' client daemon --state-dir /state
expect_error '`chaos` needs .* only the client' client chaos lab --seed 1 night.txt
expect_error '`container logs --offline` needs .* only the client' client container logs --offline web

say "-- an ssh that reads nothing ends with the client"
install /dev/stdin "$WORK/bin/ssh" <<SCRIPT
#!/bin/sh
case "\$*" in *dial-stdio*) echo \$\$ >$WORK/ssh.pid && exec sleep 600 ;; esac
SCRIPT
HOME=$WORK PATH=$WORK/bin:$PATH "$WORK/root/shoal" --host ssh://h1 node ls &
disown
expect_within 30 test -s "$WORK/ssh.pid"
kill -KILL $!
expect_within 10 ended "$(cat "$WORK/ssh.pid")"
