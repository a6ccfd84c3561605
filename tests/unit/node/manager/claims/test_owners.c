/* Volumes belong to the stack that has used them first, and built images to whoever has named them. A grant's
 * stacks stay within its limits. */
#include <jansson.h>
#include <stdio.h>

#include "base/err.h"
#include "base/hash.h"
#include "base/text/parse.h"
#include "base/text/reference.h"
#include "base/unconst.h"
#include "node/manager/claims/owner.h"
#include "node/manager/explain/health.h"
#include "node/manager/scope/scope.h"
#include "node/manager/stacks/stacks.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_volume.h"

#define OF(stack) "'Labels':{'" STACK_LABEL "':'" stack "'}"

static struct world w;
static size_t built_count; /* of `built` */

struct line {
    char text[1024];
};

PRINTF_LIKE(1, 2) static struct line line_of(const char *format, ...)
{
    struct line l;
    va_list args;

    va_start(args, format);
    (void)vsnprintf(l.text, sizeof(l.text), format, args);
    va_end(args);
    return l;
}

static int set_up(UNUSED void **state)
{
    world_init(&w, 2);
    return 0;
}

static int tear_down(UNUSED void **state)
{
    built_count = 0;
    world_deinit(&w);
    return 0;
}

static void read_spec(const char *members, struct service_spec *out)
{
    char text[1024];
    json_t *json;

    (void)snprintf(text, sizeof(text), "{%s}", members);
    for (char *c = text; (c = strchr(c, '\'')) != NULL;)
        *c = '"';
    json = json_loads(text, 0, NULL);
    assert_non_null(json);
    if (fields_from_json(&service_spec_type, json, FIELDS_JSON_PLAIN, out, &world_error) < 0)
        fail_msg("%s", world_error.text);
    json_decref(json);
}

static const struct service *service_called(const char *name)
{
    return object_service(store_find_name(w.store, OBJECT_SERVICE, name));
}

/* --- The nodes' records of built images. The digest of an image is its index. */

static struct built {
    char name[64];
    size_t who;       /* an index of `stacks` */
    uint64_t grant;   /* the version of the grant that has built it; 0: an admin has */
    bool is_recorded; /* false: a version before 0.14 has built it */
    uint64_t namer;
} built[128];

static uint64_t namer_of(const char *tenant)
{
    return hash_bytes(&(struct hash_seed){ 0 }, slice_of_str(tenant)) | 1;
}

/* NULL: it was not built. */
static const struct built *built_as(const char *pinned)
{
    const char *digest = strchr(pinned, '@');

    return digest == NULL ? NULL : &built[leading_uint(digest + strlen("@sha256:"))];
}

static struct line pinned(const struct built *b)
{
    return line_of("%s@sha256:%064zu", b->name, (size_t)(b - built));
}

static struct named_image named(const char *name, const struct built *b)
{
    return (struct named_image){ name, b->is_recorded ? b->namer : 0, namer_of };
}

static struct built *build(const struct grant *g, size_t who, const char *name)
{
    struct built *b = &built[built_count++];

    assert_true(built_count < ARRAY_LEN(built));
    *b = (struct built){ .who = who,
                         .grant = g == NULL ? 0 : g->version.index,
                         .is_recorded = true,
                         .namer = namer_of(scope_tenant(g).text) };
    (void)snprintf(b->name, sizeof(b->name), "%s", name);
    return b;
}

/* --- Requests */

/* Checks what admission has made, as the API does. `g` is NULL for an admin. */
static int prepare(const struct grant *g, const struct admit *a, int rc)
{
    struct str_map images = { 0 };

    if (rc == 0 && g != NULL)
        rc = scope_check_changes(w.store, g, a->out, &world_error);
    if (rc == 0 && g != NULL)
        rc = scope_guard_limits(w.store, g, a->out);
    if (rc == 0)
        rc = scope_find_restored_images(w.store, a->out, &images);
    for (size_t i = 0; rc == 0 && i < images.count; i++)
        rc = scope_check_restored_image(w.store, images.items[i].value,
                                        named(images.items[i].key, built_as(images.items[i].key)),
                                        &world_error);
    str_map_clear(&images);
    return rc;
}

static int commit(const struct grant *g, const struct admit *a, int rc)
{
    return world_apply(&w, prepare(g, a, rc));
}

static struct admit *admit_for(const struct grant *g)
{
    static char author[OBJECT_NAME_LEN_MAX + sizeof(SCOPE_AUTHOR)];
    struct admit *a = world_admit(&w);

    (void)snprintf(author, sizeof(author), SCOPE_AUTHOR "%s", g == NULL ? "" : g->name);
    a->author = g == NULL ? "uid:0" : author;
    return a;
}

/* Creates or updates a service, by itself or as the only service of a deploy. */
static int put(const struct grant *g, const char *members, bool is_deploy)
{
    struct admit *a = admit_for(g);
    const struct service *old;
    const struct stack *st;
    struct service_spec spec;
    uint64_t revision;
    struct id id;
    int rc;

    read_spec(members, &spec);
    old = service_called(spec.name);
    st = stack_named(w.store, stack_of(&spec));
    if (is_deploy) {
        const struct stack_request r = {
            .services = { &(struct stack_service){ .name = spec.name, .spec = &spec }, 1 },
            .sequence = st == NULL ? 0 : st->sequence
        };

        rc = admit_stack_deploy(a, stack_of(&spec), &r, &revision);
        if (rc == 0)
            rc = admit_stack_specs(a, stack_of(&spec), &r);
    } else {
        rc = old == NULL ? admit_service_create(a, &spec, &id)
                         : admit_service_update(a, &old->id, old->version.index, &spec);
    }
    fields_deinit(&service_spec_type, &spec);
    return commit(g, a, rc);
}

