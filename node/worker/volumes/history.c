/* Chooses snapshots for a restore and for the retention, by their tags. */
#include "node/worker/volumes/history.h"

#include <string.h>

#include "base/text/parse.h"

#define SHRINK_FACTOR 4

FIELDS_DEFINE(snapshot_record, SNAPSHOT_RECORD_FIELDS);
FIELDS_DEFINE(backup_history, BACKUP_HISTORY_FIELDS);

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
    return strcmp(snapshot_tag(s, TAG_CLUSTER), cluster->text) == 0;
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

const struct snapshot_record *history_choose(const struct backup_history *h, const char *id,
                                             const struct id *cluster)
{
    const struct snapshot_record *foreign = NULL;

    for (size_t i = h->list.count; i-- > 0;) {
        const struct snapshot_record *s = &h->list.items[i];

        if (after(s->id, id) == NULL)
            continue;
        if (snapshot_is_of(s, cluster))
            return s;
        if (foreign == NULL)
            foreign = s;
    }
    return foreign;
}
