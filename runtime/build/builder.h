/* runtime/build/builder.h - Carries out one build. Blocks, on a thread of the runtime. */
#ifndef RUNTIME_BUILD_BUILDER_H
#define RUNTIME_BUILD_BUILDER_H

#include "runtime/container/runtime_impl.h"
#include "runtime/dockerfile/recipe.h"

/* The copy of a build_answer. */
struct build_reply {
    struct buf bytes;  /* to be wiped */
    struct path netns; /* "": the host's */
    char name_server[64];
};

struct builder {
    /* Set by the caller; the rest is zero. */
    struct runtime *rt;
    struct build_options options;
    int archive_fd;
    atomic_bool cancel; /* also set when a stage fails */
    /* Both are called on any thread, and wait for the owner. `reply` may be NULL. */
    int (*ask)(struct builder *b, const struct build_need *need, struct build_reply *reply,
               struct errmsg *f);
    void (*tell)(struct builder *b, const struct build_event *event);

    /* The result */
    struct image_meaning image;
    char *config;
    int exit_code;

    /* Constant while the stages run */
    struct buf dockerfile;
    struct str_list ignore_rules; /* of the Dockerfile's own ignore file */
    bool has_own_rules;
    struct errmsg own_rules_fault; /* "": none */
    struct recipe recipe;
    struct omap places;                                            /* -> struct place */
    const struct base_image *cache_images[BUILD_CACHE_IMAGES_MAX]; /* of `places` */
    size_t cache_image_count;
    struct stage_run *stages;
    unsigned step_count;

    uv_mutex_t mutex;
    uv_cond_t stage_ended;
    size_t next_stage;
    struct build_resource *resources; /* the latest first */
    int err;
    struct errmsg why;

    uv_mutex_t network_mutex;
    struct build_reply network;
    bool has_network;
    int network_err;
};

NODISCARD int builder_run(struct builder *b, struct errmsg *f);
/* Afterwards, once the result is reported: removes the build's files, and frees all but the options. */
void builder_clean_up(struct builder *b);

#endif /* RUNTIME_BUILD_BUILDER_H */
