/* The "process" object, of a container and of an exec in it: user, arguments, directory,
 * environment, capabilities and limits. The environment is ours, then the image's, then the
 * container's; the last assignment of a variable counts. */
#include <stdio.h>
#include <string.h>

#include "base/slice.h"
#include "runtime/spec/spec_builder.h"

/* systemd's defaults, and so Docker's: some programs allocate or loop by the soft limit. */
#define OPEN_FILES_SOFT 1024
#define OPEN_FILES_HARD 524288

static size_t key_len(const char *assignment)
{
    return strcspn(assignment, "=");
}

static bool names_variable(const struct str_list *env, const char *assignment)
{
    size_t len = key_len(assignment);

    for (size_t i = 0; i < env->count; i++) {
        if (key_len(env->items[i]) == len && memcmp(env->items[i], assignment, len) == 0)
            return true;
    }
    return false;
}

const char *spec_effective_env(const struct container_spec *spec, const struct image_run *image,
                               size_t *at)
{
    while (*at < image->env.count) {
        const char *assignment = image->env.items[(*at)++];

        if (!names_variable(&spec->env, assignment))
            return assignment;
    }
    if (*at - image->env.count == spec->env.count)
        return NULL;
    return spec->env.items[(*at)++ - image->env.count];
}

/* Sets "K=V", replacing an earlier K; "K" alone removes it. */
void spec_set_env(struct spec_builder *b, json_t *env, const char *assignment)
{
    size_t len = key_len(assignment), i;
    const json_t *item;

    json_array_foreach (env, i, item) {
        const char *have = json_string_value(item);

        if (key_len(have) != len || memcmp(have, assignment, len) != 0)
            continue;
        if (assignment[len] == '\0')
            (void)json_array_remove(env, i); /* the index is valid */
        else if (json_array_set_new(env, i, json_string(assignment)) < 0)
            b->failed = true;
        return;
    }
    if (assignment[len] != '\0')
        spec_append_str(b, env, assignment);
}

static void set_env_pair(struct spec_builder *b, json_t *env, const char *key, const char *value)
{
    char text[2048];

    if (snprintf(text, sizeof(text), "%s=%s", key, value) < (int)sizeof(text))
        spec_set_env(b, env, text);
}

static bool has_value(const json_t *env, const char *key)
{
    const json_t *item;
    size_t i;

    json_array_foreach (env, i, item) {
        const char *have = json_string_value(item);

        if (key_len(have) == strlen(key) && memcmp(have, key, strlen(key)) == 0)
            return have[strlen(key) + 1] != '\0';
    }
    return false;
}

const char *spec_hostname(const struct container_spec *spec, char buffer[64])
{
    if (!str_is_empty(spec->hostname))
        return spec->hostname;
    (void)snprintf(buffer, 64, "%.12s", spec->id);
    return buffer;
}

json_t *spec_env(struct spec_builder *b, const struct user *user, bool tty)
{
    const struct spec_input *in = b->in;
    json_t *env = spec_checked(b, json_array());
    const char *assignment;
    char hostname[64];

    spec_set_env(b, env, "PATH=" SPEC_DEFAULT_PATH);
    set_env_pair(b, env, "HOSTNAME", spec_hostname(in->spec, hostname));
    if (tty)
        spec_set_env(b, env, "TERM=xterm");
    for (size_t at = 0; (assignment = spec_effective_env(in->spec, &in->image->config, &at));)
        spec_set_env(b, env, assignment);
    for (size_t i = 0; i < in->edits.env.count; i++)
        spec_set_env(b, env, in->edits.env.items[i]);
    if (!has_value(env, "HOME"))
        set_env_pair(b, env, "HOME", user->home);
    return env;
}

json_t *spec_args(struct spec_builder *b)
{
    struct image_run run = spec_effective(b->in->spec, &b->in->image->config);
    json_t *args = spec_checked(b, json_array());

    if (b->in->init_path != NULL) {
        spec_append_str(b, args, SPEC_INIT_TARGET);
        spec_append_str(b, args, "--");
    }
    for (size_t i = 0; i < run.entrypoint.count; i++)
        spec_append_str(b, args, str_or_empty(run.entrypoint.items[i]));
    for (size_t i = 0; i < run.cmd.count; i++)
        spec_append_str(b, args, str_or_empty(run.cmd.items[i]));
    return args;
}

