/* Reads `x-shoal` of a compose file and of its services. In a service, its nested keys spell the labels of the table in labels.h. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/text/distance.h"
#include "node/client/stack/file/reader.h"
#include "node/shared/object/labels.h"

#define OWN_KEY          "x-shoal"
#define DEFAULT_SCHEDULE "0 3 * * *"
#define RIGHT_FORM                                      \
    "to survive the loss of a machine, write `" OWN_KEY \
    ": {survive: true}`, at the top level or in a service"

struct settings {
    struct stack_reader *r;
    unsigned places;
    json_t *spec;
};

static const char *short_key(const char *key)
{
    return key + strlen(LABEL_PREFIX);
}

static void refuse_key(const struct settings *s, const struct compose_value *v, const char *key)
{
    const struct label_def *d = label_nearest(key, s->places);

    if (strcmp(d->key, key) == 0)
        READER_REFUSE(s->r, v,
                      "%s is not a setting of a %s; docs/reference/labels.md says where it belongs",
                      short_key(key), s->places == LABEL_ON_SIDECAR ? "sidecar" : "service");
    else
        READER_REFUSE(s->r, v, "x-shoal has no setting %.100s; the nearest is %s", short_key(key),
                      short_key(d->key));
}

/* Returns the label's value, owned. */
static json_t *text_of_list(struct stack_reader *r, const struct label_def *d,
                            const struct compose_value *list)
{
    json_auto_t *words = json_array();
    struct buf joined;
    json_t *value;
    char *array;

    buf_init(&joined, COMPOSE_TEXT_MAX);
    COMPOSE_EACH (v, list) {
        (void)reader_check(r, compose_expect(r->c, v, COMPOSE_TEXT));
        (void)json_array_append_new(words, json_string(v->text));
        buf_putf(&joined, "%s%s", v == list->first ? "" : ",", v->text);
    }
    buf_put_byte(&joined, 0);
    if (buf_error(&joined) < 0)
        READER_REFUSE(r, list, "is too long");
    array = json_dumps(words, JSON_COMPACT);
    value =
        json_string(d->takes_words || buf_error(&joined) < 0 ? array : (const char *)joined.ptr);
    free(array);
    buf_deinit(&joined);
    return value;
}

static void read_value(const struct settings *s, const struct compose_value *v, const char *key,
                       const struct label_def *d)
{
    json_t *labels = spec_object(
        s->spec, (d->places & LABEL_ON_SERVICE) != 0 ? "Labels" : STACK_CONTAINER ".Labels");

    if (json_object_get(labels, key) != NULL)
        READER_REFUSE(s->r, v, "another key also sets the label %.100s; remove one of them", key);
    else if (v->kind == COMPOSE_LIST && (d->is_list || d->takes_words))
        (void)json_object_set_new(labels, key, text_of_list(s->r, d, v));
    else if (v->kind == COMPOSE_LIST || !label_accepts(d, v->text))
        READER_REFUSE(s->r, v, "must be %s", d->values);
    else if (!d->names_secret || reader_defined(s->r, v, "secrets", v->text) != NULL)
        (void)json_object_set_new(labels, key, json_string(v->text));
}

static void read_map(const struct settings *s, const struct compose_value *map, const char *prefix)
{
    COMPOSE_EACH (v, map) {
        json_auto_t *owned =
            json_sprintf("%s%s%s", prefix, v->key, v->kind == COMPOSE_MAP ? "." : "");
        const char *key = str_or(text_at(owned, ""), LABEL_PREFIX);
        const struct label_def *d = label_find(key, s->places);

        v->is_used = true;
        if (v->kind == COMPOSE_MAP)
            read_map(s, v, key);
        else if (d == NULL)
            refuse_key(s, v, key);
        else if (v->kind == COMPOSE_LIST || v->text[0] != '\0')
            read_value(s, v, key, d);
        else if (v->kind == COMPOSE_NULL && strcmp(key, LABEL_SURVIVE) == 0)
            reader_ignore(s->r, v, "it has no value; " RIGHT_FORM);
    }
}

/* A label names a secret by its key in the file; the managers need its name. */
static void name_secrets(struct stack_reader *r, const struct compose_value *service, json_t *spec)
{
    for (const struct label_def *d = label_defs; d->key != NULL; d++) {
        const char *key = stack_label(spec, d->key);
        json_t *secret =
            d->names_secret && key[0] != '\0' ? stack_get(r->defined, "secrets", key) : NULL;

        if (at(secret, "Labels") != NULL && at(secret, "Data") == NULL)
            READER_REFUSE(r, service, "its backups need the secret %.100s; provide its file", key);
        else if (secret != NULL)
            (void)json_object_set_new(spec_at(spec, "Labels"), d->key,
                                      json_string(text_at(secret, "Name")));
    }
}

/* --- The backups of the whole stack, which become labels of each service */

static bool is_for_backups(const char *key)
{
    return strncmp(key, LABEL_BACKUP_PREFIX, strlen(LABEL_BACKUP_PREFIX)) == 0;
}

void stack_file_backups(struct stack_reader *r)
{
    const struct compose_value *v = r->backup_key;
    json_auto_t *spec = json_object();

    if (v == NULL)
        return;
    read_map(&(struct settings){ r, LABEL_ON_SERVICE, spec }, v, LABEL_BACKUP_PREFIX);
    EACH_FIELD (label, at(spec, "Labels")) {
        if (label_is_backup_command(label.key))
            READER_REFUSE(
                r, v,
                "%s cannot be set for the whole stack, because it is a command that runs in one "
                "service's container. Move it to the x-shoal section of that service",
                short_key(label.key));
    }
    if (!r->has_failed && (stack_label(spec, LABEL_BACKUP_REPOSITORY)[0] == '\0' ||
                           stack_label(spec, LABEL_BACKUP_PASSWORD_SECRET)[0] == '\0'))
        READER_REFUSE(r, v,
                      "a backup needs both `repository` and `password-secret`. Set "
                      "`password-secret` to the name of an entry in this file's `secrets`");
    r->backup_labels = json_pack("{s:s, s:s}", LABEL_BACKUP_STACK, "true", LABEL_BACKUP_SCHEDULE,
                                 DEFAULT_SCHEDULE);
    (void)json_object_update(r->backup_labels, spec_at(spec, "Labels"));
}

