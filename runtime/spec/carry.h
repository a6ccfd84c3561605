/* runtime/spec/carry.h - Copies the settings of a container from one struct that describes it to
 * another, by the names of their fields. Pure.
 *
 * A task, a request of Docker's API and the runtime's record each have their own tags, JSON names
 * and limits, which cannot change. Members that mean the same have the same name in C. */
#ifndef RUNTIME_SPEC_CARRY_H
#define RUNTIME_SPEC_CARRY_H

#include "base/fields/fields.h"

/* Replaces each member of `to` with a copy of the member of that name in `from`, except those in
 * `except` (ends with NULL; may be NULL). A number of another kind is brought into its new range,
 * an enum goes by its text, a struct by this rule; an absent value is not copied. Other differences
 * between two such members are bugs.  -ENOMEM: `to` is partly filled */
NODISCARD int carry_members(const struct fields *from_type, const void *from,
                            const struct fields *to_type, void *to, const char *const *except);

/* The same by the names of the structs: CARRY(limit, from, container_limits, to, NULL). The
 * compiler checks the pointers. The last arguments are the exceptions. */
#define CARRY(from_name, from, to_name, to, ...)                                            \
    carry_members(&from_name##_type, (const struct from_name *){ (from) }, &to_name##_type, \
                  (struct to_name *){ (to) }, (const char *const[]){ __VA_ARGS__, NULL })

#endif /* RUNTIME_SPEC_CARRY_H */
