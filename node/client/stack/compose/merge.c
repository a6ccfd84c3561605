/* node/client/stack/compose/merge.c - Normalizes the keys of compose files, and merges files and
 * services. */
#include "node/client/stack/compose/merge.h"

#include <string.h>

/* Returns its former entries. */
static struct compose_value *make_empty(struct compose_value *v, enum compose_kind kind)
{
    struct compose_value *first = v->first;

    v->kind = kind;
    v->text = "";
    v->first = v->last = NULL;
    v->count = 0;
    return first;
}

int compose_make_list(struct compose *c, struct compose_value *v)
{
    struct compose_value *entry;

    if (v == NULL || v->kind != COMPOSE_TEXT)
        return compose_expect(c, v, COMPOSE_LIST);
    entry = compose_copy(c, v);
    (void)make_empty(v, COMPOSE_LIST);
    return compose_add(c, v, entry);
}

static int require_map(struct compose *c, struct compose_value *v)
{
    if (v != NULL && (v->kind == COMPOSE_NULL || v->tag == COMPOSE_RESET))
        (void)make_empty(v, COMPOSE_MAP);
    return compose_expect(c, v, COMPOSE_MAP);
}

static int make_map(struct compose *c, struct compose_value *v)
{
    int rc = 0;

    if (v == NULL || v->kind != COMPOSE_LIST)
        return require_map(c, v);
    for (const struct compose_value *e = make_empty(v, COMPOSE_MAP); e != NULL && rc == 0;
         e = e->next) {
        size_t len = strcspn(e->text, "=");

        if (len == 0)
            return compose_refuse(
                c, e, "an entry must be NAME or NAME=VALUE; put it in quotes if it contains ': '");
        rc = compose_add_text(c, v, e, slice_of(e->text, len),
                              e->text[len] == '=' ? e->text + len + 1 : NULL);
    }
    return rc;
}

/* A mapping of mappings. */
static int require_maps(struct compose *c, struct compose_value *v)
{
    int rc = require_map(c, v);

    for (struct compose_value *e = compose_first(v); e != NULL && rc == 0; e = e->next)
        rc = require_map(c, e);
    return rc;
}

static int make_maps(struct compose *c, struct compose_value *v)
{
    int rc = make_map(c, v);

    return rc < 0 ? rc : require_maps(c, v);
}

/* From a mapping of names to one or several addresses, to a list of NAME=ADDRESS. */
static int make_host_list(struct compose *c, struct compose_value *v)
{
    struct buf line;
    int rc = 0;

    if (v == NULL || v->kind != COMPOSE_MAP)
        return compose_make_list(c, v);
    buf_init(&line, COMPOSE_TEXT_MAX);
    for (struct compose_value *host = make_empty(v, COMPOSE_LIST); host != NULL && rc == 0;
         host = host->next) {
        rc = compose_make_list(c, host);
        for (const struct compose_value *e = host->first; e != NULL && rc == 0; e = e->next) {
            buf_clear(&line);
            rc = buf_printf(&line, "%s=%s%c", host->key, e->text, '\0') < 0
                     ? compose_refuse(c, e, "is too long")
                     : compose_add_text(c, v, e, slice_of_str(v->key), (const char *)line.ptr);
        }
    }
    buf_deinit(&line);
    return rc;
}

static bool is_list_of_pairs(const struct compose_value *v)
{
    COMPOSE_EACH (entry, v) {
        if (strcspn(entry->text, "=") == 0)
            return false;
    }
    return v != NULL && v->kind == COMPOSE_LIST;
}

/* Leaves mistakes to the reader: they do not count in a `build` that is not used. */
static int normalize_build(struct compose *c, struct compose_value *v)
{
    struct compose_value *args = compose_get(v, "args"), *labels = compose_get(v, "labels");
    const char *context = v == NULL ? "" : v->text;
    int rc = is_list_of_pairs(args) ? make_map(c, args) : 0;

    if (rc == 0 && is_list_of_pairs(labels))
        rc = make_map(c, labels);
    if (rc < 0 || *context == '\0')
        return rc;
    (void)make_empty(v, COMPOSE_MAP);
    return compose_add_text(c, v, v, slice_of_str("context"), context);
}

