/* Turns values of compose files into fields of specs, and reports those that are wrong. */
#include "node/client/stack/file/reader.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/client/cli/spec/words.h"

bool reader_check(struct stack_reader *r, int rc)
{
    r->has_failed |= rc < 0;
    return rc >= 0 || stack_report("%s", r->c->why.text);
}

static bool is_kind(struct stack_reader *r, struct compose_value *v, enum compose_kind kind)
{
    if (v == NULL || reader_check(r, compose_expect(r->c, v, kind)))
        return v != NULL;
    v->kind = COMPOSE_NULL; /* one message is enough */
    return false;
}

struct compose_value *reader_any(struct stack_reader *r, struct compose_value *map,
                                 const char *path)
{
    size_t len = strcspn(path, ".");
    struct compose_value *v;
    char key[OPTION_NAME_MAX];

    (void)snprintf(key, sizeof(key), "%.*s", (int)len, path);
    v = is_kind(r, map, COMPOSE_MAP) ? compose_get(map, key) : NULL;
    if (v == NULL)
        return NULL;
    v->is_used = true;
    if (path[len] == '.')
        return reader_any(r, v, path + len + 1);
    return v->kind == COMPOSE_NULL || (v->kind == COMPOSE_TEXT && v->text[0] == '\0') ? NULL : v;
}

struct compose_value *reader_take(struct stack_reader *r, struct compose_value *map,
                                  const char *path, enum compose_kind kind)
{
    struct compose_value *v = reader_any(r, map, path);

    return is_kind(r, v, kind) ? v : NULL;
}

bool reader_flag(struct stack_reader *r, struct compose_value *map, const char *path)
{
    bool is_set = false;

    return reader_check(r, compose_flag(r->c, reader_any(r, map, path), &is_set)) && is_set;
}

/* --- Values */

void reader_set(struct stack_reader *r, const struct compose_value *v, const struct spec_row *row,
                const char *text, json_t *spec)
{
    const char *expected;

    if (spec_value_set(row, text, spec, &expected) < 0)
        READER_REFUSE(r, v, "'%.100s' %s", text, expected);
}

/* In YAML 0440 and 0o440 are octal, and 288 is the same number. Text is octal, as in Compose. */
static void set_mode(struct stack_reader *r, const struct compose_value *v,
                     const struct spec_row *row, json_t *spec)
{
    const struct spec_row decimal = { row->option, OPTION_COUNT, row->path };

    reader_set(r, v, v->text[0] == '0' || !v->is_plain ? row : &decimal,
               v->text + (strncmp(v->text, "0o", 2) == 0 ? 2 : 0), spec);
}

static void set_words(struct stack_reader *r, const struct compose_value *v,
                      const struct spec_row *row, json_t *spec)
{
    json_t *words = spec_words_of_compose(v->text);

    if (words == NULL)
        READER_REFUSE(r, v, "has an unclosed quote");
    spec_put(spec, row->path, words);
}

static void set_collection(struct stack_reader *r, struct compose_value *v,
                           const struct spec_row *row, json_t *spec)
{
    if (!is_kind(r, v, row->kind == OPTION_PAIR ? COMPOSE_MAP : COMPOSE_LIST))
        return;
    COMPOSE_EACH (entry, v) {
        entry->is_used = is_kind(r, entry, COMPOSE_TEXT);
        if (row->kind == OPTION_FIELD && entry->text[0] == '\0')
            continue;
        if (row->kind == OPTION_PAIR)
            (void)json_object_set_new(spec_object(spec, row->path), entry->key,
                                      json_string(entry->text));
        else if (row->kind == OPTION_FIELD)
            reader_entry(r, entry, &spec_text_entry, entry->text, row->path, spec);
        else
            (void)json_array_append_new(spec_array(spec, row->path), json_string(entry->text));
    }
}

