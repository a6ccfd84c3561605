/* node/worker/logs/origin.c - Gathers what messages to a log collector say about their container. */
#include "node/worker/logs/origin.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/sys/pattern.h"
#include "base/unconst.h"
#include "node/shared/object/text/log_tag.h"

#define TAG_LEN_MAX     4096
#define COMMAND_LEN_MAX 65536

static int add_labels(struct log_origin *o, const struct str_map *labels,
                      const struct log_collector *to)
{
    int rc = 0;

    for (size_t i = 0; i < labels->count && rc == 0; i++) {
        if (pattern_selects(labels->items[i].key, to->labels, to->labels_pattern))
            rc = str_map_set(&o->extra, labels->items[i].key, labels->items[i].value);
    }
    return rc;
}

/* An entry of `env` is "NAME=value" or, without a value, what the image has. */
static int add_variables(struct log_origin *o, const struct str_list *env,
                         const struct log_collector *to)
{
    int rc = 0;

    for (size_t i = 0; i < env->count && rc == 0; i++) {
        size_t len = strcspn(env->items[i], "=");
        char *name = strndup(env->items[i], len);

        if (name == NULL)
            return -ENOMEM;
        if (env->items[i][len] == '=' && pattern_selects(name, to->env, to->env_pattern))
            rc = str_map_set(&o->extra, name, env->items[i] + len + 1);
        free(name);
    }
    return rc;
}

static char *join_command(const struct container_spec *spec)
{
    const struct str_list *parts[] = { &spec->command, &spec->args };
    struct buf text;
    size_t len;
    int rc = 0;

    buf_init(&text, COMMAND_LEN_MAX);
    for (size_t i = 0; i < ARRAY_LEN(parts); i++)
        for (size_t k = 0; k < parts[i]->count && rc == 0; k++)
            rc = buf_printf(&text, "%s%s", text.len == 0 ? "" : " ", parts[i]->items[k]);
    if (text.len == 0 || buf_append_byte(&text, '\0') < 0) { /* too long: not vital */
        buf_deinit(&text);
        return strdup("");
    }
    return (char *)buf_take(&text, &len);
}

static char *make_tag(const struct log_collector *to, const struct log_tag_values *values)
{
    struct errmsg ignored;
    struct buf text;
    size_t len;

    buf_init(&text, TAG_LEN_MAX);
    if (log_tag_expand(to->tag, values, &text, &ignored) < 0 || buf_append_byte(&text, '\0') < 0) {
        buf_deinit(&text);
        return strdup(values->id); /* it was checked: only its length can be wrong */
    }
    return (char *)buf_take(&text, &len);
}

int log_origin_init(struct log_origin *o, const struct container_info *info,
                    const struct log_collector *to)
{
    const struct container_spec *spec = info->spec;
    const char *name = str_or(spec->name, spec->id);
    const struct log_tag_values values = {
        .id = spec->id, .name = name, .image_id = info->image_id, .image_name = spec->image
    };
    char hostname[256] = "localhost";
    int rc;

    (void)gethostname(hostname, sizeof(hostname) - 1); /* else it stays */
    *o = (struct log_origin){ .id = strdup(spec->id),
                              .name = strdup(name),
                              .image = strdup(spec->image),
                              .image_id = strdup(info->image_id),
                              .command = join_command(spec),
                              .tag = make_tag(to, &values),
                              .hostname = strdup(hostname),
                              .created = info->created };
    rc = o->id == NULL || o->name == NULL || o->image == NULL || o->image_id == NULL ||
                 o->command == NULL || o->tag == NULL || o->hostname == NULL
             ? -ENOMEM
             : 0;
    if (rc == 0)
        rc = add_labels(o, &spec->labels, to);
    if (rc == 0)
        rc = add_variables(o, &spec->env, to);
    if (rc < 0)
        log_origin_deinit(o);
    return rc;
}

void log_origin_deinit(struct log_origin *o)
{
    const char *const texts[] = { o->id,      o->name, o->image,   o->image_id,
                                  o->command, o->tag,  o->hostname };

    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        free(unconst(texts[i]));
    str_map_clear(&o->extra);
    *o = (struct log_origin){ 0 };
}
