/* Lists stack backups, and prepares the restore of a stack. A restore runs as a deploy: this file
 * starts the deploy, or the jobs that replace a stack's data, and the leader does the rest. */
#include <sodium.h>
#include <string.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "base/time/time_text.h"
#include "node/daemon/catalog/entries.h"
#include "node/daemon/catalog/job.h"
#include "node/daemon/catalog/missing.h"

static int read_rows(struct catalog_job *j, const char *stack, struct backup_history *h)
{
    int rc = restic_reach(&j->restic);

    if (rc == 0)
        rc = job_list(j, h);
    if (rc == ERR_NOT_FOUND)
        errmsg_set(&j->bg.errmsg, rc,
                   "%.400s has no backups of stacks (looked in its folder " CATALOG_NAME
                   "); check the address. To restore the backup of a single volume, use `shoal "
                   "volume restore`",
                   j->request.repository);
    else if (rc == ERR_FORBIDDEN && j->cause == RESTIC_WRONG_PASSWORD)
        errmsg_set(&j->bg.errmsg, rc,
                   "wrong password for repository %.400s; use the value of the secret that "
                   "`password-secret` names in the stack's Compose file",
                   j->request.repository);
    else if (rc == 0)
        rc = entries_list(h, stack, &j->answer.backups);
    /* Report every failure as ERR_INVALID. If a wrong password gave ERR_FORBIDDEN, the client would
     * conclude that its API role is too low. */
    return rc < 0 ? ERR_INVALID : 0;
}

int catalog_list(struct catalog_job *j)
{
    struct backup_history h = { 0 };
    int rc = read_rows(j, j->request.stack, &h);
    const struct snapshot_record *last =
        entries_find(&h, TAG_STACK, str_or_empty(j->request.stack));

    /* If that backup is damaged, the user needs the list all the more. */
    if (rc == 0 && last != NULL && job_read_manifest(j, last->id, &j->manifest) == 0)
        rc = missing_describe(&j->manifest, &h, &j->answer.warnings);
    fields_deinit(&backup_history_type, &h);
    return rc;
}

static int warn_of_other_cluster(struct catalog_job *j, wall_ns last)
{
    char time[TIME_TEXT_MAX];
    struct errmsg text;

    time_format(last, time);
    errmsg_set(&text, 0,
               "more than one cluster has backed up this stack to the repository, so the selected "
               "backup may not be from the cluster that you want. To restore another cluster's "
               "earlier backup instead, use `--at %.19sZ`",
               time);
    return last == 0 ? 0 : str_list_append(&j->answer.warnings, text.text);
}

static int choose_manifest(struct catalog_job *j)
{
    const struct catalog_row *row = NULL;
    struct backup_history h = { 0 };
    int rc = read_rows(j, "", &h);

    if (rc == 0)
        rc = entries_choose(&j->answer.backups, &j->request, clock_wall(), &row, &j->bg.errmsg);
    if (rc == 0 && j->request.time == 0)
        rc = entries_check_newest(&h, row, &j->bg.errmsg);
    if (rc == 0 && j->request.time == 0)
        rc = warn_of_other_cluster(j, entries_other_cluster(&h, row));
    if (rc == 0)
        rc = job_read_manifest(j, row->id, &j->manifest);
    if (rc == 0)
        rc = missing_describe(&j->manifest, &h, &j->answer.warnings);
    fields_deinit(&backup_history_type, &h);
    if (rc == 0 && strcmp(j->manifest.stack, row->stack) != 0)
        return errmsg_set(&j->bg.errmsg, ERR_MALFORMED,
                          "backup %.8s is listed under this stack, but contains a different stack; "
                          "choose another backup",
                          row->id);
    return rc;
}

static int prepare(struct admit *a, void *restore)
{
    return admit_restore_begin(a, restore);
}

static int step(struct admit *a, void *restore)
{
    return admit_restore_step(a, restore);
}

int catalog_restore(struct catalog_job *j)
{
    struct restore r = { .request = &j->request, .manifest = &j->manifest, .answer = &j->answer };
    uint8_t key[HTTPS_KEY_LEN];
    int rc = str_is_empty(j->request.trial_of)
                 ? choose_manifest(j)
                 : job_read_manifest(j, j->request.trial_of, &j->manifest);

    randombytes_buf(key, sizeof(key));
    (void)sodium_bin2hex(r.proxy_key, sizeof(r.proxy_key), key, sizeof(key));
    if (rc == 0)
        rc = job_propose(j, prepare, &r);
    if (rc == 0 && !restore_has_begun(&r) && !r.replaces)
        rc = catalog_restore_images(j);
    while (rc == 0 && !restore_has_begun(&r))
        rc = job_propose(j, step, &r);
    for (size_t i = 0; rc == 0 && i < j->manifest.volumes.count; i++)
        rc = str_list_append(&j->answer.volumes, j->manifest.volumes.items[i].name);
    return rc;
}
