/* runtime/volume/sent_files.h - Copies files that a deploy has sent into a volume, and never overwrites what the
 * application has written there. Blocks.
 *
 * What was sent is recorded in extended attributes of the volume's files. So the record moves, and goes back in
 * time, with the data, and the application sees no file that is not its own. */
#ifndef RUNTIME_VOLUME_SENT_FILES_H
#define RUNTIME_VOLUME_SENT_FILES_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/attr.h"
#include "base/errmsg.h"

struct sent_files {
    int from_dir;          /* -1: nothing was sent, and the volume starts empty */
    const char *from_name; /* the name of the file or folder in `from_dir` */
    /* The file's name in the volume; "": the folder's contents go to the top of the volume. */
    const char *to_name;
    const char *version; /* changes whenever the sent files change */
    bool updates;        /* false: only an empty volume is filled */
    /* The container's user. It becomes the files' owner if it could not write to them otherwise. */
    uid_t uid;
    gid_t gid;
    /* The directory that the volume hides in the image, or -1; an empty volume gets its owner. */
    int hidden_dir;
    /* Reports a file that was not updated, although the sent version differs. */
    void (*on_kept)(void *ctx, const char *path, const char *reason);
    void *ctx;
};

/* The caller must serialize calls for the same volume. If a crash interrupts a call, the next
 * call completes the work. */
NODISCARD int sent_files_apply(const struct sent_files *s, int volume_fd, struct errmsg *f);

#endif /* RUNTIME_VOLUME_SENT_FILES_H */
