/* node/shared/translate/translate_files.c - Translates a task's secrets and configs into files of its
 * container. Those with a template are expanded for the task. */
#include "node/shared/translate/translate_files.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/slice.h"
#include "base/text/parse.h"
#include "runtime/spec/names.h"

#define SECRETS_DIR       "/run/secrets/"
#define FILE_MODE_DEFAULT 0444

/* A task's reference to a secret or a config. */
struct data_ref {
    const char *kind, *directory; /* where a file without a leading slash goes */
    const char *id, *name;
    const struct file_target *target;
};

/* What it refers to. */
struct data {
    const char *name;
    struct slice bytes;
    const struct driver *templating; /* NULL: none */
};

static const char *text_of(const struct data_ref *ref)
{
    return str_or(ref->name, ref->id);
}

/* A replaced version is renamed, but its file is not. */
static const char *first_name(const char *name, const struct rotation *r)
{
    return str_or(r->replaced_by, name);
}

static int find_data(const struct translate_input *in, const struct data_ref *ref, struct data *out,
                     struct errmsg *err)
{
    bool is_secret = strcmp(ref->kind, "secret") == 0;
    const struct object *found =
        in->find(in->owner, is_secret ? OBJECT_SECRET : OBJECT_CONFIG, ref->id);

    if (found == NULL) {
        (void)snprintf(err->text, sizeof(err->text), "%s %.64s has not arrived on this node",
                       ref->kind, text_of(ref));
        return ERR_UNAVAILABLE;
    }
    if (is_secret) {
        const struct secret *s = object_secret(found);

        *out = (struct data){ first_name(s->spec.name, &s->rotation), bytes_slice(&s->spec.data),
                              s->spec.templating };
    } else {
        const struct config *c = object_config(found);

        *out = (struct data){ first_name(c->spec.name, &c->rotation), bytes_slice(&c->spec.data),
                              c->spec.templating };
    }
    return 0;
}

static struct data_ref secret_at(const struct task_container *c, size_t i)
{
    const struct secret_ref *s = &c->secrets.items[i];

    return (struct data_ref){ "secret", SECRETS_DIR, s->secret_id, s->secret_name, s->file };
}

static struct data_ref config_at(const struct task_container *c, size_t i)
{
    const struct config_ref *s = &c->configs.items[i];

    return (struct data_ref){ "config", "/", s->config_id, s->config_name, s->file };
}

/* Its target, without the name of a sidecar; NULL: it has none. */
static const char *path_of_ref(const struct data_ref *ref)
{
    const char *path = NULL;

    if (ref->target != NULL && !str_is_empty(ref->target->name))
        (void)sidecar_of_file(ref->target->name, &path); /* see is_for() */
    return path;
}

/* Whether it belongs to the container that is translated. */
static bool is_for(const struct translate_input *in, const struct data_ref *ref)
{
    const char *path, *target = path_of_ref(ref) == NULL ? "" : ref->target->name;

    return sidecars_find(&in->sidecars, sidecar_of_file(target, &path)) == in->container;
}

/* --- Templates */

struct source {
    const struct translate_input *in;
    const struct task_container *container;
    const struct str_list *env;
    bool has_secret; /* what was expanded contains one */
};

static int append_variable(const struct str_list *env, const char *name, struct buf *out)
{
    size_t len = strlen(name);

    for (size_t i = env->count; i-- > 0;) { /* the last one counts */
        if (strncmp(env->items[i], name, len) == 0 && env->items[i][len] == '=')
            return buf_append_str(out, env->items[i] + len + 1);
    }
    return 0;
}

/* By the name that the file has in the task; as it is stored, also if it has a template itself. */
static int append_data(void *owner, const char *function, const char *name, struct buf *out,
                       struct errmsg *err)
{
    struct source *s = owner;
    const struct task_container *c = s->container;
    bool is_secret = strcmp(function, "secret") == 0;
    size_t count = is_secret ? c->secrets.count : c->configs.count;

    if (strcmp(function, "env") == 0)
        return append_variable(s->env, name, out);
    for (size_t i = 0; i < count; i++) {
        struct data_ref ref = is_secret ? secret_at(c, i) : config_at(c, i);
        struct data data;
        int rc;

        if (!is_for(s->in, &ref) || path_of_ref(&ref) == NULL ||
            strcmp(path_of_ref(&ref), name) != 0)
            continue;
        rc = find_data(s->in, &ref, &data, err);
        s->has_secret |= is_secret;
        return rc < 0 ? rc : buf_append_slice(out, data.bytes);
    }
    (void)snprintf(err->text, sizeof(err->text), "{{%s \"%.64s\"}}: the service has no such %s",
                   function, name, function);
    return ERR_INVALID;
}

