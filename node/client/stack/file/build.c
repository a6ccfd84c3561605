/* Turns the key `build` of a compose service into an entry of the stack's "Builds".
 *
 * Next to `image` it may never be used, and files with any `build` there have always been deployed.
 * So what is wrong with it is kept as its "Problem", and becomes an error only if it has to be built. */
#include <string.h>

#include "base/text/cluster_registry.h"
#include "base/text/reference.h"
#include "node/client/stack/file/reader.h"

/* Each reads a value into the field `path` of the build.  Errors: see r->c->why */
typedef int (*key_reader)(struct stack_reader *r, const struct compose_value *v, const char *path,
                          json_t *build);

static int read_text(struct stack_reader *r, const struct compose_value *v, const char *path,
                     json_t *build)
{
    spec_put(build, path, json_string(v->text));
    return compose_expect(r->c, v, COMPOSE_TEXT);
}

static int read_flag(struct stack_reader *r, const struct compose_value *v, const char *path,
                     json_t *build)
{
    bool is_set = false;
    int rc = compose_flag(r->c, v, &is_set);

    spec_put(build, path, is_set ? json_string("1") : NULL);
    return rc;
}

static int read_size(struct stack_reader *r, const struct compose_value *v, const char *path,
                     json_t *build)
{
    const struct spec_row row = { v->key, OPTION_BYTES, path };
    const char *expected;

    return spec_value_set(&row, v->text, build, &expected) < 0
               ? compose_refuse(r->c, v, "'%.100s' %s", v->text, expected)
               : 0;
}

static int read_list(struct stack_reader *r, const struct compose_value *v, const char *path,
                     json_t *build)
{
    int rc = compose_expect(r->c, v, COMPOSE_LIST);

    for (const struct compose_value *e = v->first; e != NULL && rc == 0; e = e->next) {
        rc = compose_expect(r->c, e, COMPOSE_TEXT);
        (void)json_array_append_new(spec_array(build, path), json_string(e->text));
    }
    return rc;
}

/* An argument without a value keeps the Dockerfile's default. */
static int read_map(struct stack_reader *r, const struct compose_value *v, const char *path,
                    json_t *build)
{
    int rc = compose_expect(r->c, v, COMPOSE_MAP);

    for (const struct compose_value *e = v->first; e != NULL && rc == 0; e = e->next) {
        rc = compose_expect(r->c, e, COMPOSE_TEXT);
        if (rc == 0 && (e->kind != COMPOSE_NULL || strcmp(v->key, "args") != 0) &&
            json_object_set_new(spec_object(build, path), e->key, json_string(e->text)) < 0)
            rc = compose_refuse(r->c, e, "must be text in UTF-8");
    }
    return rc;
}

/* The builder takes NAME:ADDRESS. */
static int read_hosts(struct stack_reader *r, const struct compose_value *v, const char *path,
                      json_t *build)
{
    bool is_map = v->kind == COMPOSE_MAP;
    int rc = is_map ? 0 : compose_expect(r->c, v, COMPOSE_LIST);

    for (const struct compose_value *e = v->first; e != NULL && rc == 0; e = e->next) {
        const char *name = is_map ? e->key : e->text;
        size_t len = strcspn(name, "=:");
        const char *address = is_map ? e->text : name + len + (name[len] != '\0');

        if (len == 0 || *address == '\0')
            rc = compose_refuse(r->c, e, "must be a name and one address, such as db=10.0.0.5");
        (void)json_array_append_new(spec_array(build, path),
                                    json_sprintf("%.*s:%s", (int)len, name, address));
    }
    return rc;
}

static int read_network(struct stack_reader *r, const struct compose_value *v, const char *path,
                        json_t *build)
{
    return strcmp(v->text, "default") == 0 ? 0 : read_text(r, v, path, build);
}

/* The node refuses any but its own. */
static int read_platforms(struct stack_reader *r, const struct compose_value *v, const char *path,
                          json_t *build)
{
    if (v->kind != COMPOSE_LIST || v->count > 1)
        return compose_refuse(
            r->c, v, "must list exactly one platform: a node builds only for its own platform");
    return v->first == NULL ? 0 : read_text(r, v->first, path, build);
}

