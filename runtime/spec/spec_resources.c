/* The "resources" object. A limit that the container had before and has no longer is written as -1. */
#include "runtime/spec/resources.h"
#include "runtime/spec/spec_builder.h"

#define CPU_PERIOD_US   100000
#define CPU_TIME_US_MIN 1000 /* the kernel's, of quota and period */
#define CPU_RATE_MAX    (INT64_C(1000000) * 1000000000)
#define UNLIMITED       (-1)

static void add_quota(struct spec_builder *b, json_t *cpu, const struct container_limits *l)
{
    int64_t asked = l->cpu_period_us > 0 ? l->cpu_period_us : CPU_PERIOD_US;
    int64_t period = MAX(asked, CPU_TIME_US_MIN);
    int64_t quota = l->nano_cpus > 0 ? MIN(l->nano_cpus, CPU_RATE_MAX) / 1000 * period / 1000000
                                     : l->cpu_quota_us * period / asked;

    spec_set(b, cpu, "period", json_integer(period));
    spec_set(b, cpu, "quota",
             json_integer(resources_have_quota(l) ? MAX(quota, CPU_TIME_US_MIN) : UNLIMITED));
}

static json_t *cpu_json(struct spec_builder *b, const struct container_limits *l,
                        const struct container_limits *before)
{
    json_t *cpu = spec_checked(b, json_pack("{s:s*, s:s*}", "cpus", str_or(l->cpuset_cpus, NULL),
                                            "mems", str_or(l->cpuset_mems, NULL)));

    if (resources_have_quota(l) || resources_have_quota(before))
        add_quota(b, cpu, l);
    if (l->cpu_shares > 0)
        spec_set(b, cpu, "shares", json_integer((json_int_t)l->cpu_shares));
    return cpu;
}

static int64_t memory_and_swap(const struct container_limits *l)
{
    if (l->memory_swap_bytes != 0 || l->memory_bytes == 0)
        return l->memory_swap_bytes;
    return l->memory_bytes > INT64_MAX / 2 ? INT64_MAX : 2 * l->memory_bytes;
}

static void add_limit(struct spec_builder *b, json_t *object, const char *key, int64_t limit,
                      int64_t before)
{
    if (limit != 0 || before != 0)
        spec_set(b, object, key, json_integer(limit != 0 ? limit : UNLIMITED));
}

static json_t *memory_json(struct spec_builder *b, const struct container_limits *l,
                           const struct container_limits *before)
{
    json_t *memory = spec_checked(b, json_object());

    add_limit(b, memory, "limit", l->memory_bytes, before->memory_bytes);
    if (b->in->can_limit_swap)
        add_limit(b, memory, "swap", memory_and_swap(l), memory_and_swap(before));
    add_limit(b, memory, "reservation", l->memory_reservation_bytes, 0);
    return memory;
}

/* Takes `part`. An empty one would make the OCI runtime look for its controller. */
static void add_part(struct spec_builder *b, json_t *resources, const char *key, json_t *part)
{
    if (json_object_size(part) > 0)
        spec_set(b, resources, key, part);
    else
        json_decref(part);
}

json_t *spec_resources(struct spec_builder *b, const struct container_limits *limits,
                       const struct container_limits *before)
{
    json_t *resources = spec_checked(b, json_object()), *pids = spec_checked(b, json_object());

    add_part(b, resources, "cpu", cpu_json(b, limits, before));
    if (b->in->can_limit_memory)
        add_part(b, resources, "memory", memory_json(b, limits, before));
    add_limit(b, pids, "limit", limits->pids, before->pids);
    add_part(b, resources, "pids", pids);
    return resources;
}
