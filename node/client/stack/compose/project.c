/* node/client/stack/compose/project.c - Loads a project's compose files into one tree of values. */
#include "node/client/stack/compose/project.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/client/stack/compose/env_file.h"
#include "node/client/stack/compose/merge.h"
#include "node/client/stack/compose/parse.h"

#define NAME_VARIABLE "COMPOSE_PROJECT_NAME"

/* The project of the command line, or an included one. */
struct loader {
    struct compose *c;
    enum compose_reading reading;
    const struct str_list *profiles;
    const struct compose_value *files, *env_files; /* lists of paths */
    const char *dir;                               /* NULL: that of the first file */
    struct compose_scope given;                    /* the environment and .env */
    struct compose_scope scope;     /* those, and the project's name from its files */
    const char *env_dir;            /* whose .env is in `given.outer` already; may be NULL */
    struct compose_value *inactive; /* see struct compose_project; only at depth 0 */
    unsigned depth;
};

static int load(struct loader *l, struct compose_value **out);

/* `known` is a list of keys that ends with NULL. */
static int check_keys(struct compose *c, const struct compose_value *map, const char *const *known)
{
    COMPOSE_EACH (v, map) {
        const char *const *key = known;

        while (*key != NULL && strcmp(*key, v->key) != 0)
            key++;
        if (*key == NULL)
            return compose_refuse(c, v, "unknown key in `%s`; check its spelling and indentation",
                                  map->key);
    }
    return 0;
}

/* --- Files */

static const char *shown_path(const struct compose *c, const char *path)
{
    size_t len = strlen(c->host.dir);

    return strncmp(path, c->host.dir, len) == 0 && path[len] == '/' ? path + len + 1 : path;
}

/* *out is a text with the file that `name` refers to.  -ENOENT and others */
static int read_file(struct compose *c, const struct compose_value *name, struct compose_value *out)
{
    const char *path = compose_path(c, name->origin.dir, name->text);
    bool is_input = name->origin.line == 0 && strcmp(name->text, "-") == 0;
    struct buf text;
    int rc;

    if (path == NULL)
        return ERR_TOO_LARGE;
    if (name->text[0] == '\0')
        return compose_refuse(c, name, "must name a file");
    if (++c->file_count > COMPOSE_FILES_MAX)
        return compose_refuse(c, name, "a project can read at most %d files", COMPOSE_FILES_MAX);
    *out =
        (struct compose_value){ .origin = { shown_path(c, path), compose_path(c, path, ".."), 1 },
                                .key = "" };
    buf_init(&text, COMPOSE_TEXT_MAX);
    rc = compose_read_text(c, name, is_input ? "-" : path, out->origin.file, &text);
    if (rc == 0)
        out->text = compose_copy_text(c, (const char *)text.ptr, text.len);
    buf_deinit(&text);
    return rc == 0 && (out->text == NULL || out->origin.dir == NULL) ? ERR_TOO_LARGE : rc;
}

static int read_variables(struct compose *c, const struct compose_value *name,
                          enum compose_env_format format, const struct compose_scope *scope)
{
    struct compose_value file;
    int rc = read_file(c, name, &file);

    return rc < 0 ? rc : compose_env_parse(c, &file, format, scope);
}

static int take_name(struct loader *l, struct compose_value *document)
{
    struct compose_value *name = compose_remove(document, "name");
    int rc = compose_expect(l->c, name, COMPOSE_TEXT);

    if (name == NULL || rc < 0)
        return rc;
    rc = compose_interpolate(l->c, &l->scope, name);
    name->key = NAME_VARIABLE;
    return rc < 0 ? rc : compose_add(l->c, l->scope.variables, name);
}

/* If nothing has named the project: its directory, in lower case and without other characters than
 * letters, digits, and '-' or '_' between them. */
