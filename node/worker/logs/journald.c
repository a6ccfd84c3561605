/* node/worker/logs/journald.c - Formats a container's output for systemd's journal, as a datagram of
 * fields (its "Native Journal Protocol"). */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "node/worker/logs/message.h"

/* Values with a newline are binary: their length goes before them. */
static int add_bytes(struct buf *out, const char *name, struct slice value)
{
    int rc = buf_append_str(out, name);

    if (memchr(value.ptr, '\n', value.len) == NULL) {
        rc = rc == 0 ? buf_append_byte(out, '=') : rc;
    } else {
        rc = rc == 0 ? buf_append_byte(out, '\n') : rc;
        for (unsigned i = 0; i < 8 && rc == 0; i++)
            rc = buf_append_byte(out, (uint8_t)((uint64_t)value.len >> (8 * i)));
    }
    if (rc == 0)
        rc = buf_append_slice(out, value);
    return rc == 0 ? buf_append_byte(out, '\n') : rc;
}

static int add(struct buf *out, const char *name, const char *value)
{
    return add_bytes(out, name, slice_of_str(value));
}

/* The journal takes names of A to Z, 0 to 9 and _ that begin with a letter, of at most 64 bytes. */
static int add_extra(struct buf *out, const struct str_map_item *item)
{
    char name[65];
    size_t len = 0;

    for (const char *p = item->key; *p != '\0' && len < sizeof(name) - 1; p++) {
        bool is_plain = isalnum((unsigned char)*p) && (unsigned char)*p < 0x80;

        if (len > 0 || (is_plain && !isdigit((unsigned char)*p)))
            name[len++] = is_plain ? (char)toupper((unsigned char)*p) : '_';
    }
    name[len] = '\0';
    return len == 0 ? 0 : add(out, name, item->value);
}

int journald_message(const struct log_origin *from, const struct log_line *line, struct buf *out)
{
    char short_id[13];
    int rc = add_bytes(out, "MESSAGE", line->text);

    (void)snprintf(short_id, sizeof(short_id), "%.12s", from->id);
    if (rc == 0)
        rc = add(out, "PRIORITY", line->is_error ? "3" : "6");
    if (rc == 0)
        rc = add(out, "CONTAINER_ID", short_id);
    if (rc == 0)
        rc = add(out, "CONTAINER_ID_FULL", from->id);
    if (rc == 0)
        rc = add(out, "CONTAINER_NAME", from->name);
    if (rc == 0)
        rc = add(out, "CONTAINER_TAG", from->tag);
    if (rc == 0)
        rc = add(out, "IMAGE_NAME", from->image);
    if (rc == 0)
        rc = add(out, "SYSLOG_IDENTIFIER", from->tag);
    if (rc == 0 && line->is_partial)
        rc = add(out, "CONTAINER_PARTIAL_MESSAGE", "true");
    for (size_t i = 0; i < from->extra.count && rc == 0; i++)
        rc = add_extra(out, &from->extra.items[i]);
    return rc;
}
