/* Derives the list of stack backups from the tags on a catalog's restic snapshots. */
#include "node/daemon/catalog/entries.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "base/time/time_text.h"

#define WEEK_NS (7 * 86400 * (int64_t)NS_PER_S)
/* How far in the future a backup's time may lie, to allow for differences between the nodes'
 * clocks. */
#define SKEW_NS (600 * (int64_t)NS_PER_S)

static bool has_tag(const struct snapshot_record *s, const char *prefix, const char *value)
{
    return value[0] != '\0' && strcmp(snapshot_tag(s, prefix), value) == 0;
}

const struct snapshot_record *entries_find(const struct backup_history *h, const char *prefix,
                                           const char *value)
{
    for (size_t i = h->list.count; i-- > 0;)
        if (has_tag(&h->list.items[i], prefix, value))
            return &h->list.items[i];
    return NULL;
}

/* --- Choosing */

static wall_ns time_in(const struct snapshot_record *s, const char *prefix)
{
    return (wall_ns)MIN(leading_uint(snapshot_tag(s, prefix)), (uint64_t)INT64_MAX);
}

static wall_ns time_of(const struct snapshot_record *s)
{
    return time_in(s, TAG_TAKEN);
}

static int compare_rows(const void *a, const void *b)
{
    const struct catalog_row *x = a, *y = b;

    return x->time != y->time ? (x->time > y->time) - (x->time < y->time) : strcmp(x->id, y->id);
}

int entries_list(const struct backup_history *catalog, const char *stack,
                 struct catalog_row_list *out)
{
    for (size_t i = 0; i < catalog->list.count; i++) {
        const struct snapshot_record *s = &catalog->list.items[i];
        const char *name = snapshot_tag(s, TAG_STACK);
        struct catalog_row *row;

        if (!has_tag(s, TAG_STACK, str_or(stack, name)))
            continue;
        if ((row = LIST_ADD(out)) == NULL || str_set(&row->id, s->id) < 0 ||
            str_set(&row->stack, name) < 0)
            return -ENOMEM;
        row->time = time_of(s);
        row->size = leading_uint(snapshot_tag(s, TAG_SIZE));
        row->is_incomplete = has_tag(s, TAG_INCOMPLETE, "1");
    }
    if (out->count > 1)
        qsort(out->items, out->count, sizeof(*out->items), compare_rows);
    return 0;
}

/* Returns the names of the stacks, in the form ", A, B". */
static struct errmsg names_of(const struct catalog_row_list *all)
{
    struct errmsg names = { "" };

    for (size_t i = 0; i < all->count; i++) {
        const size_t len = strlen(names.text);
        size_t first = 0;

        while (strcmp(all->items[first].stack, all->items[i].stack) != 0)
            first++;
        if (first == i && len < 500)
            (void)snprintf(names.text + len, sizeof(names.text) - len, ", %.64s",
                           all->items[i].stack);
    }
    return names;
}

/* Chooses the newest backup that was made at or before the requested time. Fractions of a second
 * are ignored, because the user may have copied the time from a listing.
 *
 * If no time is requested, chooses the newest backup. A wrong clock may have dated some backups in
 * the future; those are chosen only as a last resort. */
int entries_choose(const struct catalog_row_list *all, const struct catalog_request *r, wall_ns now,
                   const struct catalog_row **out, struct errmsg *why)
{
    const wall_ns limit = r->time != 0 ? r->time : now + SKEW_NS;
    const struct catalog_row *first = NULL, *last = NULL;
    char time[TIME_TEXT_MAX];

    *out = NULL;
    if (all->count == 0)
        return errmsg_set(why, ERR_NOT_FOUND, "the repository has no backup of a stack yet");
    for (const struct catalog_row *row = all->items; row < all->items + all->count; row++) {
        if (str_is_empty(r->stack) && strcmp(row->stack, all->items[0].stack) != 0)
            return errmsg_set(why, ERR_INVALID,
                              "the repository has backups of several stacks; name one of: %s",
                              names_of(all).text + 2);
        if (strcmp(row->stack, str_or(r->stack, row->stack)) != 0)
            continue;
        first = first != NULL ? first : row;
        last = row;
        if (row->time / (wall_ns)NS_PER_S <= limit / (wall_ns)NS_PER_S)
            *out = row;
    }
    if (first == NULL)
        return errmsg_set(why, ERR_NOT_FOUND,
                          "the repository has no backup of stack %s; it has backups of: %s",
                          r->stack, names_of(all).text + 2);
    if (*out == NULL && r->time == 0)
        *out = last;
    time_format(first->time, time);
    return *out != NULL
               ? 0
               : errmsg_set(why, ERR_NOT_FOUND,
                            "the oldest backup of stack %s is from %s; choose a later time",
                            first->stack, time);
}

/* --- Several clusters */

static const char *cluster_of(const struct backup_history *catalog, const struct catalog_row *row)
{
    for (size_t i = 0; i < catalog->list.count; i++)
        if (strcmp(catalog->list.items[i].id, row->id) == 0)
            return snapshot_tag(&catalog->list.items[i], TAG_CLUSTER);
    return "";
}

/* Returns the time of the last backup that another cluster has made before `end`, or 0. */
static wall_ns last_of_others(const struct backup_history *catalog, const char *stack,
                              const char *cluster, wall_ns end)
{
    wall_ns last = 0;

    for (size_t i = 0; i < catalog->list.count; i++) {
        const struct snapshot_record *s = &catalog->list.items[i];

        if (has_tag(s, TAG_STACK, stack) && !has_tag(s, TAG_CLUSTER, cluster) && time_of(s) < end)
            last = MAX(last, time_of(s));
    }
    return last;
}