static int name_after_directory(struct loader *l)
{
    const char *slash = strrchr(l->dir, '/');
    size_t len = 0, kept = 0;
    char name[256];

    if (compose_lookup(&l->scope, slice_of_str(NAME_VARIABLE)) != NULL)
        return 0;
    for (const char *c = slash == NULL ? l->dir : slash; *c != '\0' && len + 1 < sizeof(name);
         c++) {
        if (isalnum((unsigned char)*c)) {
            name[len++] = (char)tolower((unsigned char)*c);
            kept = len;
        } else if (len > 0 && (*c == '-' || *c == '_')) {
            name[len++] = *c;
        }
    }
    name[kept] = '\0';
    return compose_add_text(l->c, l->scope.variables, l->files, slice_of_str(NAME_VARIABLE), name);
}

/* A file of the project has the project's directory and may name the project. */
enum file_role { FILE_OF_PROJECT, FILE_EXTENDED };

static int read_yaml(struct loader *l, const struct compose_value *name, enum file_role role,
                     struct compose_value **out)
{
    struct compose_value file, *documents = NULL;
    int rc = read_file(l->c, name, &file);

    if (rc < 0)
        return rc;
    if (role == FILE_OF_PROJECT)
        file.origin.dir = l->dir;
    *out = compose_new(l->c, COMPOSE_MAP, &file);
    rc = *out == NULL ? ERR_TOO_LARGE : compose_parse(l->c, &file, &documents);
    for (struct compose_value *d = compose_first(documents); d != NULL && rc == 0; d = d->next) {
        if (role == FILE_OF_PROJECT)
            rc = take_name(l, d);
        if (rc == 0 && l->depth == 0 && name == l->files->last && d->next == NULL)
            rc = name_after_directory(l);
        if (rc == 0)
            rc = compose_interpolate(l->c, &l->scope, d);
        if (rc == 0)
            rc = compose_normalize(l->c, d);
        if (rc == 0)
            rc = compose_merge(l->c, *out, d);
    }
    return rc;
}

/* --- extends */

static int extend(struct loader *l, struct compose_value *document, struct compose_value *service,
                  unsigned depth)
{
    static const char *const keys[] = { "service", "file", NULL };
    struct compose_value *extends = compose_get(service, "extends"), *base;
    const struct compose_value *file = compose_get(extends, "file");
    const char *name;
    int rc;

    if (extends == NULL)
        return 0;
    if (depth > COMPOSE_DEPTH_MAX)
        return compose_refuse(l->c, extends, "services extend each other in a cycle");
    rc = check_keys(l->c, extends, keys);
    if (rc == 0 && file != NULL)
        rc = read_yaml(l, file, FILE_EXTENDED, &document);
    if (rc < 0)
        return rc;
    name = extends->kind == COMPOSE_TEXT ? extends->text : compose_get_text(extends, "service");
    base = compose_get(compose_get(document, "services"), name);
    if (base == NULL)
        return compose_refuse(l->c, extends, "service '%s' is not defined in %s", name,
                              document->origin.file);
    rc = extend(l, document, base, depth + 1);
    if (rc < 0)
        return rc;
    base = compose_copy(l->c, base);
    if (base == NULL)
        return ERR_TOO_LARGE;
    (void)compose_remove(service, "extends");
    rc = compose_merge(l->c, base, service);
    service->first = base->first;
    service->last = base->last;
    service->count = base->count;
    return rc;
}

/* --- include */

/* The text of `v`, with a relative path made absolute. NULL: at a limit. */
static const char *resolved_text(struct compose *c, const struct compose_value *v)
{
    bool is_mount = strcmp(v->key, "volumes") == 0 || strcmp(v->key, "source") == 0;
    bool is_file = strcmp(v->key, "file") == 0 && v->kind == COMPOSE_TEXT && v->text[0] != '~';

    if (is_file || (is_mount && v->text[0] == '.'))
        return compose_path(c, v->origin.dir, v->text);
    return v->text;
}

static bool is_equal(struct compose *c, const struct compose_value *a,
                     const struct compose_value *b)
{
    const char *text_a = resolved_text(c, a), *text_b = resolved_text(c, b);

    if (a->kind != b->kind || a->count != b->count || strcmp(a->key, b->key) != 0 ||
        text_a == NULL || text_b == NULL || strcmp(text_a, text_b) != 0)
        return false;
    for (a = a->first, b = b->first; a != NULL && is_equal(c, a, b); a = a->next)
        b = b->next;
    return a == NULL;
}

