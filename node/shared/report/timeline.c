/* Keeps a week of the usage of services, containers and nodes, in a fixed size.
 *
 * A frame that arrives is compared with the present frames of its span. If they have no source in common, the two
 * are added. Otherwise the one that knows more replaces the other. */
#include "node/shared/report/timeline.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/hash.h"

FIELDS_DEFINE(timeline_row, TIMELINE_ROW_FIELDS);
FIELDS_DEFINE(timeline_rows, TIMELINE_ROWS_FIELDS);
FIELDS_DEFINE(timeline_frame, TIMELINE_FRAME_FIELDS);
FIELDS_DEFINE(timeline, TIMELINE_FIELDS);
FIELDS_DEFINE(timeline_question, TIMELINE_QUESTION_FIELDS);

#define FIGURE_MAX     (UINT64_C(1) << 48)
#define SKEW_MAX_S     60
#define PAGE_LEN_MAX   (48 * KIB)
#define FRAME_OVERHEAD 64 /* encoded, without rows and sources */

/* Frames are joined into one of `len` when that has been over for `age`: 120 + 105 + 192 + 132 in a week, and
 * 8 + 5 + 6 that wait for the end of a longer one. */
static const struct tier {
    int64_t len, age;
} tiers[] = { { TIMELINE_SLOT_S, 0 }, { 120, 30 * 60 }, { 600, 4 * 3600 }, { 3600, 36 * 3600 } };

uint32_t timeline_source(const struct id *node)
{
    return (uint32_t)hash_bytes(&(struct hash_seed){ { 0 } }, id_slice(node));
}

/* --- Rows */

static uint64_t sum(uint64_t a, uint64_t b)
{
    return MIN(MIN(a, FIGURE_MAX) + MIN(b, FIGURE_MAX), FIGURE_MAX);
}

static int compare_subjects(const struct timeline_row *a, const struct timeline_row *b)
{
    int order = strcmp(str_or_empty(a->name), str_or_empty(b->name));

    if (a->kind != b->kind)
        return a->kind < b->kind ? -1 : 1;
    return order != 0 ? order : (a->source > b->source) - (a->source < b->source);
}

