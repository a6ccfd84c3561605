/* Encodes, lists and reads the files of points. */
#include "mirror/points/point_file.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/byte_order.h"
#include "base/err.h"
#include "mirror/points/zero_runs.h"

#define SUM_LEN 8
/* A read that fails or finds corruption is retried, because damage costs points. The disk's fault
 * may pass, or another process may have been rewriting the header or the record's head. */
#define READ_ATTEMPTS 3

enum { VERSION_PLAIN = 1, VERSION_PACKED = 2 };
/* How a record's data is stored. Any value above FORM_ZEROS means that the data is packed
 * (zero_runs.h), and gives the packed length in bytes. */
enum { FORM_PLAIN = 0, FORM_ZEROS = 1 };

enum {
    FLAG_MARKED = 1,
    FLAG_CONFIRMED = 2,
    FLAG_FOR_JOB = 4,
    FLAG_FOR_REWIND = 8,
    FLAG_UNMEASURED = 16,
    FLAG_LACKS_PAST = 32,
    FLAG_REDATED = 64,
};

/* The upper 24 bits of the flags store how much data was written into all-zero sectors (`added` in
 * struct point). The unit is ADDED_UNIT bytes. */
#define ADDED_SHIFT 8
#define ADDED_UNIT  (UINT64_C(64) * 1024)

/* The checksum depends on the file's number and the offset, so bytes that a disk has written to the
 * wrong place fail it. */
static uint64_t sum_of(const uint8_t *bytes, size_t len, uint64_t number, uint64_t offset)
{
    return XXH3_64bits_withSeed(bytes + SUM_LEN, len - SUM_LEN, (number << 40) + offset);
}

bool point_error_is_damage(int err)
{
    return err != -ENOMEM && err != -EMFILE && err != -ENFILE && err != -EINTR && err != -EAGAIN;
}

/* --- Headers */

uint32_t point_flags(const struct point *p)
{
    return (p->is_marked ? FLAG_MARKED : 0u) | (p->is_confirmed ? FLAG_CONFIRMED : 0u) |
           (p->is_marked && p->purpose == POINT_FOR_JOB ? FLAG_FOR_JOB : 0u) |
           (p->is_marked && p->purpose == POINT_FOR_REWIND ? FLAG_FOR_REWIND : 0u) |
           (p->is_unmeasured ? FLAG_UNMEASURED : 0u) | (p->lacks_past ? FLAG_LACKS_PAST : 0u) |
           (p->is_redated ? FLAG_REDATED : 0u) |
           (uint32_t)MIN(p->added / ADDED_UNIT, UINT32_MAX >> ADDED_SHIFT) << ADDED_SHIFT;
}

void point_set_flags(struct point *p, uint32_t flags)
{
    p->is_marked = (flags & FLAG_MARKED) != 0;
    p->is_confirmed = (flags & FLAG_CONFIRMED) != 0;
    p->is_unmeasured = (flags & FLAG_UNMEASURED) != 0;
    p->lacks_past = (flags & FLAG_LACKS_PAST) != 0;
    p->is_redated = (flags & FLAG_REDATED) != 0;
    p->added = (flags >> ADDED_SHIFT) * ADDED_UNIT;
    p->purpose = (flags & FLAG_FOR_REWIND) != 0 ? POINT_FOR_REWIND
                 : (flags & FLAG_FOR_JOB) != 0  ? POINT_FOR_JOB
                                                : POINT_FOR_DEPLOY;
}

int point_header_write(const struct point_store *s, const struct point *p)
{
    const uint64_t words[] = { (uint64_t)p->since,        (uint64_t)p->until, p->epoch, p->next,
                               p->next == 0 ? 0 : p->len, p->synced_len };
    uint8_t bytes[POINT_HEADER_LEN];
    uint8_t *at = be_put(be_put(bytes + SUM_LEN, p->is_packed ? VERSION_PACKED : VERSION_PLAIN, 4),
                         point_flags(p), 4);

    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        at = be_put(at, words[i], 8);
    (void)be_put(bytes, sum_of(bytes, sizeof(bytes), p->number, 0), SUM_LEN);
    return s->io->write(s->ctx, p->number, 0, slice_of(bytes, sizeof(bytes)));
}