/* Several files may define the same thing, but only in the same way. */
static int import(struct compose *c, struct compose_value *document, struct compose_value *included)
{
    COMPOSE_EACH (section, included) {
        if (strncmp(section->key, "x-", 2) == 0)
            continue;
        COMPOSE_EACH (v, section) {
            const struct compose_value *held =
                compose_get(compose_get(document, section->key), v->key);

            if (held != NULL && !is_equal(c, held, v))
                return compose_refuse(c, v, "is also defined at %s:%zu; rename one of them",
                                      held->origin.file, held->origin.line);
            if (held != NULL)
                (void)compose_remove(section, v->key);
        }
    }
    return compose_merge(c, document, included);
}

static int include(const struct loader *outer, struct compose_value *document,
                   struct compose_value *entry)
{
    static const char *const keys[] = { "path", "env_file", "project_directory", NULL };
    struct compose_value *files = entry->kind == COMPOSE_MAP ? compose_get(entry, "path") : entry;
    struct compose_value *env_files = compose_get(entry, "env_file"), *included = NULL;
    const char *dir = compose_get_text(entry, "project_directory");
    struct loader l = { .c = outer->c,
                        .reading = outer->reading,
                        .profiles = outer->profiles,
                        .files = files,
                        .env_files = env_files,
                        .given.outer = &outer->scope,
                        .depth = outer->depth + 1 };
    int rc = check_keys(l.c, entry, keys);

    if (rc == 0)
        rc = compose_make_list(l.c, files);
    if (rc == 0)
        rc = compose_make_list(l.c, env_files);
    if (rc < 0)
        return rc;
    if (compose_first(files) == NULL)
        return compose_refuse(l.c, entry, "needs the path of a file");
    if (l.depth > COMPOSE_DEPTH_MAX)
        return compose_refuse(l.c, entry, "files include each other in a cycle");
    if (*dir != '\0' && (l.dir = compose_path(l.c, entry->origin.dir, dir)) == NULL)
        return ERR_TOO_LARGE;
    rc = load(&l, &included);
    return rc < 0 ? rc : import(l.c, document, included);
}

/* --- Profiles */

static bool has_profile(const char *list, const char *profile)
{
    while (list != NULL && *list != '\0') {
        size_t len = strcspn(list, ", ");

        if (slice_equal(slice_of(list, len), slice_of_str(profile)) || (len == 1 && *list == '*'))
            return true;
        list += len + (list[len] != '\0');
    }
    return false;
}

static bool is_active(const struct loader *l, const struct compose_value *service)
{
    const struct compose_value *profiles = compose_get(service, "profiles");
    const char *variable = compose_lookup(&l->scope, slice_of_str("COMPOSE_PROFILES"));

    COMPOSE_EACH (profile, profiles) {
        if (l->profiles->count == 0 && has_profile(variable, profile->text))
            return true;
        for (size_t i = 0; i < l->profiles->count; i++)
            if (has_profile(l->profiles->items[i], profile->text))
                return true;
    }
    return compose_first(profiles) == NULL;
}

/* --- Values from files and from the environment */

/* Reads the file named by one entry of a list such as `env_file`. `plain` is the file format to
 * assume if the entry is just a path. */
static int read_env_entry(struct compose *c, const struct compose_value *entry,
                          enum compose_env_format plain, const struct compose_scope *scope)
{
    static const char *const keys[] = { "path", "required", "format", NULL };
    const struct compose_value *path = compose_get(entry, "path"),
                               *format = compose_get(entry, "format");
    bool is_required = true;
    int rc = check_keys(c, entry, keys);

    if (rc == 0)
        rc = compose_flag(c, compose_get(entry, "required"), &is_required);
    if (rc < 0)
        return rc;
    if (path == NULL)
        return read_variables(c, entry, plain, scope);
    if (format != NULL && strcmp(format->text, "raw") != 0)
        return compose_refuse(c, format, "must be raw, or be left out");
    rc = read_variables(c, path, format != NULL ? COMPOSE_ENV_RAW : COMPOSE_ENV_DOTENV, scope);
    return rc == -ENOENT && !is_required ? 0 : rc;
}

