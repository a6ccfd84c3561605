/* node/client/cli/spec/list.h - Options add, replace and remove the entries of a spec's lists through these
 * functions.
 *
 * `create` has one repeatable option for each list; `update` has two, NAME-add and NAME-rm, and
 * leaves the other entries unchanged. An added entry replaces the one with the same key: a variable
 * of that name, a mount at that path. Removing an entry that does not exist is no error. Removals
 * come first, so one update can exchange an entry. */
#ifndef NODE_CLIENT_CLI_SPEC_LIST_H
#define NODE_CLIENT_CLI_SPEC_LIST_H

#include "node/client/cli/spec/value.h"

/* Finds secrets, configs and networks by name: a spec refers to them by id. */
struct spec_names {
    /* The object; `collection` is "secrets", "configs" or "networks". Owned by the caller.
     * NULL: the reason has been printed */
    json_t *(*find)(void *ctx, const char *collection, const char *name);
    void *ctx;
};

/* A kind of entry. Functions that return int: ERR_INVALID, ERR_NOT_FOUND: the reason has been printed.
 */
struct spec_entry {
    /* Appends the entries that `text` describes: usually one, sometimes none or several. */
    int (*read)(const struct spec_names *names, const char *option, const char *text, json_t *out);
    /* Whether `added` replaces `entry`. */
    bool (*same)(const json_t *entry, const json_t *added);
    /* Appends what NAME-rm `text` refers to, in the form that is() takes; NULL: the text itself. */
    int (*name)(const struct spec_names *names, const char *option, const char *text, json_t *out);
    bool (*is)(const json_t *entry, const json_t *name);
    /* The path of the field that identifies an entry. It is compared where `same` or `is` is NULL;
     * without it the whole entry is. */
    const char *key;
};

/* The kinds, each in the file of its noun. */
extern const struct spec_entry spec_text_entry; /* as it is */
extern const struct spec_entry
    spec_env_entry; /* KEY=VALUE; KEY alone: copied from our environment */
extern const struct spec_entry spec_address_entry;    /* of IPv4 or IPv6 */
extern const struct spec_entry spec_host_entry;       /* NAME:ADDRESS, to a line of /etc/hosts */
extern const struct spec_entry spec_preference_entry; /* spread=KEY */
extern const struct spec_entry spec_ulimit_entry;     /* NAME=SOFT[:HARD] */
extern const struct spec_entry spec_generic_entry;    /* KIND=COUNT */
extern const struct spec_entry spec_port_entry;
extern const struct spec_entry spec_mount_entry;
extern const struct spec_entry spec_network_entry;
extern const struct spec_entry spec_secret_entry, spec_config_entry;

/* Brings protocol and address to one form. Returns the error message, or NULL: the address is valid. */
const char *spec_port_settle(json_t *port);
/* Whether one is on 0.0.0.0 and the other is the same port on ::. Together they mean all addresses. */
bool spec_ports_are_twins(const json_t *a, const json_t *b);

/* The error message, or NULL: the mount is valid. */
const char *spec_mount_problem(const json_t *mount);

/* Adds what `text` stands for to the list at `path`; `option` is for errors. */
NODISCARD int spec_list_add(const struct spec_entry *entry, const struct spec_names *names,
                            const char *option, const char *text, const char *path, json_t *spec);

/* Removes the entries of `array` that `name`, in the form that is() takes, refers to. */
void spec_list_remove(const struct spec_entry *entry, json_t *array, const json_t *name);

/* Puts each option that was given and has a path into `spec`: first what NAME-rm removes, then the
 * rest in the order of the table.  ERR_INVALID, ERR_NOT_FOUND: the reason has been printed */
NODISCARD int spec_options_apply(const struct spec_names *names, const struct args *a,
                                 json_t *spec);

#endif /* NODE_CLIENT_CLI_SPEC_LIST_H */
