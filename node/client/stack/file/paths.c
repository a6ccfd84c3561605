/* Decides how the cluster stores a project's bind-mounted files. paths_apply.c then rewrites the
 * specs.
 *
 * A "root" is a file or folder that is stored as one unit. Each root has one of three "uses":
 *   - read-only: containers only read the files.
 *   - data: the application owns the files, and may have left some in the user's copy too.
 *   - settings: containers may write to the files, but mostly the user does.
 * Unless the user has declared a root as data, each deploy sends what the user has changed in it. The
 * use then only says how readily a change is doubted.
 *
 * Invariants:
 *   - Once a root has a volume, later deploys keep that volume and the root's use. Only the user
 *     can choose another use, under `paths` in x-shoal. The exception is a path that was missing at
 *     first and turns out to be a file; see has_appeared_as_file().
 *   - A root that another project's stack has already gets that stack's volume; see paths_shared.c.
 *   - A volume follows a root that is renamed or moved; see paths_moves.c.
 *   - A new volume's name is derived from the stack's name and the path. A deploy can thus find the
 *     volume again after `stack rm`, even if the managers have forgotten the roots.
 *   - If a settings root is missing on the client, the cluster keeps the files sent earlier.
 *   - In case of doubt, a folder counts as data. */
#include "node/client/stack/file/paths.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "base/hash.h"
#include "node/client/cli/output/shortfall.h"
#include "node/client/stack/file/paths_impl.h"
#include "node/shared/object/host_access.h"
#include "node/shared/object/image_volumes.h"
#include "runtime/spec/sent_compare.h"

#define SETTINGS_BYTES_MAX (64 * MIB)
#define SETTINGS_FILES_MAX 4096

struct planner {
    const struct path_planner *in;
    const char *dir;
    /* The roots that earlier deploys have recorded in the services' labels, keyed by path. */
    json_t *record;
    json_t *binds; /* absolute path -> { "Path", "IsWritten", "Service", "Target" } */
    json_t *roots;
    bool has_failed;
    json_t *former; /* as `record`, of the stack before its removal */
};

/* --- Names */

/* Returns `path` relative to `dir`, such as "./data" or "../data". That form is the same in every
 * checkout of the project. The caller owns the result. */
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

/* Converts `path` to a form that can be part of a volume name: "./db/data" becomes "db-data_". To
 * keep the names unique, a hash is added if the path is long, lies outside the project, or has a
 * component with characters other than letters and digits. The caller owns the result. */
json_t *paths_words_of(const char *path)
{
    const char *below = paths_below(path, ".");
    bool is_plain = below != NULL && strlen(path) < PATH_WORDS_MAX;
    char words[PATH_WORDS_MAX];

    for (; is_plain && *below != '\0'; below++)
        is_plain = isalnum((unsigned char)*below) || *below == '/';
    path_words(path, words);
    if (is_plain)
        return json_sprintf("%s%s", words, *words == '\0' ? "" : "_");
    return json_sprintf(
        "%s-%06x_", str_or(words, "path"),
        (unsigned)(hash_bytes(&(struct hash_seed){ 0 }, slice_of_str(path)) & 0xffffff));
}

/* --- What the cluster has */

static void record_container(json_t *record, const json_t *container)
{
    json_auto_t *entries = json_loads(stack_label(container, LABEL_FILES), 0, NULL);

    EACH_ITEM (e, entries) {
        const json_t *earlier = json_object_get(record, text_at(e.value, "Path"));

        EACH_ITEM (m, at(container, "Mounts")) {
            if (text_is(m.value, "Target", text_at(e.value, "Target")))
                spec_put(e.value, "Volume", json_string(text_at(m.value, "Source")));
        }
        /* After a deploy that has failed halfway, the labels of two services may have different
         * entries for the same path. Prefer the entry that names a volume, so that the volume is
         * not forgotten. */
        if (at(earlier, "Volume") == NULL)
            (void)json_object_set(record, text_at(e.value, "Path"), e.value);
    }
}