/* `revision` 0: to its previous spec. */
static int roll_back_service(const struct grant *g, const char *name, uint64_t revision)
{
    const struct service *s = service_called(name);
    struct admit *a = admit_for(g);

    return commit(g, a,
                  revision == 0 ? admit_service_rollback(a, &s->id, s->version.index)
                                : admit_service_restore(a, &s->id, s->version.index, revision));
}

/* NULL: there is no such revision, or it has no specs. */
static const struct stack_content *content_at(const char *stack, uint64_t number)
{
    const struct stack *st = stack_named(w.store, stack);
    const struct stack_revision *r = st == NULL ? NULL : stack_revision(st, number);

    return r == NULL ? NULL : store_stack_content(w.store, &r->content);
}

static int roll_back_stack(const struct grant *g, const char *stack, uint64_t number)
{
    const struct stack_request r = { .services = content_at(stack, number)->services,
                                     .rollback_to = &number,
                                     .sequence = stack_named(w.store, stack)->sequence };
    struct admit *a = admit_for(g);

    return commit(g, a, admit_stack_deploy(a, stack, &r, &(uint64_t){ 0 }));
}

enum { DEFINED = 0, EXTERNAL = 1, DEPLOY = 2, SCHEDULED = 4, BACKED_UP = 8 };

/* The service STACK_NAME runs the image, and mounts the volume. Its backup hook is the name of its stack. */
static int run_on_volume(const struct grant *g, const char *stack, const char *name,
                         const char *image, const char *volume, unsigned how)
{
    struct line options = { "" }, labels = { "" };

    if ((how & EXTERNAL) == 0)
        options = line_of(",'VolumeOptions':{" OF("%s") "}", stack);
    if ((how & SCHEDULED) != 0)
        labels = line_of(",'" LABEL_SCHEDULE "':'* * * * *'");
    else if ((how & BACKED_UP) != 0)
        labels =
            line_of(",'" LABEL_BACKUP_REPOSITORY "':'/b','" LABEL_BACKUP_PASSWORD_SECRET
                    "':'word','" LABEL_BACKUP_SCHEDULE "':'* * * * *','" LABEL_BACKUP_HOOK "':'%s'",
                    stack);
    return put(g,
               line_of("'Name':'%s_%s','Labels':{'" STACK_LABEL "':'%s'%.300s},%s'TaskTemplate':{"
                       "'ContainerSpec':{'Image':'%.200s','Mounts':[{'Type':'volume','Target':'/d',"
                       "'Source':'%s'%.200s}]}}",
                       stack, name, stack, labels.text,
                       (how & SCHEDULED) != 0 ? "'Mode':{'ReplicatedJob':{}}," : "", image, volume,
                       options.text)
                   .text,
               (how & DEPLOY) != 0);
}

static int mount_volume(const struct grant *g, const char *stack, const char *name,
                        const char *volume, unsigned how)
{
    return run_on_volume(g, stack, name, "web:1", volume, how);
}

static int remove_service(const struct grant *g, const char *name)
{
    struct admit *a = world_admit(&w);

    return commit(g, a, admit_service_remove(a, &service_called(name)->id));
}

static struct grant grant_for(const char *const *stack)
{
    static char web[] = "web", *images[] = { web };

    return (struct grant){ .name = unconst(*stack),
                           .role = ACCESS_DEPLOY,
                           .scope = { .stacks = { unconst(stack), 1 }, .images = { images, 1 } } };
}

static const char *const stacks[] = { "shop", "shop_eu", "shop_eu_test" };

/* Returns the stored grant of the stack, and makes one if there is none. It may also use the volume `common`. */
static const struct grant *granted(size_t who)
{
    static char common[] = "common", word[] = "word", place[] = "/b";
    struct grant g = grant_for(&stacks[who]);

    g.scope.volumes = (struct str_list){ (char *[]){ common }, 1 };
    g.scope.secrets = (struct str_list){ (char *[]){ word }, 1 };
    g.scope.backup_repositories = (struct str_list){ (char *[]){ place }, 1 };
    g.credential = (struct credential){ CREDENTIAL_SSH_KEY, { (uint8_t)(who + 1) } };
    if (store_find_name(w.store, OBJECT_GRANT, g.name) == NULL)
        assert_int_equal(
            world_apply(&w, admit_grant_create(world_admit(&w), &g, &(struct id){ "" })), 0);
    return object_grant(store_find_name(w.store, OBJECT_GRANT, g.name));
}

static void revoke_grant(size_t who)
{
    assert_int_equal(world_apply(&w, admit_grant_revoke(world_admit(&w), stacks[who])), 0);
}

/* --- Owners */

