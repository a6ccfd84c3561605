/* Splits an option's value of several parts, such as "type=volume,source=data".
 * Errors name the key and quote no value, because a command, a variable or a driver's option may be secret. */
#include "node/client/cli/spec/parts.h"

#include <stdio.h>
#include <string.h>

#include "node/client/cli/spec/words.h"

static const struct spec_row *find_row(const struct spec_row *rows, const char *part, size_t len)
{
    while (rows->option != NULL &&
           (strlen(rows->option) != len || strncmp(rows->option, part, len) != 0))
        rows++;
    return rows->option == NULL ? NULL : rows;
}

/* "unknown key 'colour'; known keys: type, source, .." */
static int refuse_unknown(const char *option, const struct spec_row *rows, const char *part)
{
    char why[512];
    int len = snprintf(why, sizeof(why),
                       "unknown key '%.*s'; known keys:", (int)MIN(strcspn(part, "="), 64u), part);

    for (; rows->option != NULL && len > 0 && (size_t)len < sizeof(why); rows++)
        len += snprintf(why + len, sizeof(why) - (size_t)len, " %s%s", rows->option,
                        rows[1].option == NULL ? "" : ",");
    return spec_refuse(option, NULL, why);
}

static int read_part(const char *option, const struct spec_row *rows, const char *part,
                     json_t *object)
{
    size_t len = strcspn(part, "=");
    const struct spec_row *row = find_row(rows, part, len);
    const char *value = "true", *expected;
    char why[192];

    if (row == NULL)
        return refuse_unknown(option, rows, part);
    if (part[len] == '=') {
        value = part + len + 1;
    } else if (row->kind != OPTION_FLAG) {
        (void)snprintf(why, sizeof(why), "%s needs a value: %s=..", row->option, row->option);
        return spec_refuse(option, NULL, why);
    }
    if (spec_value_set(row, value, object, &expected) == 0)
        return 0;
    (void)snprintf(why, sizeof(why), "%s: %s", row->option, expected);
    return spec_refuse(option, NULL, why);
}

int spec_parts_read(const char *option, const char *text, const struct spec_row *rows,
                    json_t *object)
{
    json_t *parts = spec_commas(text);
    int rc = parts == NULL ? spec_refuse(option, NULL, "has an unclosed quote") : 0;

    for (size_t i = 0; i < json_array_size(parts) && rc == 0; i++)
        rc = read_part(option, rows, json_string_value(json_array_get(parts, i)), object);
    json_decref(parts);
    return rc;
}