static int read_header_once(const struct point_store *s, uint64_t number, struct point *out)
{
    static const uint8_t zeros[POINT_HEADER_LEN];
    uint8_t bytes[POINT_HEADER_LEN];
    const int len = s->io->read(s->ctx, number, 0, bytes, sizeof(bytes));

    if (len < 0)
        return len;
    if (len < POINT_HEADER_LEN || memcmp(bytes, zeros, sizeof(bytes)) == 0)
        return -ENOENT;
    if (be_get(bytes, SUM_LEN) != sum_of(bytes, sizeof(bytes), number, 0) ||
        (be_get(bytes + 8, 4) != VERSION_PLAIN && be_get(bytes + 8, 4) != VERSION_PACKED))
        return ERR_CORRUPT;
    *out = (struct point){ .number = number,
                           .since = (wall_ns)be_get(bytes + 16, 8),
                           .until = (wall_ns)be_get(bytes + 24, 8),
                           .epoch = be_get(bytes + 32, 8),
                           .next = be_get(bytes + 40, 8),
                           .len = be_get(bytes + 48, 8),
                           .synced_len = be_get(bytes + 56, 8),
                           .is_packed = be_get(bytes + 8, 4) == VERSION_PACKED };
    point_set_flags(out, (uint32_t)be_get(bytes + 12, 4));
    /* A chain that led backwards would never end. */
    return (out->next != 0 && out->next <= number) || out->since < 0 || out->until < 0 ? ERR_CORRUPT
                                                                                       : 0;
}

int point_header_read(const struct point_store *s, uint64_t number, struct point *out)
{
    int rc = ERR_CORRUPT;

    for (int i = 0; i < READ_ATTEMPTS && rc < 0; i++)
        rc = read_header_once(s, number, out);
    return rc;
}

bool point_covers(const struct point *p, wall_ns time)
{
    return p->is_confirmed && p->since <= time && (p->until == 0 || time <= p->until);
}

/* --- Lists */

struct listing {
    const struct point_store *store;
    struct point_list *all;
};

/* Inserts the point in the order of numbers. A damaged file is left out, and so breaks
 * the chain of all older points. File 0 is an unfinished merge of 0.14.0. */
static int add_point(void *listing, uint64_t number)
{
    const struct listing *l = listing;
    struct point_list *all = l->all;
    size_t at = all->count;
    struct point p;
    const int rc = number == 0 ? -ENOENT : point_header_read(l->store, number, &p);

    if (rc < 0)
        return point_error_is_damage(rc) ? 0 : rc;
    while (at > 0 && all->items[at - 1].number > number)
        at--;
    if (at > 0 && all->items[at - 1].number == number) /* as for the names "1" and "01" */
        return 0;
    if (all->count < all->cap) {
        memmove(&all->items[at + 1], &all->items[at], (all->count++ - at) * sizeof(p));
        all->items[at] = p;
    } else if (at > 0) {
        memmove(&all->items[0], &all->items[1], (at - 1) * sizeof(p));
        all->items[at - 1] = p;
    }
    return 0;
}

static bool has_number(const struct point *items, size_t count, uint64_t number)
{
    for (size_t i = 0; i < count && items[i].number <= number; i++)
        if (items[i].number == number)
            return true;
    return false;
}

int points_list(const struct point_store *s, struct point_list *out)
{
    struct point *items = out->items;
    size_t end, first;
    int rc;

    out->count = 0;
    rc = s->io->list(s->ctx, add_point, &(struct listing){ s, out });
    end = rc < 0 ? 0 : out->count;
    while (end > 0 && !items[end - 1].is_confirmed)
        end--;
    /* The usable points collect at the end of the array, from `first` on. An older file is usable if
     * it leads to a usable file. */
    first = end == 0 ? 0 : end - 1;
    for (size_t i = first; i-- > 0;)
        if (has_number(&items[first], end - first, items[i].next))
            items[--first] = items[i];
    out->count = end - first;
    memmove(items, &items[first], out->count * sizeof(*items));
    return rc;
}

/* Finds the rewind point that covers `time`, searching from the newest point backwards.
 *
 * A time can occur twice, like 10:30 after the wall clock is set back from 11:00 to 10:00. The list
 * is therefore split into sections at each clock change. Only the newest section that includes
 * `time` is searched. */
const struct point *points_find(const struct point_list *all, wall_ns time)
{
    wall_ns run_until = INT64_MAX, later_since = INT64_MAX;

    for (size_t i = all->count; i-- > 0;) {
        const struct point *p = &all->items[i];

        if (!p->is_confirmed)
            continue;
        if (later_since != INT64_MAX && (p->is_unmeasured || p->since > later_since))
            run_until = p->until;
        later_since = p->since;
        if (p->since <= time && time <= run_until)
            return point_covers(p, time) ? p : NULL;
    }
    return NULL;
}

void points_withdraw_hidden(struct point_list *all)
{
    for (size_t i = 0; i < all->count; i++) {
        const struct point_list rest = { .items = &all->items[i], .count = all->count - i };
        struct point *p = rest.items;

        p->is_confirmed = points_find(&rest, p->since) == p;
        for (size_t later = 1; later < rest.count; later++)
            if (p[later].since > p->since && p[later].since < p->until)
                p->until = p[later].since - 1;
    }
}

/* --- Records */

