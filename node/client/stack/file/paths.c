/* Finds the roots among the binds of a project, and chooses the use of each. paths_apply.c rewrites the specs.
 *
 * Invariants:
 *   - A root that has a volume keeps it, and keeps its use, until a setting asks for another.
 *   - Data is sent only for a new root. Settings that the client lacks stay as the cluster has them.
 *   - Where it is not clear whether a folder has data or settings, it counts as data. Updating single files of a
 *     database from a developer's copy would damage it. */
#include "node/client/stack/file/paths.h"

#include <ctype.h>
#include <string.h>

#include "node/client/stack/file/paths_impl.h"
#include "node/shared/object/host_access.h"
#include "node/shared/object/image_volumes.h"

#define SETTINGS_BYTES_MAX (64 * MIB)
#define SETTINGS_FILES_MAX 4096

struct planner {
    const struct path_planner *in;
    const char *dir;
    json_t *record; /* path -> its root in the cluster */
    json_t *binds;  /* absolute path -> { "Path", "IsWritten", "Service", "Target" } */
    json_t *roots;
    bool has_failed;
};

/* --- Names */

const char *paths_below(const char *path, const char *dir)
{
    const size_t len = strlen(dir);

    if (strncmp(path, dir, len) != 0)
        return NULL;
    return path[len] == '/' ? path + len + 1 : path[len] == '\0' ? "" : NULL;
}

/* Returns owned: "./data" or "../data", which are the same in each checkout of the project. */
static json_t *relative_to(const char *dir, const char *path)
{
    json_auto_t *up = json_string("");
    size_t len = strlen(dir);

    while (len > 1 && (strncmp(path, dir, len) != 0 || strchr("/", path[len]) == NULL)) {
        json_auto_t *before = up;

        up = json_sprintf("%s%s", text_at(before, ""), *text_at(before, "") == '\0' ? ".." : "/..");
        while (len > 0 && dir[--len] != '/')
            continue;
    }
    return json_sprintf("%s%s", str_or(text_at(up, ""), "."), path + (len > 1 ? len : 0));
}

/* Returns owned: a part of a name for `path`. */
static json_t *words_of(const char *path)
{
    char words[PATH_WORDS_MAX];

    path_words(path, words);
    return json_string(str_or(words, "project"));
}

/* --- What the cluster has */

static void record_container(struct planner *p, const json_t *container)
{
    json_auto_t *entries = json_loads(stack_label(container, LABEL_FILES), 0, NULL);

    EACH_ITEM (e, entries) {
        const json_t *earlier = json_object_get(p->record, text_at(e.value, "Path"));

        EACH_ITEM (m, at(container, "Mounts")) {
            if (text_is(m.value, "Target", text_at(e.value, "Target")))
                spec_put(e.value, "Volume", json_string(text_at(m.value, "Source")));
        }
        /* After a deploy that has failed halfway, the services may disagree. A volume must not be forgotten. */
        if (at(earlier, "Volume") == NULL)
            (void)json_object_set(p->record, text_at(e.value, "Path"), e.value);
    }
}

static void read_record(struct planner *p)
{
    EACH_FIELD (s, p->in->services) {
        json_auto_t *sidecars = stack_get_sidecars(s.value);

        record_container(p, at(s.value, STACK_CONTAINER));
        EACH_ITEM (sidecar, sidecars)
            record_container(p, at(sidecar.value, "ContainerSpec"));
    }
}

/* --- What the files bind */

static const char *setting_of(const struct planner *p, const char *source)
{
    return text_at(stack_get(p->in->stack, "PathSettings", source), "");
}

static void warn_of_outside(const json_t *bind)
{
    const char *path = text_at(bind, "Path");

    (void)stack_report(
        "warning: %s is outside the project, so it stays a folder of whichever node runs %s. To "
        "let its "
        "files survive in a mirrored volume, add `paths: {\"%s\": data}` to x-shoal; if each node "
        "has that path, add `paths: {\"%s\": bind}`",
        path, text_at(bind, "Service"), path, path);
}

static void note_bind(struct planner *p, const char *service, const json_t *mount)
{
    const char *source = text_at(mount, "Source");
    const char *written = text_at(stack_get(p->in->stack, "RelativeBinds", source), "");
    const bool is_inside = paths_below(source, p->dir) != NULL;
    const bool is_of_project = is_inside || (*written != '\0' && *written != '~');
    json_t *bind = json_object_get(p->binds, source);

    if (!text_is(mount, "Type", "bind") || strcmp(setting_of(p, source), "bind") == 0 ||
        (!is_inside && host_access_is_system_path(source)))
        return;
    if (bind == NULL) {
        bind = json_pack(
            "{s:o, s:s, s:s, s:b}", "Path",
            is_of_project ? relative_to(p->dir, source) : json_string(str_or(written, source)),
            "Service", service, "Target", text_at(mount, "Target"), "IsOfProject", is_of_project);
        if (json_object_set_new(p->binds, source, bind) < 0) {
            p->has_failed =
                !stack_report("the path of a mount of %s is not UTF-8; rename it", service);
            return;
        }
    }
    if (!json_is_true(at(mount, "ReadOnly")))
        spec_put(bind, "IsWritten", json_true());
}

