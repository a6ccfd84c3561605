/* Checks a repository before a backup, and makes its index agree with the storage. */
#include "node/worker/storage/backup/repair.h"

#include <stdio.h>

#include "base/err.h"
#include "base/log.h"

/* A check ends at a wrong index, so only the second one may find changed files. */
#define REPAIRS_MAX 2

static bool misleads_backups(const struct restic_damage *d)
{
    return d->is_index_wrong || d->pack_count > 0;
}

/* restic 0.17 saves what is intact in those files. With an older one, they are set aside if the
 * repository is a directory. */
static int drop_packs(const struct restic *r, const struct restic_damage *d)
{
    const char *args[RESTIC_PACKS_MAX + 3] = { "repair", "packs" };
    int rc;

    for (size_t i = 0; i < d->pack_count; i++)
        args[2 + i] = d->packs[i];
    rc = restic_delete(r, args);
    if (rc == 0 || r->kind != REPOSITORY_DIRECTORY ||
        strstr(r->job->errmsg.text, "unknown command") == NULL)
        return rc;
    for (size_t i = 0; i < d->pack_count; i++) {
        const char *id = d->packs[i], *top = r->repository.text;

        rc = file_rename(path_of("%s/data/%.2s/%s", top, id, id).text,
                         path_of("%s/damaged-%s", top, id).text);
        if (rc < 0)
            return errmsg_system(&r->job->errmsg, rc, "cannot set that file aside");
    }
    return 0;
}

/* The first command leaves a shared lock on storage that allows no deleting. That keeps the others
 * from leaving an exclusive one, which would stop all backups for good. */
static int repair(const struct restic *r, const struct restic_damage *d)
{
    int rc = RESTIC_DELETE(r, "cat", "config");

    if (rc == 0 && d->pack_count > 0)
        rc = drop_packs(r, d);
    return rc < 0 ? rc : RESTIC_DELETE(r, "rebuild-index");
}

static void give_up(const struct restic *r, const struct restic_damage *d, struct repair *out)
{
    const struct path cause = path_of("%.200s", str_or(r->job->errmsg.text, "it is damaged again"));

    (void)snprintf(out->damage, sizeof(out->damage), "%.8s",
                   d->pack_count > 0 ? d->packs[0] : "index");
    if (d->pack_count > 0)
        errmsg_set(&out->error, 0,
                   "the backup is saved, but may be incomplete; move the damaged file data/%.2s/%s "
                   "out of repository %.150s, and back up again. Its repair has failed: %s",
                   d->packs[0], d->packs[0], r->repository.text, cause.text);
    else
        errmsg_set(
            &out->error, 0,
            "the backup is saved, but may be incomplete; repository %.150s has lost files, so "
            "run `restic rebuild-index` on it, and back up again. Its repair has failed: %s",
            r->repository.text, cause.text);
}

void repair_repository(const struct restic *r, const struct backup_history *h, struct repair *out)
{
    const struct data_part part = history_part_to_check(h);
    struct restic_damage d;
    int rc = restic_check(r, part, &d);

    *out = (struct repair){ .was_damaged = d.is_found, .remark = "" };
    /* The index is also rebuilt if it merely lacks data, since one of its own files may be lost. */
    for (int i = 0; rc == 0 && (misleads_backups(&d) || (i == 0 && d.is_found)); i++) {
        out->has_lost_data = out->has_lost_data || misleads_backups(&d);
        r->job->errmsg.text[0] = '\0';
        if (i == REPAIRS_MAX || repair(r, &d) < 0) {
            if (misleads_backups(&d))
                give_up(r, &d, out);
            break;
        }
        rc = restic_check(r, part, &d);
    }
    if (out->has_lost_data || (rc == 0 && d.is_found))
        out->remark = "the repository has lost data, so earlier backups may be incomplete, and no "
                      "space is freed while such a backup stays";
    else if (rc < 0)
        out->remark = "the repository could not be checked; the node's log has the cause";
    if (rc < 0 || out->was_damaged)
        log_warn("volumes", "the check of a backup repository has failed: %s",
                 str_or(r->job->errmsg.text, "its index was rebuilt"));
    r->job->errmsg.text[0] = '\0';
}