wall_ns entries_other_cluster(const struct backup_history *catalog,
                              const struct catalog_row *chosen)
{
    const wall_ns last =
        last_of_others(catalog, chosen->stack, cluster_of(catalog, chosen), chosen->time);

    return chosen->time - last < WEEK_NS ? last : 0;
}

wall_ns entries_since(const struct backup_history *catalog, const char *stack, const char *cluster)
{
    wall_ns since = 0;

    for (size_t i = 0; i < catalog->list.count; i++) {
        const struct snapshot_record *s = &catalog->list.items[i];

        if (has_tag(s, TAG_STACK, stack) && has_tag(s, TAG_CLUSTER, cluster) &&
            (since == 0 || time_in(s, TAG_SINCE) != 0))
            since = time_in(s, TAG_SINCE) != 0 ? time_in(s, TAG_SINCE) : time_of(s);
    }
    return since;
}

wall_ns entries_rival(const struct backup_history *catalog, const char *stack, const char *cluster,
                      wall_ns since)
{
    const wall_ns last = last_of_others(catalog, stack, cluster, catalog->listed_at + SKEW_NS);

    return last > since ? last : 0;
}

int entries_check_newest(const struct backup_history *catalog, const struct catalog_row *chosen,
                         struct errmsg *why)
{
    const wall_ns other = entries_other_cluster(catalog, chosen),
                  since = entries_since(catalog, chosen->stack, cluster_of(catalog, chosen));
    char times[3][TIME_TEXT_MAX];

    if (!str_is_empty(catalog->unreadable))
        return errmsg_set(why, ERR_INVALID,
                          "backup %s cannot be read, and may be the newest; choose one of `shoal "
                          "stack backups` with --at",
                          catalog->unreadable);
    if (other <= since)
        return 0;
    time_format(since, times[0]);
    time_format(chosen->time, times[1]);
    time_format(other, times[2]);
    return errmsg_set(
        why, ERR_INVALID,
        "two clusters have backed up stack %s side by side, so one may be a "
        "rehearsal or out of use. Choose `--at %.19sZ` for the last backup of the "
        "cluster that has had the stack since %.10s %.8s UTC, or `--at %.19sZ` for that "
        "of the other",
        chosen->stack, times[1], times[0], times[0] + 11, times[2]);
}

/* --- Expiring */

/* The hash is FNV-1a. It is stored, so it must not change. */
struct copy_tag entries_copy_tag(const struct saved_volume *part)
{
    const char *const words[] = { part->node_id.text, "/", str_or(part->copy_of, part->name) };
    uint64_t hash = 0xcbf29ce484222325u;
    struct copy_tag tag;

    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        for (const char *c = words[i]; *c != '\0'; c++)
            hash = (hash ^ (unsigned char)*c) * 0x100000001b3u;
    (void)snprintf(tag.text, sizeof(tag.text), TAG_COPY "%016" PRIx64, hash);
    return tag;
}

static bool is_needed(const struct backup_history *catalog, const char *prefix, const char *value)
{
    for (size_t i = 0; i < catalog->list.count; i++)
        if (!catalog->list.items[i].is_expired && has_tag(&catalog->list.items[i], prefix, value))
            return true;
    return false;
}

void entries_expire_images(struct backup_history *catalog, const struct id *cluster)
{
    for (size_t i = 0; i < catalog->list.count; i++) {
        struct snapshot_record *s = &catalog->list.items[i];

        if (has_tag(s, TAG_PART, cluster->text))
            s->is_expired = !is_needed(catalog, TAG_USES, s->id);
    }
}

/* Marks the unneeded restic snapshots of one volume as expired. Only snapshots that `cluster` made
 * for a stack backup are affected. Each has a tag that names its backup, and expires with that
 * backup.
 *
 * A snapshot S may name a backup that the catalog does not list. There are three cases:
 *   - That backup is unfinished, which happens if two stacks share the volume. S is kept.
 *   - An older snapshot belongs to a listed backup. Then the catalog already existed when S was
 *     made, so the backup of S has presumably failed or been removed. S expires.
 *   - No older snapshot belongs to a listed backup. S is kept, because it may belong to a good
 *     backup from an earlier catalog that was lost. */
void entries_expire_parts(struct backup_history *volume, const struct backup_history *catalog,
                          const struct id *cluster, const struct str_list *unfinished)
{
    bool has_seen_known = false;

    for (size_t i = 0; i < volume->list.count; i++) {
        struct snapshot_record *s = &volume->list.items[i];
        const char *backup = snapshot_tag(s, TAG_BACKUP);

        has_seen_known = has_seen_known || entries_find(catalog, TAG_BACKUP, backup) != NULL;
        s->is_expired = has_seen_known && has_tag(s, TAG_PART, cluster->text) &&
                        !is_needed(catalog, TAG_BACKUP, backup) &&
                        !str_list_has(unfinished, backup);
    }
}

void entries_spare_complete(struct backup_history *own)
{
    size_t owed = 0;

    for (size_t i = own->list.count; i-- > 0;) {
        struct snapshot_record *s = &own->list.items[i];

        if (has_tag(s, TAG_INCOMPLETE, "1")) {
            owed += !s->is_expired;
        } else if (s->is_expired && owed > 0) {
            s->is_expired = false;
            owed--;
        }
    }
}
