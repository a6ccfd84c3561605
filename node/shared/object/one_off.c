/* Names the job of a one-off command, and recognizes it by that name. */
#include "node/shared/object/one_off.h"

#include <stdio.h>
#include <string.h>

#define MARK      "-run-"
#define SHOWN_LEN 12

void one_off_name(const char *service, const struct id *job, char out[OBJECT_NAME_LEN_MAX + 1])
{
    (void)snprintf(out, OBJECT_NAME_LEN_MAX + 1, "%.40s" MARK "%.*s", service, SHOWN_LEN,
                   job->text);
}

static bool has_name_of_one_off(const char *name, const struct id *job)
{
    const size_t len = strlen(str_or_empty(name)), end_len = strlen(MARK) + SHOWN_LEN;

    return len > end_len && strncmp(name + len - end_len, MARK, strlen(MARK)) == 0 &&
           strncmp(name + len - SHOWN_LEN, job->text, SHOWN_LEN) == 0;
}

bool service_is_one_off(const struct service *s)
{
    return s != NULL && !id_is_none(&s->checks) && has_name_of_one_off(s->spec.name, &s->id);
}

bool task_is_one_off(const struct task *t)
{
    return has_name_of_one_off(t->service_name, &t->service_id);
}