TEST(test_a_later_stack_neither_gets_a_volume_nor_takes_it_away)
{
    const struct grant shop = grant_for(&stacks[0]), eu = grant_for(&stacks[1]);

    assert_int_equal(mount_volume(&shop, "shop", "eu_web", "shop_eu_db", DEFINED), 0);
    assert_int_equal(mount_volume(NULL, "shop_eu", "a", "shop_eu_db", DEFINED), ERR_INVALID);
    assert_non_null(
        strstr(world_error.text, "volume shop_eu_db exists, and belongs to stack shop;"));
    pass(&w, 10);
    assert_string_equal(claim_of(&w, "shop_eu_db")->stack, "shop");

    assert_int_equal(mount_volume(&eu, "shop_eu", "a", "shop_eu_files", DEFINED), 0);
    assert_int_equal(mount_volume(&shop, "shop", "b", "shop_eu_db", DEFINED), 0);
    assert_int_equal(mount_volume(&shop, "shop", "eu_web", "shop_db", DEFINED), 0);
    assert_int_equal(mount_volume(&shop, "shop", "eu_new", "shop_db", DEFINED), ERR_FORBIDDEN);
    assert_int_equal(mount_volume(&shop, "shop", "c", "shop_eu_new", DEFINED), ERR_FORBIDDEN);
    assert_int_equal(mount_volume(&eu, "shop_eu", "b", "shop_eu_db.moved-abcd1234", EXTERNAL),
                     ERR_FORBIDDEN);
    assert_int_equal(remove_service(&shop, "shop_eu_web"), 0);
    assert_int_equal(remove_service(&shop, "shop_b"), 0);
    pass(&w, 10);

    /* The claim outlasts the services. */
    assert_int_equal(mount_volume(&eu, "shop_eu", "a", "shop_eu_db", EXTERNAL), ERR_FORBIDDEN);
    assert_int_equal(mount_volume(NULL, "shop_eu", "a", "shop_eu_db", DEFINED), ERR_INVALID);
    assert_int_equal(mount_volume(NULL, "shop_eu", "a", "shop_eu_db", EXTERNAL), 0);
    pass(&w, 10);
    assert_string_equal(claim_of(&w, "shop_eu_db")->stack, "shop");
}

TEST(test_a_stack_that_shares_a_volume_already_keeps_it)
{
    struct volume_mixup m;

    assert_int_equal(mount_volume(NULL, "shop", "a", "shop_eu_db", DEFINED), 0);
    pass(&w, 10);
    assert_int_equal(mount_volume(NULL, "shop_eu", "a", "shop_eu_db", EXTERNAL), 0);
    assert_int_equal(mount_volume(NULL, "shop_eu", "a", "shop_eu_db", DEFINED), 0);
    assert_int_equal(volume_find_mixup(w.store, &service_called("shop_eu_a")->spec, &m), 0);
    assert_true(m.is_in_use);
    assert_string_equal(m.owner, "shop");
    /* A name without the stack's prefix was chosen on purpose. */
    assert_int_equal(mount_volume(NULL, "blog", "a", "shop_eu_db", DEFINED), 0);
}

TEST(test_a_volume_without_a_claim_belongs_to_the_stack_on_its_label)
{
    const struct grant shop = grant_for(&stacks[0]);
    struct store_iter it;

    list_volume(
        &w, &store_first(w.store, OBJECT_NODE, &it)->id,
        &(struct node_volume){ .name = unconst("shop_eu_db2"), .stack = unconst("shop_eu") });
    assert_int_equal(mount_volume(&shop, "shop", "a", "shop_eu_db2", EXTERNAL), ERR_FORBIDDEN);
    assert_int_equal(mount_volume(&shop, "shop", "a", "shop_eu_db{{.Task.Slot}}", EXTERNAL),
                     ERR_FORBIDDEN);
    assert_int_equal(mount_volume(&shop, "shop", "a", "shop_eu_db", EXTERNAL), 0);
    assert_int_equal(
        put(&shop,
            "'Name':'shop_b'," OF(
                "shop") ",'TaskTemplate':{'ContainerSpec':{'Image':'web:1','Mounts':["
                        "{'Type':'volume','Target':'/d','Source':'shop_eu_x','VolumeOptions':{" OF(
                            "shop_eu") "}}]}}",
            /*is_deploy=*/false),
        ERR_FORBIDDEN);
}

TEST(test_data_without_a_label_goes_to_no_pipeline_if_it_may_be_that_of_another_stack)
{
    const struct grant eu = grant_for(&stacks[1]);

    list_volume(&w, &w.nodes[0], &(struct node_volume){ .name = unconst("shop_eu_db1") });
    assert_int_equal(mount_volume(&eu, "shop_eu", "a", "shop_eu_db{{.Task.Slot}}", EXTERNAL), 0);
    (void)granted(0);
    /* What uses it already keeps it. */
    assert_int_equal(mount_volume(&eu, "shop_eu", "a", "shop_eu_db{{.Task.Slot}}", EXTERNAL), 0);
    assert_int_equal(remove_service(&eu, "shop_eu_a"), 0);
    pass(&w, 10);
    list_volume(&w, &w.nodes[0], &(struct node_volume){ .name = unconst("shop_eu_db2") });
    assert_int_equal(mount_volume(&eu, "shop_eu", "b", "shop_eu_db2", DEFINED), ERR_FORBIDDEN);
    assert_non_null(strstr(world_error.text, "--volume shop_eu_db2"));
    assert_int_equal(mount_volume(&eu, "shop_eu", "b", "shop_eu_files", DEFINED), 0);
    assert_int_equal(mount_volume(NULL, "shop_eu", "c", "shop_eu_db2", DEFINED), 0);
}

TEST(test_a_service_that_joins_a_volume_does_not_get_its_claim)
{
    struct store_iter it;

    list_volume(
        &w, &store_first(w.store, OBJECT_NODE, &it)->id,
        &(struct node_volume){ .name = unconst("shop_eu_db"), .stack = unconst("shop_eu") });
    assert_int_equal(mount_volume(NULL, "shop", "a", "shop_eu_db", EXTERNAL), 0);
    pass(&w, 10);
    assert_true(str_is_empty(claim_of(&w, "shop_eu_db")->stack));
    assert_int_equal(mount_volume(NULL, "shop_eu", "a", "shop_eu_db", EXTERNAL), 0);
    pass(&w, 10);
    assert_string_equal(claim_of(&w, "shop_eu_db")->stack, "shop_eu");
}