static json_t *user_json(struct spec_builder *b, const struct user *user)
{
    json_t *groups = spec_checked(b, json_array());

    /* Else a set-group-id program would shed the primary group, and any denial for it. */
    spec_append(b, groups, json_integer((json_int_t)user->gid));
    for (size_t i = 0; i < user->group_count; i++) {
        if (user->groups[i] != user->gid)
            spec_append(b, groups, json_integer((json_int_t)user->groups[i]));
    }
    for (size_t i = 0; i < b->in->edits.groups.count; i++)
        spec_append(b, groups, json_integer((uint32_t)b->in->edits.groups.items[i]));
    return spec_checked(b, json_pack("{s:I, s:I, s:o}", "uid", (json_int_t)user->uid, "gid",
                                     (json_int_t)user->gid, "additionalGids", groups));
}

/* A user other than root starts without effective capabilities; the bounding set limits what
 * set-uid programs can get. */
static json_t *caps_json(struct spec_builder *b, cap_set caps, const struct user *user)
{
    json_t *list = spec_checked(b, json_array());
    json_t *object = spec_checked(b, json_object());

    for (unsigned i = 0; i < CAP_COUNT; i++) {
        if (cap_set_has(caps, i))
            spec_append_str(b, list, cap_name(i));
    }
    spec_set(b, object, "bounding", json_incref(list));
    if (user->uid == 0) {
        spec_set(b, object, "effective", json_incref(list));
        spec_set(b, object, "permitted", json_incref(list));
    }
    json_decref(list);
    return object;
}

static json_int_t rlimit_value(int64_t n)
{
    return n < 0 ? SPEC_UINT64_MAX : (json_int_t)n;
}

static json_t *rlimits_json(struct spec_builder *b)
{
    const struct container_spec *spec = b->in->spec;
    json_int_t files = MIN(b->in->host.open_files_max, OPEN_FILES_HARD);
    bool has_files = false;
    json_t *list = spec_checked(b, json_array());

    for (size_t i = 0; i < spec->ulimits.count; i++) {
        const struct container_ulimit *u = &spec->ulimits.items[i];
        char type[32] = "RLIMIT_";
        size_t at = strlen(type);

        for (const char *c = u->name; *c != '\0' && at + 1 < sizeof(type); c++)
            type[at++] = (char)(*c >= 'a' && *c <= 'z' ? *c - 'a' + 'A' : *c);
        spec_append(b, list,
                    json_pack("{s:s, s:I, s:I}", "type", type, "soft", rlimit_value(u->soft),
                              "hard", rlimit_value(u->hard)));
        has_files |= strcmp(u->name, "nofile") == 0;
    }
    if (!has_files)
        spec_append(b, list,
                    json_pack("{s:s, s:I, s:I}", "type", "RLIMIT_NOFILE", "soft",
                              MIN(files, OPEN_FILES_SOFT), "hard", files));
    return list;
}

json_t *spec_process(struct spec_builder *b, cap_set caps, const struct user *user, bool tty,
                     const char *dir, json_t *args, json_t *env)
{
    const struct container_spec *spec = b->in->spec;
    json_t *p = spec_checked(b, json_pack("{s:b, s:o, s:o, s:o, s:s, s:o, s:b}", "terminal", tty,
                                          "user", user_json(b, user), "args", args, "env", env,
                                          "cwd", dir, "capabilities", caps_json(b, caps, user),
                                          "noNewPrivileges", (int)spec->no_new_privileges));

    if (b->in->apparmor_profile != NULL)
        spec_set(b, p, "apparmorProfile", json_string(b->in->apparmor_profile));
    spec_set(b, p, "rlimits", rlimits_json(b));
    spec_set(b, p, "oomScoreAdj", json_integer((json_int_t)spec->oom_score_adj));
    return p;
}
