/* node/shared/store/lmdb_check.h - Opens an LMDB file that may be damaged, without a crash.
 *
 * LMDB trusts the file that it maps: a missing or overwritten page ends the process with a signal or a
 * failed assertion. The file's length proves nothing, because LMDB never writes the pages that one
 * transaction takes and frees again. So every page in use is read once, while those faults are caught. */
#ifndef NODE_SHARED_STORE_LMDB_CHECK_H
#define NODE_SHARED_STORE_LMDB_CHECK_H

#include <lmdb.h>

#include "base/attr.h"

/* As mdb_env_open(), and returns LMDB's codes, such as MDB_CORRUPTED. It replaces signal handlers while it
 * runs, so only one thread may call it at a time. */
NODISCARD int lmdb_open_checked(MDB_env *env, const char *dir);

#endif /* NODE_SHARED_STORE_LMDB_CHECK_H */
