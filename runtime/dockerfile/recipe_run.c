/* Plans RUN and its mounts. */
#include <string.h>
#include <strings.h>

#include "base/text/parse.h"
#include "base/unconst.h"
#include "runtime/dockerfile/recipe_impl.h"

/* --- Mounts */

/* The parts of --mount=KEY[=VALUE],.. that have not been read yet; the others are NULL. */
struct mount_keys {
    const struct planning *p;
    struct str_list parts;
};

static struct mount_keys split_keys(const struct planning *p, const char *text)
{
    struct mount_keys keys = { .p = p };

    while (*text != '\0') {
        bool is_quoted = *text == '"';
        size_t len = strcspn(text += is_quoted, is_quoted ? "\"" : ",");

        reading_add_text(p->r, &keys.parts, reading_copy(p->r, text, len));
        text += len + (text[len] == '"');
        text += *text == ',';
    }
    return keys;
}

/* The last value under any of the names, as it is written; NULL: none. */
static const char *take(struct mount_keys *keys, const char *aliases)
{
    const struct str_list names = reading_split(keys->p->r, aliases);
    const char *value = NULL;

    for (size_t i = 0; i < keys->parts.count; i++) {
        for (size_t k = 0; k < names.count && keys->parts.items[i] != NULL; k++) {
            const char *part = keys->parts.items[i];
            size_t len = strlen(names.items[k]);

            if (strcspn(part, "=") != len || strncasecmp(part, names.items[k], len) != 0)
                continue;
            value = part[len] == '=' ? part + len + 1 : "true";
            keys->parts.items[i] = NULL;
        }
    }
    return value;
}

static char *take_text(struct mount_keys *keys, const char *aliases)
{
    return planning_expand(keys->p, take(keys, aliases));
}

static bool take_flag(struct mount_keys *keys, const char *aliases, bool otherwise)
{
    const char *value = take_text(keys, aliases);

    return value[0] == '\0' ? otherwise : planning_flag(keys->p, aliases, value);
}

/* The default is 0. */
static int take_choice(struct mount_keys *keys, const char *name, const struct enum_names *names,
                       int last, const char *choices)
{
    const char *value = take_text(keys, name);

    for (int i = 0; i <= last; i++)
        if (value[0] == '\0' || strcasecmp(value, enum_text(names, i)) == 0)
            return i;
    reading_fail(keys->p->r, "--mount: %s=%.100s must be %s", name, value, choices);
    return 0;
}

static void take_owner(struct mount_keys *keys, const char *default_mode, struct step_input *m)
{
    uint64_t uid = 0, gid = 0, mode = 0;

    if (!parse_uint(str_or(take_text(keys, "uid"), "0"), 0, INT32_MAX, &uid) ||
        !parse_uint(str_or(take_text(keys, "gid"), "0"), 0, INT32_MAX, &gid) ||
        !parse_octal(str_or(take_text(keys, "mode"), default_mode), 07777, &mode))
        reading_fail(keys->p->r, "--mount: uid and gid must be numbers, and mode must be octal");
    m->uid = (uint32_t)uid;
    m->gid = (uint32_t)gid;
    m->mode = (uint32_t)mode;
}

static const char *last_part(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash == NULL ? path : slash + 1;
}

static void read_secret(struct mount_keys *keys, struct step_input *m)
{
    struct reading *r = keys->p->r;

    m->id = unconst(str_or(take_text(keys, "source src"), str_or(m->id, last_part(m->target))));
    m->variable = take_text(keys, "env");
    m->is_required = take_flag(keys, "required", false);
    take_owner(keys, "400", m);
    if (m->id[0] == '\0')
        reading_fail(r, "--mount: a secret needs an id or a target");
    if (m->target[0] == '\0' && m->variable[0] == '\0')
        m->target = reading_text(r, "/run/secrets/%s", last_part(m->id));
}

static void read_agent(struct mount_keys *keys, struct step_input *m)
{
    const struct step_input_list *earlier = &keys->p->step.action.inputs;
    unsigned number = 0;

    for (size_t i = 0; i < earlier->count; i++)
        number += earlier->items[i].kind == INPUT_SSH;
    m->id = unconst(str_or(m->id, "default"));
    m->is_required = take_flag(keys, "required", false);
    take_owner(keys, "600", m);
    if (m->target[0] == '\0')
        m->target = reading_text(keys->p->r, "/run/buildkit/ssh_agent.%u", number);
}

static void read_files(struct mount_keys *keys, struct step_input *m)
{
    m->place = planning_place(keys->p, take(keys, "from"));
    m->path = reading_path(keys->p->r, "/", take_text(keys, "source src"));
    if (m->kind != INPUT_CACHE)
        return;
    m->id = reading_path(keys->p->r, "/", str_or(m->id, m->target));
    m->sharing = (enum cache_sharing)take_choice(keys, "sharing", &cache_sharing_names,
                                                 SHARING_LOCKED, "shared, private or locked");
    take_owner(keys, "755", m);
}