static int read_context(struct stack_reader *r, const struct compose_value *v, const char *path,
                        json_t *build)
{
    bool is_in_home = strcmp(v->text, "~") == 0 || strncmp(v->text, "~/", 2) == 0;

    if (strstr(v->text, "://") != NULL || strncmp(v->text, "git@", 4) == 0)
        return compose_refuse(r->c, v, "a URL is not supported; clone it, and name the directory");
    if (v->text[0] == '~' && (!is_in_home || r->project->home == NULL))
        return compose_refuse(r->c, v, "cannot expand the ~; use an absolute path");
    spec_put(build, path, json_string(reader_path(r, v, v->text)));
    return compose_expect(r->c, v, COMPOSE_TEXT);
}

static int read_key(struct stack_reader *r, const struct compose_value *v, json_t *build)
{
    static const struct {
        const char *key;
        key_reader read;
        const char *path;
    } rows[] = {
        { "context", read_context, "Context" },
        { "dockerfile", read_text, "Dockerfile" },
        { "dockerfile_inline", read_text, "Inline" },
        { "tags", read_list, "Query.t" },
        { "args", read_map, "Query.buildargs" },
        { "labels", read_map, "Query.labels" },
        { "target", read_text, "Query.target" },
        { "network", read_network, "Query.networkmode" },
        { "extra_hosts", read_hosts, "Query.extrahosts" },
        { "shm_size", read_size, "Query.shmsize" },
        { "no_cache", read_flag, "Query.nocache" },
        { "pull", read_flag, "Query.pull" },
        { "platforms", read_platforms, "Query.platform" },
    };
    static const char refused[] =
        " additional_contexts cache_to entitlements isolation no_cache_filter "
        "privileged provenance sbom secrets ssh ulimits ";
    char word[OPTION_NAME_MAX];

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        if (strcmp(v->key, rows[i].key) == 0)
            return v->count == 0 && v->text[0] == '\0' ? 0
                                                       : rows[i].read(r, v, rows[i].path, build);
    if (strcmp(v->key, "cache_from") == 0) {
        compose_warn(r->c, v, "ignored: a deploy uses only the cache of the node");
        return 0;
    }
    (void)snprintf(word, sizeof(word), " %s ", v->key);
    if (strstr(refused, word) != NULL)
        return compose_refuse(r->c, v,
                              "is not supported in `build`; remove it, or build the image "
                              "elsewhere and use `shoal image send`");
    return strncmp(v->key, "x-", 2) == 0
               ? 0
               : compose_refuse(r->c, v, "unknown key; check its spelling and indentation");
}

static int read_keys(struct stack_reader *r, const struct compose_value *map, json_t *build)
{
    int rc = compose_expect(r->c, map, COMPOSE_MAP);
    const char *file;

    spec_put(build, "Context", json_string(map->origin.dir));
    for (const struct compose_value *v = map->first; v != NULL && rc == 0; v = v->next)
        rc = read_key(r, v, build);
    if (rc < 0)
        return rc;
    if (at(build, "Inline") != NULL)
        return at(build, "Dockerfile") == NULL
                   ? 0
                   : compose_refuse(r->c, map,
                                    "cannot have both `dockerfile` and `dockerfile_inline`");
    file = str_or(text_at(build, "Dockerfile"), "Dockerfile");
    if (file[0] != '/')
        spec_put(build, "Dockerfile", json_sprintf("%s/%s", text_at(build, "Context"), file));
    return 0;
}

void stack_file_build(struct stack_reader *r, struct compose_value *service, json_t *container)
{
    struct compose_value *v = reader_any(r, service, "build");
    const char *image = text_at(container, "Image");
    json_auto_t *name = NULL;
    json_t *build;
    int rc;

    if (v == NULL)
        return;
    name = reader_scoped(r, service->key);
    build = json_pack(
        "{s:s, s:{}}", "Repository",
        cluster_repository_of(str_or(reference_familiar(image), text_at(name, ""))).text, "Query");
    rc = read_keys(r, v, build);
    v->first = NULL; /* no key is left to report */
    if (*image == '\0' || strcmp(compose_get_text(service, "pull_policy"), "build") == 0) {
        (void)reader_check(r, rc);
        spec_put(container, "Image", json_string(text_at(build, "Repository")));
    } else {
        spec_put(build, "Image", json_string(image));
        spec_put(build, "Problem", rc < 0 ? json_string(r->c->why.text) : NULL);
    }
    (void)json_object_set_new(spec_object(r->stack, "Builds"), text_at(name, ""), build);
}