size_t point_record_encode(const struct point_record *r, size_t sector_len, const struct point *p,
                           uint8_t *out)
{
    uint8_t *data = out + POINT_RECORD_HEAD_LEN;
    size_t data_len = r->count * sector_len, form = FORM_PLAIN;

    if (r->data == NULL) {
        form = FORM_ZEROS;
        data_len = 0;
    } else if (p->is_packed && (form = zero_runs_pack(slice_of(r->data, data_len), data)) != 0) {
        data_len = form;
    } else {
        memcpy(data, r->data, data_len);
    }
    (void)be_put(be_put(be_put(out + SUM_LEN, r->sector, 8), r->count, 4), form, 4);
    (void)be_put(out, sum_of(out, POINT_RECORD_HEAD_LEN + data_len, p->number, p->len), SUM_LEN);
    return POINT_RECORD_HEAD_LEN + data_len;
}

void point_padding_begin(uint8_t *out)
{
    memset(out, 0, POINT_RECORD_HEAD_LEN);
    (void)be_put(out + SUM_LEN + 8, POINT_RECORD_SECTORS, 4);
}

int point_reader_start(struct point_reader *r, uint64_t number)
{
    r->offset = POINT_HEADER_LEN;
    return point_header_read(&r->store, number, &r->point);
}

/* Returns 1 if all the bytes exist, and 0 if the file ends before. */
static int read_whole(const struct point_reader *r, size_t at, size_t len)
{
    const int rc =
        r->store.io->read(r->store.ctx, r->point.number, r->offset + at, r->buffer + at, len);

    return rc < 0 ? rc : (size_t)rc == len;
}

/* Returns 1 and a record, or 0 if the file ends before the record does. */
static int read_record_once(struct point_reader *r, struct point_record *out)
{
    const uint8_t *head = r->buffer;
    int rc = read_whole(r, 0, POINT_RECORD_HEAD_LEN);
    size_t form, plain_len, data_len;

    if (rc <= 0)
        return rc;
    *out = (struct point_record){ .sector = be_get(head + 8, 8), .count = be_get(head + 16, 4) };
    if (out->count == 0 || out->count > POINT_RECORD_SECTORS - out->sector % POINT_RECORD_SECTORS)
        return ERR_CORRUPT;
    form = be_get(head + 20, 4);
    plain_len = out->count * r->store.sector_len;
    data_len = form == FORM_PLAIN ? plain_len : form == FORM_ZEROS ? 0 : form;
    if (data_len > plain_len)
        return ERR_CORRUPT;
    /* `skips_data` asks to read only the head of each record. Ignore it for the newest file, which
     * is still being appended to. There, the data is needed to distinguish a complete record from a
     * half-written one or from padding. */
    if (!r->skips_data || r->point.next == 0) {
        if (data_len > 0 && (rc = read_whole(r, POINT_RECORD_HEAD_LEN, data_len)) <= 0)
            return rc;
        if (be_get(head, SUM_LEN) !=
            sum_of(head, POINT_RECORD_HEAD_LEN + data_len, r->point.number, r->offset))
            return ERR_CORRUPT;
        if (form > FORM_ZEROS &&
            !zero_runs_unpack(r->buffer + POINT_RECORD_HEAD_LEN, data_len, plain_len))
            return ERR_CORRUPT;
    }
    r->data_len = data_len;
    out->data = data_len == 0 ? NULL : head + POINT_RECORD_HEAD_LEN;
    r->offset += POINT_RECORD_HEAD_LEN + data_len;
    return 1;
}

/* Only an open file may end within a record. */
static int read_record(struct point_reader *r, struct point_record *out)
{
    int rc = ERR_CORRUPT;

    for (int i = 0; i < READ_ATTEMPTS && rc < 0; i++) {
        rc = read_record_once(r, out);
        if (rc == 0 && r->point.next != 0)
            rc = ERR_CORRUPT;
    }
    return rc;
}

int point_reader_next_in_file(struct point_reader *r, struct point_record *out)
{
    if (r->point.next == 0) {
        int rc = read_record(r, out);

        if (rc != 0)
            return rc;
        /* The writer may have closed the file meanwhile, or dropped it. */
        rc = point_header_read(&r->store, r->point.number, &r->point);
        if (rc < 0 || r->point.next == 0)
            return rc;
    }
    if (r->offset >= r->point.len)
        return 0;
    return read_record(r, out);
}

/* Moves the reader from its current file, A, to the file B that A's header links to. Returns
 * -ENOENT if B has been merged into A meanwhile.
 *
 * Finding a file with B's number does not rule that out, because a different point may have reused
 * the number. But a merge changes A's header before it deletes B. So this function reads A's header
 * again after B's, and checks that it is unchanged. */
static int enter_next_file(struct point_reader *r)
{
    const struct point left = r->point;
    struct point again = { 0 };
    int rc = point_reader_start(r, left.next);

    if (rc == 0)
        rc = point_header_read(&r->store, left.number, &again);
    return rc == 0 && (again.next != left.next || again.len != left.len) ? -ENOENT : rc;
}

int point_reader_next(struct point_reader *r, struct point_record *out)
{
    int rc;

    while ((rc = point_reader_next_in_file(r, out)) == 0 && r->point.next != 0)
        if ((rc = enter_next_file(r)) < 0)
            break;
    return rc;
}
