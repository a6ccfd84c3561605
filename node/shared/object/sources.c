/* Lists the paths, devices and servers that a task needs from its node. */
#include "node/shared/object/sources.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/scan.h"
#include "base/utf8.h"
#include "node/shared/object/host_access.h"
#include "node/shared/object/sidecar.h"

#define NFS_PORT  "2049"
#define CIFS_PORT "445"

/* --- One mount */

static const char *driver_option(const struct mount *m, const char *key)
{
    const struct driver *d = m->volume_options == NULL ? NULL : m->volume_options->driver_config;

    return d == NULL ? "" : str_or_empty(str_map_get(&d->options, key));
}

/* Finds a word that begins with `prefix` in the comma-separated `words`, and returns the text
 * after the prefix, or NULL. */
static const char *find_word(const char *words, const char *prefix)
{
    for (const char *at = words; (at = strstr(at, prefix)) != NULL; at++)
        if (at == words || at[-1] == ',')
            return at + strlen(prefix);
    return NULL;
}

/* Sets *out to the file server of a network share. `out->name` gets the form "PORT HOST".
 *
 * Host and port are taken from the mount options in `words`, such as "addr=10.0.0.5,port=2049". The
 * default port is `port`. The default host is the SERVER in `device`, which looks like
 * "SERVER:/export" or "//SERVER/share". SERVER may be an IPv6 address in brackets. */
static void name_server(const char *words, const char *device, const char *port, struct source *out)
{
    const char *given = str_or(find_word(words, "addr="), find_word(words, "ip="));
    const char *host = given != NULL ? given : device + strspn(device, "/\\");
    const char *own_port = find_word(words, "port=");
    const char *ends = host[0] == '[' ? "]" : given != NULL ? "," : ":/\\";

    host += host[0] == '[';
    port = own_port != NULL && own_port[0] != '0' ? own_port : port;
    out->kind = SOURCE_IS_SERVER;
    (void)snprintf(out->name, sizeof(out->name), "%.*s %.*s", (int)MIN(strcspn(port, ", "), 5),
                   port, (int)MIN(strcspn(host, ends), 255), host);
}

/* Records in *out that a task needs `path` on its host. `out->kind` is normally set to `kind`.
 * It is set to SOURCE_IS_OTHER if nodes cannot check whether the path exists. One example is a
 * path that contains a {{...}} template, which may expand differently for each task. */
static void name_path(enum source_kind kind, const char *path, struct source *out)
{
    const bool is_plain =
        path[0] == '/' && strstr(path, "{{") == NULL && strlen(path) <= SOURCE_NAME_LEN_MAX;

    out->kind = is_plain ? kind : SOURCE_IS_OTHER;
    out->keeps_data =
        out->keeps_data && (kind == SOURCE_IS_DISK || !host_access_is_system_path(path));
    (void)snprintf(out->name, sizeof(out->name), "%s", path);
}

bool source_of_mount(const struct mount *m, struct source *out)
{
    const char *type = driver_option(m, "type"), *words = driver_option(m, "o"),
               *device = driver_option(m, "device");

    *out = (struct source){
        .is_made = m->bind_options != NULL && m->bind_options->create_mountpoint,
        .keeps_data =
            !m->read_only && !(m->volume_options != NULL &&
                               label_is_true(&m->volume_options->labels, LABEL_VOLUME_CACHE)),
    };
    if (m->type == MOUNT_BIND)
        name_path(SOURCE_IS_BIND, str_or_empty(m->source), out);
    else if (m->type != MOUNT_VOLUME || device[0] == '\0' || strcmp(type, "tmpfs") == 0)
        return false;
    else if (find_word(words, "bind") != NULL || find_word(words, "rbind") != NULL)
        name_path(SOURCE_IS_BIND, device, out);
    else if (strncmp(type, "nfs", 3) == 0)
        name_server(words, device, NFS_PORT, out);
    else if (strcmp(type, "cifs") == 0 || strcmp(type, "smb3") == 0)
        name_server(words, device, CIFS_PORT, out);
    else
        name_path(strncmp(device, "/dev/", 5) == 0 ? SOURCE_IS_DISK : SOURCE_IS_OTHER, device, out);
    utf8_repair(out->name); /* the name may have been cut within a character */
    return true;
}

/* --- A task */

static void each_of_container(const struct task_container *c,
                              void (*each)(void *ctx, const struct source *source), void *ctx)
{
    const char *at = str_map_get(&c->labels, LABEL_DEVICES);
    struct device_text device;
    struct source source;

    for (size_t i = 0; i < c->mounts.count; i++)
        if (source_of_mount(&c->mounts.items[i], &source))
            each(ctx, &source);
    while (host_access_next_device(&at, &device)) {
        source = (struct source){ .kind = SOURCE_IS_DEVICE };
        (void)snprintf(source.name, sizeof(source.name), "%.*s",
                       (int)MIN(device.source.len, DEVICE_NAME_LEN_MAX),
                       (const char *)device.source.ptr);
        utf8_repair(source.name);
        each(ctx, &source);
    }
}