static void add_mount(struct planning *p, const char *text)
{
    struct mount_keys keys = split_keys(p, text);
    struct step_input m = { .kind = (enum step_input_kind)take_choice(
                                &keys, "type", &step_input_kind_names, INPUT_SSH,
                                "bind, cache, tmpfs, secret or ssh") };

    m.target = take_text(&keys, "target dst destination");
    m.id = take_text(&keys, "id");
    m.is_writable =
        !take_flag(&keys, "ro readonly", !take_flag(&keys, "rw readwrite", m.kind != INPUT_FILES));
    if (m.kind == INPUT_SECRET)
        read_secret(&keys, &m);
    else if (m.kind == INPUT_SSH)
        read_agent(&keys, &m);
    else if (m.kind != INPUT_TMPFS)
        read_files(&keys, &m);
    else if (!parse_size(str_or(take_text(&keys, "size"), "0"), &m.size))
        reading_fail(p->r, "--mount: size must be such as 64m");
    if (m.kind != INPUT_SECRET || m.target[0] != '\0')
        m.target = reading_path(p->r, p->step.action.path, m.target);
    if (strcmp(m.target, "/") == 0)
        reading_fail(p->r, "--mount needs a target other than /");
    for (size_t i = 0; i < keys.parts.count; i++)
        if (keys.parts.items[i] != NULL)
            reading_fail(p->r, "--mount of type %s does not take %.100s; remove that",
                         enum_text(&step_input_kind_names, (int)m.kind), keys.parts.items[i]);
    READING_ADD(p->r, &p->step.action.inputs, &m);
}

/* --- The command */

/* A here-document alone is the script. With "#!" it is a file, which the shell runs. */
static const char *script_of(struct planning *p)
{
    const struct heredoc *h = p->in->heredocs.items;
    struct step_input file = { .kind = INPUT_TEXT };

    if (p->in->heredocs.count != 1 || strcmp(p->in->rest, h->marker) != 0)
        return instruction_script(p->r, p->in);
    if (text_after(h->body, "#!") == NULL)
        return str_or(h->body, "\n");
    file.target = reading_path(p->r, "/dev/pipes", last_part(h->name));
    file.text = (struct bytes){ unconst(h->body), strlen(h->body) };
    READING_ADD(p->r, &p->step.action.inputs, &file);
    return file.target;
}

/* NAME=VALUE for each key of `names`. */
static struct str_list assignments(const struct planning *p, json_t *names)
{
    struct str_list all = { 0 };

    for (void *it = json_object_iter(names); it != NULL && p->r->err == 0;
         it = json_object_iter_next(names, it)) {
        const char *name = json_object_iter_key(it);
        char *pair =
            reading_text(p->r, "%s=%s", name,
                         json_string_value(json_object_get(p->stage->settings.variables, name)));

        READING_ADD(p->r, &all, &pair);
    }
    return all;
}

static void read_options(struct planning *p)
{
    const char *network = str_or(instruction_option(p->in, "network"), "default");

    if (strcmp(network, "none") == 0 || strcmp(network, "host") == 0)
        p->step.action.network = unconst(network);
    else if (strcmp(network, "default") != 0)
        reading_fail(p->r, "--network must be default, none or host");
    if (strcmp(str_or(instruction_option(p->in, "security"), "sandbox"), "sandbox") != 0 ||
        instruction_option(p->in, "device") != NULL)
        reading_fail(p->r, "--security=insecure and --device are not supported; use a builder from "
                           "`docker buildx create`");
    for (size_t i = 0; i < p->in->options.count; i++)
        if (text_after(p->in->options.items[i], "mount=") != NULL)
            add_mount(p, p->in->options.items[i] + strlen("mount="));
}

static void note_volumes(struct planning *p)
{
    json_t *all = json_object_get(p->stage->settings.config, "Volumes");

    for (void *it = json_object_iter(all); it != NULL && p->r->err == 0;
         it = json_object_iter_next(all, it))
        reading_add_text(p->r, &p->step.action.volumes,
                         reading_path(p->r, "/", json_object_iter_key(it)));
}

void recipe_run(struct planning *p)
{
    const struct settings *s = &p->stage->settings;
    const struct str_list args = assignments(p, p->stage->args);
    struct step_action *a = &p->step.action;

    a->kind = STEP_RUNS;
    a->user = settings_text(p->r, s, "User");
    a->path = reading_path(p->r, "/", settings_text(p->r, s, "WorkingDir"));
    a->env = assignments(p, s->variables);
    read_options(p);
    if (p->recipe->request.is_classic)
        note_volumes(p);
    if (!array_parse(p->r, p->in->rest, &a->argv))
        a->argv = settings_in_shell(p->r, s, script_of(p));
    if (a->argv.count == 0)
        *a = (struct step_action){ .kind = STEP_SETS };
    p->step.command = reading_join(p->r, &a->argv);
    p->step.history = reading_text(
        p->r, "RUN %s%s",
        args.count == 0 ? ""
                        : reading_text(p->r, "|%zu %s ", args.count, reading_join(p->r, &args)),
        p->step.command);
}
