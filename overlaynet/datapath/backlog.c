#include "overlaynet/datapath/backlog.h"

#include <stdlib.h>
#include <string.h>

void backlog_init(struct backlog *b)
{
    list_init(&b->frames);
    b->bytes = 0;
}

void backlog_deinit(struct backlog *b)
{
    LIST_EACH_SAFE (link, &b->frames)
        free(CONTAINER_OF(link, struct waiting_frame, link));
    backlog_init(b);
}

bool backlog_add(struct backlog *b, uint32_t vni, const struct vnet_header *vnet,
                 struct slice frame, mono_ns now)
{
    struct waiting_frame *f = malloc(sizeof(*f) + frame.len);

    if (f == NULL)
        return false;
    *f = (struct waiting_frame){
        .expires = mono_after(now, BACKLOG_WAIT_NS), .vni = vni, .vnet = *vnet, .len = frame.len
    };
    memcpy(f->bytes, frame.ptr, frame.len);
    list_push_back(&b->frames, &f->link);
    b->bytes += sizeof(*f) + f->len;
    return true;
}

void backlog_remove(struct backlog *b, struct waiting_frame *f)
{
    list_remove(&f->link);
    b->bytes -= sizeof(*f) + f->len;
    free(f);
}

struct waiting_frame *backlog_surplus(const struct backlog *b, mono_ns now)
{
    struct list *link = list_first(&b->frames);
    struct waiting_frame *f = link == NULL ? NULL : CONTAINER_OF(link, struct waiting_frame, link);

    return f != NULL && (now >= f->expires || b->bytes > BACKLOG_BYTES_MAX) ? f : NULL;
}