static const json_t *recorded_volume(const struct planner *p, const json_t *bind)
{
    const json_t *held = json_object_get(p->record, text_at(bind, "Path"));

    return at(held, "Volume") != NULL ? held : NULL;
}

static void read_binds(struct planner *p)
{
    EACH_FIELD (s, at(p->in->stack, "services")) {
        json_auto_t *sidecars = stack_get_sidecars(s.value);

        EACH_ITEM (m, at(s.value, STACK_CONTAINER ".Mounts"))
            note_bind(p, s.key, m.value);
        EACH_ITEM (sidecar, sidecars) {
            EACH_ITEM (m, at(sidecar.value, "ContainerSpec.Mounts"))
                note_bind(p, s.key, m.value);
        }
    }
    EACH_FIELD (setting, at(p->in->stack, "PathSettings")) {
        if (!text_is(setting.value, "", "bind") && json_object_get(p->binds, setting.key) == NULL)
            (void)stack_report(
                "warning: x-shoal has a setting for the path %s, which no service mounts",
                setting.key);
    }
    EACH_FIELD (b, p->binds) {
        if (json_is_true(at(b.value, "IsOfProject")) || *setting_of(p, b.key) != '\0' ||
            recorded_volume(p, b.value) != NULL)
            continue;
        warn_of_outside(b.value);
        (void)json_object_del(p->binds, b.key);
    }
}

/* --- The use of a root */

/* Returns whether a word of the path's last part says that an application keeps its data there. */
static bool is_named_as_data(const char *path)
{
    static const char *const words[] = { "data",  "db",  "database", "storage", "store",  "upload",
                                         "media", "log", "cache",    "backup",  "export", "state" };
    size_t end = strlen(path), at;

    while (end > 0 && path[end - 1] == '/')
        end--;
    for (at = end; at > 0 && path[at - 1] != '/';)
        at--;
    for (size_t len; at < end; at += len + 1) {
        for (len = 0; isalpha((unsigned char)path[at + len]);)
            len++;
        for (size_t i = 0; i < ARRAY_LEN(words); i++) {
            const size_t n = strlen(words[i]);

            if ((len == n || (len == n + 1 && tolower((unsigned char)path[at + n]) == 's')) &&
                strncasecmp(path + at, words[i], n) == 0)
                return true;
        }
    }
    return false;
}

static const char *guess_use(const json_t *bind, const struct path_facts *facts)
{
    const char *target = text_at(bind, "Target");

    if (facts->kind == PATH_MISSING || facts->has_binary || facts->bytes > SETTINGS_BYTES_MAX)
        return "data";
    if (facts->kind == PATH_FOLDER &&
        (facts->file_count == 0 || facts->file_count > SETTINGS_FILES_MAX ||
         is_named_as_data(text_at(bind, "Path")) || is_named_as_data(target) ||
         paths_below(target, "/var/lib") != NULL))
        return "data";
    return "settings";
}

static bool is_volume_taken(const struct planner *p, const char *volume)
{
    const json_t *const lists[] = { p->roots, p->record };

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        EACH_FIELD (root, lists[i]) {
            if (text_is(root.value, "Volume", volume) && at(root.value, "Name") == NULL)
                return true;
        }
    }
    return stack_get(p->in->stack, "DeclaredVolumes", volume) != NULL;
}

static bool is_file_taken(const struct planner *p, const char *volume, const char *name)
{
    const json_t *const lists[] = { p->roots, p->record };

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        EACH_FIELD (root, lists[i]) {
            if (text_is(root.value, "Volume", volume) && text_is(root.value, "Name", name))
                return true;
        }
    }
    return false;
}

/* Returns owned: `name`, and from the second on "name2", "name3". */
static json_t *numbered(const json_t *name, unsigned number)
{
    return number < 2 ? json_deep_copy(name) : json_sprintf("%s%u", text_at(name, ""), number);
}

