/* A report is a carriage return, spaces, the bytes of this run, and more: "\r   32768   3% ..". */
#include "node/client/stack/import/rsync_count.h"

uint64_t rsync_count_read(struct rsync_count *c, struct slice piece)
{
    uint64_t added = 0;

    for (size_t i = 0; i < piece.len; i++) {
        const uint8_t byte = piece.ptr[i];

        if (byte == '\r') {
            c->place = RSYNC_BEFORE_NUMBER;
            c->number = 0;
        } else if (c->place != RSYNC_ELSEWHERE && byte >= '0' && byte <= '9') {
            c->place = RSYNC_IN_NUMBER;
            c->number = c->number * 10 + (uint64_t)(byte - '0');
        } else if (c->place == RSYNC_IN_NUMBER) {
            added += c->number < c->last ? c->number : c->number - c->last; /* less: a new run */
            c->last = c->number;
            c->place = RSYNC_ELSEWHERE;
        } else if (byte != ' ') {
            c->place = RSYNC_ELSEWHERE;
        }
    }
    return added;
}
