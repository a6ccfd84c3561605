/* Plays the nodes and the leader's daemon for the backups of a stack. */
#include "tests/unit/node/manager/support_stack_backups.h"

#include <string.h>

#include "base/unconst.h"
#include "node/manager/stacks/stacks.h"
#include "tests/support/unit.h"

#define SERVICE(name, host)                                                             \
    "'Name':'" name "','Labels':{'" STACK_LABEL "':'s','" LABEL_BACKUP_STACK            \
    "':'true','" LABEL_BACKUP_REPOSITORY "':'/b','" LABEL_BACKUP_PASSWORD_SECRET        \
    "':'word','" LABEL_BACKUP_SCHEDULE                                                  \
    "':'@every 24h'},'TaskTemplate':{'Placement':{'Constraints':['node.hostname==" host \
    "']},'ContainerSpec':{'Mounts':[{'Type':'volume','Source':'" name "','Target':'/d'}]}}"

struct backup_lab site;

const struct stack *site_stack(void)
{
    return stack_named(site.w.store, "s");
}

const struct stack_backups *site_backups(void)
{
    return &site_stack()->backups;
}

/* --- Requests */

void site_add_secret(const char *name, const char *data, const char *stack)
{
    struct str_map_item label = { unconst(STACK_LABEL), unconst(stack) };
    const struct secret_spec spec = { .name = unconst(name),
                                      .labels = { &label, stack != NULL },
                                      .data = { unconst(data), strlen(data) } };

    assert_int_equal(world_apply(&site.w, admit_data_create(world_admit(&site.w), OBJECT_SECRET,
                                                            &spec, &(struct id){ "" })),
                     0);
}

int site_remove_secret(const char *name)
{
    return world_apply(&site.w,
                       admit_data_remove(world_admit(&site.w), OBJECT_SECRET,
                                         &store_find_name(site.w.store, OBJECT_SECRET, name)->id));
}

void site_deploy(const char *key, const char *value)
{
    struct service_spec specs[2];
    struct stack_service services[] = { { .name = unconst("s_a"), .spec = &specs[0] },
                                        { .name = unconst("s_b"), .spec = &specs[1] } };
    const struct stack_request r = { .services = { services, 2 },
                                     .settings.timeout = 60 * SECOND,
                                     .sequence =
                                         site_stack() == NULL ? 0 : site_stack()->sequence };

    for (size_t i = 0; i < 2; i++) {
        const struct service *live =
            object_service(store_find_name(site.w.store, OBJECT_SERVICE, services[i].name));

        assert_int_equal(fields_copy(&service_spec_type, &live->spec, &specs[i]), 0);
        if (key == NULL)
            str_map_clear(&specs[i].labels);
        assert_int_equal(
            str_map_set(&specs[i].labels, str_or(key, STACK_LABEL), str_or(value, "s")), 0);
    }
    if (world_apply(&site.w, admit_stack_deploy(world_admit(&site.w), "s", &r, &(uint64_t){ 0 })) <
        0)
        fail_msg("%s", world_error.text);
    for (size_t i = 0; i < 2; i++)
        fields_deinit(&service_spec_type, &specs[i]);
}

int site_ask(enum stack_work work)
{
    return world_apply(&site.w,
                       admit_stack_work(world_admit(&site.w), "s", work, &(uint64_t){ 0 }));
}

int site_restore(struct catalog_request r)
{
    struct stack_manifest m;
    struct restore restore = { .request = &r, .manifest = &m, .answer = &site.answer };
    int rc;

    r.repository = unconst("/b");
    if (r.password.len == 0)
        r.password = (struct bytes){ unconst("x\r\n"), 3 };
    r.timeout = 120 * SECOND;
    fields_deinit(&catalog_answer_type, &site.answer);
    assert_int_equal(stack_manifest_read(buf_slice(&site.manifest), &m, &world_error), 0);
    rc = world_apply(&site.w, admit_restore_begin(world_admit(&site.w), &restore));
    while (rc == 0 && !restore_has_begun(&restore))
        rc = world_apply(&site.w, admit_restore_step(world_admit(&site.w), &restore));
    fields_deinit(&stack_manifest_type, &m);
    return rc;
}

/* --- Jobs */

