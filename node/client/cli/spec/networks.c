/* Reads the networks of a service: "NAME", or "name=NAME,alias=ALIAS". A spec has their ids. */
#include <string.h>

#include "base/err.h"
#include "node/client/cli/spec/list.h"
#include "node/client/cli/spec/parts.h"

static const struct spec_row parts[] = {
    { "name", OPTION_TEXT, "Target" },
    { "alias", OPTION_FIELD, "Aliases" },
    { NULL, OPTION_TEXT, NULL },
};

/* "host" is the host's own network, which has no id. */
static int resolve(const struct spec_names *names, json_t *target)
{
    const char *name = json_string_value(json_object_get(target, "Target"));
    json_t *network;

    if (strcmp(name, "host") == 0)
        return 0;
    network = names->find(names->ctx, "networks", name);
    if (network == NULL)
        return ERR_NOT_FOUND;
    (void)json_object_set(target, "Target", json_object_get(network, "Id"));
    json_decref(network);
    return 0;
}

static int read_network(const struct spec_names *names, const char *option, const char *text,
                        json_t *out)
{
    json_t *target = json_object();
    int rc = 0;

    if (strchr(text, '=') == NULL)
        (void)json_object_set_new(target, "Target", json_string(text));
    else
        rc = spec_parts_read(option, text, parts, target);
    if (rc == 0 && json_object_get(target, "Target") == NULL)
        rc = spec_refuse(option, text, "must be NAME or name=NAME,alias=ALIAS");
    if (rc == 0)
        rc = resolve(names, target);
    (void)json_array_append_new(out, target);
    return rc;
}

static bool is_same(const json_t *entry, const json_t *added)
{
    return json_equal(json_object_get(entry, "Target"), json_object_get(added, "Target")) != 0;
}

const struct spec_entry spec_network_entry = {
    .read = read_network, .same = is_same, .name = read_network, .is = is_same
};