TEST(test_a_slot_stands_only_for_numbers)
{
    assert_int_equal(mount_volume(NULL, "shop", "a", "shop_eu_{{.Task.Slot}}", DEFINED), 0);
    assert_int_equal(mount_volume(NULL, "shop_eu", "b", "shop_eu_data", DEFINED), 0);
    assert_int_equal(mount_volume(NULL, "shop_eu", "c", "shop_eu_12", DEFINED), ERR_INVALID);
    assert_int_equal(mount_volume(NULL, "shop_eu", "d", "shop_eu_1{{.Task.Slot}}", DEFINED),
                     ERR_INVALID);
}

/* --- Built images */

static void deploy_built(const struct grant *g, const struct built *b)
{
    assert_int_equal(run_on_volume(g, "shop", "web", pinned(b).text, "shop_db", DEPLOY), 0);
    pass(&w, 30);
}

TEST(test_no_rollback_brings_back_an_image_of_a_revoked_grant)
{
    const struct built *leaked = build(granted(0), 0, "shoal.alt/shop-web:1");

    deploy_built(granted(0), leaked);
    deploy_built(NULL, build(NULL, 2, "shoal.alt/shop-web:2"));
    assert_int_equal(roll_back_service(NULL, "shop_web", 0), 0);
    pass(&w, 30);
    revoke_grant(0);
    /* The service has the image now, so this brings nothing back. */
    assert_int_equal(roll_back_service(NULL, "shop_web", 1), 0);
    deploy_built(granted(0), build(granted(0), 0, "shoal.alt/shop-web:1"));

    assert_int_equal(roll_back_service(NULL, "shop_web", 0), ERR_CONFLICT);
    assert_non_null(strstr(world_error.text, "shop_web: a revoked grant has built"));
    assert_int_equal(roll_back_service(granted(0), "shop_web", 1), ERR_CONFLICT);
    assert_int_equal(roll_back_stack(granted(0), "shop", 1), ERR_CONFLICT);
    assert_int_equal(roll_back_stack(granted(0), "shop", 2), 0);
    pass(&w, 30);
    assert_int_equal(roll_back_service(NULL, "shop_web", 0), 0);
    /* Whoever trusts the image can name it. */
    assert_int_equal(run_on_volume(NULL, "shop", "web", pinned(leaked).text, "shop_db", 0), 0);
}

TEST(test_the_history_tells_of_a_pipeline_that_an_older_manager_has_not_recorded)
{
    const struct named_image old = { "shoal.alt/shop-web:1", 0, namer_of };
    struct cluster dropped;

    assert_int_equal(mount_volume(NULL, "blog", "web", "blog_db", DEPLOY), 0);
    assert_false(scope_distrusts_image(w.store, NULL, old));
    for (unsigned how = 0; how <= DEPLOY; how += DEPLOY) {
        assert_int_equal(mount_volume(granted(0), "shop", "web", "shop_db", how), 0);
        revoke_grant(0);
        dropped = *store_the_cluster(w.store); /* borrows */
        dropped.had_pipeline = false;
        assert_int_equal(world_apply(&w, transaction_update(world_admit(&w)->out, OBJECT_CLUSTER,
                                                            cluster_object(&dropped))),
                         0);
        assert_true(scope_distrusts_image(w.store, NULL, old));
        if (how != DEPLOY)
            assert_int_equal(remove_service(NULL, "shop_web"), 0);
        pass(&w, 10);
    }
    assert_false(
        scope_distrusts_image(w.store, NULL, (struct named_image){ "web:1", 0, namer_of }));
}

/* --- Two grants and an admin act at random. The grants are for the first two stacks, and come and go. The
 * admin deploys the third, and calls only the volume `common` external. */

#define ADMIN 2

static struct tally {
    size_t accepted, reused, rebuilt, refused_rollbacks, job_runs, shared_hooks;
} tally;

static const char *const volumes[] = { "shop_db", "shop_eu_db", "shop_eu_test_db",
                                       "shop_eu_test_log" };

static size_t who_has(const struct service *s)
{
    size_t who = 0;

    while (strcmp(stack_of(&s->spec), stacks[who]) != 0)
        who++;
    return who;
}

/* `first` has the stack that has first run a task on each volume. */
static void check_tasks(const char *first[ARRAY_LEN(volumes)], uint64_t seed)
{
    struct store_iter it;

    STORE_EACH (&it, w.store, OBJECT_TASK, struct task, t) {
        const struct service *s = store_service(w.store, &t->service_id);
        const struct built *b = built_as(t->spec.container->image);

        if (s == NULL || (t->running_since == 0 && t->status.state != TASK_COMPLETE))
            continue;
        tally.job_runs += service_is_job(&s->spec);
        if (b != NULL && b->who != ADMIN && b->who != who_has(s))
            fail_msg("seed %u: %s runs an image of %s", (unsigned)seed, s->spec.name,
                     stacks[b->who]);
        for (size_t v = 0; v < ARRAY_LEN(volumes); v++) {
            if (strcmp(t->spec.container->mounts.items[0].source, volumes[v]) != 0)
                continue;
            first[v] = first[v] == NULL ? stacks[who_has(s)] : first[v];
            if (first[v] != stacks[who_has(s)])
                fail_msg("seed %u: %s runs on %s, which is that of %s", (unsigned)seed,
                         s->spec.name, volumes[v], first[v]);
        }
    }
}

static bool is_mounted_outside(const char *volume, const char *stack)
{
    struct store_iter it;

    STORE_EACH (&it, w.store, OBJECT_SERVICE, struct service, s)
        if (strcmp(s->spec.task.container->mounts.items[0].source, volume) == 0 &&
            strcmp(stack_of(&s->spec), stack) != 0)
            return true;
    return false;
}

