/* Chooses snapshots for a restore and for the retention, by their tags. */
#include "node/worker/volumes/history.h"

#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"

#define SHRINK_FACTOR 4

FIELDS_DEFINE(snapshot_record, SNAPSHOT_RECORD_FIELDS);
FIELDS_DEFINE(backup_history, BACKUP_HISTORY_FIELDS);
FIELDS_DEFINE(set_history, SET_HISTORY_FIELDS);

static const char *after(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

const char *snapshot_tag(const struct snapshot_record *s, const char *prefix)
{
    const char *rest = NULL;

    for (size_t i = 0; i < s->tags.count && rest == NULL; i++)
        rest = after(s->tags.items[i], prefix);
    return str_or_empty(rest);
}

bool snapshot_is_of(const struct snapshot_record *s, const struct id *cluster)
{
    return strcmp(str_or(snapshot_tag(s, TAG_CLUSTER), snapshot_tag(s, TAG_COMPANION)),
                  cluster->text) == 0;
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
                "volume %.200s of the same task lacks its part of backup %.8s; choose another, "
                "or leave that volume out with `shoal volume backup --off`",
                other->volume, s->id);
    }
    return 0;
}

/* `cluster` NULL: of any. */
static int find_newest(const struct set_history *all, const struct backup_history *h,
                       const char *id, const struct id *cluster, const struct snapshot_record **out,
                       struct errmsg *why)
{
    int rc = ERR_NOT_FOUND;

    for (size_t i = h->list.count; rc == ERR_NOT_FOUND && i-- > 0;) {
        const struct snapshot_record *s = &h->list.items[i];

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
