/* Chooses snapshots for a restore and for the retention, by their tags. */
#include "node/worker/storage/backup/history.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/err.h"
#include "base/text/parse.h"

#define SHRINK_FACTOR 4
#define SKEW_NS       (600 * (int64_t)NS_PER_S) /* between the nodes that save and restore */

#define DATA_PARTS 32
#define SMALL_SIZE (64 * MIB) /* of all snapshots together */

FIELDS_DEFINE(snapshot_record, SNAPSHOT_RECORD_FIELDS);
FIELDS_DEFINE(backup_history, BACKUP_HISTORY_FIELDS);
FIELDS_DEFINE(set_history, SET_HISTORY_FIELDS);

static const char *after(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

bool snapshot_is_of(const struct snapshot_record *s, const struct id *cluster)
{
    const char *uncounted = str_or(snapshot_tag(s, TAG_COMPANION), snapshot_tag(s, TAG_PART));

    return strcmp(str_or(snapshot_tag(s, TAG_CLUSTER), uncounted), cluster->text) == 0;
}

bool snapshot_is_local(const struct snapshot_record *s, const struct id *cluster,
                       const struct id *node)
{
    return strcmp(snapshot_tag(s, TAG_LOCAL), cluster->text) == 0 &&
           strcmp(str_or(snapshot_tag(s, TAG_NODE), node->text), node->text) == 0;
}

const struct snapshot_record *history_parent(const struct backup_history *h,
                                             const struct id *cluster, const char *lineage)
{
    for (size_t i = h->list.count; lineage[0] != '\0' && i-- > 0;) {
        const struct snapshot_record *s = &h->list.items[i];

        if (snapshot_is_of(s, cluster) && s->time <= h->listed_at + SKEW_NS)
            return strcmp(snapshot_tag(s, TAG_LINEAGE), lineage) == 0 ? s : NULL;
    }
    return NULL;
}

/* In local time, as restic counts. */
static bool is_same_period(enum keep_period period, wall_ns a, wall_ns b)
{
    const time_t times[] = { a / (int64_t)NS_PER_S, b / (int64_t)NS_PER_S };
    char names[2][16];
    struct tm tm;

    for (size_t i = 0; i < ARRAY_LEN(times); i++)
        if (localtime_r(&times[i], &tm) == NULL || strftime(names[i], sizeof(names[i]),
                                                            period == KEEP_DAILY    ? "%F"
                                                            : period == KEEP_WEEKLY ? "%G-%V"
                                                                                    : "%Y-%m",
                                                            &tm) == 0)
            return false;
    return strcmp(names[0], names[1]) == 0;
}

uint32_t history_keep_count(const struct backup_history *h, const struct id *cluster, uint32_t keep,
                            enum keep_period period)
{
    wall_ns before = h->listed_at;

    for (size_t i = 0; keep > 0 && i < h->list.count; i++) {
        const struct snapshot_record *s = &h->list.items[i];

        if (s->time <= h->listed_at || strcmp(snapshot_tag(s, TAG_CLUSTER), cluster->text) != 0)
            continue;
        keep += period == KEEP_LAST || !is_same_period(period, before, s->time);
        before = s->time;
    }
    return keep;
}

static uint64_t size_of(const struct snapshot_record *s)
{
    return leading_uint(snapshot_tag(s, TAG_SIZE));
}

void history_spare_shrinks(struct backup_history *h, const struct id *cluster)
{
    struct snapshot_record *before = NULL;

    for (size_t i = 0; i < h->list.count; i++) {
        struct snapshot_record *s = &h->list.items[i];

        if (!snapshot_is_of(s, cluster) || str_is_empty(snapshot_tag(s, TAG_SIZE)))
            continue;
        if (before != NULL && size_of(before) > 0 &&
            size_of(s) <= (size_of(before) - 1) / SHRINK_FACTOR)
            before->is_expired = s->is_expired = false;
        before = s;
    }
}

/* --- Parts of a stack's backups */

bool history_has_parts(const struct backup_history *h)
{
    for (size_t i = 0; i < h->list.count; i++)
        if (!str_is_empty(snapshot_tag(&h->list.items[i], TAG_BACKUP)))
            return true;
    return false;
}

static bool is_unlisted(const struct snapshot_record *s, const struct backup_history *catalog)
{
    const char *backup = snapshot_tag(s, TAG_BACKUP);

    for (size_t i = catalog->list.count; backup[0] != '\0' && i-- > 0;)
        if (strcmp(snapshot_tag(&catalog->list.items[i], TAG_BACKUP), backup) == 0)
            return false;
    return backup[0] != '\0';
}

int history_drop_unlisted(struct backup_history *h, const struct backup_history *catalog,
                          struct errmsg *why)
{
    char newest[9] = "";
    size_t kept = 0;

    for (size_t i = 0; i < h->list.count; i++) {
        struct snapshot_record *s = &h->list.items[i];

        if (is_unlisted(s, catalog)) {
            (void)snprintf(newest, sizeof(newest), "%.8s", s->id);
            fields_deinit(&snapshot_record_type, s);
        } else {
            h->list.items[kept++] = *s;
        }
    }
    h->list.count = kept;
    if (kept > 0 || newest[0] == '\0')
        return 0;
    return errmsg_set(why, ERR_NOT_FOUND,
                      "no backup of the volume's stack is complete. To restore this volume's part "
                      "of an incomplete one, add its ID to the command; the newest is %s",
                      newest);
}

/* --- Sets */

static const struct backup_history *history_of(const struct set_history *all, const char *volume)
{
    for (size_t i = 0; volume != NULL && i < all->members.count; i++)
        if (strcmp(all->members.items[i].volume, volume) == 0)
            return &all->members.items[i];
    return NULL;
}

/* The snapshot in `h` that was taken together with `s`, or NULL. */
static const struct snapshot_record *partner_in(const struct backup_history *h,
                                                const struct snapshot_record *s)
{
    const char *set = snapshot_tag(s, TAG_SET);

    for (size_t i = 0; h != NULL && i < h->list.count; i++)
        if (s == &h->list.items[i] ||
            (!str_is_empty(set) && strcmp(snapshot_tag(&h->list.items[i], TAG_SET), set) == 0))
            return &h->list.items[i];
    return NULL;
}

void history_spare_sets(struct backup_history *h, const struct set_history *all)
{
    for (size_t i = 0; i < h->list.count; i++) {
        struct snapshot_record *s = &h->list.items[i];

        for (size_t k = 0; k < s->tags.count && s->is_expired; k++) {
            const char *volume = after(s->tags.items[k], TAG_MEMBER);
            const struct backup_history *other = history_of(all, volume);
            const struct snapshot_record *partner = partner_in(other, s);

            if (volume != NULL)
                s->is_expired = other != NULL && str_is_empty(other->error) &&
                                (partner == NULL || partner->is_expired);
        }
    }
}

static int check_whole(const struct set_history *all, const struct snapshot_record *s,
                       struct errmsg *why)
{
    for (size_t i = 0; i < s->tags.count; i++) {
        const struct backup_history *other = history_of(all, after(s->tags.items[i], TAG_MEMBER));

        if (other != NULL && !str_is_empty(other->error))
            return errmsg_set(why, ERR_UNAVAILABLE, "volume %s of the same task: %.500s",
                              other->volume, other->error);
        if (other != NULL && partner_in(other, s) == NULL)
            return errmsg_set(
                why, ERR_NOT_FOUND,
                "volume %.200s of the same task lacks its part of backup %.8s; choose another "
                "backup, or leave that volume out with `shoal volume backup --off`",
                other->volume, s->id);
    }
    return 0;
}

/* Finds the newest complete snapshot whose ID begins with `id` and, unless `cluster` is NULL,
 * that this cluster has made. Snapshots that are dated in the future come from a wrong clock,
 * and are tried last. */
static int find_newest(const struct set_history *all, const struct backup_history *h,
                       const char *id, const struct id *cluster, const struct snapshot_record **out,
                       struct errmsg *why)
{
    size_t past = h->list.count;
    int rc = ERR_NOT_FOUND;

    while (past > 0 && h->list.items[past - 1].time > h->listed_at + SKEW_NS)
        past--;
    for (size_t i = h->list.count; rc == ERR_NOT_FOUND && i-- > 0;) {
        const struct snapshot_record *s = &h->list.items[(past + i) % h->list.count];

        if (after(s->id, id) == NULL || (cluster != NULL && !snapshot_is_of(s, cluster)))
            continue;
        *out = s;
        rc = check_whole(all, s, why);
    }
    return rc;
}

int history_choose(const struct set_history *all, const char *id, const struct id *cluster,
                   const char *volume, const struct snapshot_record **out, struct errmsg *why)
{
    const struct snapshot_record *s = NULL;
    int rc = ERR_NOT_FOUND;

    for (size_t i = 0; i < all->members.count; i++) {
        const struct backup_history *h = &all->members.items[i];

        if (h->is_companion)
            continue;
        rc = find_newest(all, h, id, cluster, &s, why);
        if (s == NULL)
            rc = find_newest(all, h, id, NULL, &s, why);
        if (s == NULL)
            errmsg_set(why, rc, "the repository of volume %s has no backup %s", h->volume, id);
    }
    *out = rc < 0 || s == NULL ? NULL : partner_in(history_of(all, volume), s);
    return rc;
}

/* --- Checking */

struct data_part history_part_to_check(const struct backup_history *h)
{
    const struct snapshot_record *last =
        h->list.count == 0 ? NULL : &h->list.items[h->list.count - 1];
    const char *damaged = last == NULL ? "" : snapshot_tag(last, TAG_DAMAGED);
    const wall_ns day = 86400 * (wall_ns)NS_PER_S;
    static const char digits[] = "0123456789abcdef";
    uint64_t size = 0;

    for (size_t i = 0; i < h->list.count; i++) {
        const char *tag = snapshot_tag(&h->list.items[i], TAG_SIZE);

        size += tag[0] == '\0' ? SMALL_SIZE : MIN(leading_uint(tag), SMALL_SIZE);
    }
    if (last == NULL || size < SMALL_SIZE)
        return (struct data_part){ 1, 1 };
    /* restic assigns a file to a part by the first byte of its ID. */
    if (strspn(damaged, digits) >= 2) {
        const long byte =
            16 * (strchr(digits, damaged[0]) - digits) + (strchr(digits, damaged[1]) - digits);

        return (struct data_part){ 1 + (unsigned)byte % DATA_PARTS, DATA_PARTS };
    }
    if (last->time / day == h->listed_at / day)
        return (struct data_part){ 0, DATA_PARTS };
    return (struct data_part){ 1 + (unsigned)((uint64_t)(h->listed_at / day) % DATA_PARTS),
                               DATA_PARTS };
}