static int normalize_service(struct compose *c, struct compose_value *service)
{
    static const struct {
        const char *key;
        int (*convert)(struct compose *c, struct compose_value *v);
    } forms[] = {
        { "build", normalize_build },
        { "environment", make_map },
        { "labels", make_map },
        { "sysctls", make_map },
        { "depends_on", make_maps },
        { "networks", make_maps },
        { "extra_hosts", make_host_list },
        { "dns", compose_make_list },
        { "dns_search", compose_make_list },
        { "tmpfs", compose_make_list },
        { "env_file", compose_make_list },
        { "label_file", compose_make_list },
        { "profiles", compose_make_list },
    };
    int rc = make_map(c, compose_get(compose_get(service, "deploy"), "labels"));

    for (size_t i = 0; i < ARRAY_LEN(forms) && rc == 0; i++)
        rc = forms[i].convert(c, compose_get(service, forms[i].key));
    COMPOSE_EACH (hook, compose_get(service, "post_start"))
        rc = rc < 0 ? rc : make_map(c, compose_get(hook, "environment"));
    COMPOSE_EACH (hook, compose_get(service, "pre_stop"))
        rc = rc < 0 ? rc : make_map(c, compose_get(hook, "environment"));
    return rc;
}

int compose_normalize(struct compose *c, struct compose_value *document)
{
    static const char *const sections[] = { "services", "networks", "volumes", "secrets",
                                            "configs" };
    int rc = require_map(c, document);

    for (size_t i = 0; i < ARRAY_LEN(sections) && rc == 0; i++) {
        struct compose_value *section = compose_get(document, sections[i]);

        rc = require_maps(c, section);
        for (struct compose_value *e = compose_first(section); e != NULL && rc == 0; e = e->next)
            rc = i == 0 ? normalize_service(c, e) : make_map(c, compose_get(e, "labels"));
    }
    return rc;
}

/* --- Merging */

static bool is_command(const struct compose_value *v)
{
    return strcmp(v->key, "command") == 0 || strcmp(v->key, "entrypoint") == 0 ||
           strcmp(v->key, "test") == 0;
}

static bool replaces(const struct compose_value *over, const struct compose_value *base)
{
    const char *driver = compose_get_text(over, "driver"),
               *previous = compose_get_text(base, "driver");

    if (over->tag != COMPOSE_MERGE || base->tag == COMPOSE_RESET || over->kind != base->kind)
        return true;
    if (over->kind == COMPOSE_LIST)
        return is_command(over);
    if (strcmp(over->key, "logging") == 0 && *driver != '\0' && *previous != '\0')
        return strcmp(driver, previous) != 0; /* options belong to one driver */
    return over->kind != COMPOSE_MAP;
}

int compose_merge(struct compose *c, struct compose_value *base, const struct compose_value *over)
{
    int rc = 0;

    for (const struct compose_value *v = over->first; v != NULL && rc == 0; v = v->next) {
        struct compose_value *held = compose_get(base, v->key); /* NULL in a list */

        if (held != NULL && held->count > 0 && v->kind == COMPOSE_NULL && v->tag == COMPOSE_MERGE &&
            !is_command(v))
            continue; /* a key whose lines are all commented out */
        if (held == NULL || replaces(v, held))
            rc = compose_add(c, base, compose_copy(c, v));
        else
            rc = compose_merge(c, held, v);
    }
    return rc;
}

void compose_drop_resets(struct compose_value *v)
{
    COMPOSE_EACH (entry, v) {
        if (entry->tag == COMPOSE_RESET)
            (void)compose_remove(v, entry->key);
        else
            compose_drop_resets(entry);
    }
}
