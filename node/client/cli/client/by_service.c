/* Finds out whether a name means a service, and which of its tasks stands for it. */
#include "node/client/cli/client/by_service.h"

#include <stdio.h>
#include <string.h>

#include "node/client/cli/output/printable.h"

/* A refusal is left to the command's own request, which then explains it. */
static int ask(struct invocation *in, const char *prefix, const char *name, const char *suffix,
               json_t **out)
{
    char path[URL_CAP], why[256];

    (void)snprintf(path, sizeof(path), "%s/%s%s", prefix, in_url(in, name).text, suffix);
    return client_try(in->client, "GET", path, NULL, out, why, sizeof(why));
}

static bool only_begins_with(const json_t *container, const char *name)
{
    const char *id = text_at(container, "Id"), *own = text_at(container, "Name");

    return strlen(id) > strlen(name) && strncmp(id, name, strlen(name)) == 0 &&
           strcmp(own + strspn(own, "/"), name) != 0;
}

int by_service_applies(struct invocation *in, const char *name)
{
    json_auto_t *container = NULL, *service = NULL;
    int status;

    if (name[0] == '\0')
        return 0;
    status = ask(in, "/containers", name, "/json", &container);
    if (status >= 0 && (container == NULL || only_begins_with(container, name)))
        status = ask(in, "/services", name, "", &service);
    return status < 0 ? status : text_is(service, "Spec.Name", name);
}

bool by_service_container(struct invocation *in, const char *name, char out[PATH_MAX_LEN])
{
    const int rc = by_service_applies(in, name);
    json_auto_t *task = rc > 0 ? get_json(in, "/services/%s/task", in_url(in, name).text) : NULL;

    (void)snprintf(out, PATH_MAX_LEN, "%s", task == NULL ? name : text_at(task, "ID"));
    if (number_at(task, "Running") > 1)
        printable_printf(stderr, "shoal: using the task %s on %s, one of %lld\n",
                         text_at(task, "Name"), text_at(task, "Node"),
                         (long long)number_at(task, "Running"));
    return rc == 0 || task != NULL;
}
