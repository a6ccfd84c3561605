/* runtime/build/builder_impl.h - Declares what the files that carry out a build share. */
#ifndef RUNTIME_BUILD_BUILDER_IMPL_H
#define RUNTIME_BUILD_BUILDER_IMPL_H

#include "runtime/build/builder.h"
#include "runtime/image/compose.h"

struct base_image {
    struct image image;
    struct layer_blobs blobs;
    json_t *config;
};

/* What the inline cache records of the step that has made a layer. */
struct stack_step {
    struct digest key; /* without its parent; "" unless the build reads or writes an inline cache */
    wall_ns made_at;
};

/* A tree of files that no longer changes: an image, a stage up to some step, or a context as one layer. */
struct stack {
    struct digest identity;                       /* two with the same have the same files */
    struct layer layers[LAYER_COUNT_MAX];         /* lowest first */
    struct cache_entry *entries[LAYER_COUNT_MAX]; /* of those that no image has given */
    struct stack_step steps[LAYER_COUNT_MAX];     /* of those above the base's */
    size_t count;
    const struct base_image *base; /* or NULL */
    const struct base_image
        *lowest;     /* has all layers without an entry: the base, or an inline cache */
    bool is_context; /* copies of its files belong to root */
    bool is_kept;    /* for the client's next build */
};

struct stage_run {
    struct stack stack;
    unsigned steps_before; /* of the stages before it */
    bool has_ended;
};

/* A step that is being taken. */
struct step_run {
    struct builder *b;
    const struct step_action *action;
    struct build_event event;
    const struct stack *parent;
    const struct stack **sources; /* for each input that has files */
    struct cache_entry *result;
    int exit_code;
    struct errmsg *f;
};

/* builder.c */
void builder_warn(struct builder *b, const char *text);

/* resources.c: what the build keeps until its end */
/* As build_cache_take(). The caller unlocks it, unless it is a context. */
NODISCARD int builder_take(struct builder *b, struct cache_request request,
                           struct cache_entry **out, struct errmsg *f);
/* A context that is empty so far; the builder owns it. */
NODISCARD int builder_scratch(struct builder *b, struct stack **out, struct errmsg *f);
void builder_release(struct builder *b);
void builder_remove_scratch(struct builder *b);
struct stack stack_of_context(uint64_t layer);
struct path context_dir(const struct builder *b, const struct stack *context);
/* Returns a descriptor of its root. What is written there goes to the layer `upper`; 0: nothing is. */
NODISCARD int stack_open(struct builder *b, const struct stack *s, uint64_t upper,
                         struct errmsg *f);

/* places.c */
NODISCARD int places_plan(struct builder *b,
                          struct errmsg *f); /* and gets all that the recipe names */
const struct stack *places_find(const struct builder *b, const char *place); /* but for a stage */
/* Adds the IDs of the recipe's images, other than `base`, to the JSON array.  -ENOMEM */
NODISCARD int places_list_images(const struct builder *b, const struct base_image *base,
                                 json_t *out);
void places_deinit(struct builder *b);

/* remote.c. Both fill an empty directory. */
NODISCARD int remote_download(struct builder *b, const struct step_input *in, const char *dir,
                              struct errmsg *f);
/* *out names the commit. It is NULL for a context, which alone gets the client's login. */
NODISCARD int remote_clone(struct builder *b, const struct step_input *in, const char *dir,
                           struct digest *out, struct errmsg *f);
/* Makes the socket `path`, which leads to the client's SSH agent.  ERR_NOT_FOUND */
NODISCARD int remote_agent(struct builder *b, const char *id, const char *path, struct errmsg *f);

/* stages.c */
NODISCARD int stages_run(struct builder *b, struct errmsg *f);
const struct stack *stages_await(struct builder *b,
                                 const char *place); /* NULL: the build has failed */
bool stage_is_uncached(const struct builder *b, const struct stage *s);

/* step.c: puts the step's layer on `stack`. 1: it has come from the cache. */
NODISCARD int step_take(struct step_run *s, struct stack *stack, bool is_uncached);
/* step_run.c, step_copy.c: these fill the layer of `result`. */
NODISCARD int step_run(struct step_run *s);
NODISCARD int step_copy(struct step_run *s);
bool file_is_archive(int fd); /* a tar, plain or compressed */

/* inline_cache.c */
bool inline_cache_is_in(const struct base_image *image);
/* Puts the next layer on the stack, if an image has one for the key in the next of `steps`. */
bool inline_cache_take(const struct builder *b, struct stack *stack);
void inline_cache_drop(json_t *config);
NODISCARD int inline_cache_add(json_t *config, const struct digest *chain_below /* or NULL */,
                               const struct stack_step *step);

/* export.c */
NODISCARD int builder_export(struct builder *b, struct errmsg *f);

#endif /* RUNTIME_BUILD_BUILDER_IMPL_H */
