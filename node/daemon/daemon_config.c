/* node/daemon/daemon_config.c - Finds and loads the daemon's configuration file. */
#include "node/daemon/daemon_config.h"

#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/text_file.h"
#include "node/shared/options/config.h"
#include "node/worker/host/daemon_options.h"

static const char *loaded_path;
static struct config loaded; /* without what the command line replaced */

static void on_refused(UNUSED void *ctx, unsigned line, const char *why)
{
    (void)fprintf(stderr, "shoal: daemon: %s:%u: %s\n", loaded_path, line, why);
}

/* A mistake in another line must not leave containers running while the machine goes down. */
static void keep_what_finds_containers(struct config *c)
{
    static const char *const needed[] = { "state-dir", "run-dir", "cgroup-parent", "oci-runtime" };

    for (size_t i = c->count; i-- > 0;) {
        bool is_needed = false;

        for (size_t j = 0; j < ARRAY_LEN(needed); j++)
            is_needed = is_needed || strcmp(c->settings[i].def->name, needed[j]) == 0;
        if (!is_needed)
            config_drop(c, i);
    }
}

/* The file of --config may be that of a second daemon, and the defaults would then stop the first. */
static bool may_use_defaults(const struct args *a)
{
    return args_flag(a, "shut-down") && !args_given(a, "config");
}

/* No daemon can have started with such a path. */
static void drop_bad_paths(struct config *c)
{
    for (size_t i = c->count; i-- > 0;) {
        const struct config_setting *s = &c->settings[i];
        size_t max =
            strcmp(s->def->name, "cgroup-parent") == 0 ? DAEMON_CGROUP_MAX : DAEMON_PATH_MAX;

        if (strcmp(s->def->name, "oci-runtime") == 0 ||
            (s->value[0] == '/' && strlen(s->value) < max))
            continue;
        on_refused(NULL, s->line, "the path is relative or too long; using the default instead");
        config_drop(c, i);
    }
}

static int apply(struct slice text, const struct option_def *settings, struct args *a)
{
    int rc = config_parse(text, settings, on_refused, NULL, &loaded);

    if (rc != -ENOMEM && args_flag(a, "shut-down")) {
        keep_what_finds_containers(&loaded);
        if (may_use_defaults(a))
            drop_bad_paths(&loaded);
        rc = 0;
    }
    return rc < 0 ? rc : config_apply(&loaded, a);
}

int daemon_config_load(struct args *a, const struct option_def *settings, const char *otherwise)
{
    const char *path = args_text(a, "config", otherwise);
    struct errmsg why = { "out of memory" };
    struct buf text;
    int rc;

    config_deinit(&loaded);
    loaded_path = NULL;
    if (path == NULL || strcmp(path, "none") == 0)
        return 0;
    buf_init(&text, CONFIG_LEN_MAX + 1);
    rc = text_file_read(path, &text, &why);
    if (rc == 0) {
        loaded_path = path;
        rc = apply(buf_slice(&text), settings, a);
    } else if (rc == -ENOENT && !args_given(a, "config")) {
        rc = 0;
    }
    buf_deinit(&text);
    if (rc < 0 && rc != ERR_INVALID)
        (void)fprintf(stderr, "shoal: daemon: %s%s\n", why.text,
                      rc == ERR_MALFORMED || rc == ERR_TOO_LARGE
                          ? ""
                          : "; make the file readable, or name another file with --config");
    return rc < 0 && !may_use_defaults(a) ? ERR_INVALID : 0;
}

const char *daemon_config_path(void)
{
    return loaded_path;
}

bool daemon_config_gave(const char *name, const char *value)
{
    return config_line(&loaded, name, value) != 0;
}

const char *daemon_config_origin(const char *name, const char *value)
{
    static struct path origin; /* the path could be opened, so it fits */

    if (!daemon_config_gave(name, value))
        return "--";
    origin = path_of("%s:%u: ", loaded_path, config_line(&loaded, name, value));
    return origin.text;
}

void daemon_config_print(const struct args *a, const struct option_def *settings, FILE *out)
{
    struct options all;

    if (loaded_path != NULL)
        (void)fprintf(out, "# %s is valid\n", loaded_path);
    else
        (void)fputs("# no configuration file was read\n", out);
    options_expand(settings, &all);
    for (size_t i = 0; i < all.count; i++) {
        const char *name = all.items[i].def->name;
        const struct str_list *values = args_list(a, name);

        for (size_t j = 0; j < values->count; j++) {
            const char *value = values->items[j];
            const char *quote = strpbrk(value, " \t#") == NULL ? "" : "\"";

            (void)fprintf(out, "%s = %s%s%s%s\n", name, quote, value, quote,
                          daemon_config_gave(name, value) ? "" : " # from the command line");
        }
    }
}
