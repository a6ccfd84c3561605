#include "runtime/build/stage.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/text/scan.h"

#define STAGES_MAX    1024
#define VARIABLES_MAX 1024 /* of a stage */

static struct stage *present(struct stages *s)
{
    return s->count == 0 ? &s->global : &s->items[s->count - 1];
}

const struct stage *stages_present(const struct stages *s)
{
    return s->count == 0 ? &s->global : &s->items[s->count - 1];
}

static int set_env(struct stage *stage, const char *name, const char *value)
{
    int rc = stage->variables.count == VARIABLES_MAX ? ERR_TOO_LARGE
                                                     : str_map_set(&stage->env, name, value);

    return rc < 0 ? rc : str_map_set(&stage->variables, name, value);
}

/* --- FROM */

static int inherit_stage(struct stage *stage, const struct stage *parent)
{
    int rc = str_set(&stage->directory, parent->directory);

    stage->is_unsure = parent->is_unsure;
    for (size_t i = 0; rc == 0 && i < parent->variables.count; i++)
        rc = str_map_set(&stage->variables, parent->variables.items[i].key,
                         parent->variables.items[i].value);
    for (size_t i = 0; rc == 0 && i < parent->env.count; i++)
        rc = str_map_set(&stage->env, parent->env.items[i].key, parent->env.items[i].value);
    return rc;
}

static int inherit_image(struct stage *stage, const struct image_run *config)
{
    int rc = str_set(&stage->directory, config->working_dir);

    for (size_t i = 0; rc == 0 && i < config->env.count; i++) {
        const char *entry = config->env.items[i], *equals = strchr(entry, '=');
        char name[256]; /* no longer one can be expanded */

        if (equals != NULL &&
            snprintf(name, sizeof(name), "%.*s", (int)(equals - entry), entry) < (int)sizeof(name))
            rc = set_env(stage, name, equals + 1);
    }
    return rc;
}

static bool is_same_name(struct slice a, struct slice b)
{
    return a.len == b.len && a.len > 0 &&
           strncasecmp((const char *)a.ptr, (const char *)b.ptr, a.len) == 0;
}

static int follow_from(struct stages *s, struct dockerfile *d)
{
    struct stage *items, *stage;
    struct slice source, as;

    if (s->count == STAGES_MAX)
        return ERR_TOO_LARGE;
    items = realloc(s->items, (s->count + 1) * sizeof(*items));
    if (items == NULL)
        return -ENOMEM;
    s->items = items;
    stage = &items[s->count++];
    while (dockerfile_next_word(d, &source) && slice_strip(&source, "--"))
        continue;
    (void)dockerfile_next_word(d, &as); /* else the rest is empty too */
    *stage = (struct stage){ .name = dockerfile_rest(d) };
    for (size_t i = s->count - 1; i-- > 0;)
        if (is_same_name(items[i].name, source))
            return inherit_stage(stage, &items[i]);
    for (size_t i = 0; i < s->base_count; i++)
        if (slice_is_any_case(source, s->bases[i].id))
            return inherit_image(stage, s->bases[i].config);
    return 0;
}

/* --- ARG, ENV, WORKDIR */

/* `fallback` is NULL without "=". ENV hides an argument of the same name. */
static int set_arg(struct stages *s, const char *name, const char *fallback)
{
    struct stage *stage = present(s);
    const char *value = str_map_get(s->args, name);

    if (value == NULL)
        value =
            fallback != NULL || s->count == 0 ? fallback : str_map_get(&s->global.variables, name);
    if (value == NULL || str_map_get(&stage->env, name) != NULL)
        return 0;
    return stage->variables.count == VARIABLES_MAX ? ERR_TOO_LARGE
                                                   : str_map_set(&stage->variables, name, value);
}

/* Reads NAME=VALUE.., or the old form of ENV. Values do not see the others of their instruction. */
static int read_pairs(struct dockerfile *d, const struct stage *stage, bool is_env,
                      struct str_list *names, struct str_map *values)
{
    struct slice word;
    int rc = 0;

    while (rc == 0 && dockerfile_next_word(d, &word)) {
        bool has_value = memchr(word.ptr, '=', word.len) != NULL;
        char *name = NULL, *value = NULL;

        rc = names->count == VARIABLES_MAX
                 ? ERR_TOO_LARGE
                 : dockerfile_expand(d, slice_cut(&word, '='), &stage->variables, &name);
        if (rc == 0 && (has_value || is_env))
            rc = dockerfile_expand(d, has_value ? word : dockerfile_rest(d), &stage->variables,
                                   &value);
        if (rc == 0)
            rc = str_list_append(names, name);
        if (rc == 0 && value != NULL)
            rc = str_map_set(values, name, value);
        free(name);
        free(value);
    }
    return rc;
}

static int follow_pairs(struct stages *s, struct dockerfile *d, bool is_env)
{
    struct str_list names = { 0 };
    struct str_map values = { 0 };
    int rc = read_pairs(d, present(s), is_env, &names, &values);

    for (size_t i = 0; rc == 0 && i < names.count; i++) {
        const char *name = names.items[i], *value = str_map_get(&values, name);

        rc = is_env ? set_env(present(s), name, value) : set_arg(s, name, value);
    }
    str_list_clear(&names);
    str_map_clear(&values);
    return rc;
}

static int follow_workdir(struct stage *stage, struct dockerfile *d)
{
    char *path = NULL;
    struct buf joined;
    int rc = dockerfile_expand(d, dockerfile_rest(d), &stage->variables, &path);

    if (rc < 0)
        return rc;
    buf_init(&joined, DOCKERFILE_WORD_MAX);
    if (path[0] != '/')
        buf_putf(&joined, "%s/", str_or_empty(stage->directory));
    buf_put(&joined, path, strlen(path) + 1);
    rc = buf_error(&joined);
    if (rc == 0)
        rc = str_set(&stage->directory, (const char *)joined.ptr);
    buf_deinit(&joined);
    free(path);
    return rc;
}

int stages_follow(struct stages *s, struct dockerfile d, struct slice keyword)
{
    int rc = 0;

    if (slice_is_any_case(keyword, "FROM"))
        rc = follow_from(s, &d);
    else if (slice_is_any_case(keyword, "ARG") || slice_is_any_case(keyword, "ENV"))
        rc = follow_pairs(s, &d, slice_is_any_case(keyword, "ENV"));
    else if (slice_is_any_case(keyword, "WORKDIR"))
        rc = follow_workdir(present(s), &d);
    present(s)->is_unsure |= rc < 0; /* the builder may understand it */
    return rc == -ENOMEM ? rc : 0;
}

static void deinit_stage(struct stage *stage)
{
    str_map_clear(&stage->env);
    str_map_clear(&stage->variables);
    str_clear(&stage->directory);
}

void stages_deinit(struct stages *s)
{
    for (size_t i = 0; i < s->count; i++)
        deinit_stage(&s->items[i]);
    deinit_stage(&s->global);
    free(s->items);
}