void paths_read_record(json_t *record, const json_t *services)
{
    EACH_FIELD (s, services) {
        json_auto_t *sidecars = stack_get_sidecars(s.value);

        record_container(record, at(s.value, STACK_CONTAINER));
        EACH_ITEM (sidecar, sidecars)
            record_container(record, at(sidecar.value, "ContainerSpec"));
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

    (void)stack_report("warning: %s is outside the project folder, so it stays a bind mount on "
                       "whichever node runs service %s. To keep the files in a mirrored volume, "
                       "add `paths: {\"%s\": data}` to x-shoal. If every node has that path, add "
                       "`paths: {\"%s\": bind}` instead to silence this warning",
                       path, text_at(bind, "Service"), path, path);
}

static void note_absent(const struct planner *p, const json_t *bind)
{
    const char *path = text_at(bind, "Path");

    if (json_object_get(p->record, path) == NULL)
        (void)stack_report("note: %s exists neither here nor on a node, so it is stored like a "
                           "path of the project. To mount a node's own folder instead, add "
                           "`paths: {\"%s\": bind}` to x-shoal",
                           path, path);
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
            p->has_failed = !stack_report(
                "service %s mounts a path that is not valid UTF-8; rename that file or folder",
                service);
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
        const json_t *recorded = json_object_get(p->record, text_at(b.value, "Path"));

        if (json_is_true(at(b.value, "IsOfProject")) || *setting_of(p, b.key) != '\0')
            continue;
        if (at(recorded, "Volume") != NULL) {
            paths_warn_of_arrival(p->in, b.key, recorded);
            continue;
        }
        if (paths_is_absent(p->in, b.key, recorded)) {
            note_absent(p, b.value);
            continue;
        }
        warn_of_outside(b.value);
        (void)json_object_del(p->binds, b.key);
    }
}

json_t *paths_absolute(const char *dir, const char *path)
{
    size_t len = strlen(dir);

    if (path[0] != '.')
        return path[0] == '/' ? json_string(path) : NULL;
    if (paths_below(path, ".") != NULL)
        path = paths_below(path, ".");
    for (; paths_below(path, "..") != NULL; path = paths_below(path, ".."))
        while (len > 0 && dir[--len] != '/')
            continue;
    return json_sprintf("%.*s%s%s", len == 1 ? 0 : (int)len, dir, *path == '\0' ? "" : "/", path);
}

/* Returns owned: the absolute form of `path`, which an earlier deploy has recorded. If the project still
 * mounts the path, that is the source of the mount. */
static json_t *source_of(const struct planner *p, const char *path)
{
    EACH_FIELD (b, p->binds) {
        if (text_is(b.value, "Path", path))
            return json_string(b.key);
    }
    return paths_absolute(p->dir, path);
}

/* --- Symbolic links */

/* Finds the bind-mounted paths that go through a symbolic link. Returns a map from each such path
 * to its real path. The caller owns the map.
 *
 * Volumes and the entries of `paths` in x-shoal are looked up by path, so resolving a link could
 * change how its files are stored. To prevent that, the map omits:
 *   - a link that has a volume from an earlier deploy;
 *   - a link that is listed under `paths` in x-shoal, or whose target is listed there as "bind";
 *   - a link that lies above or below one of those links. */
static json_t *find_links(const struct planner *p)
{
    json_auto_t *own = json_object();
    json_t *links = json_object();

    EACH_FIELD (b, p->in->follow == NULL ? NULL : p->binds) {
        json_auto_t *real = p->in->follow(b.key, p->dir);

        if (real == NULL)
            continue;
        (void)json_object_set(recorded_volume(p, b.value) != NULL ||
                                      *setting_of(p, b.key) != '\0' ||
                                      strcmp(setting_of(p, text_at(real, "")), "bind") == 0
                                  ? own
                                  : links,
                              b.key, real);
    }
    EACH_FIELD (held, p->record) {
        json_auto_t *source = at(held.value, "Volume") == NULL ? NULL : source_of(p, held.key);

        if (source != NULL && json_object_size(links) > 0)
            (void)json_object_set_new(own, text_at(source, ""),
                                      p->in->follow(text_at(source, ""), p->dir));
    }
    EACH_FIELD (kept, own) {
        EACH_FIELD (link, links) {
            if (paths_overlap(link.key, kept.key))
                (void)json_object_del(links, link.key);
        }
    }
    return links;
}

