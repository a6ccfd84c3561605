/* runtime/build/stage.h - Follows the variables and the working directory through a Dockerfile. Pure. */
#ifndef RUNTIME_BUILD_STAGE_H
#define RUNTIME_BUILD_STAGE_H

#include "runtime/dockerfile/dockerfile.h"
#include "runtime/spec/image_config.h"

struct stage_base {
    const char *id; /* as FROM has it */
    const struct image_run *config;
};

struct stage {
    struct slice name;
    struct str_map env;       /* what later stages inherit */
    struct str_map variables; /* that, and its arguments */
    char *directory;
    bool is_unsure; /* a value could not be expanded */
};

struct stages {
    /* set by the caller, and borrowed; the rest is zero */
    const struct str_map *args; /* of the build, with those about platforms */
    const struct stage_base *bases;
    size_t base_count;

    struct stage global; /* before the first FROM */
    struct stage *items;
    size_t count;
};

/* Takes note of the instruction at whose first word `d` is.  -ENOMEM */
NODISCARD int stages_follow(struct stages *s, struct dockerfile d, struct slice keyword);
const struct stage *stages_present(const struct stages *s);
void stages_deinit(struct stages *s);

#endif /* RUNTIME_BUILD_STAGE_H */
