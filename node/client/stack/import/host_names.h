/* node/client/stack/import/host_names.h - Reads the host names that a container asks a proxy for: in the labels
 * of Traefik and caddy-docker-proxy, and in nginx-proxy's VIRTUAL_HOST. Pure. */
#ifndef NODE_CLIENT_STACK_IMPORT_HOST_NAMES_H
#define NODE_CLIENT_STACK_IMPORT_HOST_NAMES_H

#include <jansson.h>

/* Adds them as keys to `names`. `container` is Docker's inspection. Patterns are left out. */
void import_add_host_names(const json_t *container, json_t *names);

/* Appends to the array `rules` each `defaultRule` in `text`: an argument, a variable or a file of Traefik. */
void import_find_default_rules(const char *text, json_t *rules);

/* Adds the names that such a rule may give to `container`. Its template is not run: each action stands for the label
 * that it reads, or else for each name of the container. */
void import_add_default_names(const char *rule, const json_t *container, json_t *names);

#endif /* NODE_CLIENT_STACK_IMPORT_HOST_NAMES_H */