/* A folder gets a volume of its own. The single files of a service share one, because each mirror has a cost. */
static void name_volume(const struct planner *p, const json_t *bind, bool is_file, json_t *root)
{
    const char *path = text_at(bind, "Path"), *base = strrchr(path, '/');
    json_auto_t *words = words_of(path), *file = json_string(base == NULL ? path : base + 1);
    json_auto_t *plain =
        is_file ? json_sprintf("%s_files", text_at(bind, "Service"))
                : json_sprintf("%s_%s_dir", text_at(p->in->stack, "Name"), text_at(words, ""));
    unsigned number = 0;

    do
        spec_put(root, "Volume", numbered(plain, ++number));
    while (is_volume_taken(p, text_at(root, "Volume")));
    if (!is_file)
        return;
    number = 0;
    do
        spec_put(root, "Name", numbered(file, ++number));
    while (is_file_taken(p, text_at(root, "Volume"), text_at(root, "Name")));
}

static void keep_volume(const json_t *held, json_t *root)
{
    static const char *const members[] = { "Use", "Volume", "Name", "Image", "Bytes" };

    for (size_t i = 0; i < ARRAY_LEN(members); i++)
        spec_put(root, members[i], json_deep_copy(at(held, members[i])));
}

/* Returns whether the client's files take the place of those that the cluster has for the root. */
static bool sends_again(const struct planner *p, const char *source, const json_t *root,
                        const struct path_facts *facts)
{
    const char *path = text_at(root, "Path");
    const bool was_file = at(root, "Name") != NULL;

    if (facts->kind == PATH_MISSING)
        return stack_report(
            "warning: %s is missing here, so the services keep the files that were sent last",
            path);
    if (text_is(root, "Use", "read-only"))
        return true;
    if (was_file != (facts->kind == PATH_FILE))
        return stack_report("warning: %s is not sent, because it was a %s when the stack got it; "
                            "give it another name",
                            path, was_file ? "file" : "folder");
    if (facts->has_binary && *setting_of(p, source) == '\0')
        return stack_report("warning: %s is not sent, because it now has binary files, which may "
                            "be an application's "
                            "data; to send it, add `paths: {\"%s\": settings}` to x-shoal",
                            path, path);
    return true;
}

static void check_size(struct planner *p, const json_t *root, const struct path_facts *facts)
{
    const char *path = text_at(root, "Path");
    const uint64_t most = text_is(root, "Use", "data") ? p->in->bytes_max : PATH_BYTES_MAX;

    if (json_is_true(at(root, "Sends")) && facts->bytes > most)
        p->has_failed = !stack_report("%s has more than %d GiB, which is too much to send with a "
                                      "deploy; move the running project in with "
                                      "`shoal stack import`, or put that path on each node and add "
                                      "`paths: {\"%s\": bind}` to x-shoal",
                                      path, (int)(PATH_BYTES_MAX / GIB), path);
}

/* `use` is "read-only", or NULL for a root that gets a volume. */
static void add_root(struct planner *p, const char *source, const json_t *bind, const char *use)
{
    const json_t *held = json_object_get(p->record, text_at(bind, "Path")),
                 *volume = recorded_volume(p, bind);
    const char *setting = setting_of(p, source);
    /* The client's copy of data is not even looked at again. */
    const bool is_filled =
        volume != NULL && strcmp(str_or(setting, text_at(volume, "Use")), "data") == 0;
    const struct path_facts facts = is_filled ? (struct path_facts){ 0 } : p->in->look(source);
    json_t *root;

    if (facts.kind == PATH_SPECIAL)
        return;
    if (p->in->bytes_max > PATH_BYTES_MAX && facts.bytes > PATH_BYTES_TO_COPY)
        use = NULL;
    root = json_pack("{s:s, s:o}", "Path", text_at(bind, "Path"), "SeenAt",
                     json_sprintf("%s:%s", text_at(bind, "Service"), text_at(bind, "Target")));
    if (volume != NULL || (held != NULL && use != NULL)) {
        keep_volume(held, root);
        if (*setting != '\0')
            spec_put(root, "Use", json_string(setting));
        spec_put(root, "Sends", json_boolean(!is_filled && sends_again(p, source, root, &facts)));
    } else {
        spec_put(root, "IsNew", json_true());
        spec_put(root, "Use",
                 json_string(use != NULL ? use : str_or(setting, guess_use(bind, &facts))));
        spec_put(root, "Sends", json_boolean(use != NULL || facts.kind != PATH_MISSING));
        if (use == NULL)
            name_volume(p, bind, facts.kind == PATH_FILE, root);
        if (use == NULL && facts.bytes >= MIB)
            spec_put(root, "Bytes", json_integer((json_int_t)(facts.bytes - facts.bytes % MIB)));
    }
    check_size(p, root, &facts);
    (void)json_object_set_new(p->roots, source, root);
}

/* --- Which binds are roots */

