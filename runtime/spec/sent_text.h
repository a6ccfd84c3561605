/* runtime/spec/sent_text.h - Writes the paths of a project's files as text, which JSON and queries need. Pure.
 *
 * A path that is not UTF-8 becomes "x" and its bytes in hexadecimal. Others begin with "/" or ".", or are empty. */
#ifndef RUNTIME_SPEC_SENT_TEXT_H
#define RUNTIME_SPEC_SENT_TEXT_H

#include <jansson.h>

/* Both return an owned string, or NULL without memory. */
json_t *sent_text_of_path(const char *path);
json_t *sent_text_to_path(const char *text);

/* Gives the members of `object` their paths as keys. It can then no longer be written as JSON. */
void sent_text_decode_keys(json_t *object);

#endif /* RUNTIME_SPEC_SENT_TEXT_H */
