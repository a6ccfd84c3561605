/* node/daemon/maintenance/package_cache/package_cache.h - Keeps this node's package cache: the release files of one
 * version, for an upgrade.
 *
 * They are in "<state_dir>/upgrade/files". All calls block. */
#ifndef NODE_DAEMON_MAINTENANCE_PACKAGE_CACHE_PACKAGE_CACHE_H
#define NODE_DAEMON_MAINTENANCE_PACKAGE_CACHE_PACKAGE_CACHE_H

#include "base/sys/file.h"
#include "node/shared/object/maintenance.h"

/* Stores the bytes if they have the digest, and removes the files of other versions.
 *   ERR_INVALID (the name, the digest, the size), errno */
NODISCARD int package_cache_put(const char *state_dir, const struct maintenance_file *file,
                                struct slice bytes, struct errmsg *why);

/* Reads it whole.  ERR_NOT_FOUND, ERR_CORRUPT (another digest), errno */
NODISCARD int package_cache_verify(const char *state_dir, const struct maintenance_file *file);

/* ERR_NOT_FOUND, also if `name` is not that of a release file */
NODISCARD int package_cache_find(const char *state_dir, const char *name, struct path *out);

/* Up to `len` bytes; none at the end. *out is owned.  ERR_NOT_FOUND, errno */
NODISCARD int package_cache_read(const char *state_dir, const char *name, uint64_t offset,
                                 size_t len, struct bytes *out);

#endif /* NODE_DAEMON_MAINTENANCE_PACKAGE_CACHE_PACKAGE_CACHE_H */