static void do_node_job(UNUSED void *ctx, const struct id *node, const struct copy_command *command)
{
    const size_t n = id_equal(node, &site.w.nodes[1]);
    struct backup_snapshot saved = { .id = unconst("abcdef01"), .time = 1 };
    struct copy_report r = { .command = *command,
                             .has_ended = true,
                             .error = unconst(site.node_error[n]) };

    if (command->action == COPY_MIRROR)
        return;
    if (command->action == COPY_INSTALL && command->backup->image.size != 0)
        r.image.key[0] = !site.fetches_plain_files;
    if (command->action == COPY_SAVE && !str_is_empty(command->backup->part.source) &&
        strcmp(str_or(site.failing_volume, command->volume), command->volume) == 0)
        r.error = unconst(site.local_error);
    if (command->action == COPY_SAVE && r.error == NULL) {
        r.has_ended = command->backup->part.passed == BARRIER_FROZEN;
        r.reached = command->backup->part.passed + !r.has_ended;
    }
    if (site.stops_before[n] != BARRIER_NONE && (r.has_ended || r.reached >= site.stops_before[n]))
        return;
    if (r.has_ended && r.error == NULL && command->action != COPY_LIST) {
        r.taken_at = command->action == COPY_FETCH && backup_is_part(command->backup)
                         ? command->backup->part.taken_at
                         : site.w.now.wall;
        r.snapshots = (struct backup_snapshot_list){ &saved, 1 };
        site.fetched += command->action == COPY_FETCH;
    }
    assert_int_equal(
        control_reported(site.w.control, node, &(struct report){ .copies = { &r, 1 } }, site.w.now),
        0);
}

static void record(void)
{
    struct stack_manifest m;

    assert_int_equal(manifest_capture(site.w.store, site_stack(), &m, &world_error), 0);
    for (size_t i = 0; i < m.volumes.count; i++)
        assert_int_equal(str_set(&m.volumes.items[i].snapshot, A_SNAPSHOT), 0);
    buf_clear(&site.manifest);
    assert_int_equal(fields_encode(&stack_manifest_type, &m, &site.manifest, NULL), 0);
    errmsg_set(&site.gap, 0, "%s", str_or_empty(m.gap));
    fields_deinit(&stack_manifest_type, &m);
    site.recorded++;
}

static void do_leader_job(enum catalog_work work)
{
    struct catalog_result result = { .work = work,
                                     .id = catalog_order_of(site_stack(), work).id,
                                     .error = str_or_empty(site.leader_error[work]),
                                     .snapshot = "" };

    if (id_is_none(&result.id))
        return;
    if (work == CATALOG_SAVE && result.error[0] == '\0') {
        record();
        result.snapshot = A_SNAPSHOT;
        result.gap = site.gap.text;
    }
    if (work == CATALOG_TRY && result.error[0] == '\0')
        assert_int_equal(site_restore((struct catalog_request){ .as = site_backups()->trial.stack,
                                                                .trial_of = unconst(A_SNAPSHOT) }),
                         0);
    assert_int_equal(
        world_apply(&site.w, admit_catalog_result(world_admit(&site.w), site_stack(), &result)), 0);
}

void site_run(int seconds)
{
    struct store_iter it;

    while (seconds-- > 0) {
        STORE_EACH (&it, site.w.store, OBJECT_VOLUME, struct volume, v)
            volume_each_command(v, do_node_job, NULL);
        for (enum catalog_work work = 0; work < CATALOG_WORK_COUNT; work++)
            if (site_stack() != NULL && !site.is_leader_idle)
                do_leader_job(work);
        pass(&site.w, 1);
    }
}

/* --- Life */

int site_set_up(UNUSED void **state)
{
    struct id id;

    memset(&site, 0, sizeof(site));
    buf_init(&site.manifest, MANIFEST_LEN_MAX);
    world_init(&site.w, 2);
    site_add_secret("word", "x", NULL);
    site_add_secret("other", "y", NULL);
    assert_int_equal(
        create_from(
            &site.w,
            SERVICE("s_a",
                    "h1") ",'EndpointSpec':{'Ports':[{'TargetPort':80,'PublishedPort':8080}]}",
            &id),
        0);
    assert_int_equal(create_from(&site.w, SERVICE("s_b", "h2"), &id), 0);
    site_deploy("version", "1");
    site_run(30);
    assert_int_equal(site.recorded, 1);
    return 0;
}

void site_replace_cluster(size_t nodes)
{
    world_deinit(&site.w);
    world_init(&site.w, nodes);
}

int site_tear_down(UNUSED void **state)
{
    world_deinit(&site.w);
    buf_deinit(&site.manifest);
    fields_deinit(&catalog_answer_type, &site.answer);
    return 0;
}
