/* Defines the field tables of the messages between the managers and a node's agent. */
#include "node/shared/object/dispatch.h"

#include "base/hash.h"

/* fields_hash() alone would not do: like changes at the ends of two rows can cancel in a sum. */
uint64_t assigned_hash(const struct assigned *row)
{
    static const struct hash_seed same_on_all_nodes;
    uint64_t plain = fields_hash(&assigned_type, row);
    uint8_t bytes[sizeof(plain)];

    for (size_t i = 0; i < sizeof(bytes); i++)
        bytes[i] = (uint8_t)(plain >> (8 * i));
    return hash_bytes(&same_on_all_nodes, slice_of(bytes, sizeof(bytes)));
}

bool assigned_is_own(const struct assigned *row, const struct id *node)
{
    if (row->endpoint != NULL)
        return id_equal(&row->endpoint->node_id, node);
    return row->peer == NULL && row->service == NULL;
}