int sources_each(const struct task_spec *spec, void (*each)(void *ctx, const struct source *source),
                 void *ctx)
{
    struct sidecar_list sidecars;
    int rc;

    if (spec->container == NULL)
        return 0;
    each_of_container(spec->container, each, ctx);
    rc = sidecars_read(spec, &sidecars, &(struct errmsg){ "" });
    for (size_t i = 0; i < sidecars.count; i++)
        each_of_container(&sidecars.items[i].container, each, ctx);
    sidecars_clear(&sidecars);
    /* Ignore invalid sidecars, because no node starts such a task anyway. */
    return rc == -ENOMEM ? rc : 0;
}

struct naming {
    struct str_list *names;
    int err;
};

static void add_name(void *naming, const struct source *source)
{
    struct naming *n = naming;

    if (n->err == 0 && source->kind != SOURCE_IS_OTHER && n->names->count < SOURCES_MAX &&
        !str_list_has(n->names, source->name))
        n->err = str_list_append(n->names, source->name);
}

int sources_add_names(const struct task_spec *spec, struct str_list *names)
{
    struct naming n = { .names = names };
    int rc = sources_each(spec, add_name, &n);

    return rc < 0 ? rc : n.err;
}

bool sources_differ(const struct task_spec *a, const struct task_spec *b)
{
    struct str_list x = { 0 }, y = { 0 };
    bool differ = (a != NULL && sources_add_names(a, &x) < 0) ||
                  (b != NULL && sources_add_names(b, &y) < 0) || x.count != y.count;

    for (size_t i = 0; i < x.count && !differ; i++)
        differ = strcmp(x.items[i], y.items[i]) != 0;
    str_list_clear(&x);
    str_list_clear(&y);
    return differ;
}

const struct source_report *source_on(const struct node *n, const char *name)
{
    for (size_t i = 0; n != NULL && i < n->description.observed.sources.count; i++)
        if (strcmp(str_or_empty(n->description.observed.sources.items[i].name), name) == 0)
            return &n->description.observed.sources.items[i];
    return NULL;
}

bool source_is_on_share(const struct node *n, const struct source *source)
{
    const struct source_report *found = source_on(n, source->name);

    return source->kind == SOURCE_IS_SERVER ||
           (found != NULL && (found->is_shared || !str_is_empty(found->server)));
}

/* --- Where a task's data is */

static struct slice without_last_slashes(struct slice path)
{
    while (path.len > 1 && path.ptr[path.len - 1] == '/')
        path.len--;
    return path;
}

enum data_place mount_next_mark(struct slice *list, struct slice *out_path)
{
    struct slice kind = slice_cut(list, ',');

    *out_path = without_last_slashes(slice_cut(&kind, '='));
    if (out_path->len == 0 || out_path->ptr[0] != '/')
        return DATA_ON_NODE;
    if (slice_equal(kind, slice_of_str("cache")))
        return DATA_NOWHERE;
    return slice_equal(kind, slice_of_str("share")) ? DATA_ON_SHARE : DATA_ON_NODE;
}

enum data_place mount_mark(const struct str_map *labels, const char *path)
{
    for (struct slice list = slice_of_str(str_map_get(labels, LABEL_MOUNTS)), marked;
         list.len > 0;) {
        const enum data_place place = mount_next_mark(&list, &marked);

        if (slice_equal(marked, without_last_slashes(slice_of_str(path))))
            return place;
    }
    return DATA_ON_NODE;
}

int mount_marks_check(const struct str_map *labels, struct errmsg *why)
{
    for (struct slice list = slice_of_str(str_map_get(labels, LABEL_MOUNTS)), path; list.len > 0;)
        if (mount_next_mark(&list, &path) == DATA_ON_NODE)
            return errmsg_set(why, ERR_INVALID,
                              "label " LABEL_MOUNTS
                              ": must be PATH=cache or PATH=share, with commas "
                              "and without spaces between several, such as /var/log/app=cache");
    return 0;
}

enum data_place mount_place(const struct str_map *labels, const struct mount *m,
                            const struct node *n)
{
    struct source source;
    const bool is_outside = source_of_mount(m, &source);
    enum data_place marked;

    if (!source.keeps_data || (!is_outside && (m->type != MOUNT_VOLUME ||
                                               strcmp(driver_option(m, "type"), "tmpfs") == 0)))
        return DATA_NOWHERE;
    /* A named volume has a label of its own, on which all services that mount it must agree. */
    if (!is_outside && !str_is_empty(m->source))
        return DATA_ON_NODE;
    marked = mount_mark(labels, m->target);
    if (!is_outside)
        return marked == DATA_ON_NODE ? DATA_ON_NODE : DATA_NOWHERE;
    if (marked == DATA_ON_NODE)
        marked = mount_mark(labels, source.name);
    if (marked != DATA_ON_NODE)
        return marked;
    return source_is_on_share(n, &source) ||
                   (source.kind == SOURCE_IS_OTHER && m->type != MOUNT_BIND)
               ? DATA_ON_SHARE
               : DATA_ON_NODE;
}