/* Adds the lines of `files` to the service's mapping `key`, whose own entries win. */
static int inline_files(struct loader *l, struct compose_value *service,
                        const struct compose_value *files, const char *key)
{
    const bool is_of_labels = strcmp(key, "labels") == 0,
               is_compose = l->reading == COMPOSE_AS_COMPOSE;
    const enum compose_env_format plain = is_of_labels ? COMPOSE_ENV_DOTENV
                                          : is_compose ? COMPOSE_ENV_COMPOSE
                                                       : COMPOSE_ENV_STACK;
    /* With Compose semantics, an env_file may also refer to variables in the service's
     * `environment`. */
    const struct compose_scope own = { .outer = &l->scope,
                                       .variables = is_compose && !is_of_labels
                                                        ? compose_get(service, key)
                                                        : NULL };
    struct compose_scope scope = { .outer = &own };
    int rc = 0;

    if (files == NULL)
        return 0;
    scope.variables = compose_new(l->c, COMPOSE_MAP, files);
    if (scope.variables == NULL)
        return ERR_TOO_LARGE;
    scope.variables->key = key;
    for (const struct compose_value *v = files->first; v != NULL && rc == 0; v = v->next)
        rc = read_env_entry(l->c, v, plain, &scope);
    if (rc == 0 && compose_get(service, key) != NULL)
        rc = compose_merge(l->c, scope.variables, compose_get(service, key));
    return rc < 0 ? rc : compose_add(l->c, service, scope.variables);
}

static void fill_from_variables(const struct loader *l, const struct compose_value *map)
{
    COMPOSE_EACH (v, map) {
        const char *text = compose_lookup(&l->scope, slice_of_str(v->key));

        if (v->kind == COMPOSE_NULL && text != NULL) {
            v->kind = COMPOSE_TEXT;
            v->text = text;
        }
    }
}

static int complete_service(struct loader *l, struct compose_value *service)
{
    int rc = inline_files(l, service, compose_remove(service, "env_file"), "environment");

    fill_from_variables(l, compose_get(service, "environment"));
    fill_from_variables(l, compose_get(compose_get(service, "build"), "args"));
    COMPOSE_EACH (hook, compose_get(service, "post_start"))
        fill_from_variables(l, compose_get(hook, "environment"));
    COMPOSE_EACH (hook, compose_get(service, "pre_stop"))
        fill_from_variables(l, compose_get(hook, "environment"));
    return rc < 0 ? rc : inline_files(l, service, compose_remove(service, "label_file"), "labels");
}

static int complete_data(struct loader *l, const struct compose_value *section)
{
    COMPOSE_EACH (entry, section) {
        struct compose_value *v = compose_get(entry, "environment");
        const char *text = v == NULL ? NULL : compose_lookup(&l->scope, slice_of_str(v->text));

        if (v == NULL)
            continue;
        if (compose_get(entry, "content") != NULL)
            return compose_refuse(l->c, v, "cannot be combined with `content`");
        if (text == NULL)
            return compose_refuse(l->c, v, "variable %s must be set", v->text);
        v->key = "content";
        v->text = text;
    }
    return 0;
}

/* An included service that is inactive stays for now: a later file may change its profiles. */
static int complete(struct loader *l, struct compose_value *root)
{
    struct compose_value *services;
    int rc;

    compose_drop_resets(root);
    if (l->reading == COMPOSE_OUTLINE)
        return 0;
    services = compose_get(root, "services");
    rc = complete_data(l, compose_get(root, "secrets"));
    for (struct compose_value *s = compose_first(services); s != NULL && rc == 0; s = s->next) {
        if (is_active(l, s))
            rc = complete_service(l, s);
        else if (l->depth == 0)
            rc = compose_add(l->c, l->inactive,
                             compose_new(l->c, COMPOSE_NULL, compose_remove(services, s->key)));
        if (l->depth == 0)
            (void)compose_remove(s, "profiles");
    }
    return rc < 0 ? rc : complete_data(l, compose_get(root, "configs"));
}

/* --- Projects */