/* An empty list would let the hook run in any container. */
static void check_hooks(uint64_t seed)
{
    struct store_iter it;

    STORE_EACH (&it, w.store, OBJECT_VOLUME, struct volume, v) {
        const struct backup_command *c = v->backup.job == NULL ? NULL : &v->backup.job->command;

        if (c == NULL || v->backup.job->step != BACKUP_SAVING || str_is_empty(c->settings.hook))
            continue;
        assert_true(c->hook_services.count > 0);
        tally.shared_hooks += is_mounted_outside(v->name, c->settings.hook);
        for (size_t i = 0; i < c->hook_services.count; i++) {
            const struct service *s = store_service(w.store, &c->hook_services.items[i]);

            if (s != NULL && strcmp(stack_of(&s->spec), c->settings.hook) != 0)
                fail_msg("seed %u: the hook of %s may run in %s", (unsigned)seed, c->settings.hook,
                         s->spec.name);
        }
    }
}

static void note_job(void *report, UNUSED const struct id *node, const struct copy_command *command)
{
    if (command->backup != NULL)
        ((struct copy_report *)report)->command = *command;
}

/* Each repository is empty, and each backup succeeds. */
static void end_backup_job(const char *volume)
{
    const struct volume *v = claim_of(&w, volume);
    struct copy_report r = { .has_ended = true, .error = unconst(""), .taken_at = w.now.wall };

    if (v == NULL || v->backup.job == NULL)
        return;
    volume_each_command(v, note_job, &r);
    assert_int_equal(control_reported(w.control, &v->backup.job->node_id,
                                      &(struct report){ .copies = { &r, 1 } }, w.now),
                     0);
    (void)world_settle(&w);
}

static bool is_revoked(const struct built *b)
{
    const struct grant *g = object_grant(store_find_name(w.store, OBJECT_GRANT, stacks[b->who]));

    return b->grant != 0 && (g == NULL || g->version.index != b->grant);
}

static struct line image_of(const char *service)
{
    const struct service *s = service_called(service);

    return line_of("%s", s == NULL ? "" : s->spec.task.container->image);
}

static bool brings_back_revoked(const char *before, const char *after)
{
    const struct built *b = built_as(after);

    return strcmp(before, after) != 0 && b != NULL && b->is_recorded && is_revoked(b);
}

static int roll_back_at_random(struct prng *dice, const struct grant *g, size_t who,
                               const struct service *s)
{
    const struct line name = line_of("%s", s->spec.name), before = image_of(name.text);
    const uint64_t number = prng_range(dice, 0, 3);
    const struct stack_content *c = content_at(stacks[who], number);
    bool is_wrong = false;
    int rc;

    if (c != NULL && prng_chance(dice, 0.5)) {
        for (const struct stack_service *i = c->services.items;
             i != NULL && i < c->services.items + c->services.count; i++)
            is_wrong |= i->spec != NULL &&
                        brings_back_revoked(image_of(i->name).text, i->spec->task.container->image);
        rc = roll_back_stack(g, stacks[who], number);
    } else {
        rc = roll_back_service(g, name.text, number);
        is_wrong = brings_back_revoked(before.text, image_of(name.text).text);
    }
    assert_false(rc == 0 && is_wrong);
    tally.refused_rollbacks += rc == ERR_CONFLICT && strstr(world_error.text, "revoked") != NULL;
    return rc;
}

static struct line image_name(struct prng *dice, size_t of)
{
    static const char *const repositories[] = { "shop-web", "shop-eu-web", "shop-eu-test-web" };

    return line_of("shoal.alt/%s:%d", repositories[of], (int)prng_range(dice, 1, 2));
}

static bool is_run_outside(const char *image, size_t who)
{
    struct store_iter it;

    STORE_EACH (&it, w.store, OBJECT_SERVICE, struct service, s)
        if (who_has(s) != who && slice_equal(reference_untagged(s->spec.task.container->image),
                                             reference_untagged(image)))
            return true;
    return false;
}

/* Returns NULL if the grant may not use the name. */
static const struct built *try_build(struct prng *dice, const struct grant *g, size_t who,
                                     const char *name)
{
    struct built *b;

    if (g != NULL && is_run_outside(name, who))
        assert_int_equal(scope_check_image(w.store, g, name, IMAGE_TO_RUN, &world_error),
                         ERR_FORBIDDEN);
    if (g != NULL && scope_check_image(w.store, g, name, IMAGE_TO_BUILD, &world_error) < 0)
        return NULL;
    assert_false(g != NULL && is_run_outside(name, who));
    b = build(g, who, name);
    b->is_recorded = prng_chance(dice, 0.9);
    return b;
}

/* As `stack deploy` does for a service with `build`. */
static const struct built *find_or_build(struct prng *dice, const struct grant *g, size_t who)
{
    const struct line name = image_name(dice, who);
    const struct built *b = NULL;

    for (size_t i = 0; i < built_count; i++)
        b = strcmp(built[i].name, name.text) == 0 ? &built[i] : b;
    if (b == NULL || scope_distrusts_image(w.store, g, named(name.text, b))) {
        tally.rebuilt += b != NULL;
        return try_build(dice, g, who, name.text);
    }
    assert_true(b->grant == 0 || (g != NULL && b->grant == g->version.index));
    tally.reused++;
    return b;
}