static void add_backup_labels(struct stack_reader *r, const struct compose_value *service,
                              json_t *spec)
{
    EACH_FIELD (label, at(spec, "Labels")) {
        if (is_for_backups(label.key) && !label_is_backup_command(label.key))
            READER_REFUSE(r, service,
                          "the stack is backed up as a whole, so a service can set only "
                          "backup.hook and backup.trial.cmd; remove %.100s",
                          short_key(label.key));
    }
    (void)json_object_update(spec_object(spec, "Labels"), r->backup_labels);
}

/* --- Services, and the top of the file */

void stack_file_settings(struct stack_reader *r, struct compose_value *service, unsigned places,
                         json_t *spec)
{
    read_map(&(struct settings){ r, places, spec }, reader_take(r, service, "x-shoal", COMPOSE_MAP),
             LABEL_PREFIX);
    if (r->backup_labels != NULL && (places & LABEL_ON_SERVICE) != 0)
        add_backup_labels(r, service, spec);
    name_secrets(r, service, spec);
}

static void read_paths(struct stack_reader *r, const struct compose_value *paths)
{
    COMPOSE_EACH (v, paths) {
        v->is_used = true;
        if (strcmp(v->text, "data") != 0 && strcmp(v->text, "settings") != 0 &&
            strcmp(v->text, "bind") != 0)
            READER_REFUSE(r, v, "must be data, settings or bind");
        else
            (void)json_object_set_new(spec_object(r->stack, "PathSettings"),
                                      reader_path(r, v, v->key), json_string(v->text));
    }
}

/* Other keys get only a warning, because earlier versions ignored the whole section, and files keep YAML
 * anchors in it. */
void stack_file_own_settings(struct stack_reader *r)
{
    struct compose_value *own = compose_get(r->project->root, "x-shoal");

    if (own == NULL || own->kind != COMPOSE_MAP) {
        reader_ignore(r, own, "it must be a mapping; " RIGHT_FORM);
        return;
    }
    own->is_used = true;
    r->survives = reader_flag(r, own, "survive");
    COMPOSE_EACH (v, own) {
        if (strcmp(v->key, "paths") == 0 && r->project->reading == COMPOSE_AS_COMPOSE)
            read_paths(r, reader_take(r, own, "paths", COMPOSE_MAP));
        else if (strcmp(v->key, "paths") == 0)
            reader_ignore(r, v,
                          "`paths` applies only to stacks whose bind mounts Shoal turns into "
                          "volumes. This stack keeps ordinary bind mounts, as in Swarm");
        else if (strcmp(v->key, "backup") == 0 && v->kind == COMPOSE_MAP)
            r->backup_key = reader_take(r, own, "backup", COMPOSE_MAP);
        else if (strcmp(v->key, "backup") == 0)
            reader_ignore(r, v, "it must be a mapping with `repository` and `password-secret`");
        else if (strcmp(v->key, "survive") != 0)
            reader_ignore(r, v,
                          "at the top level, x-shoal has only the settings `survive`, `backup` and "
                          "`paths`; for example, write `survive: true`");
        else if (v->kind == COMPOSE_NULL)
            reader_ignore(r, v, "it has no value; " RIGHT_FORM);
    }
}

/* --- Near misses */

static bool has_word_survive(const char *text)
{
    static const char stem[] = "surviv";

    while (*text != '\0' && strncasecmp(text, stem, strlen(stem)) != 0)
        text++;
    return *text != '\0';
}

static bool mentions_survival(const struct compose_value *v)
{
    bool does = has_word_survive(v->text);

    COMPOSE_EACH (entry, v)
        does = does || has_word_survive(entry->key) || mentions_survival(entry);
    return does;
}

/* Returns whether the key looks like a misspelling of `x-shoal` or `survive`.
 *
 * Users may choose a similar name on purpose, such as x-shell for a YAML anchor. So a key that
 * differs from `x-shoal` by two or three letters counts only if its value contains a word like
 * "survive". */
static bool is_near_miss(const struct compose_value *v)
{
    const size_t own_len = strlen(OWN_KEY);
    char key[32] = "";
    size_t typos;

    for (size_t i = 0; i + 1 < sizeof(key) && v->key[i] != '\0'; i++)
        key[i] = (char)tolower((unsigned char)v->key[i]);
    typos = text_distance(slice_of_str(key), OWN_KEY);
    return typos <= 1 || (typos <= 3 && mentions_survival(v)) ||
           (strncmp(key, OWN_KEY, own_len) == 0 && strchr(".: ", key[own_len]) != NULL) ||
           (strstr(key, "surviv") != NULL && v->kind != COMPOSE_MAP);
}

bool stack_file_report_near_miss(struct stack_reader *r, struct compose_value *v)
{
    if (!is_near_miss(v))
        return false;
    if (strncmp(v->key, "x-", 2) == 0) /* only warn, because Compose allows any x- key */
        reader_ignore(r, v,
                      "did you mean " OWN_KEY
                      "? Shoal's settings go inside that key. For example, " RIGHT_FORM);
    else
        READER_REFUSE(r, v, "unknown key; " RIGHT_FORM);
    return true;
}