static int load_variables(struct loader *l)
{
    const struct compose_value standard = { .origin.dir = l->dir, .key = "", .text = ".env" };
    int rc = 0;

    l->given.variables = compose_new(l->c, COMPOSE_MAP, l->files);
    l->scope = (struct compose_scope){ .outer = &l->given,
                                       .variables = compose_new(l->c, COMPOSE_MAP, l->files) };
    if (l->given.variables == NULL || l->scope.variables == NULL)
        return ERR_TOO_LARGE;
    if (l->env_dir != NULL &&
        (compose_first(l->env_files) != NULL || strcmp(l->env_dir, l->dir) == 0))
        return 0;
    if (compose_first(l->env_files) == NULL) {
        rc = read_variables(l->c, &standard, COMPOSE_ENV_DOTENV, &l->given);
        return rc == -ENOENT || rc == -EISDIR ? 0 : rc;
    }
    for (const struct compose_value *v = l->env_files->first; v != NULL && rc == 0; v = v->next)
        rc = read_variables(l->c, v, COMPOSE_ENV_DOTENV, &l->given);
    return rc;
}

static int load_file(struct loader *l, const struct compose_value *name, struct compose_value *root)
{
    struct compose_value *document = NULL, *includes, *v;
    int rc = read_yaml(l, name, FILE_OF_PROJECT, &document);

    if (rc < 0)
        return rc;
    includes = compose_remove(document, "include");
    rc = compose_expect(l->c, includes, COMPOSE_LIST);
    for (v = compose_first(includes); v != NULL && rc == 0; v = v->next)
        rc = include(l, document, v);
    for (v = compose_first(compose_get(document, "services")); v != NULL && rc == 0; v = v->next)
        rc = extend(l, document, v, 0);
    root->origin = document->origin;
    return rc < 0 ? rc : compose_merge(l->c, root, document);
}

static int load(struct loader *l, struct compose_value **out)
{
    const struct compose_value *file = l->files->first;
    const char *path = compose_path(l->c, file->origin.dir, file->text);
    int rc;

    if (l->dir == NULL && path != NULL)
        l->dir = compose_path(l->c, path, "..");
    *out = compose_new(l->c, COMPOSE_MAP, file);
    rc = l->dir == NULL || *out == NULL ? ERR_TOO_LARGE : load_variables(l);
    for (; file != NULL && rc == 0; file = file->next)
        rc = load_file(l, file, *out);
    return rc < 0 ? rc : complete(l, *out);
}

static int add_paths(struct compose *c, const struct str_list *paths, struct compose_value *list)
{
    int rc = 0;

    for (size_t i = 0; i < paths->count && rc == 0; i++)
        rc = compose_add_text(c, list, list, slice_of_str(""), paths->items[i]);
    return rc;
}

static int add_environment(struct compose *c, const struct compose_request *request,
                           struct compose_value *map)
{
    int rc = 0;

    for (char *const *line = request->environment; *line != NULL && rc == 0; line++) {
        size_t len = strcspn(*line, "=");

        if ((*line)[len] == '=')
            rc = compose_add_text(c, map, map, slice_of(*line, len), *line + len + 1);
    }
    if (rc == 0 && request->name != NULL)
        rc = compose_add_text(c, map, map, slice_of_str(NAME_VARIABLE), request->name);
    return rc;
}

/* No file was named: the variables of the working directory may name some. `here` gets those. */
static int find_files(struct loader *here, const struct compose_request *request,
                      struct compose_value *files)
{
    const char *usual = request->usual_file, *override = request->override_file;
    const char *list, *separator;
    struct errmsg text;
    int rc;

