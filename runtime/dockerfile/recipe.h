/* runtime/dockerfile/recipe.h - Plans a build: turns a Dockerfile into stages of steps, in which no variable is left. Pure.
 *
 * Only the stages that the target needs are planned. A stage uses only earlier ones. */
#ifndef RUNTIME_DOCKERFILE_RECIPE_H
#define RUNTIME_DOCKERFILE_RECIPE_H

#include "runtime/dockerfile/action.h"
#include "runtime/dockerfile/settings.h"

#define RECIPE_STAGES_MAX 1024

/* All is borrowed until recipe_deinit(). */
struct recipe_request {
    const char *name, *text;  /* of the Dockerfile */
    const char *target;       /* NULL or "": the last stage */
    const char *architecture; /* of the host. "": it is not known, so all stages are planned */
    const char *platform;     /* that is wanted; NULL or "": the host's */
    struct str_map args, labels;
    struct str_map contexts; /* name -> place */
    bool is_classic;         /* an ARG never overrides an ENV; a VOLUME exists in a RUN */

    /* Called for each use of an image. `word` names it in `text`, or is empty. *out borrows its config. */
    int (*find_image)(void *arg, const char *name, struct slice word, const json_t **out,
                      struct errmsg *f);
    void *arg;
};

struct step {
    struct step_action action;
    unsigned line;
    const char *text;    /* as it is written */
    const char *command; /* of RUN, on one line */
    const char *history; /* for the image; NULL: it is FROM */
};

struct stage {
    const char *name; /* "": none */
    struct instructions instructions;

    /* Once it is planned: */
    const char *base; /* the place of a stage or an image; NULL: scratch */
    struct {
        struct step *items;
        size_t count;
    } steps;
    json_t *image; /* its config, but with the layers and the history of its image */
    struct settings settings;
    json_t *args;         /* that it has declared */
    size_t trigger_count; /* of the steps after FROM, so many come from ONBUILD */
    bool has_cmd;
};

struct recipe {
    struct reading reading;
    struct recipe_request request;
    json_t *globals;  /* the arguments before the first FROM */
    json_t *declared; /* its keys name the arguments of all stages */
    struct {
        struct stage *items;
        size_t count;
    } stages; /* those without steps are not needed */
    size_t target;
    const char *located; /* the last word that was given to find_image */
};

/* Call recipe_deinit() in any case. `f` names the line.  ERR_INVALID, ERR_TOO_LARGE, find_image's errors */
NODISCARD int recipe_plan(const struct recipe_request *request, struct recipe *out,
                          struct errmsg *f);
void recipe_deinit(struct recipe *p);

#endif /* RUNTIME_DOCKERFILE_RECIPE_H */
