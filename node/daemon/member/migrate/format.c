/* Reads and raises the format number of a node's state directory. */
#include "node/daemon/member/migrate/format.h"

#include <errno.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/state_file.h"
#include "base/version.h"

#define FORMAT_FILE "format"

int format_check(const char *state_dir, release_number *out, struct errmsg *why)
{
    const struct path file = path_of("%s/" FORMAT_FILE, state_dir);
    char text[32];
    const int rc = file_read_text(file.text, text, sizeof(text));

    *out = release_of(text);
    if (rc < 0)
        return rc == -ENOENT ? 0 : errmsg_system(why, rc, "cannot read %.400s", file.text);
    if (*out == 0)
        return errmsg_set(why, ERR_CORRUPT,
                          "%.400s is damaged: it must name a release. If no later version than %s "
                          "has run on this node, delete the file",
                          file.text, shoal_version);
    if (*out > release_current())
        return errmsg_set(why, ERR_UNSUPPORTED,
                          "%.400s has the format of release %s, which version %s cannot read; "
                          "nothing was changed. Install %s or later again",
                          state_dir, release_name(*out).text, shoal_version,
                          release_name(*out).text);
    return 0;
}

int format_raise(const char *state_dir, release_number release, struct errmsg *why)
{
    release_number present;
    int rc = format_check(state_dir, &present, why);

    if (rc < 0 || present >= release)
        return rc;
    rc = state_file_write(state_dir, FORMAT_FILE,
                          slice_of_str(path_of("%s\n", release_name(release).text).text));
    return rc < 0 ? errmsg_system(why, rc, "cannot write %.400s/" FORMAT_FILE, state_dir) : 0;
}