    here->dir = compose_path(here->c, here->c->host.dir, ".");
    rc = here->dir == NULL ? ERR_TOO_LARGE : load_variables(here);
    if (rc < 0)
        return rc;
    list = str_or_empty(compose_lookup(&here->given, slice_of_str("COMPOSE_FILE")));
    separator = str_or(compose_lookup(&here->given, slice_of_str("COMPOSE_PATH_SEPARATOR")), ":");
    while (*list != '\0' && rc == 0) {
        size_t len = strcspn(list, separator);
        const char *name = compose_copy_text(here->c, list, len);

        rc = name == NULL ? ERR_TOO_LARGE
                          : compose_add_text(here->c, files, files, slice_of_str(""), name);
        list += len + (list[len] != '\0');
    }
    if (rc < 0 || files->count > 0)
        return rc;
    if (usual == NULL)
        return errmsg_set(&here->c->why, ERR_INVALID,
                          "no compose.yaml in this directory; name a file with -c");
    rc = compose_add_text(here->c, files, files, slice_of_str(""), usual);
    if (rc < 0 || override == NULL)
        return rc;
    /* Tell the user whether the override file is used. Such a file often holds settings that are
     * meant only for development. */
    if (request->reading == COMPOSE_AS_SWARM)
        (void)errmsg_set(&text, 0,
                         "%s is ignored, as it would be by `docker stack deploy`. To read both "
                         "files, pass -c %s -c %s",
                         override, usual, override);
    else
        (void)errmsg_set(&text, 0,
                         "%s is read too, as it would be by `docker compose`. To read only the "
                         "main file, pass -c %s",
                         override, usual);
    here->c->host.warn(here->c->host.ctx, text.text);
    return request->reading == COMPOSE_AS_SWARM
               ? 0
               : compose_add_text(here->c, files, files, slice_of_str(""), override);
}

void compose_companion(const char *first, char *out, size_t cap)
{
    const char *dot = strrchr(first, '.');
    const size_t len =
        dot == NULL || strchr(dot, '/') != NULL ? strlen(first) : (size_t)(dot - first);

    (void)snprintf(out, cap, "%.*s.shoal.yaml", (int)len, first);
}

static int add_companion(struct compose *c, struct compose_value *files)
{
    const char *first = compose_path(c, c->host.dir, files->first->text);
    char path[8192]; /* twice the longest path of Linux */
    struct buf text;
    int rc;

    if (first == NULL)
        return ERR_TOO_LARGE;
    compose_companion(first, path, sizeof(path));
    COMPOSE_EACH (file, files) {
        if (strcmp(file->text, "-") == 0 ||
            strcmp(str_or_empty(compose_path(c, c->host.dir, file->text)), path) == 0)
            return 0;
    }
    buf_init(&text, COMPOSE_TEXT_MAX);
    rc = c->host.read_file(c->host.ctx, path, &text);
    buf_deinit(&text);
    /* A file that exists but cannot be read is reported when it is loaded. */
    return rc == -ENOENT || rc == -ENOTDIR
               ? 0
               : compose_add_text(c, files, files, slice_of_str(""), path);
}

int compose_load(struct compose *c, const struct compose_request *request,
                 struct compose_project *out)
{
    struct compose_value files = { .kind = COMPOSE_LIST, .origin.dir = c->host.dir, .key = "" };
    struct compose_value env_files = files,
                         environment = { .kind = COMPOSE_MAP, .key = "environment" };
    const struct compose_scope outer = { .variables = &environment };
    struct loader l = { .c = c,
                        .reading = request->reading,
                        .profiles = &request->profiles,
                        .files = &files,
                        .env_files = &env_files,
                        .inactive = compose_new(c, COMPOSE_MAP, &files),
                        .given.outer = &outer };
    struct loader here = l;
    int rc = l.inactive == NULL ? ERR_TOO_LARGE : add_environment(c, request, &environment);

    if (rc == 0)
        rc = add_paths(c, &request->files, &files);
    if (rc == 0)
        rc = add_paths(c, &request->env_files, &env_files);
    if (rc == 0 && files.count == 0) {
        rc = find_files(&here, request, &files);
        l.given.outer = &here.given;
        l.env_dir = here.dir;
    }
    if (rc == 0)
        rc = add_companion(c, &files);
    if (rc == 0)
        rc = load(&l, &out->root);
    if (rc < 0)
        return rc;
    out->inactive = l.inactive;
    out->reading = request->reading;
    out->home = compose_lookup(&l.scope, slice_of_str("HOME"));
    out->name = compose_lookup(&l.scope, slice_of_str(NAME_VARIABLE));
    if (out->name == NULL)
        out->name = "";
    c->why.text[0] = '\0'; /* of optional files */
    return 0;
}
