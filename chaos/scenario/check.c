/* chaos/scenario/check.c - Mistakes that no single line shows. */
#include "chaos/scenario/check.h"

#include <string.h>

#include "base/buf.h"
#include "base/err.h"

const char *without_stack(const char *name)
{
    constexpr size_t len = sizeof(LAB_STACK "_") - 1;

    return strncmp(name, LAB_STACK "_", len) == 0 ? name + len : name;
}

int scenario_check(const struct scenario *s, struct errmsg *why)
{
    if (s->fault_count + s->probe_count + s->expectation_count == 0)
        return errmsg_set(
            why, ERR_INVALID,
            "has no fault and checks nothing; add a line such as: at 2s power worker for 10s");
    if (s->probe_count == 0 && (s->lost >= 0 || s->outage > 0))
        return errmsg_set(why, ERR_INVALID,
                          "line %u: expect %s= cannot be checked without a client; add a 'probe', "
                          "'data' or 'load' line",
                          s->limits_line, s->outage > 0 ? "outage" : "lost");
    if (s->write_outage > 0 && !scenario_has_client(s, PROBE_WRITES, PROBE_DATA_REGISTER))
        return errmsg_set(why, ERR_INVALID,
                          "line %u: expect write-outage= cannot be checked without a client that "
                          "writes; add a 'data' or 'load' line, or use outage=",
                          s->limits_line);
    return 0;
}

/* --- Names */

struct checking {
    const struct scenario *s;
    const struct stack_names *stack;
    bool may_have_more; /* services: a command may have created some */
    bool
        may_differ; /* slots, checks, ports and volumes: a command or fault may have changed them */
    struct errmsg *why;
};

static void note_command(struct checking *c, const struct arguments *a)
{
    const char *group = arguments_at(a, 0), *verb = arguments_at(a, 1);
    const bool is_of_service = strcmp(group, "service") == 0;

    c->may_have_more |= is_of_service ? strcmp(verb, "create") == 0
                                      : strcmp(group, "stack") == 0 || strcmp(group, "deploy") == 0;
    c->may_differ |= c->may_have_more || is_of_service || strcmp(group, "volume") == 0;
}

/* `options` of a service can give it anything. */
static bool find_service(const struct checking *c, const char *name, struct known_service *out)
{
    for (const struct scenario_service *v = c->s->services;
         v < c->s->services + c->s->service_count; v++)
        if (strcmp(v->name, name) == 0) {
            const bool has_options = v->options.count > 0;

            *out = (struct known_service){ .name = v->name,
                                           .slots = has_options ? UINT64_MAX
                                                    : v->global ? 0
                                                                : v->replicas,
                                           .has_primary_check = has_options,
                                           .has_port = has_options || v->port != 0 };
            return true;
        }
    for (size_t i = 0; i < c->stack->service_count; i++) {
        *out = c->stack->services[i];
        if (strcmp(out->name, name) == 0 || strcmp(out->name, without_stack(name)) == 0)
            return true;
    }
    return false;
}

static int refuse_service(const struct checking *c, const char *name)
{
    [[gnu::cleanup(buf_deinit)]] struct buf known;

    buf_init(&known, SCENARIO_TEXT_MAX);
    for (size_t i = 0; i < c->s->service_count; i++)
        buf_putf(&known, ", %s", c->s->services[i].name);
    for (size_t i = 0; i < c->stack->service_count; i++)
        buf_putf(&known, ", %s", c->stack->services[i].name);
    if (known.len == 0)
        return errmsg_set(c->why, ERR_INVALID,
                          "there is no service '%s'; add a 'service' line, or --stack FILE", name);
    return errmsg_set(c->why, ERR_INVALID, "there is no service '%s', only %.*s", name,
                      (int)known.len - 2, (const char *)known.ptr + 2);
}

static int check_volume(const struct checking *c, const char *name)
{
    const struct arguments *volumes = &c->stack->volumes;
    bool may_exist = c->may_differ || volumes->overflowed;

    for (size_t i = 0; i < c->s->service_count; i++)
        may_exist |= c->s->services[i].options.count > 0;
    for (size_t i = 0; i < volumes->count; i++) {
        const char *known = arguments_at(volumes, i);
        const size_t fixed = strcspn(known, "{"); /* what follows is a template */

        may_exist |= strncmp(known, without_stack(name), fixed + (known[fixed] == '\0')) == 0;
    }
    return may_exist ? 0 : errmsg_set(c->why, ERR_INVALID, "no service has a volume '%s'", name);
}