static bool is_shared(const struct planner *p, const json_t *links, const char *link)
{
    const char *real = text_at(json_object_get(links, link), "");

    EACH_FIELD (other, p->binds) {
        if (strcmp(other.key, link) != 0 &&
            paths_overlap(real, str_or(text_at(json_object_get(links, other.key), ""), other.key)))
            return true;
    }
    EACH_FIELD (held, p->record) {
        json_auto_t *source = at(held.value, "Volume") == NULL ? NULL : source_of(p, held.key);

        if (source != NULL && paths_overlap(real, text_at(source, "")))
            return true;
    }
    return false;
}

/* Replaces symbolic links in p->binds with their real paths, so that the same files are not stored
 * twice. For example, if ./current links to ./v2 and both are mounted, both mounts will use ./v2.
 *
 * A link is replaced only if it shares files with another bind mount or an existing volume. Any
 * other link is stored under its own name. That name stays valid if the user later changes the
 * link's target.
 *
 * Returns a map from each replaced link to its real path. The caller owns the map. */
static json_t *follow_links(const struct planner *p)
{
    json_auto_t *links = find_links(p);
    json_t *shared = json_object();

    EACH_FIELD (link, links) {
        if (is_shared(p, links, link.key))
            (void)json_object_set_new(shared, link.key, json_string(text_at(link.value, "")));
    }
    EACH_FIELD (link, shared) {
        const char *real = text_at(link.value, "");
        json_t *bind = json_object_get(p->binds, link.key),
               *other = json_object_get(p->binds, real);

        spec_put(bind, "Path", relative_to(p->dir, real));
        if (other == NULL)
            (void)json_object_set(p->binds, real, bind);
        else if (json_is_true(at(bind, "IsWritten")))
            spec_put(other, "IsWritten", json_true());
        (void)json_object_del(p->binds, link.key);
    }
    return shared;
}

static void note_links(const struct planner *p, const json_t *links)
{
    EACH_FIELD (link, links) {
        const char *root = paths_root_of(p->roots, text_at(link.value, ""));

        if (root != NULL)
            (void)json_object_set_new(spec_object(json_object_get(p->roots, root), "Links"),
                                      link.key, json_string(text_at(link.value, "")));
    }
}

const char *paths_followed(const json_t *roots, const char *source)
{
    EACH_FIELD (root, roots) {
        if (stack_get(root.value, "Links", source) != NULL)
            return text_at(stack_get(root.value, "Links", source), "");
    }
    return source;
}

/* --- The use of a root */

/* Returns whether the path's last component has a word that suggests application data. */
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

/* Guesses whether a bind mount holds application data, judging only by its source and target paths.
 * If the target ends in ".d", like /docker-entrypoint-initdb.d, the answer is always false, because
 * such folders hold configuration. */
static bool is_meant_for_data(const json_t *bind)
{
    const char *target = text_at(bind, "Target"), *ending = str_or_empty(strrchr(target, '.'));

    return strcmp(ending, ".d") != 0 && strcmp(ending, ".d/") != 0 &&
           (is_named_as_data(text_at(bind, "Path")) || is_named_as_data(target) ||
            paths_below(target, "/var/lib") != NULL);
}

static const char *guess_use(const json_t *bind, const struct path_facts *facts)
{
    if (facts->kind == PATH_MISSING || facts->has_binary || facts->bytes > SETTINGS_BYTES_MAX)
        return "data";
    if (facts->kind == PATH_FOLDER &&
        (facts->file_count == 0 || facts->file_count > SETTINGS_FILES_MAX ||
         is_meant_for_data(bind)))
        return "data";
    return "settings";
}

/* Chooses the name of the volume that will store a bind-mounted file or folder. A folder gets its
 * own volume. Single files from the same folder share one volume, because each additional volume
 * may need its own mirror. */
