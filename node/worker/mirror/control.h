/* node/worker/mirror/control.h - Carries the packets between the process of a copy and its daemon, over
 * the socket in the copy's directory. They may be of different versions. No call blocks. */
#ifndef NODE_WORKER_MIRROR_CONTROL_H
#define NODE_WORKER_MIRROR_CONTROL_H

#include "base/sys/process.h"
#include "node/shared/object/volume_mirror.h"

struct mirror_image;

#define MIRROR_PROGRAM "shoal-mirror"

/* Exit codes of `shoal-mirror fsck`, beside 0 for no errors and 1 for a check that could not run.
 * `shoal-mirror rewind` uses the second for a point that it cannot read. */
enum { MIRROR_EXIT_REPAIRED = 2, MIRROR_EXIT_DAMAGED };

/* The descriptors that `shoal-mirror serve` is started with. */
enum { MIRROR_LISTENER_FD = 3, MIRROR_IMAGE_FD, MIRROR_STATE_FD };

#define MIRROR_PACKET_KIND_LIST(E)                                                         \
    E(MIRROR_COMMAND, 0, "command") /* the process replies with its status */              \
    E(MIRROR_STATUS, 1, "status")                                                          \
    E(MIRROR_CHANGED, 2, "changed")       /* the last status is outdated */                \
    E(MIRROR_CONNECTION, 3, "connection") /* carries a socket that a holder has dialled */ \
    E(MIRROR_ATTACH, 4, "attach")         /* with /dev/fuse */                             \
    E(MIRROR_DETACH, 5, "detach")         /* all I/O of the device fails from now on */    \
    E(MIRROR_EXIT, 6, "exit")                                                              \
    E(MIRROR_DEPART, 7, "depart")       /* the machine shuts down */                       \
    E(MIRROR_MARK, 8, "mark")           /* take a point at the `mark_at` of its command */ \
    E(MIRROR_CALL_BACK, 9, "call-back") /* carries a socket that a mirror has dialled */   \
    E(MIRROR_RELAY, 10, "relay") /* carries a socket that the daemons relay to the other copy */
FIELDS_ENUM(mirror_packet_kind, MIRROR_PACKET_KIND_LIST);

#define MIRROR_PACKET_FIELDS(X, S)                                       \
    X(S, 1, ENUM, mirror_packet_kind, kind, NULL, OPTIONAL)              \
    X(S, 2, STRUCT, mirror_command, command, NULL, OPTIONAL)             \
    X(S, 3, STRUCT, mirror_status, status, NULL, OPTIONAL)               \
    X(S, 4, BOOL, ANY, is_disk_low, NULL, OPTIONAL) /* with a command */ \
    X(S, 5, STR, LEN(64), release, NULL,                                 \
      OPTIONAL) /* in a status: the process's release; since 0.15.0 */
FIELDS_STRUCT(mirror_packet, MIRROR_PACKET_FIELDS);

/* Starts `shoal-mirror VERB` for the copy in `dir`, with its open image and its socket. */
NODISCARD int mirror_server_start(struct process_child *server, const char *verb, const char *dir,
                                  const struct mirror_image *image, struct errmsg *why);

/* Returns a descriptor.  -ENOENT, -ECONNREFUSED: the copy has no process */
NODISCARD int mirror_control_connect(const char *dir);

NODISCARD int mirror_control_send(int socket, const struct mirror_packet *packet);

/* One packet on a connection of its own. Borrows `fd`, which may be -1. */
NODISCARD int mirror_control_tell(const char *dir, enum mirror_packet_kind kind, int fd);

/* Returns both owned; *out_fd may be -1.  -EAGAIN, -EPIPE */
NODISCARD int mirror_control_receive(int socket, struct mirror_packet *out, int *out_fd);

#endif /* NODE_WORKER_MIRROR_CONTROL_H */
