/* runtime/volume/sent_names.h - Records which entries deploys have put into one folder of a volume.
 *
 * A recorded entry that is missing was deleted by the application. The record is an extended
 * attribute of the folder, and has a short hash of each name. ext4 has 4 KiB for all attributes of a
 * folder, the application's included, so the record of a large folder is incomplete.
 * The files of the volume's version then stand in for it. A second attribute, a Bloom filter, has the
 * deleted entries that neither knows any more; if it errs, a new file is withheld. */
#ifndef RUNTIME_VOLUME_SENT_NAMES_H
#define RUNTIME_VOLUME_SENT_NAMES_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"

#define SENT_NAMES_MAX     500
#define SENT_NAME_HASH_LEN 4

struct sent_names {
    size_t count;
    struct {                 /* as it is stored */
        uint8_t is_complete; /* no entry was sent that is not recorded */
        uint8_t hashes[SENT_NAMES_MAX][SENT_NAME_HASH_LEN];
    } record;
};

/* A folder without a valid record has an empty, incomplete one. */
void sent_names_read(int dir_fd, struct sent_names *out);
/* If the folder has no room for the record, it is left without one. */
NODISCARD int sent_names_write(int dir_fd, const struct sent_names *names);

bool sent_names_have(const struct sent_names *names, const char *name);
void sent_names_add(struct sent_names *names, const char *name);
void sent_names_remove(struct sent_names *names, const char *name);

/* Remembers for good that the application has deleted `name`. */
NODISCARD int sent_names_note_gone(int dir_fd, const char *name);
bool sent_names_is_gone(int dir_fd, const char *name);

#endif /* RUNTIME_VOLUME_SENT_NAMES_H */
