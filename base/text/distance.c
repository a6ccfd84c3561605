/* base/text/distance.c - Computes the edit distance with one row of its table. */
#include "base/text/distance.h"

#include "base/attr.h"

size_t text_distance(struct slice typed, const char *valid)
{
    size_t len = MIN(typed.len, DISTANCE_LEN_MAX);
    size_t row[DISTANCE_LEN_MAX + 1];

    for (size_t i = 0; i <= len; i++)
        row[i] = i;
    for (; *valid != '\0'; valid++) {
        size_t diagonal = row[0]++;

        for (size_t i = 1; i <= len; i++) {
            size_t replaced = diagonal + (typed.ptr[i - 1] != (uint8_t)*valid);

            diagonal = row[i];
            row[i] = MIN(replaced, MIN(row[i], row[i - 1]) + 1);
        }
    }
    return row[len];
}
