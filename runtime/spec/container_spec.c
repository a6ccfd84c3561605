#include "runtime/spec/container_spec.h"

#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/slice.h"
#include "base/text/parse.h"
#include "base/text/scan.h"
#include "runtime/spec/access.h"
#include "runtime/spec/caps.h"
#include "runtime/spec/names.h"
#include "runtime/spec/resources.h"

FIELDS_ENUM_DEFINE(container_mount_kind, CONTAINER_MOUNT_KIND_ENUM);
FIELDS_ENUM_DEFINE(container_propagation, CONTAINER_PROPAGATION_ENUM);
FIELDS_ENUM_DEFINE(container_seccomp, CONTAINER_SECCOMP_ENUM);
FIELDS_ENUM_DEFINE(container_fill, CONTAINER_FILL_ENUM);
FIELDS_ENUM_DEFINE(container_mount_origin, CONTAINER_MOUNT_ORIGIN_ENUM);
FIELDS_DEFINE(container_mount, CONTAINER_MOUNT_FIELDS);
FIELDS_DEFINE(container_file, CONTAINER_FILE_FIELDS);
FIELDS_DEFINE(container_ulimit, CONTAINER_ULIMIT_FIELDS);
FIELDS_DEFINE(container_health_check, CONTAINER_HEALTH_CHECK_FIELDS);
FIELDS_DEFINE(container_hook, CONTAINER_HOOK_FIELDS);
FIELDS_DEFINE(container_hooks, CONTAINER_HOOKS_FIELDS);
FIELDS_DEFINE(container_throttle, CONTAINER_THROTTLE_FIELDS);
FIELDS_DEFINE(container_limits, CONTAINER_LIMITS_FIELDS);
FIELDS_DEFINE(container_device, CONTAINER_DEVICE_FIELDS);
FIELDS_DEFINE(container_access, CONTAINER_ACCESS_FIELDS);
FIELDS_DEFINE(container_paths, CONTAINER_PATHS_FIELDS);
FIELDS_DEFINE(container_spec, CONTAINER_SPEC_FIELDS);

static int PRINTF_LIKE(2, 3) invalid(struct errmsg *err, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(err->text, sizeof(err->text), format, args); /* cut is fine */
    va_end(args);
    return ERR_INVALID;
}

/* --- Signals: numbers of this architecture's kernel */

#ifdef __APPLE__ /* where the client only checks the names */
#define SIGPOLL 29
#define SIGPWR  30
#endif

static const struct {
    const char *name;
    int number;
} signals[] = {
    { "HUP", SIGHUP },     { "INT", SIGINT },   { "QUIT", SIGQUIT },     { "ILL", SIGILL },
    { "TRAP", SIGTRAP },   { "ABRT", SIGABRT }, { "IOT", SIGABRT },      { "BUS", SIGBUS },
    { "FPE", SIGFPE },     { "KILL", SIGKILL }, { "USR1", SIGUSR1 },     { "SEGV", SIGSEGV },
    { "USR2", SIGUSR2 },   { "PIPE", SIGPIPE }, { "ALRM", SIGALRM },     { "TERM", SIGTERM },
    { "CHLD", SIGCHLD },   { "CLD", SIGCHLD },  { "CONT", SIGCONT },     { "STOP", SIGSTOP },
    { "TSTP", SIGTSTP },   { "TTIN", SIGTTIN }, { "TTOU", SIGTTOU },     { "URG", SIGURG },
    { "XCPU", SIGXCPU },   { "XFSZ", SIGXFSZ }, { "VTALRM", SIGVTALRM }, { "PROF", SIGPROF },
    { "WINCH", SIGWINCH }, { "POLL", SIGPOLL }, { "IO", SIGPOLL },       { "PWR", SIGPWR },
    { "SYS", SIGSYS },     { "STKFLT", 16 },
};

#define SIGNAL_RT_MIN 34 /* as libc and Docker count: 32 and 33 are libc's own */
#define SIGNAL_RT_MAX 64