/* The first row that does not come before `like`. */
static size_t place_of(const struct timeline_row_list *l, const struct timeline_row *like)
{
    size_t low = 0, high = l->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (compare_subjects(&l->items[middle], like) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

const struct timeline_row *timeline_rows_find(const struct timeline_rows *rows,
                                              const struct timeline_row *like)
{
    const struct timeline_row_list *l = &rows->list;
    size_t i = place_of(l, like);

    return i < l->count && compare_subjects(&l->items[i], like) == 0 ? &l->items[i] : NULL;
}

/* Adds a row of zeros if there is none, and keeps the order. NULL: no memory. */
static struct timeline_row *row_for(struct timeline_rows *rows, const struct timeline_row *like)
{
    struct timeline_row_list *l = &rows->list;
    struct timeline_row fresh = { .kind = like->kind, .source = like->source };
    size_t i = place_of(l, like);

    if (i < l->count && compare_subjects(&l->items[i], like) == 0)
        return &l->items[i];
    if (str_set(&fresh.name, like->name) < 0 || LIST_ADD(l) == NULL) {
        fields_deinit(&timeline_row_type, &fresh);
        return NULL;
    }
    memmove(&l->items[i + 1], &l->items[i], (l->count - 1 - i) * sizeof(fresh));
    l->items[i] = fresh;
    return &l->items[i];
}

enum joining { SAME_TIME, OTHER_TIME };

static int join_row(struct timeline_rows *rows, const struct timeline_row *row, enum joining how)
{
    struct timeline_row *to = row_for(rows, row);

    if (to == NULL)
        return -ENOMEM;
    to->samples =
        how == SAME_TIME ? MAX(to->samples, row->samples) : sum(to->samples, row->samples);
    to->peak_kib =
        how == SAME_TIME ? sum(to->peak_kib, row->peak_kib) : MAX(to->peak_kib, row->peak_kib);
    to->sum_kib = sum(to->sum_kib, row->sum_kib);
    to->cpu_ms = sum(to->cpu_ms, row->cpu_ms);
    to->restarts = sum(to->restarts, row->restarts);
    return 0;
}

int timeline_rows_add(struct timeline_rows *rows, const struct timeline_row *row)
{
    return join_row(rows, row, SAME_TIME);
}

int timeline_rows_extend(struct timeline_rows *rows, const struct timeline_row *row)
{
    return join_row(rows, row, OTHER_TIME);
}

uint64_t timeline_cpu_per_slot(uint64_t cpu_ms, mono_ns elapsed)
{
    const uint64_t slot_ms = TIMELINE_SLOT_S * UINT64_C(1000), ms = elapsed / NS_PER_MS;

    return ms < slot_ms - slot_ms / 5 ? cpu_ms : (MIN(cpu_ms, FIGURE_MAX) * slot_ms + ms / 2) / ms;
}

/* One processor counts as much as a GiB, and so does a restart. */
static uint64_t importance(const struct timeline_row *r)
{
    return r->peak_kib + r->cpu_ms * KIB / (MAX(r->samples, 1) * TIMELINE_SLOT_S) +
           MIN(r->restarts, 1024) * MIB;
}

/* Moves the least important row of the most frequent kind to the others of its kind. */
static int fold_one(struct timeline_rows *rows)
{
    struct timeline_row_list *l = &rows->list;
    size_t counts[16] = { 0 }, least = l->count;
    struct timeline_row gone, others;
    char name[] = TIMELINE_OTHERS;
    uint32_t kind = 0;
    int rc;

    for (size_t i = 0; i < l->count; i++)
        if (++counts[l->items[i].kind % ARRAY_LEN(counts)] > counts[kind])
            kind = l->items[i].kind % ARRAY_LEN(counts);
    for (size_t i = 0; i < l->count; i++) {
        const struct timeline_row *r = &l->items[i];

        if (r->kind == kind && (r->source != 0 || strcmp(str_or_empty(r->name), name) != 0) &&
            (least == l->count || importance(r) < importance(&l->items[least])))
            least = i;
    }
    if (least == l->count)
        return ERR_INVALID;
    others = gone = l->items[least];
    l->count--;
    memmove(&l->items[least], &l->items[least + 1], (l->count - least) * sizeof(gone));
    others.name = name;
    others.source = 0;
    rc = timeline_rows_add(rows, &others);
    fields_deinit(&timeline_row_type, &gone);
    return rc;
}

static int encode_rows(struct timeline_rows *rows, struct bytes *out)
{
    struct buf bytes;
    int rc = 0;

    buf_init(&bytes, MIB);
    while (rc == 0 && (rc = fields_encode(&timeline_rows_type, rows, &bytes, NULL)) == 0 &&
           bytes.len > TIMELINE_ROWS_LEN_MAX) {
        /* A row has less than 128 bytes, so this never folds more than it must. */
        for (size_t n = (bytes.len - TIMELINE_ROWS_LEN_MAX) / 128 + 1; n > 0 && rc == 0; n--)
            rc = fold_one(rows);
        buf_clear(&bytes);
    }
    if (rc == 0)
        rc = bytes_set(out, buf_slice(&bytes));
    buf_deinit(&bytes);
    return rc;
}

/* --- Frames */

/* Frames on their way to becoming one. */
struct draft {
    struct timeline_rows rows;
    struct timeline_frame frame; /* without rows */
};

static bool has_source(const struct u64_list *sources, uint64_t source)
{
    for (size_t i = 0; i < sources->count; i++)
        if (sources->items[i] == source)
            return true;
    return false;
}

static int compare_numbers(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

/* A list that is full takes no more: only a cluster that has had more nodes in an hour has such frames. */
static int add_sources(struct u64_list *to, const struct u64_list *from)
{
    for (size_t i = 0; i < from->count && to->count < TIMELINE_SOURCES_MAX; i++) {
        if (has_source(to, from->items[i]))
            continue;
        if (LIST_ADD(to) == NULL)
            return -ENOMEM;
        to->items[to->count - 1] = from->items[i];
    }
    if (to->count > 1)
        qsort(to->items, to->count, sizeof(*to->items), compare_numbers);
    return 0;
}

static int draft_add(struct draft *d, const struct timeline_frame *f, enum joining how)
{
    struct timeline_rows rows = { 0 };
    int rc = fields_decode(&timeline_rows_type, bytes_slice(&f->rows), &rows, NULL);

    for (size_t i = 0; i < rows.list.count && rc == 0; i++)
        rc = join_row(&d->rows, &rows.list.items[i], how);
    fields_deinit(&timeline_rows_type, &rows);
    d->frame.weight = sum(d->frame.weight, f->weight);
    return rc < 0 ? rc : add_sources(&d->frame.sources, &f->sources);
}

static void draft_deinit(struct draft *d)
{
    fields_deinit(&timeline_rows_type, &d->rows);
    fields_deinit(&timeline_frame_type, &d->frame);
}

/* The frames from `first` up to `end`. */
struct span {
    size_t first, end;
};

/* Those that overlap the time. */
static struct span span_of(const struct timeline *t, int64_t start, int64_t len)
{
    const struct timeline_frame *all = t->frames.items;
    struct span s = { 0, 0 };

    while (s.first < t->frames.count && all[s.first].start + all[s.first].len <= start)
        s.first++;
    for (s.end = s.first; s.end < t->frames.count && all[s.end].start < start + len;)
        s.end++;
    return s;
}

static void drop(struct timeline *t, struct span s)
{
    struct timeline_frame_list *l = &t->frames;

    if (s.first == s.end)
        return;
    for (size_t i = s.first; i < s.end; i++)
        fields_deinit(&timeline_frame_type, &l->items[i]);
    memmove(&l->items[s.first], &l->items[s.end], (l->count - s.end) * sizeof(*l->items));
    l->count -= s.end - s.first;
}

/* Puts the draft in the place of the span. After an error the timeline is as it was. */
static int put(struct timeline *t, struct span s, struct draft *d, int64_t now)
{
    struct timeline_frame_list *l = &t->frames;
    int rc = encode_rows(&d->rows, &d->frame.rows);

    if (rc < 0 || LIST_ADD(l) == NULL)
        return rc < 0 ? rc : -ENOMEM;
    memmove(&l->items[s.end + 1], &l->items[s.end], (l->count - 1 - s.end) * sizeof(*l->items));
    d->frame.change = ++t->change;
    l->items[s.end] = d->frame;
    d->frame = (struct timeline_frame){ 0 };
    drop(t, s);
    /* Only a clock that was set back leaves so many. The frame that is farthest from it gives way. */
    if (l->count > TIMELINE_FRAMES_MAX) {
        size_t i = l->items[l->count - 1].start - now > now - l->items[0].start ? l->count - 1 : 0;

        drop(t, (struct span){ i, i + 1 });
    }
    return 0;
}

static bool is_well_formed(const struct timeline_frame *f, int64_t start)
{
    bool has_tier = false;

    for (size_t i = 0; i < ARRAY_LEN(tiers); i++)
        has_tier |= f->len == tiers[i].len;
    for (size_t i = 1; i < f->sources.count; i++)
        if (f->sources.items[i - 1] >= f->sources.items[i])
            return false;
    return has_tier && start >= 0 && start % f->len == 0 && f->sources.count > 0 && f->weight > 0;
}

/* While the nodes still have their own frames, no source is given up: the missing ones will come from there. */
static int merge_frame(struct timeline *t, const struct timeline_frame *f, int64_t start,
                       int64_t now)
{
    struct draft d = { .frame = { .start = start, .len = f->len } };
    struct span s = span_of(t, start, f->len);
    bool shares = false, lacks = false;
    uint64_t weight = 0;
    int rc = 0;

    for (size_t i = s.first; i < s.end; i++) {
        const struct timeline_frame *own = &t->frames.items[i];

        if (own->len > f->len)
            return 0; /* the sender will join its frames too */
        weight += own->weight;
        for (size_t k = 0; k < own->sources.count; k++) {
            bool has = has_source(&f->sources, own->sources.items[k]);

            shares |= has;
            lacks |= !has;
        }
        shares |= own->sources.count == TIMELINE_SOURCES_MAX;
    }
    if (shares && (f->weight <= weight || (lacks && now - start < TIMELINE_OWN_KEPT_S)))
        return 0;
    for (size_t i = s.first; i < s.end && !shares && rc == 0; i++)
        rc = draft_add(&d, &t->frames.items[i], OTHER_TIME);
    if (rc == 0)
        rc = draft_add(&d, f, SAME_TIME);
    if (rc == 0)
        rc = put(t, s, &d, now);
    draft_deinit(&d);
    return rc == -ENOMEM ? rc : 0;
}

int timeline_merge(struct timeline *t, const struct timeline *page, int64_t shift, int64_t now)
{
    int rc = 0;

    for (size_t i = 0; i < page->frames.count && rc == 0; i++) {
        const struct timeline_frame *f = &page->frames.items[i];
        int64_t start = f->start + shift, end = start + f->len;

        if (is_well_formed(f, start) && end <= now + SKEW_MAX_S + 2 * TIMELINE_SLOT_S &&
            end > now - TIMELINE_KEPT_S)
            rc = merge_frame(t, f, start, now);
    }
    return rc;
}

int timeline_restore(struct timeline *t, const struct timeline *file, int64_t now)
{
    int rc = 0;

    for (size_t i = 0; i < file->frames.count && rc == 0; i++) {
        const struct timeline_frame *f = &file->frames.items[i];

        if (is_well_formed(f, f->start))
            rc = merge_frame(t, f, f->start, now);
    }
    return rc;
}

void timeline_drop_from(struct timeline *t, int64_t now)
{
    drop(t, (struct span){ span_of(t, now, 0).first, t->frames.count });
}

int timeline_record(struct timeline *t, uint32_t source, struct timeline_rows *rows, int64_t now)
{
    uint64_t sources[] = { source };
    struct timeline_frame f = { .start = now - now % TIMELINE_SLOT_S,
                                .len = TIMELINE_SLOT_S,
                                .sources = { sources, 1 },
                                .weight = 1 };
    int rc = encode_rows(rows, &f.rows);

    if (rc == 0)
        rc = timeline_merge(t, &(struct timeline){ .frames = { &f, 1 } }, 0, now);
    bytes_clear(&f.rows);
    return rc;
}

int64_t timeline_shift(const struct timeline *page, int64_t now)
{
    int64_t skew = now - page->now;

    return skew >= -SKEW_MAX_S && skew <= SKEW_MAX_S ? 0 : skew - skew % TIMELINE_SLOT_S;
}

static int64_t due_len(int64_t start, int64_t now)
{
    size_t i = ARRAY_LEN(tiers) - 1;

    while (i > 0 && start - start % tiers[i].len + tiers[i].len + tiers[i].age > now)
        i--;
    return tiers[i].len;
}

int timeline_age(struct timeline *t, int64_t now, int64_t kept)
{
    int rc = 0;

    drop(t, (struct span){ 0, span_of(t, now - kept, 0).first });
    for (size_t i = 0; i < t->frames.count && rc == 0; i++) {
        int64_t start = t->frames.items[i].start, len = due_len(start, now);
        struct draft d = { .frame = { .start = start - start % len, .len = len } };
        struct span s;

        if (t->frames.items[i].len >= len)
            continue;
        s = span_of(t, d.frame.start, len);
        for (size_t k = s.first; k < s.end && rc == 0; k++)
            rc = draft_add(&d, &t->frames.items[k], OTHER_TIME);
        if (rc == 0)
            rc = put(t, s, &d, now);
        draft_deinit(&d);
        i = s.first;
    }
    return rc;
}

struct timeline timeline_page(const struct timeline *t, uint64_t change, int64_t now,
                              struct timeline_frame room[TIMELINE_PAGE_LEN])
{
    /* A count beyond this one is from before a restart at which the clock went back. */
    struct timeline page = {
        t->cluster_id, change > t->change ? 0 : change, { room, 0 }, now, false
    };
    size_t len = 0;

    for (;;) {
        const struct timeline_frame *next = NULL;

        for (size_t i = 0; i < t->frames.count; i++) {
            const struct timeline_frame *f = &t->frames.items[i];

            if (f->change > page.change && (next == NULL || f->change < next->change))
                next = f;
        }
        if (next == NULL)
            return page;
        len += FRAME_OVERHEAD + next->rows.len + 9 * next->sources.count;
        page.has_more = page.frames.count == TIMELINE_PAGE_LEN || len > PAGE_LEN_MAX;
        if (page.has_more)
            return page;
        room[page.frames.count++] = *next;
        page.change = next->change;
    }
}
