/* chaos/sim/cluster/year_stacks.c - Draws the owner's stacks, and deploys them as the client would. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/unconst.h"
#include "chaos/sim/cluster/year.h"
#include "node/manager/stacks/stacks.h"

/* --- Drawing */

static bool name_volume(struct year *y, char out[4])
{
    if (y->volume_count == VOLUMES_MAX)
        return false;
    (void)snprintf(out, 4, "v%c", (char)('0' + y->volume_count++));
    return true;
}

static struct year_stack *add_stack(struct year *y, struct year_stack stack)
{
    CHECK(y->stack_count < YEAR_STACKS_MAX);
    (void)snprintf(stack.name, sizeof(stack.name), "s%c", (char)('0' + y->stack_count));
    y->stacks[y->stack_count] = stack;
    return &y->stacks[y->stack_count++];
}

struct year_stack *stack_draw(struct world *w)
{
    struct year *y = w->year;
    struct year_stack stack = { .is_to_survive = year_chance(w, 0.9),
                                .count = prng_range(&y->prng, 1, YEAR_SERVICES_MAX) };

    for (size_t i = 0; i < stack.count; i++) {
        struct year_service *s = &stack.services[i];

        s->replicas = i == 2 && year_chance(w, 0.6) ? 0 : prng_range(&y->prng, 1, 2);
        s->has_registry = year_chance(w, 0.6);
        s->has_secret = year_chance(w, 0.3);
        s->has_port = i + 1 == MIN(stack.count, (size_t)2) && year_chance(w, 0.6);
        s->reservation = year_chance(w, 0.2) ? (int64_t)(prng_range(&y->prng, 500, 3000) * MIB) : 0;
        if (year_chance(w, 0.2))
            s->trait = (enum trait)prng_range(&y->prng, 1, TRAIT_COUNT - 1);
        if (i == 0 && year_chance(w, 0.7) && name_volume(y, s->volume))
            s->replicas = 1;
    }
    return add_stack(y, stack);
}

/* A clone has volumes of its own, and no ports. The simulated volumes keep no points, so it starts empty. */
struct year_stack *stack_clone(struct world *w, const struct year_stack *source)
{
    struct year_stack stack = *source;

    for (size_t i = 0; i < stack.count; i++) {
        stack.services[i].has_port = false;
        if (stack.services[i].volume[0] != '\0' && !name_volume(w->year, stack.services[i].volume))
            return NULL;
    }
    return add_stack(w->year, stack);
}

bool stack_runs_anywhere(const struct year_stack *stack)
{
    for (size_t i = 0; i < stack->count; i++)
        if (stack->services[i].trait != TRAIT_NONE || stack->services[i].reservation != 0)
            return false;
    return true;
}

/* --- Specs. They borrow from their parts. */

struct parts {
    char name[16], image[48], secret_id[ID_LEN + 1], *constraint;
    struct str_map_item labels[3], container_label, share[3];
    uint64_t replicas;
    int64_t second;
    struct replicated replicated;
    struct replicated_job job;
    struct mount mounts[2];
    struct bind_options bind;
    struct driver driver;
    struct volume_options volume;
    struct task_container container;
    struct restart_policy restart;
    struct update_config update;
    struct placement placement;
    struct resources reservation;
    struct resource_requirements resources;
    struct network_target network;
    struct file_target file;
    struct secret_ref secret;
    struct port port;
    struct endpoint_spec endpoint;
    struct service_spec spec;
};

/* The keys must come in their order. */
static void add_label(struct parts *p, const char *key, const char *value)
{
    p->labels[p->spec.labels.count++] = (struct str_map_item){ unconst(key), unconst(value) };
}

static struct mount *add_mount(struct parts *p, enum mount_type type, const char *source,
                               const char *target)
{
    struct mount *m = &p->mounts[p->container.mounts.count++];

    *m = (struct mount){ .type = type, .source = unconst(source), .target = unconst(target) };
    return m;
}

static void add_bind(struct parts *p, const char *path, bool is_made, bool is_read_only)
{
    struct mount *m = add_mount(p, MOUNT_BIND, path, path);

    p->bind.create_mountpoint = is_made;
    m->bind_options = &p->bind;
    m->read_only = is_read_only;
}