/* "RTMIN", "RTMIN+n", "RTMAX-n" */
static int parse_realtime(const char *text, int *out)
{
    bool from_min = strncmp(text, "RTMIN", 5) == 0 || strncmp(text, "rtmin", 5) == 0;
    bool from_max = strncmp(text, "RTMAX", 5) == 0 || strncmp(text, "rtmax", 5) == 0;
    uint64_t n = 0;

    if (!from_min && !from_max)
        return ERR_INVALID;
    if (text[5] != '\0' && (text[5] != (from_min ? '+' : '-') ||
                            !parse_uint(text + 6, 0, SIGNAL_RT_MAX - SIGNAL_RT_MIN, &n)))
        return ERR_INVALID;
    *out = from_min ? SIGNAL_RT_MIN + (int)n : SIGNAL_RT_MAX - (int)n;
    return 0;
}

int container_signal_parse(const char *text, int *out)
{
    uint64_t n;

    if (parse_uint(text, 1, SIGNAL_RT_MAX, &n)) {
        *out = (int)n;
        return 0;
    }
    if (strncmp(text, "SIG", 3) == 0 || strncmp(text, "sig", 3) == 0)
        text += 3;
    for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++) {
        if (slice_is_any_case(slice_of_str(text), signals[i].name)) {
            *out = signals[i].number;
            return 0;
        }
    }
    return parse_realtime(text, out);
}

/* --- Rules */

static bool is_id(const char *id)
{
    for (const char *c = id; *c != '\0'; c++) {
        if (!(*c >= '0' && *c <= '9') && !(*c >= 'a' && *c <= 'z'))
            return false;
    }
    return id[0] != '\0';
}

static bool is_hostname(const char *name)
{
    for (const char *c = name; *c != '\0'; c++) {
        bool alnum =
            (*c >= '0' && *c <= '9') || (*c >= 'a' && *c <= 'z') || (*c >= 'A' && *c <= 'Z');

        if (!alnum && *c != '-' && *c != '.' && *c != '_')
            return false;
    }
    return true;
}

bool container_hostname_is_valid(const char *name)
{
    return is_hostname(name) && strlen(name) <= 64;
}

/* Absolute, and without "..". */
static bool is_clean_absolute(const char *path)
{
    return path[0] == '/' && !path_has_parent(path);
}

static int normalize_target(char **target)
{
    char path[NORMAL_PATH_MAX];

    if (str_or_empty(*target)[0] != '/' ||
        !path_normalize_in_root(*target, PATH_REFUSE_PARENTS, path) || strcmp(path, *target) == 0)
        return 0;
    return str_set(target, path);
}

int container_spec_normalize(struct container_spec *s)
{
    int rc = normalize_target(&s->dir);

    for (size_t i = 0; rc == 0 && i < s->mounts.count; i++)
        rc = normalize_target(&s->mounts.items[i].target);
    for (size_t i = 0; rc == 0 && i < s->secrets.count; i++)
        rc = normalize_target(&s->secrets.items[i].target);
    for (size_t i = 0; rc == 0 && i < s->configs.count; i++)
        rc = normalize_target(&s->configs.items[i].target);
    return rc;
}

static bool has_line_break(const char *text)
{
    return strpbrk(text, "\r\n") != NULL;
}

