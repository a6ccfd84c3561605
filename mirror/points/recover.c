/* Finds the points when a process starts, and removes what a crash has left unfinished.
 *
 * All files before the newest confirmed point were complete on disk when that point was confirmed.
 * From that point on, the chain ends at the first record or file that is incomplete. Whatever follows
 * was never synced, so no write that needs it has reached the image. */
#include <errno.h>

#include "base/err.h"
#include "mirror/points/impl.h"

/* Checks the possibly unsynced records of the newest listed file. If the chain continues, adds the
 * next file to the list and returns 1. Returns 0 if the chain ends with this file, or an error. */
static int follow_chain(struct point_log *l)
{
    struct point_reader *r = &l->job.reader;
    struct point *p = &l->all.items[l->all.count - 1];
    struct point_record record;
    struct point next;
    int rc = point_reader_start(r, p->number);

    if (rc < 0)
        return rc;
    r->offset = MAX(r->offset, p->synced_len);
    while ((rc = point_reader_next_in_file(r, &record)) > 0)
        continue;
    p->len = r->offset;
    if (rc < 0 || p->next == 0)
        return rc == ERR_CORRUPT ? 0 : rc;
    /* A crash leaves a header whole or missing. Any other state is damage, and the file may have had
     * records that the points need. */
    rc = point_header_read(&l->cfg.store, p->next, &next);
    if (rc < 0)
        return rc == -ENOENT ? 0 : rc;
    if (l->all.count == l->all.cap)
        log_drop_at(l, 0);
    l->all.items[l->all.count++] = next;
    return 1;
}

static int repair_chain(struct point_log *l)
{
    const struct point_store *s = &l->cfg.store;
    struct point *last;
    int rc;

    while ((rc = follow_chain(l)) > 0)
        continue;
    last = &l->all.items[l->all.count - 1];
    last->next = 0;
    writer_reset(l, &l->writer, last->number);
    if (rc == 0)
        rc = s->io->resize(s->ctx, last->number, last->len);
    return rc < 0 ? rc : point_header_write(s, last);
}

static int remove_unlisted(void *log, uint64_t number)
{
    struct point_log *l = log;

    l->last_number = MAX(l->last_number, number);
    /* A file that is older than all recovered points was cut off from them, for example by a
     * damaged header in between. It is unusable, and is removed below. Set `lacks_past`, so that
     * the lost points are fetched from the other node. */
    if (number != 0 && l->all.count > 0 && number < l->all.items[0].number && l->cfg.gap_len != 0)
        l->all.items[0].lacks_past = true;
    return log_find_number(l, number) != NULL ? 0
                                              : l->cfg.store.io->remove(l->cfg.store.ctx, number);
}

int log_recover(struct point_log *l, bool is_trusted)
{
    const struct point_store *s = &l->cfg.store;
    int rc = is_trusted ? points_list(s, &l->all) : 0;
    const uint64_t confirmed = l->all.count == 0 ? 0 : newest_point(l)->number;

    if (rc == 0 && confirmed != 0)
        rc = repair_chain(l);
    /* Damage costs the points, but must not keep the volume down. */
    if (rc == ERR_CORRUPT)
        l->all.count = 0;
    else if (rc < 0)
        return rc;
    rc = s->io->list(s->ctx, remove_unlisted, l);
    log_note_error(l, rc);
    l->syncs.confirmed = l->syncs.confirmed_on_disk = confirmed;
    for (size_t i = 1; i < l->all.count; i++)
        if (l->all.items[i].is_redated)
            log_set_unmeasured_before(l, &l->all.items[i]);
    log_note_change(l);
    point_log_set_absent(l, point_log_current(l) == NULL);
    /* A process that was killed has left its last records and removals only in the page cache. */
    if (l->error == 0)
        log_note_error(l, s->io->sync(s->ctx, (struct point_sync){
                                                  .first = MAX(confirmed, 1u),
                                                  .last = l->all.count == 0 ? 0 : l->last_number,
                                                  .with_names = true }));
    return l->error;
}
