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
    const char *version; /* differs whenever the files do */
    bool updates;        /* false: only an empty volume is filled */
    uid_t uid; /* the container's user; it gets the files if it could not write them otherwise */
    gid_t gid;
    /* The directory that the volume hides in the image, or -1; an empty volume gets its owner. */
    int hidden_dir;
    /* Reports a file that stays as it is, although the files that were sent differ. */
    void (*on_kept)(void *ctx, const char *path, const char *reason);
    void *ctx;
};

/* The caller must keep other calls for the same volume away. A call that a crash has interrupted is completed by
 * the next. */
NODISCARD int sent_files_apply(const struct sent_files *s, int volume_fd, struct errmsg *f);

#endif /* RUNTIME_VOLUME_SENT_FILES_H */