static int put_at_random(struct prng *dice, const struct grant *g, size_t who, const char *name)
{
    const struct built *b = prng_chance(dice, 0.7) ? find_or_build(dice, g, who) : NULL;
    const char *volume = volumes[prng_range(dice, g == NULL ? 2 : 0, ARRAY_LEN(volumes) - 1)];
    unsigned how = (unsigned)prng_range(dice, 0, 3) & (g == NULL ? DEPLOY : DEPLOY | EXTERNAL);

    if (prng_chance(dice, 0.25)) {
        volume = "common";
        how |= EXTERNAL;
    }
    how |= strstr(name, "job") != NULL ? SCHEDULED : prng_chance(dice, 0.3) ? BACKED_UP : 0;
    return run_on_volume(g, stacks[who], name, b == NULL ? "web:1" : pinned(b).text, volume, how);
}

static void act(struct prng *dice)
{
    static const char *const names[] = {
        "web", "web", "eu_web", "test_web", "eu_test_web", "eu_job"
    };
    const size_t who = prng_range(dice, 0, ADMIN);
    const struct grant *g = who == ADMIN ? NULL : granted(who);
    const char *name = names[prng_range(dice, 0, ARRAY_LEN(names) - 1)];
    const struct line full = line_of("%s_%s", stacks[who], name);
    const struct service *old = service_called(full.text);
    const bool is_own = old == NULL || who_has(old) == who;
    const uint64_t action = prng_range(dice, 0, 11);
    int rc;

    if (g != NULL && action == 0)
        revoke_grant(who);
    else if (g != NULL && action == 1)
        (void)try_build(dice, g, who, image_name(dice, prng_range(dice, 0, ADMIN)).text);
    if (g == NULL ? !is_own : action <= 1)
        return;
    if (old != NULL && action == 2)
        rc = remove_service(g, full.text);
    else if (old != NULL && action <= 5)
        rc = roll_back_at_random(dice, g, who_has(old), old);
    else
        rc = put_at_random(dice, g, who, name);
    assert_true(rc < 0 || is_own);
    tally.accepted += rc == 0;
}

TEST(test_no_grant_ever_reads_changes_or_runs_in_what_another_owns)
{
    const struct secret_spec word = { .name = unconst("word"), .data = { unconst("x"), 1 } };

    for (uint64_t seed = 1; seed <= 120; seed++) {
        const char *first[ARRAY_LEN(volumes)] = { NULL };
        struct prng dice;

        prng_init(&dice, seed);
        assert_int_equal(world_apply(&w, admit_data_create(world_admit(&w), OBJECT_SECRET, &word,
                                                           &(struct id){ "" })),
                         0);
        for (int step = 0; step < 60; step++) {
            act(&dice);
            if (prng_chance(&dice, 0.1))
                change_leader(&w);
            if (prng_chance(&dice, 0.1)) /* the schedules are due */
                world_advance(&w, 60 * SECOND);
            pass(&w, (int)prng_range(&dice, 0, 3));
            check_tasks(first, seed);
            check_hooks(seed);
            end_backup_job("common");
        }
        (void)tear_down(NULL);
        (void)set_up(NULL);
    }
    print_message(
        "  %zu accepted, %zu reused, %zu rebuilt, %zu refused rollbacks, %zu runs, %zu hooks\n",
        tally.accepted, tally.reused, tally.rebuilt, tally.refused_rollbacks, tally.job_runs,
        tally.shared_hooks);
    assert_true(tally.accepted > 1000 && tally.reused > 100 && tally.rebuilt > 100);
    assert_true(tally.refused_rollbacks > 10 && tally.job_runs > 100 && tally.shared_hooks > 100);
}

/* --- Limits */

#define SERVICE(name, more) "'Name':'shop_" name "'," OF("shop") "," more
#define TASKS(members)      "'TaskTemplate':{'ContainerSpec':{'Image':'web:1'}" members "}"
#define REPLICAS(n)         "'Mode':{'Replicated':{'Replicas':" #n "}},"
#define MEMORY(bytes)       ",'Resources':{'Limits':{'MemoryBytes':" #bytes "}}"
#define LABELLED(labels, rest) \
    "'Name':'shop_b','Labels':{'" STACK_LABEL "':'shop'," labels "}," rest
#define MIRRORED(name, size)                                                                     \
    "'TaskTemplate':{'ContainerSpec':{'Image':'web:1','Mounts':[{'Type':'volume','Target':'/d'," \
    "'Source':'" name "','VolumeOptions':{'Labels':{'" LABEL_VOLUME_MIRROR "':'" size "'}}}]}}"