static int check_mount(const struct container_mount *m, size_t i, struct errmsg *err)
{
    const char *source = str_or_empty(m->source);

    if (!is_clean_absolute(m->target))
        return invalid(
            err, "Mounts[%zu].Target: \"%.150s\": mount path must be absolute, without \"..\"", i,
            m->target);
    if (strspn(m->target, "/") == strlen(m->target))
        return invalid(err, "Mounts[%zu].Target: destination can't be '/'; name a path below it",
                       i);
    switch (m->kind) {
    case CONTAINER_MOUNT_BIND:
        if (!is_clean_absolute(source))
            return invalid(err,
                           "Mounts[%zu].Source: \"%.150s\": must be an absolute path on the host",
                           i, source);
        if (m->read_only_forced && m->read_only_non_recursive)
            return invalid(
                err,
                "Mounts[%zu]: ReadOnlyForceRecursive and ReadOnlyNonRecursive exclude each other",
                i);
        return 0;
    case CONTAINER_MOUNT_VOLUME:
        if (source[0] != '\0' && !name_is_valid(source))
            return invalid(err,
                           "Mounts[%zu].Source: \"%.150s\": a volume name must be letters, digits "
                           "and _.-, and begin with a letter or digit",
                           i, source);
        if (strstr(str_or_empty(m->subpath), "..") != NULL)
            return invalid(err,
                           "Mounts[%zu].Subpath: \"%.150s\": subpath must be a relative path "
                           "within the volume",
                           i, m->subpath);
        return 0;
    case CONTAINER_MOUNT_IMAGE:
        if (source[0] == '\0')
            return invalid(err, "Mounts[%zu].Source: must name an image", i);
        return 0;
    case CONTAINER_MOUNT_TMPFS:
        if (source[0] != '\0')
            return invalid(err, "Mounts[%zu].Source: \"%.150s\": must be empty for a tmpfs", i,
                           source);
        for (size_t k = 0; k < m->options.count; k++) {
            if (strchr(str_or_empty(m->options.items[k]), ',') != NULL)
                return invalid(err, "Mounts[%zu].TmpfsOptions: \"%.100s\": must be one option", i,
                               m->options.items[k]);
        }
        return 0;
    }
    return invalid(err, "Mounts[%zu].Type: must be bind, volume, tmpfs or image", i);
}

static int check_mounts(const struct container_spec *s, struct errmsg *err)
{
    for (size_t i = 0; i < s->mounts.count; i++) {
        int rc = check_mount(&s->mounts.items[i], i, err);

        if (rc < 0)
            return rc;
        for (size_t k = 0; k < i; k++) {
            if (strcmp(s->mounts.items[k].target, s->mounts.items[i].target) == 0)
                return invalid(err,
                               "Mounts[%zu].Target: Duplicate mount point: %.150s (as Mounts[%zu])",
                               i, s->mounts.items[i].target, k);
        }
    }
    return 0;
}

static int check_files(const struct container_file_list *files, const char *what,
                       struct errmsg *err)
{
    for (size_t i = 0; i < files->count; i++) {
        if (!is_clean_absolute(files->items[i].target))
            return invalid(err, "%s[%zu].Target: \"%.150s\": must be an absolute path", what, i,
                           files->items[i].target);
    }
    return 0;
}

static int check_names(const struct container_spec *s, struct errmsg *err)
{
    if (!is_id(s->id))
        return invalid(err, "ID: \"%.80s\": must be digits and lower-case letters", s->id);
    if (!str_is_empty(s->name) && !name_is_valid(s->name))
        return invalid(err,
                       "Name: \"%.150s\": must be letters, digits and _.-, and begin with a "
                       "letter or digit",
                       s->name);
    if (!container_hostname_is_valid(str_or_empty(s->hostname)))
        return invalid(err,
                       "Hostname: \"%.150s\": must be letters, digits, dots and dashes, at most 64",
                       s->hostname);
    if (!is_hostname(str_or_empty(s->domainname)))
        return invalid(err, "Domainname: \"%.150s\": must be letters, digits, dots and dashes",
                       s->domainname);
    return 0;
}

/* What becomes a line of a file must be one line. */
static int check_lines(const struct str_list *list, const char *what, struct errmsg *err)
{
    for (size_t i = 0; i < list->count; i++) {
        if (str_is_empty(list->items[i]) || has_line_break(list->items[i]))
            return invalid(err, "%s[%zu]: must be one line of text", what, i);
    }
    return 0;
}