static int check_aim(const struct checking *c, const struct aim *a, bool needs_port)
{
    struct known_service v;

    if (a->kind == AIM_HOLDER)
        return check_volume(c, a->name);
    if (!find_service(c, a->name, &v))
        return c->may_have_more ? 0 : refuse_service(c, a->name);
    if (c->may_differ)
        return 0;
    if (a->kind == AIM_SLOT && v.slots == 0)
        return errmsg_set(c->why, ERR_INVALID,
                          "%s has no numbered replicas; name the service alone", a->name);
    if (a->kind == AIM_SLOT && a->slot > v.slots)
        return errmsg_set(c->why, ERR_INVALID, "there is no %s.%u; the last replica is %s.%llu",
                          a->name, a->slot, a->name, (unsigned long long)v.slots);
    if ((a->kind == AIM_PRIMARY || a->kind == AIM_SECONDARY) && !v.has_primary_check &&
        scenario_primary_command(c->s, a->name) == NULL)
        return errmsg_set(c->why, ERR_INVALID,
                          "the primary of %s is not known; add a line with a command that succeeds "
                          "only there: primary %s COMMAND",
                          a->name, a->name);
    if (needs_port && !v.has_port)
        return errmsg_set(
            c->why, ERR_INVALID,
            "there is no service '%s' with a published port: publish one, or give port=", a->name);
    return 0;
}

static int check_service(const struct checking *c, const char name[static SELECTOR_NAME_MAX],
                         bool needs_port, unsigned line)
{
    struct aim a = { .kind = AIM_ANY };

    memcpy(a.name, name, sizeof(a.name));
    return check_aim(c, &a, needs_port) < 0 ? errmsg_prefix(c->why, ERR_INVALID, "line %u", line)
                                            : 0;
}

static int check_nodes(const struct checking *c, const struct selector *nodes)
{
    const struct scenario *s = c->s;
    const unsigned machines = s->managers + s->workers + s->spares;

    for (const struct selector_term *t = nodes->terms; t < nodes->terms + nodes->count; t++)
        if (t->role == SELECT_NAMED && t->node > machines)
            return errmsg_set(c->why, ERR_INVALID, "the cluster has only the nodes h1 to h%u",
                              machines);
    return 0;
}

static int check_fault(const struct checking *c, const struct scenario_fault *f)
{
    const struct aim *aims[FAULT_AIMS_MAX];
    int rc = check_nodes(c, &f->nodes) < 0 ? ERR_INVALID : check_nodes(c, &f->from);

    for (size_t i = 0, count = fault_aims(f, aims); i < count && rc == 0; i++)
        rc = check_aim(c, aims[i], /*needs_port=*/false);
    return rc < 0 ? errmsg_prefix(c->why, rc, "line %u: %s", f->line, f->text) : 0;
}

int scenario_check_names(const struct scenario *s, const struct stack_names *stack,
                         struct errmsg *why)
{
    struct checking c = { .s = s, .stack = stack, .why = why };
    size_t noted = 0;
    int rc = 0;

    for (size_t i = 0; i < s->setup_count; i++)
        note_command(&c, &s->setups[i].arguments);
    for (const struct scenario_probe *p = s->probes; p < s->probes + s->probe_count && rc == 0; p++)
        if (p->target[0] != '\0' && (p->port == 0 || p->kind >= PROBE_VALUES))
            rc = check_service(&c, p->target, p->port == 0 && probe_uses_port(s, p), p->line);
    for (const struct scenario_fault *f = s->faults; f < s->faults + s->fault_count && rc == 0;
         f++) {
        /* Within a phase, a later line can come first. */
        for (; noted < s->fault_count && s->faults[noted].phase <= f->phase; noted++) {
            note_command(&c, &s->faults[noted].command);
            c.may_differ |= s->faults[noted].kind == FAULT_SCALE;
        }
        rc = check_fault(&c, f);
    }
    for (size_t i = 0; i < s->primary_count && rc == 0; i++)
        rc = check_service(&c, s->primaries[i].service, /*needs_port=*/false, s->primaries[i].line);
    return rc;
}