static void add_share(struct parts *p, const char *options)
{
    p->share[0] = (struct str_map_item){ unconst("device"), unconst(":/export") };
    p->share[1] = (struct str_map_item){ unconst("o"), unconst(options) };
    p->share[2] = (struct str_map_item){ unconst("type"), unconst("nfs") };
    p->driver.options = (struct str_map){ p->share, ARRAY_LEN(p->share) };
    p->volume.driver_config = &p->driver;
    add_mount(p, MOUNT_VOLUME, "share", "/share")->volume_options = &p->volume;
}

static void label_container(struct parts *p, const char *key, const char *value)
{
    p->container_label = (struct str_map_item){ unconst(key), unconst(value) };
    p->container.labels = (struct str_map){ &p->container_label, 1 };
}

/* The other traits are in the name of the image. */
static void add_trait(struct parts *p, enum trait trait)
{
    if (trait == TRAIT_READS_FILE) {
        add_bind(p, SIM_FILE, /*is_made=*/false, /*is_read_only=*/true);
    } else if (trait == TRAIT_READS_FOLDER || trait == TRAIT_WRITES_FOLDER) {
        add_bind(p, SIM_FOLDER, /*is_made=*/true, trait == TRAIT_READS_FOLDER);
    } else if (trait == TRAIT_DEVICE) {
        label_container(p, LABEL_DEVICES, SIM_DEVICE);
    } else if (trait == TRAIT_PRIVILEGED) {
        label_container(p, LABEL_PRIVILEGED, "true");
    } else if (trait == TRAIT_SHARE || trait == TRAIT_OWN_SHARE) {
        add_share(p, trait == TRAIT_SHARE ? "addr=" SIM_SERVER : "addr=10.0.0.1");
    } else if (trait == TRAIT_CONSTRAINT) {
        p->constraint = unconst("node.role==worker");
        p->placement.constraints = (struct str_list){ &p->constraint, 1 };
        p->spec.task.placement = &p->placement;
    }
}

static void set_mode(struct parts *p, const struct year_service *s)
{
    p->replicas = MAX(s->replicas, UINT64_C(1));
    p->restart =
        (struct restart_policy){ .condition = s->replicas == 0 ? RESTART_NONE : RESTART_ANY,
                                 .delay = &p->second };
    if (s->replicas == 0) {
        p->job = (struct replicated_job){ &p->replicas, &p->replicas };
        p->spec.mode.replicated_job = &p->job;
        add_label(p, LABEL_SCHEDULE, "@every 20s");
        return;
    }
    p->replicated.replicas = &p->replicas;
    p->spec.mode.replicated = &p->replicated;
    p->update = (struct update_config){ .parallelism = 1, .monitor = &p->second };
    p->spec.update = p->spec.rollback = &p->update;
}

static void add_secret(struct parts *p, const struct store *store)
{
    const struct object *secret = store_find_name(store, OBJECT_SECRET, YEAR_SECRET);

    (void)snprintf(p->secret_id, sizeof(p->secret_id), "%s", secret->id.text);
    p->file.name = unconst(YEAR_SECRET);
    p->secret = (struct secret_ref){ &p->file, p->secret_id, p->file.name };
    p->container.secrets = (struct secret_ref_list){ &p->secret, 1 };
}

struct deploy {
    struct world *world;
    const struct year_stack *stack;
    bool is_broken, keeps_failure;
};

static void name_image(const struct deploy *d, size_t index, char out[48])
{
    const struct year_service *s = &d->stack->services[index];

    (void)snprintf(out, 48, "%s-%s%s%s-%zu:%u",
                   s->trait == TRAIT_CRASHES || (d->is_broken && index == 0) ? "bad" : "app",
                   s->has_registry ? "" : IMAGE_WITHOUT_REGISTRY,
                   s->trait == TRAIT_DECLARED_VOLUME ? IMAGE_WITH_VOLUME : "", d->stack->name,
                   index, d->world->year->version);
}

static void make_spec(const struct deploy *d, const struct store *store, size_t index,
                      struct parts *p)
{
    const struct year_service *s = &d->stack->services[index];

