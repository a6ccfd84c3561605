/* Variants of an object, made from its field table: in each, one member at any depth is empty,
 * absent, extreme or beyond its limit. */
#ifndef TESTS_UNIT_NODE_MANAGER_SUPPORT_SWEEP_H
#define TESTS_UNIT_NODE_MANAGER_SUPPORT_SWEEP_H

#include "base/fields/fields.h"

enum sweep_form { SWEEP_JSON, SWEEP_MSGPACK };

extern char sweep_case[256]; /* its members and the number of the variant in each, for messages */

/* Writes each variant of `base` in that form and reads it again; `use` borrows those that can be read.
 * Returns their number. */
size_t sweep(const struct fields *type, const void *base, enum sweep_form form,
             void (*use)(const void *variant));

#endif /* TESTS_UNIT_NODE_MANAGER_SUPPORT_SWEEP_H */