static void name_volume(const struct planner *p, const json_t *bind, bool is_file, json_t *root)
{
    const char *path = text_at(bind, "Path"), *slash = strrchr(path, '/');
    json_auto_t *folder =
        is_file && slash != NULL ? json_stringn(path, (size_t)(slash - path)) : json_string(path);
    json_auto_t *words = paths_words_of(text_at(folder, ""));
    json_auto_t *name = json_sprintf("%s_%s%s", text_at(p->in->stack, "Name"), text_at(words, ""),
                                     is_file ? "files" : "dir");

    spec_put(root, "Volume", json_incref(name));
    if (is_file)
        spec_put(root, "Name", json_string(slash == NULL ? path : slash + 1));
    paths_take_former_name(p->former, root);
    for (unsigned number = 2; !paths_is_free(p->in->stack, p->record, p->former, root); number++)
        spec_put(root, "Volume", json_sprintf("%s%u", text_at(name, ""), number));
}

static void keep_volume(const json_t *held, json_t *root)
{
    static const char *const members[] = { "Use",   "Volume",   "Name",     "Image",
                                           "Bytes", "HasFiles", "NewParts", "Whole" };

    for (size_t i = 0; i < ARRAY_LEN(members); i++)
        spec_put(root, members[i], json_deep_copy(at(held, members[i])));
}

/* Returns whether the local path can be compared with what an earlier deploy has stored for it, which
 * `root` describes. */
static bool is_comparable(const json_t *root, const struct path_facts *facts)
{
    const char *path = text_at(root, "Path");
    const bool was_file = at(root, "Name") != NULL;

    /* A checkout need not have the data. */
    if (text_is(root, "Use", "data"))
        return facts->file_count > 0 && was_file == (facts->kind == PATH_FILE);
    /* Treat a folder that has become empty like a missing one: a Git checkout without the files may
     * still have the folder, with only a .gitkeep. */
    if (facts->kind == PATH_MISSING ||
        (facts->file_count == 0 && json_is_true(at(root, "HasFiles"))))
        return stack_report(
            "warning: %s is %s locally, so the services keep the files from an earlier deploy",
            path, facts->kind == PATH_MISSING ? "missing" : "empty");
    if (text_is(root, "Use", "read-only"))
        return true;
    if (was_file == (facts->kind == PATH_FILE))
        return true;
    shortfall_note("the cluster may lack an edit of yours; see the warning above");
    return stack_report(
        "warning: %s is not sent to the cluster, because it was a %s at the first deploy and "
        "is no longer one. To send it, rename it and update the Compose file",
        path, was_file ? "file" : "folder");
}

static enum sent_caution caution_for(const json_t *bind, const json_t *root, const char *setting)
{
    if (*setting != '\0' || text_is(root, "Use", "read-only"))
        return SENT_TRUSTED;
    if (text_is(root, "Use", "settings"))
        return SENT_PLAIN;
    return is_meant_for_data(bind) || at(root, "Image") == NULL ? SENT_IN_DATA : SENT_NEAR_DATA;
}

/* Decides how a root that the cluster has already is sent. */
static void plan_update(const json_t *bind, const char *setting, const struct path_facts *facts,
                        json_t *root)
{
    const enum sent_caution caution = caution_for(bind, root, setting);
    /* An import has copied its data without a list of the files. */
    const bool is_sent_once = strcmp(setting, "data") == 0 ||
                              (text_is(root, "Use", "data") && at(root, "Image") == NULL &&
                               json_is_true(at(root, "HasFiles")));
    const bool is_compared = !is_sent_once && is_comparable(root, facts);

    spec_put(root, "IsSentOnce", json_boolean(is_sent_once));
    if (is_compared && (at(root, "Image") != NULL || caution != SENT_TRUSTED))
        spec_put(root, "Caution", json_integer(caution));
    spec_put(root, "Sends",
             json_boolean(is_compared && (caution == SENT_TRUSTED ||
                                          (caution == SENT_PLAIN && !facts->has_binary))));
}

static void check_size(struct planner *p, const json_t *root, const struct path_facts *facts)
{
    const char *path = text_at(root, "Path");
    const uint64_t most = text_is(root, "Use", "data") ? p->in->bytes_max : PATH_BYTES_MAX;

    if (json_is_true(at(root, "Sends")) && facts->bytes > most)
        p->has_failed =
            !stack_report("bind-mounted path %s has more than %d GiB, which is too much to send "
                          "with a deploy. If the project runs under Docker Compose, use `shoal "
                          "stack import` instead. Otherwise, copy the files to the same path on "
                          "each node, and add `paths: {\"%s\": bind}` to x-shoal",
                          path, (int)(PATH_BYTES_MAX / GIB), path);
}

