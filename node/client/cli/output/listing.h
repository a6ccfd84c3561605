/* node/client/cli/output/listing.h - Prints rows of text in aligned columns, or as lines of JSON. */
#ifndef NODE_CLIENT_CLI_OUTPUT_LISTING_H
#define NODE_CLIENT_CLI_OUTPUT_LISTING_H

#include <stddef.h>

#include "base/fields/fields.h"

#define LISTING_COLUMNS_MAX 12

struct listing {
    const char *const *titles; /* NULL-terminated; borrowed */
    size_t column_count;
    struct str_list cells;
};

void listing_init(struct listing *t, const char *const *titles);
void listing_deinit(struct listing *t);

/* Appends one cell, row by row. Copies; NULL is "". Exits the program when out of memory. */
void listing_add(struct listing *t, const char *text);
void listing_addf(struct listing *t, const char *format, ...) PRINTF_LIKE(2, 3);

/* Prints: "table" aligned, "json" one object a line, "quiet" the first column alone. A table that is wider than
 * its terminal gets short IDs and images, and then some cells stand below their rows; that changes the cells. */
enum listing_format { LISTING_ALIGNED, LISTING_JSON, LISTING_QUIET };
void listing_print(struct listing *t, enum listing_format format);

#endif /* NODE_CLIENT_CLI_OUTPUT_LISTING_H */
