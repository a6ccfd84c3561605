/* Keeps a manager's notices, and merges those of the others. */
#include "node/manager/history/history.h"

#include <errno.h>
#include <string.h>

#include "base/hash.h"

bool notice_is(const struct notice *n, const char *kind)
{
    return n != NULL && strcmp(n->kind, kind) == 0;
}

bool notice_is_owed(const struct notice *n, uint64_t receiver)
{
    for (size_t i = 0; i < n->owed.count; i++)
        if (n->owed.items[i] == receiver)
            return true;
    return false;
}

struct id notice_subject(const struct id *owner, const char *name)
{
    static const struct hash_seed seed;
    const uint64_t of_name = hash_bytes(&seed, slice_of_str(name));
    const uint64_t halves[] = { of_name, hash_bytes(&seed, id_slice(owner)) ^ of_name };
    uint8_t bytes[ID_RANDOM_LEN] = { 0 };

    for (size_t i = 0; i < MIN(sizeof(bytes), sizeof(halves)); i++)
        bytes[i] = (uint8_t)(halves[i / 8] >> i % 8 * 8);
    return id_from_random(bytes);
}

const struct notice *history_newest(const struct history *h, const char *code,
                                    const struct id *subject)
{
    for (size_t i = h->notices.count; i-- > 0;)
        if (id_equal(&h->notices.items[i].subject, subject) &&
            strcmp(h->notices.items[i].code, code) == 0)
            return &h->notices.items[i];
    return NULL;
}

bool notice_is_open(const struct history *h, const struct notice *n)
{
    return notice_is(n, NOTICE_BEGAN) && history_newest(h, n->code, &n->subject) == n;
}

static struct notice *find(const struct history *h, const struct id *id)
{
    for (size_t i = h->notices.count; i-- > 0;)
        if (id_equal(&h->notices.items[i].id, id))
            return &h->notices.items[i];
    return NULL;
}

void history_delivered(struct history *h, const struct id *notice, uint64_t receiver)
{
    struct notice *n = find(h, notice);

    for (size_t i = 0; n != NULL && i < n->owed.count; i++) {
        if (n->owed.items[i] == receiver) {
            n->owed.items[i] = n->owed.items[--n->owed.count];
            n->change = ++h->change;
        }
    }
}

static void drop(struct history *h, size_t i)
{
    struct notice *n = &h->notices.items[i];

    fields_deinit(&notice_type, n);
    memmove(n, n + 1, (--h->notices.count - i) * sizeof(*n));
}

/* Returns the index of the oldest notice that may be dropped. The notice of an open problem must
 * stay, or the problem would be reported again. problems.c lets open problems fill at most half
 * of the history. */
static size_t oldest_closed(const struct history *h)
{
    size_t i = 0;

    while (i + 1 < h->notices.count && notice_is_open(h, &h->notices.items[i]))
        i++;
    return i;
}

/* Ages are measured from the newest notice if that is earlier than `now`. Otherwise a clock that
 * jumps ahead would empty the history. */
void history_expire(struct history *h, wall_ns now)
{
    while (h->notices.count > 1 &&
           h->notices.items[oldest_closed(h)].last_at <
               MIN(now, MAX(h->notices.items[h->notices.count - 1].at, 0)) - HISTORY_KEPT_NS)
        drop(h, oldest_closed(h));
}

static bool is_before(const struct notice *a, const struct notice *b)
{
    return a->order != b->order ? a->order < b->order : id_cmp(&a->id, &b->id) < 0;
}

static int insert(struct history *h, const struct notice *n)
{
    size_t at = h->notices.count;
    struct notice copy;
    int rc = fields_copy(&notice_type, n, &copy);

    if (rc < 0 || LIST_ADD(&h->notices) == NULL) {
        fields_deinit(&notice_type, &copy);
        return -ENOMEM;
    }
    for (; at > 0 && is_before(&copy, &h->notices.items[at - 1]); at--)
        h->notices.items[at] = h->notices.items[at - 1];
    copy.change = ++h->change;
    h->notices.items[at] = copy;
    while (h->notices.count > NOTICES_MAX)
        drop(h, oldest_closed(h));
    return 0;
}

static bool has_memo(const struct notice *n)
{
    return !fields_equal(&notice_memo_type, &n->memo, &(struct notice_memo){ 0 });
}

int history_merge(struct history *h, const struct notice *n)
{
    struct notice *own = find(h, &n->id);

    if (own == NULL)
        return insert(h, n);
    for (size_t i = own->owed.count; i-- > 0;)
        if (!notice_is_owed(n, own->owed.items[i]))
            history_delivered(h, &n->id, own->owed.items[i]);
    /* This manager's stored copy of a notice may lack the memo. */
    if (n->count == own->count && !has_memo(own) && has_memo(n)) {
        own->memo = n->memo;
        own->change = ++h->change;
    }
    if (n->count <= own->count)
        return 0;
    own->count = n->count;
    own->last_at = n->last_at;
    own->mark = n->mark;
    own->memo = n->memo;
    own->change = ++h->change;
    return str_set(&own->message, n->message);
}

struct history history_page(const struct history *h, uint64_t after,
                            struct notice room[HISTORY_PAGE_LEN])
{
    struct history page = { h->cluster_id, after > h->change ? 0 : after, { room, 0 }, 0 };

    while (page.notices.count < HISTORY_PAGE_LEN) {
        const struct notice *next = NULL;

        for (size_t i = 0; i < h->notices.count; i++)
            if (h->notices.items[i].change > page.change &&
                (next == NULL || h->notices.items[i].change < next->change))
                next = &h->notices.items[i];
        if (next == NULL)
            break;
        room[page.notices.count++] = *next;
        page.change = next->change;
    }
    return page;
}