TEST(test_a_change_is_refused_if_it_raises_a_sum_above_its_limit)
{
    static const struct {
        const char *why;
        struct grant_limits limits;
        const char *spec, *refusal;
    } cases[] = {
        { "replicas at the limit", { .replicas = 5 }, SERVICE("b", REPLICAS(2) TASKS("")), NULL },
        { "one more",
          { .replicas = 5 },
          SERVICE("b", REPLICAS(3) TASKS("")),
          "6 replicas, and its limit is 5" },
        { "a service counts once", { .replicas = 5 }, SERVICE("a", REPLICAS(5) TASKS("")), NULL },
        { "a stack above its limit shrinks",
          { .replicas = 1 },
          SERVICE("a", REPLICAS(2) TASKS("")),
          NULL },
        { "a global service",
          { .replicas = 4 },
          SERVICE("b", "'Mode':{'Global':{}}," TASKS("")),
          "5 replicas" },
        { "a job",
          { .replicas = 5 },
          SERVICE("b", "'Mode':{'ReplicatedJob':{'MaxConcurrent':9}}," TASKS("")),
          "12 replicas" },
        { "a job with two at a time",
          { .replicas = 5 },
          SERVICE("b",
                  "'Mode':{'ReplicatedJob':{'MaxConcurrent':2,'TotalCompletions':9}}," TASKS("")),
          NULL },
        { "autoscaling",
          { .replicas = 5 },
          "'Name':'shop_b','Labels':{'" STACK_LABEL "':'shop','" LABEL_AUTOSCALE_MAX
          "':'9','" LABEL_AUTOSCALE_CPU "':'0.5'}," TASKS(MEMORY(67108864)),
          "12 replicas" },
        { "memory at the limit",
          { .memory = 320 * MIB },
          SERVICE("b", REPLICAS(2) TASKS(MEMORY(67108864))),
          NULL },
        { "more memory",
          { .memory = 319 * MIB },
          SERVICE("b", REPLICAS(2) TASKS(MEMORY(67108864))),
          "320 MiB of memory" },
        { "no memory limit",
          { .memory = 320 * MIB },
          SERVICE("b", TASKS("")),
          "each container needs a memory limit" },
        { "a check of canaries",
          { .memory = 320 * MIB },
          "'Name':'shop_b','Labels':{'" STACK_LABEL "':'shop','" LABEL_CANARY
          "':'1','" LABEL_CANARY_CHECK "':'true'}," TASKS(MEMORY(67108864)),
          "a check of canaries" },
        { "a sidecar's memory",
          { .memory = 319 * MIB },
          SERVICE("b",
                  "'TaskTemplate':{'ContainerSpec':{'Image':'web:1','Labels':{'" LABEL_SIDECARS "':"
                  "'[{\\'Name\\':\\'s\\',\\'ContainerSpec\\':{\\'Image\\':\\'web\\'},\\'Limits\\':{"
                  "\\'MemoryBytes\\':67108864}}]'}}" MEMORY(67108864) "}"),
          "320 MiB of memory" },
        { "a product that overflows",
          { .memory = 320 * MIB },
          SERVICE("b", REPLICAS(4) TASKS(MEMORY(4611686018427387904))),
          "MiB of memory" },
        { "a mirror at the limit",
          { .disk = 128 * MIB },
          SERVICE("b", MIRRORED("shop_v", "128m")),
          NULL },
        { "a larger mirror",
          { .disk = 128 * MIB },
          SERVICE("b", MIRRORED("shop_v", "256m")),
          "256 MiB of volumes" },
        { "a mirror by the service's label",
          { .disk = 128 * MIB },
          "'Name':'shop_b','Labels':{'" STACK_LABEL "':'shop','" LABEL_VOLUME_MIRROR
          "':'1g'},'TaskTemplate':{'ContainerSpec':{'Image':'web:1',"
          "'Mounts':[{'Type':'volume','Target':'/d','Source':'shop_v'}]}}",
          "1024 MiB of volumes" },
        { "points, which by default take the volume's size again",
          { .disk = 128 * MIB },
          LABELLED("'" LABEL_VOLUME_REWIND "':'1h'", MIRRORED("shop_v", "128m")),
          "256 MiB of volumes" },
        { "points with a budget",
          { .disk = 128 * MIB },
          LABELLED("'" LABEL_VOLUME_REWIND "':'1h','" LABEL_VOLUME_REWIND_SPACE "':'32m'",
                   MIRRORED("shop_v", "128m")),
          "160 MiB of volumes" },
        { "a budget without points",
          { .disk = 128 * MIB },
          LABELLED("'" LABEL_VOLUME_REWIND_SPACE "':'32m'", MIRRORED("shop_v", "128m")),
          NULL },
        { "a mirror for each run of a job",
          { .disk = 128 * MIB },
          SERVICE("b",
                  "'Mode':{'ReplicatedJob':{'MaxConcurrent':1,'TotalCompletions':1000}}," MIRRORED(
                      "shop_v{{.Task.Slot}}", "128m")),
          "128000 MiB of volumes" },
        { "a mirror for each replica",
          { .disk = 128 * MIB },
          SERVICE("b", REPLICAS(2) MIRRORED("shop_v{{.Task.Slot}}", "128m")),
          "256 MiB of volumes" },
    };

    for (size_t i = 0; i < 2 * ARRAY_LEN(cases); i++) {
        struct grant g = grant_for(&stacks[0]);
        const char *refusal = cases[i / 2].refusal;
        int rc;

        print_message("  %s\n", cases[i / 2].why);
        g.limits = cases[i / 2].limits;
        assert_int_equal(
            put(NULL, SERVICE("a", REPLICAS(3) TASKS(MEMORY(67108864))), /*is_deploy=*/false), 0);
        assert_int_equal(put(NULL, "'Name':'other'," REPLICAS(9) TASKS(""), /*is_deploy=*/false),
                         0);
        rc = put(&g, cases[i / 2].spec, /*is_deploy=*/i % 2 == 1);
        if (refusal == NULL ? rc != 0
                            : rc != ERR_FORBIDDEN || strstr(world_error.text, refusal) == NULL)
            fail_msg("%d: %s", rc, world_error.text);
        world_deinit(&w);
        world_init(&w, 2);
    }
}

TEST(test_a_deploy_under_way_and_tasks_that_still_run_count)
{
    struct grant g = grant_for(&stacks[0]);

    g.limits.replicas = 4;
    assert_int_equal(put(&g, SERVICE("a", REPLICAS(3) TASKS("")), /*is_deploy=*/true), 0);
    assert_int_equal(put(&g, SERVICE("b", REPLICAS(2) TASKS("")), /*is_deploy=*/false),
                     ERR_FORBIDDEN);
    pass(&w, 30);
    assert_int_equal(put(&g, SERVICE("a", REPLICAS(0) TASKS("")), /*is_deploy=*/false), 0);
    assert_int_equal(put(&g, SERVICE("b", REPLICAS(2) TASKS("")), /*is_deploy=*/false),
                     ERR_FORBIDDEN);
    pass(&w, 30);
    assert_int_equal(put(&g, SERVICE("b", REPLICAS(4) TASKS("")), /*is_deploy=*/false), 0);
}

