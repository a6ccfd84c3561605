#!/usr/bin/env bash
# The configuration file: it is checked without a start, a daemon obeys it, and a second daemon ignores it.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
cluster_up 1
on_host() { nsenter -t "$(cat "$WORK/1/mounts.pid")" -m -u -n "$@"; }
check() { on_host "$SHOAL" daemon --check "$@"; }
file=/etc/shoal/daemon.conf

# Only this host sees the file.
mkdir -p "$WORK/etc/shoal" "$WORK/shoal"
configure() { printf '%b' "$1" >"$WORK/shoal/daemon.conf"; }
on_host mount -t overlay -o "lowerdir=$WORK/etc:/etc" none /etc
on_host mount --bind "$WORK/shoal" /etc/shoal

say "-- mistakes are named by file and line"
configure '# a node\r\nlissen = a\r\nhostname = two words\r\n'
expect_exit 2 check
expect_error "$file:2: lissen: not an option" check
expect_error "$file:3: hostname: text follows" check
configure '\nbackup-dir = /b\nbackup-keep = 0'
expect_error "$file:3: backup-keep 0: must be a number" check
expect_error 'daemon: --backup-keep x: must be a number' check --backup-keep x
configure 'node-generic-resource = a=1\nnode-generic-resource = gpu'
expect_error "$file:2: node-generic-resource gpu: must be KIND=" check
expect_error "cannot read $WORK/absent: No such file" check --config "$WORK/absent"

say "-- a good file"
echo 'hostname = wide' | iconv -t UTF-16 >"$WORK/shoal/daemon.conf"
expect_success 'hostname = wide' check
echo 'hostname = wide' | iconv -t UTF-16LE >"$WORK/shoal/daemon.conf"
expect_error "$file:1: .*UTF-16 without a byte-order mark" check
configure '\xef\xbb\xbfhostname = "configured"\r\nlog-level = debug'
expect_exit 0 check --log-level warn
expect_output "# $file is valid
hostname = configured
log-level = warn # from the command line"

say "-- a daemon with its own run directory reads it only when told to"
daemon_restart 1 TERM
cluster_join 1
expect_success ' h1 ' shoal 1 node ls
daemon_restart 1 TERM --config "$file"
is_renamed() { shoal 1 node ls | grep -q ' configured '; }
within 60 is_renamed || fail "the node does not take the name from its file"
grep -q "options from $file" "$WORK/1/log" || fail "the log does not name the file"
say "the daemon obeys its file"
