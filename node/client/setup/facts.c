/* node/client/setup/facts.c - Parses what a machine reports about itself before it is made a node. */
#include "node/client/setup/facts.h"

#include <stdio.h>

#include "base/fields/json_each.h"
#include "base/text/parse.h"

/* Of the last line with that name; its `ptr` is NULL if there is none. */
static struct slice value_of(struct slice output, const char *name)
{
    struct slice value = { 0 };
    size_t name_len = strlen(name);

    for (size_t at = 0; at < output.len;) {
        const uint8_t *line = output.ptr + at, *end = memchr(line, '\n', output.len - at);
        size_t len = end == NULL ? output.len - at : (size_t)(end - line);

        if (len > name_len && memcmp(line, name, name_len) == 0 && line[name_len] == '=')
            value = slice_of(line + name_len + 1, len - name_len - 1);
        at += len + 1;
    }
    return value;
}

static bool has(struct slice output, const char *name)
{
    return value_of(output, name).ptr != NULL;
}

static bool read_text(struct slice output, const char *name, char out[FACT_CAP])
{
    struct slice value = value_of(output, name);

    (void)snprintf(out, FACT_CAP, "%.*s", (int)MIN(value.len, (size_t)FACT_CAP - 1),
                   str_or_empty((const char *)value.ptr));
    return out[0] != '\0';
}

static bool read_number(struct slice output, const char *name, uint64_t *out)
{
    char text[FACT_CAP];

    return read_text(output, name, text) && parse_uint(text, 0, INT64_MAX, out);
}

bool facts_have_started(struct slice output)
{
    return has(output, "started");
}

bool facts_parse(struct slice output, struct facts *out)
{
    struct slice text = value_of(output, "info");
    json_t *info = text.len == 0 ? NULL : json_loadb((const char *)text.ptr, text.len, 0, NULL);

    *out = (struct facts){ .daemon = facts_of_daemon(info),
                           .has_membership = has(output, "has_membership"),
                           .is_unfinished = has(output, "unfinished"),
                           .enforces_selinux = has(output, "selinux"),
                           .is_cut_off = has(output, "cut_off") };
    if (snprintf(out->name, FACT_CAP, "%s", json_field_text(info, "Name")) == 0)
        (void)read_text(output, "name", out->name);
    json_decref(info);
    (void)read_text(output, "address", out->address); /* these may be absent */
    (void)read_text(output, "taken", out->taken);
    (void)read_text(output, "missing", out->missing);
    (void)read_text(output, "firewall", out->firewall);
    (void)read_number(output, "addresses", &out->address_count);
    return release_machine_parse(output, &out->release) &&
           read_text(output, "kernel", out->kernel) && read_text(output, "machine", out->machine) &&
           read_number(output, "time", &out->time_s) &&
           read_number(output, "free_kib", &out->free_kib) &&
           read_number(output, "uid", &out->login_uid);
}

struct daemon_facts facts_of_daemon(const json_t *info)
{
    const json_t *swarm = json_object_get(info, "Swarm");
    const char *state = json_field_text(swarm, "LocalNodeState");
    struct daemon_facts d = { .state = DAEMON_STUCK };

    (void)snprintf(d.version, FACT_CAP, "%s", json_field_text(info, "ServerVersion"));
    (void)snprintf(d.node, FACT_CAP, "%s", json_field_text(swarm, "NodeID"));
    (void)snprintf(d.cluster, FACT_CAP, "%s",
                   json_field_text(json_object_get(swarm, "Cluster"), "ID"));
    if (state[0] == '\0')
        d.state = DAEMON_SILENT;
    else if (strcmp(state, "inactive") == 0)
        d.state = DAEMON_ALONE;
    else if (d.node[0] != '\0')
        d.state = DAEMON_MEMBER;
    else if (strcmp(state, "pending") == 0)
        d.state = DAEMON_ENTERING;
    return d;
}