TEST(test_of_two_requests_at_once_that_raise_a_sum_only_the_first_applies)
{
    struct grant g = grant_for(&stacks[0]);
    struct transaction late = { 0 };
    struct service_spec spec;
    struct admit *a = world_admit(&w);

    g.limits.replicas = 4;
    read_spec(SERVICE("b", REPLICAS(3) TASKS("")), &spec);
    assert_int_equal(prepare(&g, a, admit_service_create(a, &spec, &(struct id){ "" })), 0);
    fields_deinit(&service_spec_type, &spec);
    assert_int_equal(fields_copy(&transaction_type, a->out, &late), 0);
    (void)world_apply(&w, ERR_CLOSED);
    assert_int_equal(put(&g, SERVICE("a", REPLICAS(3) TASKS("")), /*is_deploy=*/false), 0);
    assert_int_equal(
        store_apply(w.store, ++w.index, &late, &(struct store_changes){ 0 }, &world_error),
        ERR_STALE);
    fields_deinit(&transaction_type, &late);
}

TEST(test_no_memory_is_added_while_a_container_has_no_limit)
{
    struct grant g = grant_for(&stacks[0]);
    struct grant_limits sums;

    g.limits.memory = 1024 * MIB;
    assert_int_equal(put(NULL, SERVICE("a", TASKS("")), /*is_deploy=*/false), 0);
    assert_int_equal(
        put(NULL, SERVICE("b", TASKS(",'Resources':{'Reservations':{'MemoryBytes':67108864}}")),
            /*is_deploy=*/false),
        0);
    assert_int_equal(scope_add_up(w.store, &g, &sums), 0);
    assert_int_equal(sums.memory, 64 * MIB);
    assert_int_equal(put(&g, SERVICE("a", TASKS(MEMORY(67108864))), /*is_deploy=*/false), 0);
    assert_int_equal(put(&g, SERVICE("c", TASKS(MEMORY(67108864))), /*is_deploy=*/false),
                     ERR_FORBIDDEN);
    assert_non_null(strstr(world_error.text, "service shop_b: grant shop has --max-memory"));
    assert_int_equal(put(&g, SERVICE("a", TASKS(MEMORY(33554432))), /*is_deploy=*/false), 0);
    assert_int_equal(put(&g, SERVICE("b", TASKS(MEMORY(67108864))), /*is_deploy=*/false), 0);
    assert_int_equal(put(&g, SERVICE("c", TASKS(MEMORY(67108864))), /*is_deploy=*/false), 0);
}

static enum reachability is_reachable(UNUSED void *ctx, UNUSED const struct id *manager)
{
    return REACHABILITY_REACHABLE;
}

TEST(test_volumes_that_outgrow_the_limit_are_reported)
{
    struct grant g = grant_for(&stacks[0]);
    struct id id;

    g.limits.disk = 100 * MIB;
    g.credential = (struct credential){ CREDENTIAL_SSH_KEY, { 1 } };
    assert_int_equal(world_apply(&w, admit_grant_create(world_admit(&w), &g, &id)), 0);
    assert_int_equal(mount_volume(&g, "shop", "a", "shop_db", DEFINED), 0);
    pass(&w, 10);
    for (uint64_t more = 0; more <= 1; more++) {
        struct cluster_health health;

        id = claim_of(&w, "shop_db")->node_id;
        list_volume(&w, &id,
                    &(struct node_volume){ unconst("shop_db"), 1, 100 * MIB + more,
                                           .stack = unconst("shop") });
        assert_int_equal(health_check(w.store,
                                      &(struct health_view){ .reachability = is_reachable },
                                      w.now.wall, &health),
                         0);
        assert_int_equal(finding_find(&health, FINDING_OVER_LIMIT, NULL) != NULL, more);
        fields_deinit(&cluster_health_type, &health);
    }
}

#define IN_WORLD(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_WORLD(test_a_later_stack_neither_gets_a_volume_nor_takes_it_away),
        IN_WORLD(test_a_stack_that_shares_a_volume_already_keeps_it),
        IN_WORLD(test_a_volume_without_a_claim_belongs_to_the_stack_on_its_label),
        IN_WORLD(test_data_without_a_label_goes_to_no_pipeline_if_it_may_be_that_of_another_stack),
        IN_WORLD(test_a_service_that_joins_a_volume_does_not_get_its_claim),
        IN_WORLD(test_a_slot_stands_only_for_numbers),
        IN_WORLD(test_no_rollback_brings_back_an_image_of_a_revoked_grant),
        IN_WORLD(test_the_history_tells_of_a_pipeline_that_an_older_manager_has_not_recorded),
        IN_WORLD(test_no_grant_ever_reads_changes_or_runs_in_what_another_owns),
        IN_WORLD(test_a_change_is_refused_if_it_raises_a_sum_above_its_limit),
        IN_WORLD(test_a_deploy_under_way_and_tasks_that_still_run_count),
        IN_WORLD(test_of_two_requests_at_once_that_raise_a_sum_only_the_first_applies),
        IN_WORLD(test_no_memory_is_added_while_a_container_has_no_limit),
        IN_WORLD(test_volumes_that_outgrow_the_limit_are_reported),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
