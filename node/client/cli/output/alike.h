/* node/client/cli/output/alike.h - Gathers texts that tell the same about different volumes, services or
 * stacks, so that a long report tells each cause once.
 *
 * Two texts are alike if they differ only in numbers and in those names. The name of a node counts as a
 * difference. Without memory, texts are not alike, and so none is lost. */
#ifndef NODE_CLIENT_CLI_OUTPUT_ALIKE_H
#define NODE_CLIENT_CLI_OUTPUT_ALIKE_H

#include <stdio.h>

#include <jansson.h>

#include "node/client/cli/output/listing.h"

/* Members are numbered from 0, in the order of alike_add(). One that was not added is like no other. */
struct alike {
    json_t *groups; /* masked texts -> the names of the members */
    json_t *firsts; /* for each member: its group if it is the first, and otherwise false */
    size_t count;
};

void alike_init(struct alike *a);
void alike_deinit(struct alike *a);

/* `texts` ends with NULL, and `name` is what they are about. If `name` is NULL, the first volume, service
 * or stack in the texts is taken. A member without a name or without texts is like no other. */
void alike_add(struct alike *a, const char *name, const char *const *texts);

/* Whether an earlier member is like this one. */
bool alike_is_repetition(const struct alike *a, size_t member);

/* Prints a line that names the later members which are like this one, if there are any. */
void alike_print_others(const struct alike *a, size_t member, FILE *out);

/* Keeps the first of the rows that are alike from column `from` on, and counts the others in its first
 * cell. */
void alike_fold_rows(struct listing *t, size_t from);

#endif /* NODE_CLIENT_CLI_OUTPUT_ALIKE_H */
