/* base/fields/json_error.h - Says why a text is not JSON, without quoting the text. */
#ifndef BASE_FIELDS_JSON_ERROR_H
#define BASE_FIELDS_JSON_ERROR_H

#include <jansson.h>
#include <string.h>

/* Cuts off the piece of the input that jansson appends, because it may be a password. Borrows. */
static inline const char *json_error_cause(json_error_t *error)
{
    char *quote = strstr(error->text, " near '");

    if (quote != NULL)
        *quote = '\0';
    return error->text;
}

#endif /* BASE_FIELDS_JSON_ERROR_H */
