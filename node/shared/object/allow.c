/* This file reads, writes and checks the network rules in the labels of services and tasks. */
#include "node/shared/object/allow.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "node/shared/object/stack.h"
#include "runtime/spec/names.h"

#define SEPARATORS ", \t\n"
#define NAME_LETTERS \
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_." /* as admission has it */

static const char *const modes[] = {
    [ALLOW_OFF] = "off", [ALLOW_ENFORCE] = "enforce", [ALLOW_AUDIT] = "audit"
};

/* --- Rules */

static bool take_text(const char **at, const char *text)
{
    if (strncmp(*at, text, strlen(text)) != 0)
        return false;
    *at += strlen(text);
    return true;
}

static bool take_rule(const char **at, struct allow_rule *out)
{
    uint64_t port;
    size_t len;

    *out = (struct allow_rule){ .is_full_name = take_text(at, "/") };
    len = strspn(*at, NAME_LETTERS);
    if (len == 0 || len > OBJECT_NAME_LEN_MAX)
        return false;
    memcpy(out->source, *at, len);
    *at += len;
    if (!take_text(at, ":"))
        return true;
    if (!take_uint(at, 1, UINT16_MAX, &port))
        return false;
    out->port = (uint16_t)port;
    out->is_udp = !take_text(at, "/tcp") && take_text(at, "/udp");
    return true;
}

int allow_next(const char **at, struct allow_rule *out, struct errmsg *why)
{
    const char *entry = *at == NULL ? "" : *at + strspn(*at, SEPARATORS), *end = entry;
    size_t len = strcspn(entry, SEPARATORS);

    if (len == 0)
        return 0;
    *at = entry + len;
    if (take_rule(&end, out) && end == *at)
        return 1;
    return errmsg_set(why, ERR_INVALID,
                      "must be SERVICE, SERVICE:PORT or SERVICE:PORT/udp, such as web:5432/tcp");
}

const char *allow_format(const struct allow_rule *r, char out[ALLOW_RULE_TEXT_MAX])
{
    const char *root = r->is_full_name ? "/" : "";

    if (r->port == 0)
        (void)snprintf(out, ALLOW_RULE_TEXT_MAX, "%s%s", root, r->source);
    else
        (void)snprintf(out, ALLOW_RULE_TEXT_MAX, "%s%s:%u/%s", root, r->source, r->port,
                       r->is_udp ? "udp" : "tcp");
    return out;
}

bool allow_resolve(struct allow_rule *r, const struct str_map *labels)
{
    const char *stack = str_map_get(labels, STACK_LABEL);
    size_t len = strlen(r->source);

    if (!r->is_full_name && !str_is_empty(stack)) {
        size_t prefix = strlen(stack) + 1;

        if (prefix + len > OBJECT_NAME_LEN_MAX || stack[strspn(stack, NAME_LETTERS)] != '\0')
            return false;
        memmove(r->source + prefix, r->source, len + 1);
        memcpy(r->source, stack, prefix - 1);
        r->source[prefix - 1] = '_';
    }
    r->is_full_name = true;
    return true;
}

/* --- Labels */

enum allow_mode allow_mode_of(const struct str_map *labels)
{
    const char *text = str_map_get(labels, LABEL_ALLOW_MODE);

    if (text == NULL)
        return str_map_get(labels, LABEL_ALLOW) == NULL ? ALLOW_OFF : ALLOW_ENFORCE;
    for (enum allow_mode m = 0; m < ARRAY_LEN(modes); m++)
        if (strcmp(text, modes[m]) == 0)
            return m;
    return ALLOW_ENFORCE;
}

const char *allow_mode_text(enum allow_mode mode)
{
    return modes[mode];
}

bool allow_isolates(const struct str_map *labels)
{
    return label_is_true(labels, LABEL_HTTPS_ISOLATE);
}

bool allow_confines(const struct task_spec *spec, const char *network)
{
    return spec->container != NULL &&
           name_is_listed(str_map_get(&spec->container->labels, LABEL_STACK_INTERNAL), network);
}

const char *allow_option_problem(const char *key, const char *value)
{
    const bool is_on = strspn(value, "1tT") > 0;

    if (!take_text(&key, "com.docker.network.bridge."))
        return NULL;
    if (strcmp(key, "enable_icc") == 0 && !is_on)
        return "an overlay network cannot apply it; remove it, and give the services rules "
               "with " LABEL_ALLOW;
    if (strcmp(key, "host_binding_ipv4") == 0 && strcmp(value, "0.0.0.0") != 0)
        return "an overlay network cannot apply it; remove it, and give each port its address";
    if ((strcmp(key, "enable_ip_masquerade") == 0 && !is_on) ||
        (strcmp(key, "inhibit_ipv4") == 0 && is_on) ||
        (take_text(&key, "gateway_mode_") && strcmp(value, "nat") != 0))
        return "an overlay network cannot apply it; remove it, and make the network internal";
    return NULL;
}

bool allow_is_used(const struct str_map *labels)
{
    return allow_mode_of(labels) != ALLOW_OFF || str_map_get(labels, LABEL_ALLOW_ONLY) != NULL;
}

bool allow_concerns(const struct str_map *labels)
{
    return str_map_get(labels, LABEL_ALLOW_MODE) != NULL || allow_is_used(labels);
}

static bool has_same(const struct str_map *a, const struct str_map *b, const char *key)
{
    return strcmp(str_or_empty(str_map_get(a, key)), str_or_empty(str_map_get(b, key))) == 0;
}

bool allow_equal(const struct str_map *a, const struct str_map *b)
{
    return allow_mode_of(a) == allow_mode_of(b) && has_same(a, b, LABEL_ALLOW) &&
           has_same(a, b, LABEL_ALLOW_ONLY);
}

static int check_list(const struct str_map *labels, struct errmsg *err)
{
    const char *at = str_map_get(labels, LABEL_ALLOW);
    struct allow_rule r;
    int rc;

    for (unsigned number = 1; (rc = allow_next(&at, &r, err)) != 0; number++) {
        if (rc < 0)
            return errmsg_prefix(err, rc, "rule %u", number);
        if (number > ALLOW_RULES_MAX)
            return errmsg_set(err, ERR_INVALID, "must have at most %d rules", ALLOW_RULES_MAX);
        if (!allow_resolve(&r, labels))
            return errmsg_set(err, ERR_INVALID,
                              "rule %u: %s cannot be a service of this stack; for one outside it, "
                              "write /%s",
                              number, r.source, r.source);
    }
    return 0;
}

int allow_check(const struct str_map *labels, struct errmsg *err)
{
    int rc = check_list(labels, err);

    return rc < 0 ? errmsg_prefix(err, rc, "label " LABEL_ALLOW " (--allow)") : 0;
}