static bool begins_volume(const struct planner *p, const char *source, const json_t *bind);

/* Collects the size and other facts of the local path `source`. The caller uses them to tell
 * application data from settings. Subpaths that are stored separately are skipped. For example, if
 * ./data has its own volume, a database there does not make "." look like data. */
static struct path_facts examine_root(const struct planner *p, const char *source, bool is_new)
{
    json_auto_t *inner = json_object();

    EACH_FIELD (b, p->binds) {
        if (!str_is_empty(paths_below(b.key, source)) &&
            (recorded_volume(p, b.value) != NULL || json_object_get(p->roots, b.key) != NULL ||
             (is_new && begins_volume(p, b.key, b.value))))
            (void)json_object_set_new(inner, b.key, json_true());
    }
    return p->in->examine(source, inner);
}

/* Returns whether `source` was missing at the first deploy and is now a file. That deploy wrongly
 * took the missing path for an empty data folder, so the caller must decide again how to store it. */
static bool has_appeared_as_file(const struct planner *p, const char *source, const json_t *bind)
{
    const json_t *volume = recorded_volume(p, bind);

    return text_is(volume, "Use", "data") && at(volume, "Image") == NULL &&
           at(volume, "Name") == NULL &&
           examine_root(p, source, /*is_new=*/false).kind == PATH_FILE;
}

/* Adds the bind-mounted path `source` to p->roots. The new entry says how the path is stored, and
 * whether this deploy sends its files.
 *
 * Pass "read-only" as `use` if the path needs no volume. Otherwise pass NULL, and this function
 * chooses between "data" and "settings". During `stack import`, a path larger than
 * PATH_BYTES_TO_COPY gets a volume even if `use` is "read-only". */