static int expand(struct source *s, const struct data_ref *ref, struct slice text, struct buf *out,
                  struct errmsg *err)
{
    struct template_context context = s->in->context;
    char why[sizeof(err->text)];
    int rc;

    context.append_data = append_data;
    context.owner = s;
    rc = template_expand(&context, text, out, err);
    if (rc == ERR_TOO_LARGE)
        (void)snprintf(err->text, sizeof(err->text),
                       "%s %.64s is longer than %d bytes once expanded", ref->kind, text_of(ref),
                       CONTAINER_FILE_BYTES_MAX);
    if (rc == ERR_INVALID) {
        memcpy(why, err->text, sizeof(why));
        (void)snprintf(err->text, sizeof(err->text), "%s %.64s: %.200s", ref->kind, text_of(ref),
                       why);
    }
    return rc;
}

/* --- Files */

static int parse_owner(const char *text, uint32_t *out)
{
    int64_t value = 0;

    if (str_is_empty(text))
        return 0;
    if (!parse_int(text, 0, UINT32_MAX, &value))
        return ERR_INVALID;
    *out = (uint32_t)value;
    return 0;
}

static int set_path(const struct data_ref *ref, const char *name, char **out, struct errmsg *err)
{
    char path[CONTAINER_PATH_LEN_MAX + 1], resolved[NORMAL_PATH_MAX];
    int len = snprintf(path, sizeof(path), "%s%s", name[0] == '/' ? "" : ref->directory, name);

    if (len >= (int)sizeof(path))
        return errmsg_set(err, ERR_INVALID,
                          "%s %.64s: the path of its file is longer than %d bytes", ref->kind,
                          text_of(ref), CONTAINER_PATH_LEN_MAX);
    if (!path_has_parent(path))
        return str_set(out, path);
    if (strcmp(strrchr(path, '/'), "/..") != 0 &&
        path_normalize_in_root(path, PATH_RESOLVE_PARENTS, resolved))
        return str_set(out, resolved);
    return errmsg_set(err, ERR_INVALID,
                      "%s %.64s: target \"%.150s\": must be a file inside the container", ref->kind,
                      text_of(ref), name);
}

static int set_owner(const struct file_target *target, struct container_file *out,
                     struct errmsg *err)
{
    if (parse_owner(target->uid, &out->uid) == 0 && parse_owner(target->gid, &out->gid) == 0)
        return 0;
    (void)snprintf(err->text, sizeof(err->text), "%.200s: owner %.20s:%.20s is not numeric",
                   out->target, str_or_empty(target->uid), str_or_empty(target->gid));
    return ERR_INVALID;
}

static int fill_file(const struct data_ref *ref, const struct data *data,
                     struct container_file *file, struct errmsg *err)
{
    const struct file_target *target = ref->target;
    int rc;

    if (file == NULL)
        return -ENOMEM;
    rc =
        set_path(ref, path_of_ref(ref) != NULL ? path_of_ref(ref) : data->name, &file->target, err);
    if (rc == 0)
        rc = bytes_set(&file->bytes, data->bytes);
    file->mode = target != NULL && target->mode != 0 ? target->mode & 07777 : FILE_MODE_DEFAULT;
    return rc == 0 && target != NULL ? set_owner(target, file, err) : rc;
}

/* A config with a secret in it is treated as one. */
static int add_file(struct source *s, const struct data_ref *ref, struct container_spec *out,
                    struct errmsg *err)
{
    struct buf expanded;
    struct data data;
    int rc = find_data(s->in, ref, &data, err);

    if (rc < 0)
        return rc;
    buf_init(&expanded, CONTAINER_FILE_BYTES_MAX);
    s->has_secret = strcmp(ref->kind, "secret") == 0;
    if (data.templating != NULL) {
        rc = expand(s, ref, data.bytes, &expanded, err);
        data.bytes = buf_slice(&expanded);
    }
    if (rc == 0)
        rc = fill_file(ref, &data, LIST_ADD(s->has_secret ? &out->secrets : &out->configs), err);
    buf_wipe(&expanded);
    return rc;
}

int translate_files(const struct translate_input *in, const struct task_container *c,
                    struct container_spec *out, struct errmsg *err)
{
    struct source s = { .in = in, .container = c, .env = &out->env };
    int rc = 0;

    for (size_t i = 0; i < c->secrets.count && rc == 0; i++) {
        struct data_ref ref = secret_at(c, i);

        if (is_for(in, &ref))
            rc = add_file(&s, &ref, out, err);
    }
    for (size_t i = 0; i < c->configs.count && rc == 0; i++) {
        struct data_ref ref = config_at(c, i);

        if (is_for(in, &ref))
            rc = add_file(&s, &ref, out, err);
    }
    return rc;
}
