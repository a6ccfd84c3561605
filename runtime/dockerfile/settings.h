/* runtime/dockerfile/settings.h - Applies the instructions that only change an image's settings, such as ENV. Pure. */
#ifndef RUNTIME_DOCKERFILE_SETTINGS_H
#define RUNTIME_DOCKERFILE_SETTINGS_H

#include "runtime/dockerfile/expand.h"
#include "runtime/dockerfile/parse.h"

struct settings {
    json_t *config;    /* the "config" object of an image config; borrowed */
    json_t *variables; /* its environment, and the arguments; owned */
};

void settings_init(struct reading *r, struct settings *s, json_t *config);
void settings_deinit(struct settings *s);

/* Returns the instruction with its variables replaced; NULL: it is of another kind. */
const char *settings_apply(struct reading *r, struct settings *s, const struct instruction *in);

size_t settings_find_env(struct reading *r, const struct settings *s,
                         const char *name); /* or SIZE_MAX */
void settings_set_env(struct reading *r, struct settings *s, const char *name, const char *value);
void settings_set_label(struct reading *r, struct settings *s, const char *name, const char *value);
char *settings_text(struct reading *r, const struct settings *s, const char *member);
/* The arguments that run `script` by the image's shell. */
struct str_list settings_in_shell(struct reading *r, const struct settings *s, const char *script);

/* For --change of `docker commit` and `docker import`.  ERR_INVALID, -ENOMEM: `config` may be partly changed */
NODISCARD int image_config_change(json_t *config, const char *text, struct errmsg *f);

#endif /* RUNTIME_DOCKERFILE_SETTINGS_H */
