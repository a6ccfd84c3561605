/* node/worker/logs/fluentd.c - Formats a container's output for Fluentd's forward protocol, version 1: an
 * array of the tag, the time and the record in MessagePack. */
#include <inttypes.h>
#include <msgpack.h>

#include "base/byte_order.h"
#include "node/worker/logs/message.h"

struct packer {
    struct buf *out;
    int rc;
};

static int append(void *ctx, const char *bytes, size_t len)
{
    struct packer *p = ctx;

    if (p->rc == 0)
        p->rc = buf_append(p->out, bytes, len);
    return p->rc == 0 ? 0 : -1;
}

/* The packer's own results are those of append(). */
static void add_text(msgpack_packer *pk, struct slice text)
{
    (void)msgpack_pack_str(pk, text.len);
    (void)msgpack_pack_str_body(pk, text.ptr, text.len);
}

static void add(msgpack_packer *pk, const char *name, struct slice value)
{
    add_text(pk, slice_of_str(name));
    add_text(pk, value);
}

/* Seconds, or the extension "EventTime" with nanoseconds. */
static void add_time(msgpack_packer *pk, const struct log_collector *to, wall_ns time)
{
    uint64_t parts[] = { (uint64_t)time / NS_PER_S, (uint64_t)time % NS_PER_S };
    uint8_t bytes[8];

    if (!to->has_fractions) {
        (void)msgpack_pack_uint64(pk, parts[0]);
        return;
    }
    be_put(bytes, parts[0], 4);
    be_put(bytes + 4, parts[1], 4);
    (void)msgpack_pack_ext(pk, sizeof(bytes), 0);
    (void)msgpack_pack_ext_body(pk, bytes, sizeof(bytes));
}

/* Docker's fields, by which Fluentd and Fluent Bit join the parts. */
static void add_part(msgpack_packer *pk, const struct log_origin *from, const struct log_line *line)
{
    char id[64], number[16];

    (void)snprintf(id, sizeof(id), "%.32s%d%016" PRIx64, from->id, line->is_error, line->part.line);
    (void)snprintf(number, sizeof(number), "%u", line->part.number);
    add(pk, "partial_message", slice_of_str("true"));
    add(pk, "partial_id", slice_of_str(id));
    add(pk, "partial_ordinal", slice_of_str(number));
    add(pk, "partial_last", slice_of_str(line->part.is_last ? "true" : "false"));
}

int fluentd_message(const struct log_collector *to, const struct log_origin *from,
                    const struct log_line *line, struct buf *out)
{
    struct packer p = { .out = out };
    char name[300];
    msgpack_packer pk;

    (void)snprintf(name, sizeof(name), "/%s", from->name);
    msgpack_packer_init(&pk, &p, append);
    (void)msgpack_pack_array(&pk, 3);
    add_text(&pk, slice_of_str(from->tag));
    add_time(&pk, to, line->time);
    (void)msgpack_pack_map(&pk, (line->part.number > 0 ? 8 : 4) + from->extra.count);
    add(&pk, "container_id", slice_of_str(from->id));
    add(&pk, "container_name", slice_of_str(name));
    add(&pk, "source", slice_of_str(line->is_error ? "stderr" : "stdout"));
    add(&pk, "log", line->text);
    if (line->part.number > 0)
        add_part(&pk, from, line);
    for (size_t i = 0; i < from->extra.count; i++)
        add(&pk, from->extra.items[i].key, slice_of_str(from->extra.items[i].value));
    return p.rc;
}
