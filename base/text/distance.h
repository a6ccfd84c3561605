/* base/text/distance.h - Measures how alike two texts are, to guess what a typo meant. */
#ifndef BASE_TEXT_DISTANCE_H
#define BASE_TEXT_DISTANCE_H

#include "base/slice.h"

#define DISTANCE_LEN_MAX 256 /* the rest of what was typed does not count */

/* Levenshtein's distance: the bytes to add, remove or replace. */
size_t text_distance(struct slice typed, const char *valid);

#endif /* BASE_TEXT_DISTANCE_H */
