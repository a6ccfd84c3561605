/* node/shared/object/claim.h - A claim reserves an address for a standalone container on an attachable network of the
 * cluster.
 *
 * A node lists its claims in its description. The leader answers each with a copy that has network_id and
 * the addresses, or a refusal. Answers are stored with the node, and reach it in its cluster_record. */
#ifndef NODE_SHARED_OBJECT_CLAIM_H
#define NODE_SHARED_OBJECT_CLAIM_H

#include "node/shared/object/common.h"

#define CLAIMS_MAX            256 /* of one node */
#define CLAIM_ALIASES_LEN_MAX 512 /* all aliases of one claim together */

#define CLAIM_FIELDS(X, S)                                                              \
    X(S, 1, ID, ANY, id, NULL, REQUIRED)          /* of the sandbox */                  \
    X(S, 2, U64, ANY, generation, NULL, REQUIRED) /* higher for each new claim */       \
    X(S, 3, STR, LEN(1, OBJECT_NAME_LEN_MAX), network, NULL, REQUIRED) /* name or id */ \
    X(S, 4, LIST_STR, COUNT_LEN(64, 253), names, NULL, OPTIONAL)       /* in the DNS */ \
    X(S, 5, STR, LEN(64), addr, NULL, OPTIONAL) /* without prefix length; none = any */ \
    X(S, 6, STR, LEN(64), addr6, NULL, OPTIONAL)                                        \
    X(S, 7, ID, ANY, network_id, NULL, OPTIONAL)                                        \
    X(S, 8, STR, LEN(640), refusal, NULL, OPTIONAL)
FIELDS_STRUCT(claim, CLAIM_FIELDS);

/* NULL = none. */
static inline const struct claim *claim_find(const struct claim_list *list, const struct id *id,
                                             uint64_t generation)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->items[i].generation == generation && id_equal(&list->items[i].id, id))
            return &list->items[i];
    return NULL;
}

#endif /* NODE_SHARED_OBJECT_CLAIM_H */
