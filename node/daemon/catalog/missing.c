/* Compares the manifests of two backups for the volumes that the later one lacks. */
#include "node/daemon/catalog/missing.h"

#include <errno.h>
#include <string.h>

#include "base/text/parse.h"
#include "base/time/time_text.h"
#include "base/utf8.h"
#include "node/daemon/catalog/entries.h"

#define SUMMARY_LEN 480

/* The name under which the stack mounts it. */
static const char *name_of(const struct saved_volume *part)
{
    return str_or(part->copy_of, part->name);
}

/* An earlier manifest may not name an anonymous volume. */
static bool is_same_volume(const struct saved_volume *earlier, const struct saved_volume *v)
{
    return id_equal(&earlier->node_id, &v->node_id) &&
           (str_is_empty(earlier->anonymous)
                ? strcmp(name_of(earlier), name_of(v)) == 0
                : strcmp(earlier->anonymous, str_or_empty(v->anonymous)) == 0);
}

static const struct saved_volume *find_same(const struct saved_volume_list *all,
                                            const struct saved_volume *earlier)
{
    for (size_t i = 0; i < all->count; i++)
        if (is_same_volume(earlier, &all->items[i]))
            return &all->items[i];
    return NULL;
}

static bool has_name(const struct saved_volume_list *all, const char *name)
{
    for (size_t i = 0; i < all->count; i++)
        if (strcmp(all->items[i].name, name) == 0)
            return true;
    return false;
}

static bool has_ended(const struct stack_manifest *m, const struct missing_volume *v)
{
    return v->until != 0 && v->until <= m->taken_at;
}

static bool is_backup_at(const struct snapshot_record *s, const char *stack, wall_ns time)
{
    return strcmp(snapshot_tag(s, TAG_STACK), stack) == 0 &&
           leading_uint(snapshot_tag(s, TAG_TAKEN)) == (uint64_t)time;
}

static bool is_listed(const struct backup_history *catalog, const char *stack, wall_ns time)
{
    for (size_t i = 0; i < catalog->list.count; i++)
        if (is_backup_at(&catalog->list.items[i], stack, time))
            return true;
    return false;
}

/* --- Following */

static int add(struct stack_manifest *m, const struct missing_volume *v)
{
    struct missing_volume *added;

    if (m->missing.count == STACK_PARTS_MAX)
        return 0;
    return (added = LIST_ADD(&m->missing)) == NULL ? -ENOMEM
                                                   : fields_copy(&missing_volume_type, v, added);
}

/* Records a part of the backup of `last_at`, unless a restore of `m` would mount that volume too. */
static int judge(struct stack_manifest *m, const struct saved_volume *part, wall_ns last_at,
                 wall_ns restored_from)
{
    const struct saved_volume *same = find_same(&m->volumes, part);
    struct missing_volume v = { .part = *part, .last_at = last_at }; /* borrows */

    /* Which of each node's own volumes has the name is arbitrary, and a restore says so. */
    if (same != NULL &&
        (str_is_empty(same->copy_of) || !str_is_empty(part->copy_of) || part->is_per_node))
        return 0;
    v.is_displaced = same != NULL;
    if (part->files == 0 || (last_at == restored_from && has_name(&m->volumes, part->name)))
        v.until = m->taken_at;
    else if (find_same(&m->unsaved, part) == NULL)
        v.until = m->taken_at + MISSING_KEPT_NS;
    return add(m, &v);
}

static bool has_tag_of(const struct saved_volume_list *all, const struct saved_volume *part)
{
    for (size_t i = 0; i < all->count; i++)
        if (id_equal(&all->items[i].node_id, &part->node_id) &&
            strcmp(name_of(&all->items[i]), name_of(part)) == 0)
            return true;
    return false;
}

/* A volume that has gone stays missing if one of its name returns, since that one is new. */
static bool still_counts(const struct stack_manifest *m, const struct missing_volume *v,
                         const struct backup_history *catalog)
{
    const struct saved_volume *same = find_same(&m->volumes, &v->part);

    if (has_ended(m, v))
        return !has_tag_of(&m->volumes, &v->part) &&
               entries_find(catalog, TAG_COPY,
                            entries_copy_tag(&v->part).text + strlen(TAG_COPY)) != NULL;
    return !(v->is_displaced && same != NULL && str_is_empty(same->copy_of));
}

