#include "runtime/log/log_marks.h"

#include <endian.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "runtime/log/logfile.h"

#define ATTRIBUTE      "user.shoal.marks"
#define MARKS_MAX      32
#define BLOCK_LEN      (64 * KIB)
#define SCAN_BYTES_MAX (128 * MIB) /* of one update: the rotation of other logs waits for it */

struct mark {
    off_t offset;   /* of a record; never 0 */
    wall_ns time;   /* of that record */
    wall_ns latest; /* of the records before it */
};

struct marks {
    struct mark items[MARKS_MAX]; /* by offset */
    size_t count;
};

/* --- The attribute. Its size is constant, so that a full disk refuses the first write or none. */

static void load(int fd, struct marks *out)
{
    uint64_t words[MARKS_MAX][3];

    out->count = 0;
    if (fgetxattr(fd, ATTRIBUTE, words, sizeof(words)) != (ssize_t)sizeof(words))
        return;
    for (size_t i = 0; i < MARKS_MAX && words[i][0] != 0; i++)
        out->items[out->count++] = (struct mark){ .offset = (off_t)le64toh(words[i][0]),
                                                  .time = (wall_ns)le64toh(words[i][1]),
                                                  .latest = (wall_ns)le64toh(words[i][2]) };
}

static bool store(int fd, const struct marks *m)
{
    uint64_t words[MARKS_MAX][3] = { { 0 } };

    for (size_t i = 0; i < m->count; i++) {
        words[i][0] = htole64((uint64_t)m->items[i].offset);
        words[i][1] = htole64((uint64_t)m->items[i].time);
        words[i][2] = htole64((uint64_t)m->items[i].latest);
    }
    return fsetxattr(fd, ATTRIBUTE, words, sizeof(words), 0) == 0;
}

/* A file that was truncated, or lost its end in a power failure, keeps marks of former records. */
static bool is_current(int fd, const struct mark *mark)
{
    uint8_t head[LOG_HEAD_LEN_MAX];
    ssize_t n = pread(fd, head, sizeof(head), mark->offset);
    struct log_record r;

    return n > 0 && log_parse(slice_of(head, (size_t)n), &r) == 0 && r.time == mark->time;
}

/* --- Setting marks */

/* Drops the mark whose loss costs a reader least, compared with what it wants to read. The gaps so
 * grow with the distance from the end. */
static void drop_one(struct marks *m)
{
    off_t end = m->items[m->count - 1].offset;
    size_t cheapest = 0;
    double least = 0;

    for (size_t i = 0; i + 1 < m->count; i++) {
        off_t before = i == 0 ? 0 : m->items[i - 1].offset, after = m->items[i + 1].offset;
        double cost = ((double)after - (double)before) /
                      ((double)end - (double)after + (double)LOG_MARK_STEP);

        if (i == 0 || cost < least) {
            cheapest = i;
            least = cost;
        }
    }
    m->count--;
    memmove(&m->items[cheapest], &m->items[cheapest + 1],
            (m->count - cheapest) * sizeof(m->items[0]));
}

static struct mark last_of(const struct marks *m)
{
    return m->count == 0 ? (struct mark){ 0 } : m->items[m->count - 1];
}

static void add(struct marks *m, struct mark mark)
{
    if (m->count == MARKS_MAX)
        drop_one(m);
    m->items[m->count++] = mark;
}

/* What a scan knows of the records that it has passed. */
struct passed {
    struct log_streams streams;
    wall_ns latest;
};

/* Moves `here` to the last whole record of the block that does not continue a line: a reader that began
 * there would not know the line's time. Returns the bytes that are done with. */
static size_t scan_block(struct slice block, off_t offset, struct mark *here, struct passed *p)
{
    struct log_parser parser = { .time_len = 0 };
    const uint8_t *end;
    size_t at = 0;

    while ((end = memchr(block.ptr + at, '\n', block.len - at)) != NULL) {
        struct slice line = slice_of(block.ptr + at, (size_t)(end - block.ptr) - at);
        struct log_record r;

        if (log_parse_next(&parser, line, &r) == 0) {
            log_streams_pass(&p->streams, &r);
            if (r.time <= r.line_time)
                *here = (struct mark){ .offset = offset + (off_t)at,
                                       .time = r.time,
                                       .latest = p->latest };
            p->latest = MAX(p->latest, r.time);
        }
        at += line.len + 1;
    }
    return at == 0 && block.len == BLOCK_LEN ? block.len : at; /* no record is that long */
}

static void scan(int fd, struct marks *m)
{
    uint8_t block[BLOCK_LEN];
    struct mark here = last_of(m);
    const off_t start = here.offset;
    struct passed passed = { .latest = here.latest };
    off_t offset = start;

    while (offset - start < (off_t)SCAN_BYTES_MAX) {
        ssize_t n = pread(fd, block, sizeof(block), offset);
        size_t done = n <= 0 ? 0 : scan_block(slice_of(block, (size_t)n), offset, &here, &passed);

        if (done == 0)
            break;
        offset += (off_t)done;
        if (here.offset - last_of(m).offset >= (off_t)LOG_MARK_STEP)
            add(m, here);
    }
    if (here.offset > last_of(m).offset)
        add(m, here);
}

void log_marks_update(const char *path, uint64_t unmarked_max)
{
    struct marks m;
    struct stat st;
    int fd;

    if (stat(path, &st) < 0 || (uint64_t)st.st_size <= unmarked_max)
        return;
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    load(fd, &m);
    if (m.count > 0 && !is_current(fd, &m.items[m.count - 1]))
        m.count = 0;
    /* Stored before the scan too: where that fails, each update would read the whole file again. */
    if (st.st_size - last_of(&m).offset > (off_t)unmarked_max && store(fd, &m)) {
        scan(fd, &m);
        (void)store(fd, &m);
    }
    close(fd);
}

off_t log_marks_find(int fd, wall_ns since)
{
    struct marks m;

    load(fd, &m);
    while (m.count > 0 && last_of(&m).latest >= since)
        m.count--;
    return m.count > 0 && is_current(fd, &m.items[m.count - 1]) ? last_of(&m).offset : 0;
}
