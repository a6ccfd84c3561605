/* runtime/dockerfile/bases.h - Finds where a Dockerfile names other images: in FROM, COPY --from and RUN
 * --mount. Pure. */
#ifndef RUNTIME_DOCKERFILE_BASES_H
#define RUNTIME_DOCKERFILE_BASES_H

#include "base/buf.h"
#include "base/errmsg.h"
#include "base/fields/fields.h"

#define BASES_MAX \
    1024 /* uses of images and stages; also stages, and arguments before the first one */

struct bases {
    struct str_list images; /* of the needed stages, each once, with variables replaced */
    struct {
        struct slice word; /* in the text */
        size_t stage;      /* that has it */
        char *name;        /* expanded */
        bool is_stage;     /* else an image */
    } uses[BASES_MAX];
    size_t use_count;
    struct {
        const char *start; /* its FROM */
        struct slice name; /* may be empty */
        bool is_needed;    /* by the target */
        bool needs_all;    /* before it: it names one by a variable */
    } stages[BASES_MAX];
    size_t stage_count;
    const char *end; /* of the target */
};

/* Reads the stages up to `target` (NULL: all). `args` are the build's. *out borrows `text`; call
 * bases_deinit() in any case.  ERR_INVALID, ERR_TOO_LARGE, -ENOMEM */
NODISCARD int bases_find(const char *text, const struct str_map *args, const char *target,
                         struct bases *out, struct errmsg *f);
void bases_deinit(struct bases *b);

/* Appends the text with ids->items[i] in place of image i, and without variables in the names of stages.
 * Stages that are not needed are left empty. */
NODISCARD int bases_replace(const struct bases *b, const char *text, const struct str_list *ids,
                            struct buf *out);

#endif /* RUNTIME_DOCKERFILE_BASES_H */
