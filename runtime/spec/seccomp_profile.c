#include "runtime/spec/seccomp_profile.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "base/err.h"
#include "base/text/parse.h"

#if defined(__x86_64__)
#define ARCH_OF_GO      "amd64"
#define ARCH_OF_SECCOMP "SCMP_ARCH_X86_64"
#elif defined(__aarch64__)
#define ARCH_OF_GO      "arm64"
#define ARCH_OF_SECCOMP "SCMP_ARCH_AARCH64"
#else
#define ARCH_OF_GO      "riscv64"
#define ARCH_OF_SECCOMP "SCMP_ARCH_RISCV64"
#endif

#define SECCOMP_CONDITION_FIELDS(X, S)                       \
    X(S, 1, LIST_STR, COUNT(64), caps, "caps", OPTIONAL)     \
    X(S, 2, LIST_STR, COUNT(64), arches, "arches", OPTIONAL) \
    X(S, 3, STR, LEN(16), kernel, "minKernel", OPTIONAL)
FIELDS_STRUCT(seccomp_condition, SECCOMP_CONDITION_FIELDS);

#define SECCOMP_RULE_FIELDS(X, S)                                                          \
    X(S, 1, STRUCT, seccomp_condition, includes, "includes", OPTIONAL) /* all must hold */ \
    X(S, 2, STRUCT, seccomp_condition, excludes, "excludes", OPTIONAL) /* none may hold */ \
    X(S, 3, STR, LEN(64), name, "name", OPTIONAL)                      /* older form of "names" */
FIELDS_STRUCT(seccomp_rule, SECCOMP_RULE_FIELDS);

FIELDS_DEFINE(seccomp_condition, SECCOMP_CONDITION_FIELDS);
FIELDS_DEFINE(seccomp_rule, SECCOMP_RULE_FIELDS);

/* How many parts of a condition there are, and how many of them hold. */
struct tally {
    size_t parts, held;
};

unsigned seccomp_kernel_version(const char *release)
{
    uint64_t major, minor;

    if (!take_uint(&release, 0, 999, &major) || *release != '.')
        return 0;
    minor = leading_uint(release + 1);
    return minor < 1000 ? (unsigned)(major * 1000 + minor) : 0;
}

static bool has_cap(cap_set caps, const char *name)
{
    for (unsigned i = 0; i < CAP_COUNT; i++) {
        if (strcmp(cap_name(i), name) == 0)
            return cap_set_has(caps, i);
    }
    return false;
}

static struct tally evaluate(const struct seccomp_condition *c, cap_set caps, unsigned kernel)
{
    struct tally t = { .parts = c->caps.count + (c->arches.count > 0) + !str_is_empty(c->kernel) };
    bool has_arch = false;

    for (size_t i = 0; i < c->caps.count; i++)
        t.held += has_cap(caps, c->caps.items[i]);
    for (size_t i = 0; i < c->arches.count; i++)
        has_arch |= strcmp(c->arches.items[i], ARCH_OF_GO) == 0;
    t.held += has_arch;
    t.held += !str_is_empty(c->kernel) && kernel >= seccomp_kernel_version(c->kernel);
    return t;
}

static bool has_bad_kernel(const struct seccomp_condition *c)
{
    return !str_is_empty(c->kernel) && seccomp_kernel_version(c->kernel) == 0;
}

static int keep_rule(json_t *kept, json_t *json, const char *name)
{
    static const char *const dockers[] = { "includes", "excludes", "name", "comment" };

    if (!str_is_empty(name) && json_object_set_new(json, "names", json_pack("[s]", name)) < 0)
        return -ENOMEM;
    for (size_t i = 0; i < ARRAY_LEN(dockers); i++)
        (void)json_object_del(json, dockers[i]); /* if it is there */
    return json_array_append(kept, json) < 0 ? -ENOMEM : 0;
}

static int resolve_rule(json_t *kept, json_t *json, cap_set caps, unsigned kernel, struct errmsg *f)
{
    struct seccomp_rule rule;
    struct tally included;
    int rc = fields_from_json(&seccomp_rule_type, json, FIELDS_JSON_PLAIN, &rule, f);

    if (rc < 0)
        return rc;
    included = evaluate(&rule.includes, caps, kernel);
    if (has_bad_kernel(&rule.includes) || has_bad_kernel(&rule.excludes))
        rc = errmsg_set(f, ERR_INVALID, "minKernel must be a version such as 4.8");
    else if (!str_is_empty(rule.name) && json_array_size(json_object_get(json, "names")) > 0)
        rc = errmsg_set(f, ERR_INVALID, "a rule must have either name or names");
    else if (included.held == included.parts && evaluate(&rule.excludes, caps, kernel).held == 0)
        rc = keep_rule(kept, json, rule.name);
    fields_deinit(&seccomp_rule_type, &rule);
    return rc;
}

static int resolve_rules(json_t *profile, cap_set caps, unsigned kernel, struct errmsg *f)
{
    const json_t *rules = json_object_get(profile, "syscalls");
    json_t *kept;
    int rc = 0;

    if (rules == NULL || json_is_null(rules))
        return 0;
    if (!json_is_array(rules))
        return errmsg_set(f, ERR_INVALID, "syscalls must be a list");
    kept = json_array();
    for (size_t i = 0; rc == 0 && i < json_array_size(rules); i++)
        rc = resolve_rule(kept, json_array_get(rules, i), caps, kernel, f);
    return json_object_set_new(profile, "syscalls", kept) < 0 ? -ENOMEM : rc;
}

static int resolve_architectures(json_t *profile)
{
    const json_t *map = json_object_get(profile, "archMap");

    for (size_t i = 0; i < json_array_size(map); i++) {
        const json_t *row = json_array_get(map, i);
        const char *name = json_string_value(json_object_get(row, "architecture"));
        json_t *more = json_object_get(row, "subArchitectures"), *list;

        if (name == NULL || strcmp(name, ARCH_OF_SECCOMP) != 0)
            continue;
        list = json_pack("[s]", name);
        if (json_object_set_new(profile, "architectures", list) < 0 ||
            (json_is_array(more) && json_array_extend(list, more) < 0))
            return -ENOMEM;
    }
    (void)json_object_del(profile, "archMap"); /* if it is there */
    return 0;
}

int seccomp_profile_resolve(const char *text, cap_set caps, unsigned kernel_version, json_t **out,
                            struct errmsg *f)
{
    json_error_t error;
    json_t *profile = json_loads(text, JSON_REJECT_DUPLICATES, &error);
    int rc;

    if (profile == NULL)
        rc = errmsg_set(f, ERR_INVALID, "line %d: %s", error.line, error.text);
    else if (!json_is_string(json_object_get(profile, "defaultAction")))
        rc = errmsg_set(f, ERR_INVALID, "must have a defaultAction");
    else
        rc = resolve_rules(profile, caps, kernel_version, f);
    if (rc == 0)
        rc = resolve_architectures(profile);
    if (rc == 0) {
        *out = profile;
        return 0;
    }
    json_decref(profile);
    return rc == -ENOMEM ? errmsg_system(f, rc, "seccomp profile")
                         : errmsg_prefix(f, rc, "seccomp profile");
}
