#include "runtime/log/log_reader.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "runtime/log/log_marks.h"

#define TAIL_BLOCK        65536
#define TAIL_LINE_LEN_MAX LOG_LINE_LEN_MAX /* a longer line counts as several, as in Docker */
#define TAIL_LOOK_BACK    32768 /* for the start of a line that is open where a tail begins */
#define OPEN_ATTEMPTS     16    /* each lost against a rotation */

void log_reader_init(struct log_reader *r, const char *dir, const struct logs_options *options)
{
    r->dir = path_of("%s", dir);
    r->tail = options->tail;
    r->since = options->since;
    r->starts[STREAM_STDOUT].len = r->starts[STREAM_STDERR].len = 0;
    r->streams = (struct log_streams){ 0 };
    r->fd = -1;
    r->at_end = false;
    r->last = 0;
    r->parser = (struct log_parser){ .time_len = 0 };
    r->len = r->parsed = 0;
}

void log_reader_deinit(struct log_reader *r)
{
    fd_close(r->fd);
    r->fd = -1;
}

/* --- Which file */

static int open_number(const struct log_reader *r, uint32_t number)
{
    struct path p = log_path(r->dir.text, number);
    int fd = open(p.text, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return -errno;
    return fd;
}

static void take_file(struct log_reader *r, int fd)
{
    fd_close(r->fd);
    r->fd = fd;
}

/* Its rest may be older than `since`, if the clock has stepped back. */
static bool is_in_recent_line(const struct log_reader *r)
{
    for (size_t i = STREAM_STDOUT; i <= STREAM_STDERR; i++) {
        if (r->streams.of[i].is_mid_line && r->streams.of[i].line_time >= r->since)
            return true;
    }
    return false;
}

static void keep_start(struct log_line_start *start, const struct log_record *record)
{
    if (!record->partial || record->text.len > sizeof(start->text) - start->len) {
        start->len = 0;
        return;
    }
    if (start->len == 0)
        start->time = record->line_time;
    memcpy(start->text + start->len, record->text.ptr, record->text.len);
    start->len += record->text.len;
}

/* Learns which lines are open where a tail begins. The streams are known at `from`. */
static void pass_to_tail(struct log_reader *r, off_t from, off_t at)
{
    uint8_t block[TAIL_LOOK_BACK];
    off_t offset = MAX(from, at - TAIL_LOOK_BACK);
    ssize_t n = pread(r->fd, block, (size_t)(at - offset), offset);
    size_t len = n < 0 ? 0 : (size_t)n, done = 0;
    const uint8_t *end;

    if (offset > from)
        r->streams = (struct log_streams){ 0 };
    while ((end = memchr(block + done, '\n', len - done)) != NULL) {
        struct slice line = slice_of(block + done, (size_t)(end - block) - done);
        bool is_cut = done == 0 && offset > from;
        struct log_record record;

        done += line.len + 1;
        if (is_cut || log_parse_next(&r->parser, line, &record) < 0)
            continue;
        log_streams_pass(&r->streams, &record);
        keep_start(&r->starts[record.source], &record);
        if (done == len || record.line_time < r->since)
            r->starts[record.source].len = 0; /* the tail has counted it as a line, or too old */
    }
}

/* Reading begins at `at`, or later if nothing before is recent enough. */
static int begin_at(struct log_reader *r, off_t at)
{
    off_t recent = 0;

    if (r->since != 0 && !is_in_recent_line(r))
        recent = log_marks_find(r->fd, r->since);
    if (recent > 0)
        r->streams = (struct log_streams){ 0 };
    if (at > recent)
        pass_to_tail(r, recent, at);
    return lseek(r->fd, MAX(at, recent), SEEK_SET) < 0 ? -errno : 0;
}

/* The search for the start of a tail, from the newest record back. */
struct tail {
    uint64_t left;   /* lines that are still wanted */
    off_t piece_len; /* of the partial records since the last one that counted */
};

/* Counts the record of `len` bytes at the start of `bytes`. conmon cuts a line wherever a read ends,
 * so only its last piece counts. */
static bool is_before_tail(struct tail *t, struct slice bytes, off_t len)
{
    struct log_record r;

    if (log_parse(slice_of(bytes.ptr, MIN(bytes.len, (size_t)len)), &r) < 0)
        return false;
    t->piece_len += len;
    if (r.partial && t->piece_len < TAIL_LINE_LEN_MAX)
        return false;
    t->piece_len = 0;
    return t->left-- == 0;
}

/* Goes back through the file. Returns where the tail begins; 0: at its start, or in an older file. */
static off_t find_in_file(int fd, struct tail *t)
{
    uint8_t block[TAIL_BLOCK + LOG_HEAD_LEN_MAX];
    off_t offset = lseek(fd, 0, SEEK_END), record_end = 0;
    ssize_t n = 0;

    while (offset > 0) {
        size_t len = (size_t)MIN(offset, TAIL_BLOCK);

        offset -= (off_t)len;
        n = pread(fd, block, len + LOG_HEAD_LEN_MAX, offset);
        if (n < (ssize_t)len)
            return 0;
        for (size_t i = len; i > 0; i--) {
            off_t start = offset + (off_t)i;

            if (block[i - 1] != '\n')
                continue;
            if (record_end > 0 &&
                is_before_tail(t, slice_of(block + i, (size_t)n - i), record_end - start))
                return record_end;
            record_end = start;
        }
    }
    return is_before_tail(t, slice_of(block, (size_t)n), record_end) ? record_end : 0;
}

static bool is_same_file(int a, int b)
{
    struct stat x, y;

    return a >= 0 && fstat(a, &x) == 0 && fstat(b, &y) == 0 && x.st_ino == y.st_ino &&
           x.st_dev == y.st_dev;
}

/* Counts lines from the newest file back, and stays in the one where the tail begins. A file that
 * a rotation renames meanwhile is met twice, and counts once. */
static int open_tail(struct log_reader *r)
{
    uint32_t oldest = log_oldest(r->dir.text);
    struct tail tail = { .left = r->tail,
                         .piece_len = TAIL_LINE_LEN_MAX }; /* an open line counts */
    off_t at = 0;

    for (uint32_t i = 0; i <= oldest && at == 0; i++) {
        int fd = open_number(r, i);

        if (fd < 0 || is_same_file(r->fd, fd)) {
            fd_close(fd);
            continue;
        }
        take_file(r, fd);
        at = find_in_file(fd, &tail);
    }
    if (r->fd < 0)
        return -ENOENT;
    return begin_at(r, at);
}

static int open_first(struct log_reader *r)
{
    int fd = -ENOENT;

    if (r->tail != LOGS_TAIL_ALL)
        return open_tail(r);
    for (int i = 0; i < OPEN_ATTEMPTS && fd == -ENOENT; i++)
        fd = open_number(r, log_oldest(r->dir.text));
    if (fd < 0)
        return fd;
    take_file(r, fd);
    return begin_at(r, 0);
}

/* Our file has been rotated away altogether: the oldest that was written to after it. */
static uint32_t find_younger_than_last(const struct log_reader *r, uint32_t oldest)
{
    for (uint32_t i = oldest; i > 0; i--) {
        struct path p = log_path(r->dir.text, i);
        struct stat st;

        if (stat(p.text, &st) == 0 &&
            (wall_ns)st.st_mtim.tv_sec * (wall_ns)NS_PER_S + st.st_mtim.tv_nsec > r->last)
            return i;
    }
    return 0;
}

/* The number of the file that follows the open one; false: it is the newest. */
static bool find_newer(const struct log_reader *r, uint32_t *out)
{
    uint32_t oldest = log_oldest(r->dir.text);
    struct stat mine, st;

    if (fstat(r->fd, &mine) < 0)
        return false;
    for (uint32_t i = 0; i <= oldest; i++) {
        struct path p = log_path(r->dir.text, i);

        if (stat(p.text, &st) < 0 || st.st_ino != mine.st_ino || st.st_dev != mine.st_dev)
            continue;
        if (i == 0)
            return false;
        *out = i - 1;
        return access(log_path(r->dir.text, i - 1).text, F_OK) == 0;
    }
    *out = find_younger_than_last(r, oldest);
    return access(log_path(r->dir.text, *out).text, F_OK) == 0;
}

static int move_on(struct log_reader *r, uint32_t number)
{
    int fd = open_number(r, number);

    if (fd < 0)
        return fd == -ENOENT ? 0 : fd; /* it has just got another number */
    take_file(r, fd);
    return begin_at(r, 0);
}

/* --- Reading */

static ssize_t read_more(struct log_reader *r)
{
    ssize_t n;

    do {
        n = read(r->fd, r->buffer + r->len, LOG_READER_CHUNK - r->len);
    } while (n < 0 && errno == EINTR);
    return n < 0 ? -errno : n;
}

static void drop_parsed(struct log_reader *r)
{
    memmove(r->buffer, r->buffer + r->parsed, r->len - r->parsed);
    r->len -= r->parsed;
    r->parsed = 0;
    if (r->len == LOG_READER_CHUNK && memchr(r->buffer, '\n', LOG_READER_CHUNK) == NULL)
        r->len = 0; /* no line of ours is that long: something else wrote there */
}

int log_reader_fill(struct log_reader *r)
{
    uint32_t newer;
    ssize_t n;
    int rc;

    drop_parsed(r);
    r->at_end = false;
    if (r->fd < 0) {
        rc = open_first(r);
        r->at_end = rc == -ENOENT;
        if (rc < 0)
            return rc == -ENOENT ? 0 : rc;
    }
    while ((n = read_more(r)) == 0 && find_newer(r, &newer)) {
        n = read_more(r); /* only this end is final: see the header */
        if (n != 0)
            break;
        rc = move_on(r, newer);
        if (rc < 0)
            return rc;
    }
    if (n < 0)
        return (int)n;
    r->len += (size_t)n;
    r->at_end = n == 0;
    return 0;
}

/* Puts the start of the record's line in its place, if that is still to be given out. */
static bool take_start(struct log_reader *r, struct log_record *record)
{
    struct log_line_start *start = &r->starts[record->source];

    if (start->len == 0)
        return false;
    record->time = record->line_time = start->time;
    record->partial = true;
    record->text = slice_of(start->text, start->len);
    start->len = 0;
    return true;
}

bool log_reader_next(struct log_reader *r, struct log_record *out)
{
    while (r->parsed < r->len) {
        uint8_t *line = r->buffer + r->parsed;
        uint8_t *end = memchr(line, '\n', r->len - r->parsed);

        if (end == NULL)
            return false;
        r->parsed += (size_t)(end - line) + 1;
        if (log_parse_next(&r->parser, slice_of(line, (size_t)(end - line)), out) < 0)
            continue;
        if (take_start(r, out)) {
            r->parsed = (size_t)(line - r->buffer);
            return true;
        }
        if (!out->partial)
            out->text.len++; /* its newline is just behind it */
        log_streams_pass(&r->streams, out);
        r->last = out->time;
        return true;
    }
    return false;
}

bool log_record_is_wanted(const struct log_record *record, const struct logs_options *o)
{
    wall_ns time = o->is_resuming ? record->time : record->line_time;
    bool both = !o->out && !o->err;

    if (!both && !(record->source == STREAM_STDOUT ? o->out : o->err))
        return false;
    return time >= o->since && (o->until == 0 || time <= o->until);
}

/* Appends the text, and drops as much from the beginning of `out` as that needs. */
static void append_keeping_end(char out[LOG_LAST_LINES_LEN_MAX + 1], struct slice text)
{
    size_t added = MIN(text.len, (size_t)LOG_LAST_LINES_LEN_MAX), len = strlen(out);
    size_t kept = MIN(len, LOG_LAST_LINES_LEN_MAX - added);

    memmove(out, out + len - kept, kept);
    for (size_t i = 0; i < added; i++) {
        uint8_t c = text.ptr[text.len - added + i];

        out[kept + i] = (char)(c < ' ' ? ' ' : c);
    }
    out[kept + added] = '\0';
}

void log_last_lines(const char *dir, char out[LOG_LAST_LINES_LEN_MAX + 1])
{
    struct log_reader *r = malloc(sizeof(*r));
    struct log_record record;

    out[0] = '\0';
    if (r == NULL)
        return;
    log_reader_init(r, dir, &(struct logs_options){ .tail = 3 });
    while (!r->at_end && log_reader_fill(r) == 0)
        while (log_reader_next(r, &record))
            append_keeping_end(out, record.text);
    log_reader_deinit(r);
    free(r);
}