int missing_follow(struct stack_manifest *m, const struct stack_manifest *previous,
                   const struct backup_history *catalog, wall_ns restored_from)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < previous->volumes.count; i++)
        if (!id_is_none(&previous->volumes.items[i].stand_in) &&
            !previous->volumes.items[i].is_share)
            rc = judge(m, &previous->volumes.items[i], previous->taken_at, restored_from);
    for (size_t i = 0; rc == 0 && i < previous->missing.count; i++) {
        const struct missing_volume *v = &previous->missing.items[i];

        if (v->until == 0)
            rc = judge(m, &v->part, v->last_at, restored_from);
        else if (still_counts(m, v, catalog))
            rc = add(m, v);
    }
    return rc;
}

/* --- The retention */

/* The tags also protect the volumes of which no manifest has a record. */
int missing_spare(struct backup_history *own, const struct stack_manifest *m)
{
    struct str_map settled = { 0 };
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < m->volumes.count; i++)
        rc = str_map_set(&settled, entries_copy_tag(&m->volumes.items[i]).text, "saved");
    for (size_t i = 0; rc == 0 && i < m->missing.count; i++) {
        const struct missing_volume *v = &m->missing.items[i];

        rc = str_map_set(&settled, entries_copy_tag(&v->part).text, "recorded");
        for (size_t k = 0; !has_ended(m, v) && k < own->list.count; k++)
            if (is_backup_at(&own->list.items[k], m->stack, v->last_at))
                own->list.items[k].is_expired = false;
    }
    for (size_t i = own->list.count; rc == 0 && i-- > 0;) {
        struct snapshot_record *s = &own->list.items[i];

        for (size_t k = 0; rc == 0 && k < s->tags.count; k++) {
            const char *tag = s->tags.items[k];

            if (strncmp(tag, TAG_COPY, strlen(TAG_COPY)) != 0 || str_map_get(&settled, tag) != NULL)
                continue;
            s->is_expired = false;
            rc = str_map_set(&settled, tag, "spared");
        }
    }
    str_map_clear(&settled);
    return rc;
}

/* --- Words */

static struct errmsg sentence_of(const struct stack_manifest *m, const struct missing_volume *v)
{
    const struct saved_volume *part = &v->part;
    const bool has_path = !str_is_empty(part->path) && part->services.count > 0;
    const bool is_replaced = !part->is_per_node && has_name(&m->volumes, name_of(part));
    char last[TIME_TEXT_MAX], until[TIME_TEXT_MAX];
    struct errmsg text;

    time_format(v->last_at, last);
    time_format(v->until, until);
    errmsg_set(&text, 0,
               "volume %.200s%s%.100s on node %.64s %s; restore its data with `--at %.19sZ` (that "
               "backup stays%s%.10s)",
               has_path ? part->path : str_or(part->folder, name_of(part)),
               has_path ? " of service " : "", has_path ? part->services.items[0] : "",
               str_or(part->node_name, part->node_id.text),
               is_replaced ? "was replaced by another, which may have started empty"
                           : "is no longer saved",
               last, v->until == 0 ? "" : " at least until ", v->until == 0 ? "" : until);
    utf8_repair(text.text);
    return text;
}

int missing_describe(const struct stack_manifest *m, const struct backup_history *catalog,
                     struct str_list *out)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < m->missing.count; i++) {
        const struct missing_volume *v = &m->missing.items[i];

        if (!has_ended(m, v) && is_listed(catalog, m->stack, v->last_at))
            rc = str_list_append(out, sentence_of(m, v).text);
    }
    return rc;
}

struct errmsg missing_summarize(const char *stack, const struct str_list *sentences)
{
    struct errmsg text = { "" };

    for (size_t i = 0; i < sentences->count; i++) {
        const struct errmsg before = text;

        if (i > 0 && strlen(before.text) + strlen(sentences->items[i]) > SUMMARY_LEN) {
            errmsg_set(&text, 0, "%s; `shoal stack backups %s` names %zu more", before.text, stack,
                       sentences->count - i);
            break;
        }
        errmsg_set(&text, 0, "%s%s%s", before.text, i > 0 ? "; " : "", sentences->items[i]);
    }
    return text;
}

bool missing_has_news(const struct stack_manifest *m)
{
    for (size_t i = 0; i < m->missing.count; i++)
        if (m->missing.items[i].until == m->taken_at + MISSING_KEPT_NS)
            return true;
    return false;
}
