/* Simulated nodes have no files to copy: every order for a copy of a volume fails. */
#include "node/volumes/copier.h"

#include <errno.h>
#include <stdlib.h>

#include "base/err.h"

struct copier {
    struct copier_config cfg;
};

int copier_open(const struct copier_config *cfg, struct copier **out)
{
    *out = malloc(sizeof(**out));
    if (*out == NULL)
        return -ENOMEM;
    (*out)->cfg = *cfg;
    return 0;
}

void copier_close(struct copier *c, void (*on_closed)(void *ctx), void *ctx)
{
    free(c);
    on_closed(ctx);
}

void copier_order(struct copier *c, const struct copy_order_list *orders)
{
    static char why[] = "a simulated node copies no files";

    for (size_t i = 0; i < orders->count; i++) {
        struct copy_report result = { .order = orders->items[i], .has_ended = true, .error = why };
        struct report report = { .copies = { &result, 1 } };

        c->cfg.send(c->cfg.ctx, &(struct dispatch){ .kind = DISPATCH_REPORT, .report = &report });
    }
}

int copier_serve(UNUSED const struct peer_call *call)
{
    return ERR_UNSUPPORTED;
}
