/* mirror/control.h - Carries the packets between the process of a copy and its daemon, over
 * the socket in the copy's directory. They may be of different versions. No call blocks. */
#ifndef MIRROR_CONTROL_H
#define MIRROR_CONTROL_H

#include "base/sys/process.h"
#include "mirror/state/set.h"

struct mirror_image;

#define MIRROR_PROGRAM "shoal-mirror"

/* Exit codes of `shoal-mirror fsck`, besides 0 (the file system is clean) and 1 (the check could
 * not run).
 *
 * `shoal-mirror rewind` reuses MIRROR_EXIT_DAMAGED to say that the rewind is impossible:
 *   - The requested rewind point is missing or damaged.
 *   - Saving the current data, for a later --undo, needs more space than the rewind may use. */
enum { MIRROR_EXIT_REPAIRED = 2, MIRROR_EXIT_DAMAGED };
/* The exit code of `shoal-mirror trim` when it has stopped at its limit. */
#define MIRROR_EXIT_HAS_MORE 2

/* The descriptors that `shoal-mirror serve` is started with. */
enum { MIRROR_LISTENER_FD = 3, MIRROR_IMAGE_FD, MIRROR_STATE_FD };

#define MIRROR_PACKET_KIND_LIST(E)                                                               \
    /* Passes the managers' command to `shoal-mirror`, which replies with MIRROR_STATUS. */      \
    E(MIRROR_COMMAND, 0, "command")                                                              \
    E(MIRROR_STATUS, 1, "status")                                                                \
    /* Tells the daemon that the status has changed since the last MIRROR_STATUS. */             \
    E(MIRROR_CHANGED, 2, "changed")                                                              \
    /* Carries the socket of an incoming connection from the volume's holder. */                 \
    E(MIRROR_CONNECTION, 3, "connection")                                                        \
    /* Carries the /dev/fuse descriptor on which to serve the volume's disk image. */            \
    E(MIRROR_ATTACH, 4, "attach")                                                                \
    /* Tells `shoal-mirror` to stop serving the volume's device. All further I/O on it fails. */ \
    E(MIRROR_DETACH, 5, "detach")                                                                \
    E(MIRROR_EXIT, 6, "exit")                                                                    \
    /* Tells `shoal-mirror` that the machine is shutting down. */                                \
    E(MIRROR_DEPART, 7, "depart")                                                                \
    /* Asks `shoal-mirror` to save a rewind point at the time `command.points.mark_at`. */       \
    E(MIRROR_MARK, 8, "mark")                                                                    \
    /* Carries the socket of an incoming connection from the volume's mirror. */                 \
    E(MIRROR_CALL_BACK, 9, "call-back")                                                          \
    /* Carries a socket to the volume's other copy. The nodes' daemons relay the traffic. */     \
    E(MIRROR_RELAY, 10, "relay")                                                                 \
    /* The same for the spare; only for a process that supports one. */                          \
    E(MIRROR_RELAY_SPARE, 11, "relay-spare")
FIELDS_ENUM(mirror_packet_kind, MIRROR_PACKET_KIND_LIST);

#define MIRROR_PACKET_FIELDS(X, S)                                                                 \
    X(S, 1, ENUM, mirror_packet_kind, kind, NULL, OPTIONAL)                                        \
    X(S, 2, STRUCT, mirror_command, command, NULL, OPTIONAL)                                       \
    X(S, 3, STRUCT, mirror_status, status, NULL, OPTIONAL)                                         \
    /* Set in a MIRROR_COMMAND if the host's disk is low on space. */                              \
    X(S, 4, BOOL, ANY, is_disk_low, NULL, OPTIONAL)                                                \
    /* In a MIRROR_STATUS packet, this is the sender's Shoal version. Versions before 0.15.0 do */ \
    /* not send it. */                                                                             \
    X(S, 5, STR, LEN(64), release, NULL, OPTIONAL)                                                 \
    /* In a MIRROR_COMMAND, the free bytes above the disk's reserve. It is 0 if `is_disk_low` */   \
    /* is set, or if the daemon is older than 0.15.0. */                                           \
    X(S, 6, U64, ANY, disk_room, NULL, OPTIONAL)                                                   \
    X(S, 7, U64, ANY, disk_floor, NULL, OPTIONAL) /* in a MIRROR_COMMAND: see space_floor() */
FIELDS_STRUCT(mirror_packet, MIRROR_PACKET_FIELDS);

/* Starts `shoal-mirror VERB` for the copy in `dir`, with its open image and its socket. */
NODISCARD int mirror_server_start(struct process_child *server, const char *verb, const char *dir,
                                  const struct mirror_image *image, struct errmsg *why);

/* Connects to the process that serves the volume copy in `dir`, and returns the socket. Returns
 * -ENOENT or -ECONNREFUSED if that process is not running. */
NODISCARD int mirror_control_connect(const char *dir);

NODISCARD int mirror_control_send(int socket, const struct mirror_packet *packet);

/* Sends one packet, on a new connection, to the process that serves the volume copy in `dir`. The
 * descriptor `fd` is sent with the packet unless it is -1. The caller still owns `fd`. */
NODISCARD int mirror_control_tell(const char *dir, enum mirror_packet_kind kind, int fd);

/* Receives a packet, and the descriptor passed with it (or -1). The caller owns both. -EAGAIN: no
 * packet is waiting. -EPIPE: the connection is closed. */
NODISCARD int mirror_control_receive(int socket, struct mirror_packet *out, int *out_fd);

#endif /* MIRROR_CONTROL_H */