void reader_rows(struct stack_reader *r, struct compose_value *map, const struct spec_row *rows,
                 json_t *spec)
{
    for (const struct spec_row *row = rows; row->option != NULL; row++) {
        struct compose_value *v = reader_any(r, map, row->option);

        if (v == NULL)
            continue;
        if (row->kind == OPTION_PAIR || row->kind == OPTION_FIELD ||
            (row->kind == OPTION_WORDS && v->kind != COMPOSE_TEXT))
            set_collection(r, v, row, spec);
        else if (row->kind == OPTION_WORDS)
            set_words(r, v, row, spec);
        else if (row->kind == OPTION_FLAG)
            spec_put(spec, row->path, json_boolean(reader_flag(r, map, row->option)));
        else if (row->kind == OPTION_MODE)
            set_mode(r, v, row, spec);
        else if (is_kind(r, v, COMPOSE_TEXT))
            reader_set(r, v, row, v->text, spec);
    }
}

void reader_entry(struct stack_reader *r, const struct compose_value *v,
                  const struct spec_entry *entry, const char *text, const char *path, json_t *spec)
{
    char place[PATH_MAX_LEN];

    (void)snprintf(place, sizeof(place), "%s:%zu: %s:", v->origin.file, v->origin.line, v->key);
    r->has_failed |= spec_list_add(entry, NULL, place, text, path, spec) < 0;
}

json_t *reader_defined(struct stack_reader *r, const struct compose_value *v, const char *section,
                       const char *key)
{
    json_t *spec = stack_get(r->defined, section, key);

    if (spec == NULL)
        READER_REFUSE(r, v, "'%.100s' must be defined under the top-level key `%s`", key, section);
    return spec;
}

json_t *reader_scoped(const struct stack_reader *r, const char *key)
{
    return stack_scoped_name(r->project->name, key);
}

const char *reader_path(struct stack_reader *r, const struct compose_value *v, const char *path)
{
    const char *dir = v->origin.dir;

    if (path[0] == '~') {
        dir = r->project->home;
        if (dir == NULL || strchr("/", path[1]) == NULL) {
            READER_REFUSE(r, v, "cannot expand the ~ of '%.100s'; use an absolute path", path);
            return "/";
        }
        path += 1 + strspn(path + 1, "/");
    }
    /* Normalize the path, so that equal paths compare equal. */
    if (path[0] != '/' || r->project->reading == COMPOSE_AS_COMPOSE)
        path = compose_path(r->c, dir, path);
    return reader_check(r, path == NULL ? ERR_TOO_LARGE : 0) ? path : "/";
}

void reader_normalize(struct stack_reader *r, const struct compose_value *v,
                      const struct fields *type, json_t *spec)
{
    struct errmsg why = { "out of memory" };

    /* Skip this after an earlier error, because `spec` may be incomplete. */
    if (!r->has_failed && stack_normalize(type, spec, &why) < 0)
        READER_REFUSE(r, v, "%s", why.text);
}

/* --- Lists */

void reader_replace(json_t *array, const char *path, json_t *item)
{
    for (size_t i = json_array_size(array); i-- > 0;)
        if (json_equal(at(json_array_get(array, i), path), at(item, path)))
            (void)json_array_remove(array, i);
    (void)json_array_append_new(array, item);
}

static bool precedes(const json_t *a, const json_t *b, const char *path)
{
    return number_at(a, path) < number_at(b, path) ||
           strcmp(text_at(a, path), text_at(b, path)) < 0;
}

void reader_sort(json_t *array, const char *path)
{
    EACH_ITEM (item, array) {
        size_t place = item.index;

        while (place > 0 && precedes(item.value, json_array_get(array, place - 1), path))
            place--;
        if (json_array_insert(array, place, item.value) == 0)
            (void)json_array_remove(array, item.index + 1);
    }
}

/* --- Keys that were not read */

void reader_ignore(struct stack_reader *r, struct compose_value *v, const char *reason)
{
    if (v == NULL)
        return;
    compose_warn(r->c, v, "ignored: %s", reason);
    v->is_used = true;
    v->first = NULL;
}

/* Without these keys a service would lack a protection, lose data or do something else, so they are
 * refused. The exceptions are the values that ask for what a service gets anyway. Returns false for
 * any other key. */