    *p = (struct parts){ .second = (int64_t)NS_PER_S, .network.target = unconst("net") };
    (void)snprintf(p->name, sizeof(p->name), "%s_%zu", d->stack->name, index);
    name_image(d, index, p->image);
    p->container = (struct task_container){ .image = p->image, .mounts.items = p->mounts };
    p->reservation.memory_bytes = s->reservation;
    p->resources.reservations = &p->reservation;
    p->spec =
        (struct service_spec){ .name = p->name,
                               .labels.items = p->labels,
                               .task = { .container = &p->container,
                                         .restart = &p->restart,
                                         .resources = s->reservation != 0 ? &p->resources : NULL,
                                         .networks = { &p->network, 1 } } };
    add_label(p, STACK_LABEL, d->stack->name);
    set_mode(p, s);
    if (d->stack->is_to_survive)
        add_label(p, LABEL_SURVIVE, "true");
    if (s->volume[0] != '\0')
        (void)add_mount(p, MOUNT_VOLUME, s->volume, "/data");
    add_trait(p, s->trait);
    if (s->has_secret)
        add_secret(p, store);
    p->port =
        (struct port){ .published_port = 9000 + (uint32_t)d->stack->name[1], .target_port = 80 };
    p->endpoint.ports = (struct port_list){ &p->port, 1 };
    p->spec.endpoint = s->has_port ? &p->endpoint : NULL;
}

/* --- Requests */

static struct stack_request request_for(const struct stack *st)
{
    return (struct stack_request){ .settings.timeout = 20 * (int64_t)NS_PER_S,
                                   .sequence = st == NULL ? 0 : st->sequence,
                                   .knows_key = true };
}

static int admit_deploy(struct admit *a, const void *deploy)
{
    const struct deploy *d = deploy;
    struct parts parts[YEAR_SERVICES_MAX];
    struct stack_service services[YEAR_SERVICES_MAX];
    struct stack_request r = request_for(stack_named(a->store, d->stack->name));
    uint64_t revision;

    for (size_t i = 0; i < d->stack->count; i++) {
        make_spec(d, a->store, i, &parts[i]);
        services[i] = (struct stack_service){ .name = parts[i].name, .spec = &parts[i].spec };
        if (d->stack->services[i].has_registry)
            own_images_on_registry_answer(running_daemon()->member, parts[i].image);
    }
    r.services = (struct stack_service_list){ services, d->stack->count };
    r.settings.keeps_failure = d->keeps_failure;
    return admit_stack_deploy(a, d->stack->name, &r, &revision);
}

/* An image without a registry is built or loaded on one machine. */
void stack_deploy(struct world *w, const struct year_stack *stack, bool is_broken)
{
    const struct deploy d = { w, stack, is_broken, .keeps_failure = year_chance(w, 0.5) };

    w->year->version++;
    for (size_t i = 0; i < stack->count; i++) {
        char image[48];

        name_image(&d, i, image);
        if (!stack->services[i].has_registry)
            CHECK(omap_set(&year_any_machine(w)->images, slice_of_str(image), w) == 0);
    }
    if (year_ask(w, "deploy", admit_deploy, &d))
        (void)year_follow(w, "deploy", stack->name);
}

static int admit_rollback(struct admit *a, const void *name)
{
    const struct stack *st = stack_named(a->store, name);
    uint64_t target =
        st == NULL ? 0 : stack_rollback_target(st, stack_last(st)->state == OUTCOME_FAILED);
    const struct stack_revision *revision = target == 0 ? NULL : stack_revision(st, target);
    const struct stack_content *content =
        revision == NULL ? NULL : store_stack_content(a->store, &revision->content);
    struct stack_request r = request_for(st);

    if (content == NULL)
        return errmsg_set(a->err, ERR_NOT_FOUND, "there is no earlier revision");
    r.services = content->services;
    r.rollback_to = &target;
    return admit_stack_deploy(a, name, &r, &(uint64_t){ 0 });
}

void stack_roll_back(struct world *w, const struct year_stack *stack)
{
    if (year_ask(w, "rollback", admit_rollback, stack->name))
        (void)year_follow(w, "deploy", stack->name);
}
