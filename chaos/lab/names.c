/* chaos/lab/names.c - A scenario names the services of a stack as its compose file does. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "chaos/lab/api.h"
#include "chaos/lab/lab_impl.h"

enum { ASK_MS = 20000 };

static bool is_of_stack(const struct lab *lab, const char *name, size_t len)
{
    for (size_t i = 0; i < lab->stack_services.count; i++) {
        const char *known = arguments_at(&lab->stack_services, i);

        if (strlen(known) == len && strncmp(known, name, len) == 0)
            return true;
    }
    return false;
}

const char *service_prefix(const struct lab *lab, const char *name)
{
    return is_of_stack(lab, name, strlen(name)) ? LAB_STACK "_" : "";
}

json_t *lab_service_get(struct lab *lab, const char *name)
{
    char url[2 * SCENARIO_NAME_MAX];

    (void)snprintf(url, sizeof(url), "/services/%s%s", service_prefix(lab, name), name);
    return cluster_get_within(lab, url, ASK_MS);
}

/* A service of the scenario keeps its name, even if the stack has one of the same. */
int names_learn(struct lab *lab, struct errmsg *why)
{
    json_t *services = cluster_get_within(lab, "/services", ASK_MS);

    if (services == NULL)
        return errmsg_set(
            why, ERR_UNAVAILABLE,
            "cannot list the services of the stack: no manager answers; see the nodes' logs");
    lab->record->stack_prefix = LAB_STACK "_";
    for (size_t i = 0; i < json_array_size(services); i++) {
        const char *full = api_text(json_array_get(services, i), "Spec.Name");
        const char *name = service_title(lab->record, full);
        bool taken = name == full;

        for (size_t k = 0; k < lab->scenario->service_count; k++)
            taken = taken || strcmp(lab->scenario->services[k].name, name) == 0;
        if (!taken)
            arguments_add(&lab->stack_services, "%s", name);
    }
    json_decref(services);
    if (lab->stack_services.overflowed)
        return errmsg_set(
            why, ERR_TOO_LARGE,
            "the names of the stack's services do not fit: use fewer or shorter ones");
    return 0;
}

/* Whether the word after this option of `exec` or `service VERB` is its value. */
static bool takes_value(const char *verb, const char *option)
{
    static const char *const flags[] = { "--",          "--detach",   "--follow",
                                         "--force",     "--init",     "--interactive",
                                         "--pretty",    "--quiet",    "--read-only",
                                         "--rebalance", "--rollback", "--timestamps",
                                         "--tty" };
    const char *letters = strcmp(verb, "logs") == 0 ? "dfiqt" : "diqt";

    if (option[1] != '-')
        return strlen(option + 1 + strspn(option + 1, letters)) == 1;
    for (size_t i = 0; i < ARRAY_LEN(flags); i++)
        if (strcmp(option, flags[i]) == 0)
            return false;
    return strchr(option, '=') == NULL && strncmp(option, "--no-", strlen("--no-")) != 0;
}

/* Operands name services or tasks. Other words may be the same: the value of an option, or a part
 * of the command for `exec`. */
void names_translate(const struct lab *lab, const struct arguments *a, struct arguments *out)
{
    bool is_exec = strcmp(arguments_at(a, 0), "exec") == 0, is_value = false;
    size_t first = is_exec ? 1 : 2;
    const char *verb = arguments_at(a, first - 1);
    bool has_names =
        is_exec || (strcmp(arguments_at(a, 0), "service") == 0 && strcmp(verb, "create") != 0);

    for (size_t i = 0; i < a->count; i++) {
        const char *word = arguments_at(a, i);
        bool is_operand = has_names && i >= first && !is_value && word[0] != '-';
        bool prefixed = is_operand && is_of_stack(lab, word, strcspn(word, ".="));

        arguments_add(out, "%s%s", prefixed ? LAB_STACK "_" : "", word);
        is_value = !is_value && word[0] == '-' && takes_value(verb, word);
        has_names = has_names && !(is_exec && is_operand);
    }
    out->overflowed |= a->overflowed;
}

static int find_port(struct lab *lab, size_t probe, struct errmsg *why)
{
    const struct scenario_probe *p = &lab->scenario->probes[probe];
    json_t *service = p->port != 0 ? NULL : lab_service_get(lab, p->target);
    uint64_t published =
        (uint64_t)api_number(json_array_get(api_at(service, "Endpoint.Ports"), 0), "PublishedPort");

    json_decref(service);
    lab->ports[probe] = p->port != 0 ? p->port : published;
    return lab->ports[probe] != 0 ? 0
                                  : errmsg_set(why, ERR_INVALID,
                                               "line %u: there is no service '%s' with a published "
                                               "port: publish one, or give port=",
                                               p->line, p->target);
}

static int check_services(struct lab *lab, const struct scenario_fault *f, struct errmsg *why)
{
    const struct aim *aims[FAULT_AIMS_MAX];

    for (size_t i = 0, count = fault_aims(f, aims); i < count; i++) {
        json_auto_t *service =
            aims[i]->kind == AIM_HOLDER ? json_null() : lab_service_get(lab, aims[i]->name);

        if (service == NULL)
            return errmsg_set(why, ERR_INVALID, "line %u: %s: there is no service '%s'", f->line,
                              f->text, aims[i]->name);
    }
    return 0;
}

int names_check(struct lab *lab, struct errmsg *why)
{
    const struct scenario *s = lab->scenario;
    int rc = 0;

    for (size_t i = 0; i < s->probe_count && rc == 0; i++)
        rc = probe_uses_port(s, &s->probes[i]) ? find_port(lab, i, why) : 0;
    /* From the first command on there may be other services. */
    for (size_t i = 0; i < s->fault_count && rc == 0 && s->faults[i].kind != FAULT_COMMAND; i++)
        rc = check_services(lab, &s->faults[i], why);
    return rc;
}