static bool refuse_unsupported(struct stack_reader *r, const struct compose_value *v)
{
    static const struct {
        const char *keys, *accepted, *way_out;
    } rows[] = {
        { " runtime ", " runc crun ", "tasks run under the node's crun or runc" },
        { " userns_mode ", " host ", "tasks have no user namespace; set `user` instead" },
        { " cgroup ipc pid uts ", " private shareable ",
          "each task has namespaces of its own, and only a standalone container can have others" },
        { " selinux ", " z Z ", "containers have no SELinux labels" },
        { " recursive ", " enabled ", "a bind includes the mounts below its source" },
        { " cpu_quota cpu_rt_period cpu_rt_runtime memswap_limit ", " 0 -1 ",
          "set limits with `cpus` and `mem_limit`" },
        { " blkio_config cgroup_parent cpuset storage_opt ", "",
          "only a standalone container can have some of these limits" },
        { " oom_kill_disable ", " false ", "lower `oom_score_adj` instead" },
        { " devices gpus device_cgroup_rules ", "",
          "use the service's `devices`, or `deploy.resources.reservations.generic_resources`" },
        { " ipv4_address ipv6_address link_local_ips mac_address interface_name ", "",
          "the cluster assigns the addresses and interfaces of tasks; reach a service by its "
          "name" },
        { " enable_ipv4 ", " true ", "every network has IPv4" },
        { " domainname ", "", "put the whole name into `hostname`" },
        { " driver_opts ", "",
          "driver options apply only in the top-level `networks` and `volumes`" },
        { " volumes_from ", "",
          "it works in Compose mode, and otherwise only for a sidecar and its main service; mount "
          "a named volume in both" },
        { " use_api_socket ", " false ", "mount /var/run/docker.sock instead" },
        { " credential_spec models provider ", "", "it needs Windows or a plugin of Docker" },
    };
    char key[OPTION_NAME_MAX], value[OPTION_NAME_MAX];

    (void)snprintf(key, sizeof(key), " %s ", v->key);
    (void)snprintf(value, sizeof(value), " %s ", v->text);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        if (strstr(rows[i].keys, key) == NULL)
            continue;
        if ((v->count > 0 || v->text[0] != '\0') && strstr(rows[i].accepted, value) == NULL)
            READER_REFUSE(r, v, "cannot be applied to a service, so remove it: %s",
                          rows[i].way_out);
        return true;
    }
    return false;
}

/* Keys of the Compose Specification without which a service does the same work. NULL: it is none of them. */
static const char *reason_to_ignore(const char *key)
{
    static const struct {
        const char *keys, *reason;
    } rows[] = {
        { " x-shoal ", "it is read only in a service, beside `image`, and at the top level" },
        { " develop ", "files are not watched; deploy again after a change" },
        { " container_name ", "containers are named after their tasks; use a network alias" },
        { " links external_links ",
          "services on a common network reach each other by name, on all ports" },
        { " pull_refresh_after ",
          "each deploy looks up the image's digest, unless `pull_policy` spares the registry" },
        { " platform ", "use a placement constraint on node.platform.arch" },
        { " restart ", "a service is not restarted with its dependencies" },
        { " cpu_count cpu_percent ", "it is only for Windows" },
        { " cpu_period cpu_shares mem_swappiness ",
          "it only tunes the kernel; set limits with `cpus` and `mem_limit`" },
        { " gw_priority priority ", "the default route does not lead through any of the networks" },
        { " annotations ", "nothing reads the annotations of a task; use `labels`" },
    };
    char word[OPTION_NAME_MAX];

    (void)snprintf(word, sizeof(word), " %s ", key);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        if (strstr(rows[i].keys, word) != NULL)
            return rows[i].reason;
    return NULL;
}

/* Nothing is lost without them: all ports are open on a network, and the others are hints for tools. */
static bool is_harmless(const char *key)
{
    return strcmp(key, "expose") == 0 || strcmp(key, "attach") == 0 ||
           strcmp(key, "app_protocol") == 0 || strcmp(key, "consistency") == 0 ||
           strncmp(key, "x-", 2) == 0;
}

void reader_report_unused(struct stack_reader *r, const struct compose_value *parent)
{
    COMPOSE_EACH (v, parent) {
        if (v->is_used || parent->kind == COMPOSE_LIST)
            reader_report_unused(r, v);
        else if (reason_to_ignore(v->key) != NULL)
            reader_ignore(r, v, reason_to_ignore(v->key));
        else if (!refuse_unsupported(r, v) && !stack_file_report_near_miss(r, v) &&
                 !is_harmless(v->key))
            READER_REFUSE(r, v, "unknown key; check its spelling and indentation");
    }
}
