/* node/daemon/api/json/list.h - Builds a JSON array item by item, so that a lack of memory never leaves
 * half a list. */
#ifndef NODE_DAEMON_API_JSON_LIST_H
#define NODE_DAEMON_API_JSON_LIST_H

#include <jansson.h>

/* Appends `item`, which is taken. When there is no memory for it, or for `item` (NULL), the array
 * is freed and *list is NULL from then on: half a list would be taken for a whole one. */
void list_json_add(json_t **list, json_t *item);

#endif /* NODE_DAEMON_API_JSON_LIST_H */