const char *paths_root_of(const json_t *roots, const char *source)
{
    const char *found = json_object_get(roots, source) != NULL ? source : NULL;

    EACH_FIELD (root, roots) {
        if (at(root.value, "Volume") != NULL && paths_below(source, root.key) != NULL &&
            (found == NULL || strlen(root.key) > strlen(found)))
            found = root.key;
    }
    return found;
}

static bool needs_volume(const struct planner *p, const char *source, const json_t *bind)
{
    return json_is_true(at(bind, "IsWritten")) || *setting_of(p, source) != '\0';
}

/* A path inside another volume is a part of that volume. A setting makes it a root of its own, unless the
 * outer volume has its data already. */
static bool begins_volume(const struct planner *p, const char *source, const json_t *bind)
{
    const char *outer = paths_root_of(p->roots, source);

    if (!needs_volume(p, source, bind) ||
        (outer != NULL && at(json_object_get(p->roots, outer), "IsNew") == NULL))
        return false;
    if (*setting_of(p, source) != '\0')
        return true;
    EACH_FIELD (other, p->binds) {
        if (!str_is_empty(paths_below(source, other.key)) &&
            needs_volume(p, other.key, other.value))
            return false;
    }
    return true;
}

/* Returns owned: the absolute path that a recorded path means in this checkout. NULL: no bind shows that. */
static json_t *source_of(const struct planner *p, const char *path)
{
    size_t len = strlen(p->dir);

    EACH_FIELD (b, p->binds) {
        if (text_is(b.value, "Path", path))
            return json_string(b.key);
    }
    if (path[0] != '.')
        return path[0] == '/' ? json_string(path) : NULL;
    if (paths_below(path, ".") != NULL)
        path = paths_below(path, ".");
    for (; paths_below(path, "..") != NULL; path = paths_below(path, ".."))
        while (len > 0 && p->dir[--len] != '/')
            continue;
    return json_sprintf("%.*s%s%s", len == 1 ? 0 : (int)len, p->dir, *path == '\0' ? "" : "/",
                        path);
}

/* A volume stays a root as long as a bind shows any of its data, also if that bind is narrower or wider now. */
static void add_recorded_roots(struct planner *p)
{
    EACH_FIELD (held, p->record) {
        json_auto_t *source = at(held.value, "Volume") == NULL ? NULL : source_of(p, held.key),
                    *bind = NULL;
        const char *text = text_at(source, "");

        EACH_FIELD (b, source == NULL ? NULL : p->binds) {
            if (bind == NULL &&
                (paths_below(b.key, text) != NULL || paths_below(text, b.key) != NULL))
                bind = json_deep_copy(b.value);
        }
        if (bind == NULL || strcmp(setting_of(p, text), "bind") == 0)
            continue;
        spec_put(bind, "Path", json_string(held.key));
        add_root(p, text, bind, NULL);
    }
}

static void list_hollows(const struct planner *p)
{
    EACH_FIELD (outer, p->roots) {
        EACH_FIELD (inner, p->roots) {
            const char *below = paths_below(inner.key, outer.key);

            if (!str_is_empty(below) && at(inner.value, "Volume") != NULL &&
                at(inner.value, "Name") == NULL)
                (void)json_array_append_new(spec_array(outer.value, "Hollow"), json_string(below));
        }
    }
}

json_t *stack_paths_decide(const struct path_planner *in)
{
    json_auto_t *record = json_object(), *binds = json_object(), *roots = json_object();
    struct planner p = { in, text_at(in->stack, "Dir"), record, binds, roots, false };

    read_record(&p);
    read_binds(&p);
    add_recorded_roots(&p);
    EACH_FIELD (b, binds) {
        if (begins_volume(&p, b.key, b.value))
            add_root(&p, b.key, b.value, NULL);
    }
    EACH_FIELD (b, binds) {
        if (!needs_volume(&p, b.key, b.value) && paths_root_of(roots, b.key) == NULL)
            add_root(&p, b.key, b.value, "read-only");
    }
    list_hollows(&p);
    return p.has_failed ? NULL : json_incref(roots);
}

json_t *stack_paths_describe(const json_t *root)
{
    const char *path = text_at(root, "Path"), *volume = text_at(root, "Volume"),
               *at_task = text_at(root, "SeenAt");

    if (text_is(root, "Use", "read-only"))
        return json_sprintf("%s is only read, and each deploy sends its changes", path);
    if (text_is(root, "Use", "settings"))
        return json_sprintf("%s has settings, in the volume %s: each deploy sends its changes, "
                            "except to files that the "
                            "application has changed; `shoal cp %s .` gets those",
                            path, volume, at_task);
    return json_sprintf(
        "%s has data, in the volume %s, which %s; `shoal cp` copies files to and from %s", path,
        volume,
        json_is_true(at(root, "Sends")) ? "is filled from here only this once" : "starts empty",
        at_task);
}
