#include "runtime/log/logfile.h"
#include "base/attr.h"
#include "base/sys/file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/time/time_text.h"
#include "runtime/log/log_marks.h"

#define FILES_MAX     1000
#define SAME_WRITE_NS ((wall_ns)(50 * NS_PER_MS)) /* pieces so close together were cut by conmon */

struct path log_path(const char *state_dir, uint32_t number)
{
    return number == 0 ? path_of("%s/log", state_dir) : path_of("%s/log.%u", state_dir, number);
}

/* Takes the word before the next space. */
static bool take_word(struct slice *rest, struct slice *out)
{
    const uint8_t *space = rest->len == 0 ? NULL : memchr(rest->ptr, ' ', rest->len);

    if (space == NULL)
        return false;
    *out = slice_of(rest->ptr, (size_t)(space - rest->ptr));
    rest->ptr += out->len + 1;
    rest->len -= out->len + 1;
    return true;
}

static bool parse_time(struct log_parser *p, struct slice text)
{
    if (p->time_len > 0 && slice_equal(text, slice_of(p->time_text, p->time_len)))
        return true;
    if (text.len > sizeof(p->time_text) || time_parse(text, &p->time) < 0)
        return false;
    memcpy(p->time_text, text.ptr, text.len);
    p->time_len = text.len;
    return true;
}

int log_parse(struct slice line, struct log_record *out)
{
    return log_parse_next(&(struct log_parser){ .time_len = 0 }, line, out);
}

int log_parse_next(struct log_parser *p, struct slice line, struct log_record *out)
{
    struct slice time, stream, flag;
    struct log_record r;

    if (!take_word(&line, &time) || !take_word(&line, &stream) || !take_word(&line, &flag))
        return ERR_MALFORMED;
    if (!parse_time(p, time))
        return ERR_MALFORMED;
    r.time = r.line_time = p->time;
    if (slice_equal(stream, slice_of_str("stdout")))
        r.source = STREAM_STDOUT;
    else if (slice_equal(stream, slice_of_str("stderr")))
        r.source = STREAM_STDERR;
    else
        return ERR_MALFORMED;
    if (flag.len == 0 || (flag.ptr[0] != 'F' && flag.ptr[0] != 'P'))
        return ERR_MALFORMED;
    r.partial = flag.ptr[0] == 'P';
    r.text = line;
    *out = r;
    return 0;
}

void log_streams_pass(struct log_streams *streams, struct log_record *record)
{
    struct log_stream *s = &streams->of[record->source];

    if (!s->is_mid_line || record->time > s->line_time + SAME_WRITE_NS)
        s->line_time = record->time;
    s->is_mid_line = record->partial;
    record->line_time = s->line_time;
}

/* --- Rotation */

uint32_t log_oldest(const char *state_dir)
{
    uint32_t n = 0;

    for (uint32_t i = 1; i <= FILES_MAX + 1; i++) {
        struct path p = log_path(state_dir, i);

        if (access(p.text, F_OK) < 0 && i > n + 2)
            break;
        if (access(p.text, F_OK) == 0)
            n = i;
    }
    return n;
}

/* Non-blocking: when conmon has just exited, the pipe has no reader. */
static void reopen_log(const char *run_dir)
{
    struct path ctl = path_of("%s/ctl", run_dir);
    int fd = open(ctl.text, O_WRONLY | O_NONBLOCK | O_CLOEXEC);

    if (fd < 0)
        return;
    IGNORE(write(fd, "2 0 0\n", 6)); /* the command to reopen the log */
    close(fd);
}

/* More files may exist than are kept now. */
static void remove_beyond(const struct log_rotation *r, uint32_t count)
{
    for (uint32_t i = log_oldest(r->state_dir); i >= count && i > 0; i--)
        (void)unlink(log_path(r->state_dir, i).text); /* there may be holes */
}

void log_rotate(const struct log_rotation *r)
{
    uint32_t count = r->count_max == 0 ? 1 : MIN(r->count_max, FILES_MAX);
    struct path log = log_path(r->state_dir, 0);
    struct stat st;

    if (stat(log.text, &st) < 0) {
        if (errno == ENOENT && log_oldest(r->state_dir) > 0)
            reopen_log(r->run_dir); /* it still writes to log.1 */
        return;
    }
    remove_beyond(r, count); /* also a log.1 when one is kept, as conmon is done with it */
    if ((uint64_t)st.st_size < r->bytes_max)
        return;
    for (uint32_t i = MAX(count - 1, 1); i > 0; i--)
        IGNORE(file_rename(log_path(r->state_dir, i - 1).text, log_path(r->state_dir, i).text));
    reopen_log(r->run_dir);
    if (count > 1)
        log_marks_update(log_path(r->state_dir, 1).text, /*unmarked_max=*/0);
}
