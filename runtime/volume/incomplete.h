/* runtime/volume/incomplete.h - Marks a volume's directory that a restore or adoption has begun to fill, so
 * that no container uses a part of the data. Each call takes the directory, and blocks.
 *
 * The mark is an extended attribute of the directory, so it reaches a mirror before the files do, and stays with
 * them under another name. Only the host's root can change it. */
#ifndef RUNTIME_VOLUME_INCOMPLETE_H
#define RUNTIME_VOLUME_INCOMPLETE_H

#include "base/errmsg.h"

#define INCOMPLETE_ATTRIBUTE "trusted.shoal_incomplete"

/* A file system that cannot store the attribute, such as NFS, stays without the mark. The managers hold its
 * tasks back all the same. */
void incomplete_set(const char *dir);
NODISCARD int incomplete_clear(const char *dir);
bool incomplete_is_set(const char *dir);

/* ERR_UNAVAILABLE: it has the mark. The caller puts the volume's name before the message. */
NODISCARD int incomplete_check(const char *dir, struct errmsg *f);

#endif /* RUNTIME_VOLUME_INCOMPLETE_H */
