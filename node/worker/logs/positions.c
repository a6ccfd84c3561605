/* node/worker/logs/positions.c - Saves and loads how far each container's output has been forwarded. */
#include "node/worker/logs/positions.h"

#include <errno.h>
#include <string.h>

#include "base/sys/state_file.h"

#define FILE_NAME    "log-positions"
#define FILE_LEN_MAX (128 * MIB)

FIELDS_DEFINE(sent_position, SENT_POSITION_FIELDS);
FIELDS_DEFINE(log_positions, LOG_POSITIONS_FIELDS);

struct log_offset log_positions_find(const struct log_positions *p, const char *container)
{
    for (size_t i = 0; i < p->items.count; i++) {
        const struct sent_position *item = &p->items.items[i];

        if (strcmp(item->container, container) == 0 && item->until < INT64_MAX)
            return (struct log_offset){ item->until + 1, item->more };
    }
    return (struct log_offset){ 0 };
}

int log_positions_add(struct log_positions *p, const char *container, struct log_offset sent)
{
    struct sent_position *item;

    if (sent.time <= 0)
        return 0; /* nothing was sent */
    item = LIST_ADD(&p->items);
    if (item == NULL)
        return -ENOMEM;
    item->until = sent.time - 1;
    item->more = sent.count;
    return str_set(&item->container, container);
}

int log_positions_load(const char *state_dir, struct log_positions *out)
{
    struct buf bytes;
    int rc;

    *out = (struct log_positions){ 0 };
    buf_init(&bytes, FILE_LEN_MAX);
    rc = state_file_read(state_dir, FILE_NAME, &bytes);
    if (rc == 0)
        rc = fields_decode(&log_positions_type, buf_slice(&bytes), out, NULL);
    buf_deinit(&bytes);
    return rc == -ENOENT ? 0 : rc;
}

int log_positions_save(const char *state_dir, const struct log_positions *p)
{
    struct buf bytes;
    int rc;

    buf_init(&bytes, FILE_LEN_MAX);
    rc = fields_encode(&log_positions_type, p, &bytes, NULL);
    if (rc == 0)
        rc = state_file_write(state_dir, FILE_NAME, buf_slice(&bytes));
    buf_deinit(&bytes);
    return rc;
}
