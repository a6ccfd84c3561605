/* node/shared/translate/translate_generic.c - Gives a container the variables and devices of its task's
 * generic resources. */
#include "node/shared/translate/translate_generic.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>

#include "base/err.h"
#include "node/shared/object/generic.h"

static const char *name_of(const struct generic_resource *r)
{
    return r->named == NULL ? "" : str_or_empty(r->named->value);
}

/* "vendor/class=name" */
static bool is_cdi_device(const char *name)
{
    const char *slash = strchr(name, '/');

    return slash != NULL && slash != name && strchr(slash, '=') != NULL;
}

/* "DOCKER_RESOURCE_GPU=a,b" and a NUL.  ERR_NOT_FOUND: nothing of that kind is assigned */
static int format_variable(const struct generic_resource_list *assigned, const char *kind,
                           struct buf *out)
{
    char separator = '=';
    int rc = buf_append_str(out, "DOCKER_RESOURCE_");

    for (const char *c = kind; *c != '\0' && rc == 0; c++)
        rc = buf_append_byte(out, (uint8_t)toupper((unsigned char)*c));
    for (size_t i = 0; i < assigned->count && rc == 0; i++) {
        const struct generic_resource *r = &assigned->items[i];

        if (strcmp(generic_kind(r), kind) != 0)
            continue;
        rc = r->named != NULL ? buf_printf(out, "%c%s", separator, name_of(r))
                              : buf_printf(out, "%c%" PRId64, separator, generic_amount(r));
        separator = ',';
    }
    if (rc < 0)
        return rc;
    return separator == '=' ? ERR_NOT_FOUND : buf_append_byte(out, 0);
}

static int add_variable(const struct task *t, const char *kind, struct str_list *env,
                        struct errmsg *err)
{
    struct buf text;
    int rc;

    buf_init(&text, TASK_ARGUMENT_LEN_MAX + 1);
    rc = format_variable(&t->assigned_generic, kind, &text);
    if (rc == 0)
        rc = str_list_append(env, (const char *)text.ptr);
    buf_deinit(&text);
    if (rc == ERR_NOT_FOUND)
        return errmsg_set(err, ERR_INVALID, "generic resource %s was not assigned to the task",
                          kind);
    return rc;
}

int translate_generic(const struct task *t, struct container_spec *out, struct errmsg *err)
{
    struct generic_resource_list reserved = generic_reserved(&t->spec);
    int rc = 0;

    for (size_t i = 0; i < reserved.count && rc == 0; i++)
        if (generic_amount(&reserved.items[i]) > 0)
            rc = add_variable(t, generic_kind(&reserved.items[i]), &out->env, err);
    for (size_t i = 0; i < t->assigned_generic.count && rc == 0; i++) {
        const char *name = name_of(&t->assigned_generic.items[i]);

        if (is_cdi_device(name))
            rc = str_list_append(&out->access.cdi_devices, name);
    }
    return rc;
}