static void add_root(struct planner *p, const char *source, const json_t *bind, const char *use)
{
    const bool begins_anew = has_appeared_as_file(p, source, bind);
    const json_t *held = begins_anew ? NULL : json_object_get(p->record, text_at(bind, "Path")),
                 *volume = begins_anew ? NULL : recorded_volume(p, bind);
    const char *setting = setting_of(p, source);
    /* Declared data is uploaded only once. After that, the local files need no scan. */
    const bool is_filled = volume != NULL && strcmp(setting, "data") == 0;
    const struct path_facts facts =
        is_filled ? (struct path_facts){ 0 } : examine_root(p, source, volume == NULL);
    json_t *root;

    if (facts.kind == PATH_SPECIAL && !text_is(volume, "Use", "data"))
        return;
    if (p->in->bytes_max > PATH_BYTES_MAX && facts.bytes > PATH_BYTES_TO_COPY)
        use = NULL;
    root = json_pack("{s:s, s:o}", "Path", text_at(bind, "Path"), "SeenAt",
                     json_sprintf("%s:%s", text_at(bind, "Service"), text_at(bind, "Target")));
    if (volume != NULL || (held != NULL && use != NULL)) {
        keep_volume(held, root);
        if (*setting != '\0')
            spec_put(root, "Use", json_string(setting));
        plan_update(bind, setting, &facts, root);
    } else {
        spec_put(root, "IsNew", json_true());
        if (strcmp(setting, "data") == 0 || p->in->bytes_max > PATH_BYTES_MAX)
            spec_put(root, "IsSentOnce", json_true());
        spec_put(root, "Use",
                 json_string(use != NULL ? use : str_or(setting, guess_use(bind, &facts))));
        spec_put(root, "Sends", json_boolean(use != NULL || facts.kind != PATH_MISSING));
        if (use == NULL)
            name_volume(p, bind, facts.kind == PATH_FILE, root);
        if (use == NULL && facts.bytes >= MIB)
            spec_put(root, "Bytes", json_integer((json_int_t)(facts.bytes - facts.bytes % MIB)));
    }
    if (json_is_true(at(root, "Sends")))
        spec_put(root, "HasFiles", facts.file_count > 0 ? json_true() : NULL);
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

static bool is_folder_of_data(const struct planner *p, const char *source, const json_t *bind)
{
    const struct path_facts facts = p->in->examine(source, NULL);

    return facts.kind != PATH_FILE && strcmp(guess_use(bind, &facts), "data") == 0;
}

/* Returns whether the bind-mounted path `source` gets a new volume of its own. Only a path that is
 * mounted writable, or is listed under `paths` in x-shoal, is considered.
 *
 * A path inside a folder with a volume normally shares that volume. The exceptions are:
 *   - If the folder's volume is new, the inner path gets its own volume if `paths` lists it. It
 *     also gets one if it looks like a data folder and the outer folder's name and mount point do
 *     not suggest data, as with ./data inside ".".
 *   - If the folder's volume is from an earlier deploy, the inner path gets its own volume only if
 *     `paths` declares it as "settings". The rule is stricter because a new volume would hide the
 *     data that is already stored at that path. */
static bool begins_volume(const struct planner *p, const char *source, const json_t *bind)
{
    const char *outer = paths_root_of(p->roots, source);

    if (!needs_volume(p, source, bind) || json_object_get(p->roots, source) != NULL)
        return false;
    if (outer != NULL && at(json_object_get(p->roots, outer), "IsNew") == NULL)
        return strcmp(setting_of(p, source), "settings") == 0;
    if (*setting_of(p, source) != '\0')
        return true;
    EACH_FIELD (other, p->binds) {
        if (!str_is_empty(paths_below(source, other.key)) &&
            needs_volume(p, other.key, other.value) &&
            (is_meant_for_data(other.value) || !is_folder_of_data(p, source, bind)))
            return false;
    }
    return true;
}

/* Warns about a likely configuration file that deploys will not update. For example, one container
 * mounts the data folder ./data, and another mounts the text file ./data/app.conf read-only. The
 * file is stored in the folder's volume, and deploys do not update a folder that is sent once. */
static void warn_of_settings_in_data(const struct planner *p, const char *source,
                                     const json_t *bind)
{
    const char *outer = paths_root_of(p->roots, source), *path = text_at(bind, "Path");
    const json_t *root = outer == NULL ? NULL : json_object_get(p->roots, outer);
    struct path_facts facts;

    if (needs_volume(p, source, bind) || !json_is_true(at(root, "IsSentOnce")) ||
        !text_is(root, "Use", "data") || strcmp(outer, source) == 0)
        return;
    facts = p->in->examine(source, NULL);
    if (facts.kind == PATH_FILE && !facts.has_binary)
        (void)stack_report(
            "warning: %s is inside the data folder %s, which only the first deploy uploads. To let "
            "later deploys update this file, add `paths: {\"%s\": settings}` to x-shoal",
            path, text_at(root, "Path"), path);
}

/* Adds the paths that got a volume in an earlier deploy to p->roots. Such a path keeps its volume
 * as long as the Compose files mount the path itself, a folder above it, or something inside it. A
 * path that x-shoal now declares as "bind" is skipped. */
static void add_recorded_roots(struct planner *p)
{
    EACH_FIELD (held, p->record) {
        json_auto_t *source = at(held.value, "Volume") == NULL ? NULL : source_of(p, held.key),
                    *bind = NULL;
        const char *text = text_at(source, "");

        EACH_FIELD (b, source == NULL ? NULL : p->binds) {
            if (bind == NULL && paths_overlap(b.key, text))
                bind = json_deep_copy(b.value);
        }
        if (bind == NULL || strcmp(setting_of(p, text), "bind") == 0)
            continue;
        spec_put(bind, "Path", json_string(held.key));
        add_root(p, text, bind, NULL);
    }
}

/* Without an image and with files, later deploys take such a root for data that they must not send. */
static void add_shared_roots(struct planner *p)
{
    json_auto_t *shared = paths_find_shared(p->in, p->binds, p->roots);

    EACH_FIELD (theirs, shared) {
        const json_t *bind = json_object_get(p->binds, theirs.key);

        (void)json_object_set_new(
            p->roots, theirs.key,
            json_pack("{s:o, s:s, s:O, s:O*, s:O, s:b, s:b}", "Path",
                      bind != NULL                              ? json_string(text_at(bind, "Path"))
                      : text_at(theirs.value, "Path")[0] == '/' ? json_string(theirs.key)
                                                                : relative_to(p->dir, theirs.key),
                      "Use", "data", "Volume", at(theirs.value, "Volume"), "Name",
                      at(theirs.value, "Name"), "SharedWith", at(theirs.value, "Stack"), "HasFiles",
                      true, "IsSentOnce", true));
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

static bool remains(const json_t *stack, const json_t *held, const char *member)
{
    return at(held, member) == NULL || stack_get(stack, "Remains", text_at(held, member)) != NULL;
}

/* After `stack rm`, a path is new again if its volume or its image is gone. It keeps the volume's name. */
static void forget_removed(const struct planner *p, const char *member)
{
    EACH_FIELD (held, p->record) {
        if (remains(p->in->stack, held.value, member))
            continue;
        (void)json_object_set(p->former, held.key, held.value);
        (void)json_object_del(p->record, held.key);
    }
}

static json_t *decide(const struct path_planner *in, bool was_removed)
{
    json_auto_t *record = json_object(), *binds = json_object(), *roots = json_object(),
                *former = json_object(), *links = NULL;
    struct planner p = { in, text_at(in->stack, "Dir"), record, binds, roots, false, former };

    paths_read_record(record, in->services);
    if (was_removed)
        forget_removed(&p, "Volume");
    else
        paths_read_record(former, at(in->stack, "Pruned"));
    read_binds(&p);
    links = follow_links(&p);
    EACH_FIELD (held, record)
        spec_put(held.value, "Source", source_of(&p, held.key));
    if (!paths_follow_moves(in, binds, record))
        return NULL;
    if (was_removed)
        forget_removed(&p, "Image");
    add_recorded_roots(&p);
    add_shared_roots(&p);
    EACH_FIELD (b, binds) {
        if (begins_volume(&p, b.key, b.value))
            add_root(&p, b.key, b.value, NULL);
    }
    EACH_FIELD (b, binds) {
        if (!needs_volume(&p, b.key, b.value) && paths_root_of(roots, b.key) == NULL)
            add_root(&p, b.key, b.value, "read-only");
        warn_of_settings_in_data(&p, b.key, b.value);
    }
    list_hollows(&p);
    note_links(&p, links);
    paths_warn_of_unshared(in, roots);
    if (p.has_failed || !paths_check_left(in, record, roots) || !paths_check_removed(in, roots))
        return NULL;
    return json_incref(roots);
}

json_t *stack_paths_decide(const struct path_planner *in)
{
    struct path_planner as_before = *in;

    if (json_object_size(in->services) > 0)
        return decide(in, /*was_removed=*/false);
    as_before.services = at(in->stack, "Former");
    return decide(&as_before, /*was_removed=*/true);
}

json_t *stack_paths_describe(const json_t *root)
{
    const char *path = text_at(root, "Path"), *volume = text_at(root, "Volume"),
               *at_task = text_at(root, "SeenAt");

    if (at(root, "SharedWith") != NULL)
        return json_sprintf(
            "%s is shared with stack %s, in its volume %s. Only that stack's deploys "
            "send files there, and the services of both run on one node",
            path, text_at(root, "SharedWith"), volume);
    if (text_is(root, "Use", "read-only"))
        return json_sprintf("%s is mounted read-only; each deploy sends your local changes", path);
    if (text_is(root, "Use", "settings"))
        return json_sprintf(
            "%s is treated as settings and stored in the volume %s. Each deploy sends your local "
            "changes, but does not overwrite files that the application has changed. To download "
            "the cluster's copy, run `shoal cp %s .`",
            path, volume, at_task);
    return json_sprintf(
        "%s is treated as application data and stored in the volume %s, which %s. %s. To copy "
        "files in or out, use `shoal cp` with the path %s",
        path, volume,
        json_is_true(at(root, "Sends")) ? "is filled with your local files when it is created"
                                        : "starts empty",
        json_is_true(at(root, "IsSentOnce"))
            ? "Later deploys do not update the volume"
            : "Later deploys send your own edits, but no file of a database",
        at_task);
}
