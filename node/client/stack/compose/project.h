/* node/client/stack/compose/project.h - Loads the compose files of a project into one tree of values.
 *
 * Each file is parsed, interpolated and normalized (merge.h), and its `extends` and `include` are
 * resolved. Then the files are merged, services outside the active profiles are removed, and
 * `env_file` and `label_file` become `environment` and `labels`. A secret's or config's `environment`
 * becomes its `content`. The keys that were resolved are no longer in the tree.
 *
 * Source: the Compose Specification. */
#ifndef NODE_CLIENT_STACK_COMPOSE_PROJECT_H
#define NODE_CLIENT_STACK_COMPOSE_PROJECT_H

#include "base/fields/fields.h"
#include "node/client/stack/compose/tree.h"

/* Selects the semantics to use where Swarm and Compose interpret a file differently. */
enum compose_reading {
    COMPOSE_AS_SWARM,   /* as `docker stack deploy` does */
    COMPOSE_AS_COMPOSE, /* as `docker compose up` does */
    /* Reads just enough to learn the project's name and its `survive` setting, and skips every
     * `env_file`. The caller uses the result to choose between COMPOSE_AS_SWARM and
     * COMPOSE_AS_COMPOSE. */
    COMPOSE_OUTLINE,
};

struct compose_request {
    /* The project's name. If NULL, it is taken from COMPOSE_PROJECT_NAME, the file's `name` key, or
     * the name of the directory. */
    const char *name;
    /* The Compose files. If the list is empty, COMPOSE_FILE is used, or else `usual_file`. */
    struct str_list files;
    /* The default Compose file found in the working directory, such as compose.yaml, or NULL. */
    const char *usual_file;
    /* A file such as compose.override.yaml, or NULL. It is read after `usual_file`, except with
     * COMPOSE_AS_SWARM. */
    const char *override_file;
    struct str_list env_files; /* none: .env next to the first file, if it exists */
    struct str_list profiles;  /* none: those of COMPOSE_PROFILES */
    char *const *environment;  /* KEY=VALUE; ends with NULL */
    enum compose_reading reading;
};

struct compose_project {
    const char *name; /* "": it has none */
    const char *home; /* for paths that start with '~'; may be NULL */
    struct compose_value *root;
    struct compose_value *inactive; /* has the services of inactive profiles as keys */
    enum compose_reading reading;
};

/* Names the file that is read after all others if it exists: compose.shoal.yaml, if the first is compose.yaml. */
void compose_companion(const char *first, char *out, size_t cap);

/* *out borrows from `c`.  Errors: see c->why */
NODISCARD int compose_load(struct compose *c, const struct compose_request *request,
                           struct compose_project *out);

#endif /* NODE_CLIENT_STACK_COMPOSE_PROJECT_H */
