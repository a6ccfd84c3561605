/* Keeps the image that a restore fills. A file in the copy's directory says that the image is such a one.
 *
 * Invariants:
 *   - An image that has served is never deleted here.
 *   - The installed directory is marked as incomplete until the volume's name leads to the image.
 *   - The copy's directory is gone before the image serves, since a sweep deletes whatever was fetched. */
#include "node/worker/storage/replication/fetched_image.h"

#include <unistd.h>

#include "base/err.h"
#include "mirror/image.h"
#include "mirror/protocol/space.h"
#include "node/worker/storage/replication/mirror.h"
#include "runtime/host/tree.h"
#include "runtime/volume/incomplete.h"

#define MARK "in-image"

static struct path mark_of(const struct copy *c)
{
    return path_of("%s/" MARK, c->dir.text);
}

static bool is_marked(const struct copy *c)
{
    return access(mark_of(c).text, F_OK) == 0;
}

int fetched_image_discard(struct copy *c)
{
    int rc = is_marked(c) && mirror_is_unused(mirror_dir(c).text) ? mirror_discard(c) : 0;

    if (rc == 0)
        (void)unlink(mark_of(c).text);
    return rc;
}

int fetched_image_fill(struct copy *c, const struct image_work *work)
{
    const struct fetched_image *wanted = &c->report.command.backup->image;
    const struct path dir = mirror_dir(c);
    int rc = access(dir.text, F_OK) == 0
                 ? errmsg_set(&c->job.errmsg, ERR_CONFLICT, "%s exists", dir.text)
                 : file_write(mark_of(c).text, slice_of("", 0), 0600);
    struct errmsg cause;

    if (rc == 0)
        rc = mirror_make_blank(c, wanted->size, wanted->is_thin ? MIRROR_MARGIN : 0);
    if (rc == 0)
        rc = image_transfer(c, work);
    if (rc == 0)
        rc = mirror_image_complete(dir.text);
    if (rc == 0)
        return dir_make(path_of("%s/data", c->dir.text).text, 0755);
    cause = c->job.errmsg;
    IGNORE(fetched_image_discard(c)); /* the sweep tries again */
    c->job.errmsg = cause;
    return rc;
}

bool fetched_image_is_wanted(const struct copy *c)
{
    const struct backup_command *command = c->report.command.backup;

    return command != NULL && command->image.size != 0 && is_marked(c);
}

static void report_image(struct background_job *bg, void *image)
{
    copy_of(bg)->report.image = *(const struct mirror_copy *)image;
    background_job_return(bg, 0);
}

int fetched_image_install(struct copy *c)
{
    struct mirror_copy image = { 0 };
    int rc;

    incomplete_set(copy_data_dir(c, c->report.command.volume).text);
    if ((rc = mirror_read_key(c, image.key)) < 0)
        return errmsg_system(&c->job.errmsg, rc, "cannot read the restored image in %s",
                             mirror_dir(c).text);
    return background_job_call(&c->job, report_image, &image);
}

int fetched_image_hand_over(struct copy *c)
{
    const struct path data_dir = copy_data_dir(c, c->report.command.volume);
    int rc;

    if (!is_marked(c) && !copy_is_fetched(c->dir.text))
        return 0;
    rc = mirror_take_name(c);
    if (rc == 0 && incomplete_is_set(data_dir.text))
        rc = incomplete_clear(data_dir.text);
    if (rc == 0)
        rc = tree_remove(c->dir.text);
    return rc < 0 ? rc : dir_sync(c->copier->copies_dir.text);
}