static int check_process(const struct container_spec *s, struct errmsg *err)
{
    int signal;

    if (!str_is_empty(s->dir) && s->dir[0] != '/')
        return invalid(err, "Dir: \"%.150s\": must be an absolute path", s->dir);
    if (!str_is_empty(s->stop_signal) && container_signal_parse(s->stop_signal, &signal) < 0)
        return invalid(err, "StopSignal: \"%.32s\": must be a signal such as SIGTERM",
                       s->stop_signal);
    for (size_t i = 0; i < s->env.count; i++) {
        if (str_is_empty(s->env.items[i]) || s->env.items[i][0] == '=')
            return invalid(err,
                           "Env[%zu]: invalid environment variable: %.100s: must be NAME=value", i,
                           str_or_empty(s->env.items[i]));
    }
    if (s->health_check != NULL && s->health_check->test.count > 0) {
        const char *kind = str_or_empty(s->health_check->test.items[0]);

        if (strcmp(kind, "NONE") != 0 && strcmp(kind, "CMD") != 0 && strcmp(kind, "CMD-SHELL") != 0)
            return invalid(err, "Healthcheck.Test[0]: \"%.50s\": must be NONE, CMD or CMD-SHELL",
                           kind);
    }
    return 0;
}

static int check_paths(const struct container_paths *p, const char *what, struct errmsg *err)
{
    for (size_t i = 0; p != NULL && i < p->paths.count; i++) {
        if (p->paths.items[i][0] != '/')
            return invalid(err, "%s[%zu]: \"%.150s\": must be an absolute path", what, i,
                           p->paths.items[i]);
    }
    return 0;
}

static int check_rights(const struct container_spec *s, struct errmsg *err)
{
    static const char *const ulimits[] = { "as",     "core",   "cpu",        "data",
                                           "fsize",  "locks",  "memlock",    "msgqueue",
                                           "nice",   "nofile", "nproc",      "rss",
                                           "rtprio", "rttime", "sigpending", "stack" };
    const char *unknown = "";
    cap_set caps;

    if (cap_set_of(&s->cap_add, &s->cap_drop, &caps, &unknown) < 0)
        return invalid(err, "CapAdd, CapDrop: \"%.64s\": must be a name from capabilities(7)",
                       unknown);
    for (size_t i = 0; i < s->ulimits.count; i++) {
        const struct container_ulimit *u = &s->ulimits.items[i];
        bool known = false;

        for (size_t k = 0; k < ARRAY_LEN(ulimits); k++)
            known |= strcmp(u->name, ulimits[k]) == 0;
        if (!known)
            return invalid(err, "Ulimits[%zu].Name: \"%.32s\": must be a limit such as nofile", i,
                           u->name);
        if (u->hard >= 0 && (u->soft < 0 || u->soft > u->hard))
            return invalid(err, "Ulimits[%zu].Soft: %lld: must be at most the hard limit %lld", i,
                           (long long)u->soft, (long long)u->hard);
    }
    if (check_paths(s->masked, "MaskedPaths", err) < 0 ||
        check_paths(s->frozen, "ReadonlyPaths", err) < 0)
        return ERR_INVALID;
    if (str_map_get(&s->annotations, "") != NULL)
        return invalid(
            err, "invalid Annotations: the empty string is not permitted as an annotation key");
    return resources_check(&s->limits, err);
}

int container_spec_validate(const struct container_spec *s, struct errmsg *err)
{
    int rc = fields_validate(&container_spec_type, s, err);

    if (rc == 0)
        rc = check_names(s, err);
    if (rc == 0)
        rc = check_process(s, err);
    if (rc == 0)
        rc = check_mounts(s, err);
    if (rc == 0)
        rc = check_files(&s->secrets, "Secrets", err);
    if (rc == 0)
        rc = check_files(&s->configs, "Configs", err);
    if (rc == 0)
        rc = check_lines(&s->hosts, "Hosts", err);
    if (rc == 0)
        rc = check_lines(&s->dns_servers, "DNSServers", err);
    if (rc == 0)
        rc = check_lines(&s->dns_search, "DNSSearch", err);
    if (rc == 0)
        rc = check_lines(&s->dns_options, "DNSOptions", err);
    if (rc == 0)
        rc = check_rights(s, err);
    if (rc == 0)
        rc = access_check(s, err);
    return rc;
}
