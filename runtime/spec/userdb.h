/* runtime/spec/userdb.h - Resolves a container's user and groups by the image's own /etc/passwd and
 * /etc/group. */
#ifndef RUNTIME_SPEC_USERDB_H
#define RUNTIME_SPEC_USERDB_H

#include "base/errmsg.h"
#include "base/fields/fields.h"
#include "base/slice.h"

#define USER_GROUP_COUNT_MAX 1024

struct user {
    uint32_t uid, gid;
    uint32_t groups[USER_GROUP_COUNT_MAX]; /* in addition to gid */
    size_t group_count;
    char home[1024]; /* "/" when nothing names one */
};

/* `text` is "", "name", "uid", "name:group", "uid:gid" ..; "" is root. `extra` are more groups,
 * names or numbers. A user given by name gets the groups that list it, unless `text` names a
 * group, as with Docker. The files' bytes may be empty and are not trusted.
 *   ERR_INVALID  no such user or group in the image */
NODISCARD int user_resolve(const char *text, const struct str_list *extra, struct slice passwd,
                           struct slice group, struct user *out, struct errmsg *f);

#endif /* RUNTIME_SPEC_USERDB_H */
