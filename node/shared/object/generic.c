/* Reads and checks generic resources, such as GPUs, which nodes offer and tasks reserve. */
#include "node/shared/object/generic.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/err.h"
#include "base/text/parse.h"

#define DIGITS           "0123456789"
#define KIND_CHARACTERS  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS "_-./"
#define COUNT_DIGITS_MAX 18 /* fits an int64_t */

/* A kind becomes part of a variable's name. */
static int check_kind(const char *kind, size_t len, struct errmsg *err)
{
    if (len > 0 && len <= OBJECT_NAME_LEN_MAX && strspn(kind, KIND_CHARACTERS) == len)
        return 0;
    return errmsg_set(err, ERR_INVALID,
                      "the kind must be 1 to %d letters, digits, '_', '-', '.' or '/'",
                      OBJECT_NAME_LEN_MAX);
}

/* --- Of nodes */

static int set_count(struct generic_resource *r, const char *kind, const char *value,
                     struct errmsg *err)
{
    if (strspn(value, DIGITS) != strlen(value) || strlen(value) > COUNT_DIGITS_MAX)
        return errmsg_set(err, ERR_INVALID, "a count must be 1 to %d digits", COUNT_DIGITS_MAX);
    r->discrete = calloc(1, sizeof(*r->discrete));
    if (r->discrete == NULL)
        return -ENOMEM;
    r->discrete->value = leading_int(value);
    return str_set(&r->discrete->kind, kind);
}

static int set_name(struct generic_resource *r, const char *kind, const char *value,
                    struct errmsg *err)
{
    if (strchr(value, ',') != NULL) /* it separates names in the variable */
        return errmsg_set(err, ERR_INVALID, "a name must not contain a comma; repeat the option");
    r->named = calloc(1, sizeof(*r->named));
    if (r->named == NULL || str_set(&r->named->kind, kind) < 0 ||
        str_set(&r->named->value, value) < 0)
        return -ENOMEM;
    return fields_validate(&named_resource_type, r->named, err);
}

static int check_last(const struct generic_resource_list *list, struct errmsg *err)
{
    const struct generic_resource *last = &list->items[list->count - 1];

    for (const struct generic_resource *r = list->items; r < last; r++) {
        if (strcmp(generic_kind(r), generic_kind(last)) != 0)
            continue;
        if (r->named == NULL || last->named == NULL)
            return errmsg_set(err, ERR_INVALID,
                              "a kind must have either one count or names that are not numbers");
        if (fields_equal(&generic_resource_type, r, last))
            return errmsg_set(err, ERR_INVALID, "must be given only once");
    }
    return 0;
}

static bool is_number(const char *text)
{
    text += text[0] == '-';
    return text[strspn(text, DIGITS)] == '\0';
}

static int parse_one(const char *text, struct generic_resource_list *out, struct errmsg *err)
{
    size_t len = strcspn(text, "=");
    const char *value = text + len + 1;
    char kind[OBJECT_NAME_LEN_MAX + 1];
    struct generic_resource *r;
    int rc;

    if (text[len] == '\0' || value[0] == '\0')
        return errmsg_set(err, ERR_INVALID, "must be KIND=COUNT or KIND=NAME");
    if (out->count == OBJECT_LIST_MAX)
        return errmsg_set(err, ERR_INVALID, "a node can have at most %d", OBJECT_LIST_MAX);
    rc = check_kind(text, len, err);
    if (rc < 0)
        return rc;
    (void)snprintf(kind, sizeof(kind), "%.*s", (int)len, text);
    r = LIST_ADD(out);
    if (r == NULL)
        return -ENOMEM;
    rc = is_number(value) ? set_count(r, kind, value, err) : set_name(r, kind, value, err);
    return rc < 0 ? rc : check_last(out, err);
}

int generic_parse(const struct str_list *texts, struct generic_resource_list *out,
                  struct errmsg *err)
{
    for (size_t i = 0; i < texts->count; i++) {
        int rc = parse_one(texts->items[i], out, err);

        if (rc < 0)
            return rc == ERR_INVALID ? errmsg_prefix(err, rc, "%.100s", texts->items[i]) : rc;
    }
    return 0;
}

/* --- Of services */

int generic_check_reserved(const struct generic_resource_list *list, struct errmsg *err)
{
    for (size_t i = 0; i < list->count; i++) {
        const char *kind = generic_kind(&list->items[i]);
        int rc = check_kind(kind, strlen(kind), err);

        if (list->items[i].named != NULL)
            rc = errmsg_set(err, ERR_INVALID, "must be a count; the scheduler chooses the names");
        for (size_t j = 0; j < i; j++) /* variables have the kind in upper case */
            if (strcasecmp(kind, generic_kind(&list->items[j])) == 0)
                rc = errmsg_set(err, ERR_INVALID, "must be reserved only once");
        if (rc < 0)
            return errmsg_prefix(err, rc, "generic resource '%s'", kind);
    }
    return 0;
}
