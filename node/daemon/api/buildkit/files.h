/* node/daemon/api/buildkit/files.h - Copies a directory from or to a client, on a thread that may block.
 *
 *     sender    ENTRY for each file, depth first and in the order of names; then one without a file
 *     receiver  WANT, with the number of an entry, at any time
 *     sender    DATA, of several files in turns; an empty one ends its file
 *     receiver  END, which the sender repeats */
#ifndef NODE_DAEMON_API_BUILDKIT_FILES_H
#define NODE_DAEMON_API_BUILDKIT_FILES_H

#include <dirent.h>
#include <sys/stat.h>

#include "base/errmsg.h"
#include "node/daemon/api/buildkit/message.h"

#define FILES_COUNT_MAX 2000000
#define FILES_DEPTH_MAX 128
#define FILES_LIST_MAX  (128 * MIB) /* of the entries whose data may be sent */

enum { PACKET_ENTRY, PACKET_WANT, PACKET_DATA, PACKET_END, PACKET_ERROR };

struct files {
    int (*take)(struct files *f, const Bk__Packet *packet);
    int (*produce)(struct files *f); /* appends a part of what is left to send */
    void (*deinit)(struct files *f);
    int root_fd;       /* borrowed */
    struct buf out;    /* framed packets; the owner sends and clears it */
    uint64_t data_len; /* so far */
    bool has_more;     /* a step without input would send something */
    bool is_complete;
    struct errmsg why;
};

/* A client does not tell which of its directories it sends, so the old files may be those of another one. A
 * file stays only if its size, mode and time are the same, and that time tells one write from another:
 *   - A time of whole seconds was set by a tool, such as tar, that gives it to many files.
 *   - Two small directories can be written within one tick of the client's clock. So the first small files
 *     are always sent, which costs little. */
#define FILES_SMALL_BYTES  (64 * KIB)
#define FILES_SMALL_RESENT 1000

struct files_reuse {
    bool is_allowed;
    uint32_t small_resent; /* how many small files are sent in any case */
};

/* Makes the directory equal to the client's, and touches nothing outside it. No file is changed in place.
 * NULL: no memory */
struct files *files_receiver(int root_fd, struct files_reuse reuse);
struct files *files_sender(int root_fd);
/* Sends the contents of one regular file, which it borrows, as plain messages of bytes. */
struct files *files_archive_sender(int fd);
NODISCARD int files_step(struct files *f, struct slice frames); /* none after an error */
void files_free(struct files *f);                               /* accepts NULL */

/* --- For those two */

struct files_names {
    struct dirent **items;
    int count;
};

NODISCARD int files_names_read(int dir_fd, struct files_names *out); /* in the protocol's order */
void files_names_free(struct files_names *names);
void files_put(struct files *f, uint32_t kind, uint32_t number, struct slice data);
mode_t files_mode_from_wire(uint32_t wire);
uint32_t files_mode_to_wire(mode_t mode);
int64_t files_time(const struct stat *st);

#endif /* NODE_DAEMON_API_BUILDKIT_FILES_H */
