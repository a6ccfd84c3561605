#!/usr/bin/env bash
# What base/ does for everyone is done nowhere else: reading numbers (base/text/parse.h), renaming
# files (base/sys/file.h) and starting processes (base/sys/process.h). Tests may do as they like.
. "$(dirname "$0")/lib.sh"

# FILE FUNCTION REASON
cat >"$work/exceptions" <<'T'
chaos/sim/program.c         strtoull  seeds and settings may be hexadecimal
chaos/sim/program.c         strtod    beside them
runtime/host/cdi_file.c     strtoll   numbers in YAML may be octal or hexadecimal
node/transport/driver/raft_disk.c     renameat  the log decides itself what is synced, and when
runtime/copy/tar_receive.c  renameat  in an open directory of a container, where paths are not safe
mirror/point_files.c    renameat  in an open directory, for a process without a root
runtime/volume/sent_files.c renameat  in an open directory of a volume, where paths are not safe
runtime/host/tree_remove.c  renameat  between open directories, deeper than any path
node/worker/host/api_socket.c      fork      only a process with one thread can enter a mount namespace
node/daemon/member/traffic_leave.c fork      the child keeps the keys and carries the traffic
node/shared/remote/dial.c          fork      the child relays TLS, or must end with its parent
chaos/lab/command.c         fork      the child enters the namespaces of a machine
chaos/lab/container.c       fork      the child enters the namespaces of a container
chaos/lab/disk_file.c       fork      the child serves a disk for as long as that is in use
chaos/lab/machine.c         fork      the children create and enter namespaces
chaos/sim/cluster/year_trial.c fork   the child is a copy of the simulated world
chaos/lab/keeper.c          fork      the children undo faults even if the lab is killed
chaos/lab/preload/preload.c posix_spawnp  it stands in for that function
T

# A call has no digit as its argument, unlike "fork(2)" in a comment.
calls='\b(strto(u?ll?|[dfq]|ld|[iu]max)|ato(i|ll?|f)|rename(at2?)?|v?fork|posix_spawnp?|popen)(?=\((?![0-9]\)))'
sources '*.c' '*.h' | grep -vE '^(base|tests)/' | xargs -d '\n' grep -HnoP "$calls" >"$work/calls" || true

awk '
FILENAME == ARGV[1] { allowed[$1 " " $2]; next }
{ split($0, part, ":") }
!(part[1] " " part[3] in allowed) { print part[1] ":" part[2] ": calls " part[3] "; use base/text/ or base/sys/ (base/README.md)" }
' "$work/exceptions" "$work/calls" >"$work/bad"
verdict "$work/bad" "call that belongs in base/"
echo "$(wc -l <"$work/calls") calls outside base/, all of them listed"
