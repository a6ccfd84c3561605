/* node/worker/logs/gelf.c - Formats a container's output in the Graylog Extended Log Format 1.1: a JSON
 * object, compressed and in packets over UDP. */
#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/time/time_text.h"
#include "base/utf8.h"
#include "node/worker/logs/message.h"

#define PACKET_MAX  1420 /* with its header: fits into a frame of Ethernet */
#define HEADER_LEN  12
#define PACKETS_MAX 128

static void add(json_t *object, const char *name, const char *value)
{
    (void)json_object_set_new(object, name, json_string(value)); /* other names: see gelf_message */
}

int gelf_message(const struct log_origin *from, const struct log_line *line, struct buf *out)
{
    wall_ns milliseconds = line->time / (wall_ns)NS_PER_MS;
    json_t *object = json_object();
    char created[TIME_TEXT_MAX], name[300], *text;
    struct buf clean;
    int rc;

    buf_init(&clean, LOG_MESSAGE_MAX);
    rc = utf8_clean(line->text, &clean);
    time_format(from->created, created);
    add(object, "version", "1.1");
    add(object, "host", from->hostname);
    (void)json_object_set_new(
        object, "short_message",
        json_stringn(clean.len == 0 ? "" : (const char *)clean.ptr, clean.len));
    (void)json_object_set_new(object, "timestamp", json_real((double)milliseconds / 1000));
    (void)json_object_set_new(object, "level", json_integer(line->is_error ? 3 : 6));
    add(object, "_container_id", from->id);
    add(object, "_container_name", from->name);
    add(object, "_image_id", from->image_id);
    add(object, "_image_name", from->image);
    add(object, "_command", from->command);
    add(object, "_tag", from->tag);
    add(object, "_created", created);
    for (size_t i = 0; i < from->extra.count; i++) {
        (void)snprintf(name, sizeof(name), "_%s", from->extra.items[i].key);
        add(object, name, from->extra.items[i].value);
    }
    text = rc == 0 ? json_dumps(object, JSON_COMPACT) : NULL; /* NULL: no memory here or above */
    if (rc == 0)
        rc = text == NULL ? -ENOMEM : buf_append_str(out, text);
    free(text);
    json_decref(object);
    buf_deinit(&clean);
    return rc;
}

int gelf_compress(struct slice message, int level, struct buf *out)
{
    struct archive *a = archive_write_new();
    struct archive_entry *entry = archive_entry_new();
    const char digit[2] = { (char)('0' + level) };
    uint8_t *room;
    size_t used = 0, most = message.len + message.len / 100 + 1024;
    int rc = a == NULL || entry == NULL ? -ENOMEM : buf_extend(out, most, &room);

    if (rc == 0) {
        archive_entry_set_filetype(entry, AE_IFREG);
        if (archive_write_add_filter_gzip(a) != ARCHIVE_OK ||
            (level >= 0 && archive_write_set_filter_option(a, "gzip", "compression-level", digit) !=
                               ARCHIVE_OK) ||
            archive_write_set_format_raw(a) != ARCHIVE_OK ||
            archive_write_set_bytes_in_last_block(a, 1) != ARCHIVE_OK ||
            archive_write_open_memory(a, room, most, &used) != ARCHIVE_OK ||
            archive_write_header(a, entry) != ARCHIVE_OK ||
            archive_write_data(a, message.ptr, message.len) != (la_ssize_t)message.len ||
            archive_write_close(a) != ARCHIVE_OK)
            rc = -ENOMEM; /* the only cause with enough room */
        out->len -= most - (rc == 0 ? used : 0);
    }
    archive_entry_free(entry);
    (void)archive_write_free(a); /* was closed, or has failed */
    return rc;
}

int gelf_packets(struct slice message, uint64_t number,
                 void (*each)(void *ctx, struct slice packet), void *ctx)
{
    size_t room = PACKET_MAX - HEADER_LEN, count = (message.len + room - 1) / room;
    uint8_t packet[PACKET_MAX] = { 0x1e, 0x0f };

    if (message.len <= PACKET_MAX) {
        each(ctx, message);
        return 0;
    }
    if (count > PACKETS_MAX)
        return ERR_TOO_LARGE;
    memcpy(packet + 2, &number, sizeof(number)); /* any order of bytes: it is compared only */
    packet[11] = (uint8_t)count;
    for (size_t i = 0; i < count; i++) {
        size_t len = MIN(room, message.len - i * room);

        packet[10] = (uint8_t)i;
        memcpy(packet + HEADER_LEN, message.ptr + i * room, len);
        each(ctx, slice_of(packet, HEADER_LEN + len));
    }
    return 0;
}
