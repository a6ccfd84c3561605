/* A stack's backup has the volumes that no claim brings into it, and gives them no claim. */
#include <stdio.h>
#include <string.h>

#include "base/unconst.h"
#include "node/manager/admission/impl.h"
#include "node/manager/stacks/stacks.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_stack_backups.h"

#define CACHE "'VolumeOptions':{'Labels':{'" LABEL_VOLUME_CACHE "':'true'}}"

static void add_service(const char *mode, const char *mount)
{
    char json[1024];
    struct id id;

    (void)snprintf(json, sizeof(json),
                   "'Name':'s_c','Labels':{'" STACK_LABEL "':'s','" LABEL_BACKUP_STACK
                   "':'true','" LABEL_BACKUP_REPOSITORY "':'/b','" LABEL_BACKUP_PASSWORD_SECRET
                   "':'word','" LABEL_BACKUP_SCHEDULE "':'@every 24h'},'Mode':{%s},'TaskTemplate':{"
                   "'ContainerSpec':{'Mounts':[{'Type':'volume','Target':'/d',%s}]}}",
                   mode, mount);
    assert_int_equal(create_from(&site.w, json, &id), 0);
    site_run(5);
}

/* The node keeps listing the volume of s_a or s_b. `name` must sort before those. */
static void put_volume(size_t node, const char *name)
{
    struct node_description d = store_node(site.w.store, &site.w.nodes[node])->description;
    struct node_volume all[] = { { .name = unconst(name), .size = 1 },
                                 { .name = unconst(node == 0 ? "s_a" : "s_b"), .size = 1 } };

    d.volumes = (struct node_volumes){ .list = { all, 2 }, .is_complete = true };
    describe_node(&site.w, &site.w.nodes[node], &d);
}

/* Returns the names of the saved volumes, without those of s_a and s_b, and checks the number of omissions.
 * A further copy of NAME is +NAME. */
static struct errmsg back_up(size_t omissions)
{
    const unsigned recorded = site.recorded;
    struct errmsg names = { "" };
    struct stack_manifest m;

    assert_int_equal(site_ask(STACK_WORK_BACKUP), 0);
    site_run(30);
    assert_int_equal(site.recorded, recorded + 1);
    assert_int_equal(stack_manifest_read(buf_slice(&site.manifest), &m, &world_error), 0);
    for (size_t i = 2; i < m.volumes.count; i++) {
        const struct saved_volume *v = &m.volumes.items[i];
        const struct errmsg before = names;

        errmsg_set(&names, 0, "%s%s%s%s", before.text, i > 2 ? " " : "",
                   str_is_empty(v->copy_of) ? "" : "+", str_or(v->copy_of, v->name));
    }
    assert_int_equal(m.omissions.count, omissions);
    fields_deinit(&stack_manifest_type, &m);
    return names;
}

TEST(test_each_copy_that_a_task_may_mount_is_saved)
{
    static const struct {
        const char *mode, *mount, *on[2], *saved;
    } rows[] = {
        { "'Replicated':{'Replicas':0}", "'Source':'m'", { NULL, "m" }, "m" },
        { "'Replicated':{}", "'Source':'m','ReadOnly':true", { NULL, "m" }, "m" },
        { "'Replicated':{}", "'Source':'m','ReadOnly':true", { "m", "m" }, "m +m" },
        { "'Replicated':{'Replicas':2}", "'Source':'m'", { "m", "m" }, "m +m" },
        { "'Replicated':{'Replicas':2}",
          "'Source':'m{{.Task.Slot}}','ReadOnly':true",
          { "m1", "m2" },
          "m1 m2" },
        { "'Global':{}", "'Source':'m'", { "m", "m" }, "m +m" },
        { "'Global':{}", "'Source':'m-{{.Node.Hostname}}'", { "m-h1", "m-h2" }, "m-h1 m-h2" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        print_message("  %s %s\n", rows[i].mode, rows[i].mount);
        assert_int_equal(site_set_up(NULL), 0);
        for (size_t n = 0; n < 2; n++)
            if (rows[i].on[n] != NULL)
                put_volume(n, rows[i].on[n]);
        add_service(rows[i].mode, rows[i].mount);
        assert_string_equal(back_up(0).text, rows[i].saved);
        assert_int_equal(store_count(site.w.store, OBJECT_VOLUME), 2);
        assert_int_equal(site_tear_down(NULL), 0);
    }
}

TEST(test_a_cache_that_shoal_has_made_of_an_images_volume_is_saved)
{
    put_volume(0, "c-d_volume");
    add_service("'Replicated':{}", "'Source':'c-d_volume'," CACHE);
    assert_string_equal(back_up(0).text, "c-d_volume");
}

TEST(test_a_cache_that_a_user_has_declared_is_named)
{
    put_volume(0, "m");
    add_service("'Global':{}", "'Source':'m'," CACHE);
    assert_string_equal(back_up(1).text, "");
}

TEST(test_a_copy_that_fails_is_named_and_costs_no_other_volume)
{
    put_volume(0, "m");
    put_volume(1, "m");
    add_service("'Global':{}", "'Source':'m'");
    site.local_error = "something private";
    assert_string_equal(back_up(2).text, "");
    assert_non_null(strstr(site_backups()->remark, "volume m was left out"));
    assert_null(strstr(site_backups()->remark, "private"));
    site.local_error = NULL;
    (void)back_up(0);
    assert_string_equal(site_backups()->remark, "");
}

TEST(test_a_restore_leaves_a_volume_that_is_there_and_claims_none_of_a_global_service)
{
    put_volume(0, "m");
    put_volume(1, "m");
    add_service("'Global':{}", "'Source':'m'");
    (void)back_up(0);
    for (unsigned exists = 0; exists < 2; exists++) {
        site_replace_cluster(2);
        if (exists)
            list_volume(&site.w, &site.w.nodes[0], &(struct node_volume){ .name = unconst("m") });
        site.fetched = 0;
        assert_int_equal(site_restore((struct catalog_request){ 0 }), 0);
        site_run(30);
        assert_int_equal(stack_last(site_stack())->state, OUTCOME_DONE);
        assert_int_equal(site.fetched, 4 - exists);
        assert_null(claim_of(&site.w, "m"));
    }
}

static bool has_warning(const char *text)
{
    for (size_t i = 0; i < site.answer.warnings.count; i++)
        if (strstr(site.answer.warnings.items[i], text) != NULL)
            return true;
    return false;
}

TEST(test_a_volume_that_the_backup_was_not_made_of_holds_the_writers_schedule)
{
    unsigned recorded;

    put_volume(0, "m");
    add_service("'Global':{}", "'Source':'m'");
    (void)back_up(1);
    site_replace_cluster(2);
    list_volume(&site.w, &site.w.nodes[1], &(struct node_volume){ .name = unconst("m") });
    assert_int_equal(site_restore((struct catalog_request){ 0 }), 0);
    assert_true(has_warning("no scheduled backup"));
    site_run(30);
    recorded = site.recorded;
    world_advance(&site.w, 48 * 3600 * SECOND);
    site_run(30);
    assert_int_equal(site.recorded, recorded);
    assert_non_null(strstr(site_backups()->error, "volume m was there before the restore"));
    assert_int_equal(site_ask(STACK_WORK_BACKUP), 0);
    site_run(30);
    world_advance(&site.w, 48 * 3600 * SECOND);
    site_run(30);
    assert_int_equal(site.recorded, recorded + 2);
}

TEST(test_on_the_same_node_only_a_volume_that_was_made_again_holds_the_schedule)
{
    put_volume(0, "m");
    add_service("'Global':{}", "'Source':'m'");
    (void)back_up(1);
    for (unsigned is_new = 0; is_new < 2; is_new++) {
        site_replace_cluster(2); /* its nodes have the same IDs */
        list_volume(
            &site.w, &site.w.nodes[0],
            &(struct node_volume){ .name = unconst("m"),
                                   .made_at = is_new ? site.w.now.wall + 3600 * SECOND : 1 });
        assert_int_equal(site_restore((struct catalog_request){ 0 }), 0);
        assert_int_equal(has_warning("no scheduled backup"), is_new);
    }
}

TEST(test_a_restore_says_how_to_adopt_a_volume_that_is_named_after_another_node)
{
    put_volume(0, "m-h1");
    put_volume(1, "m-h2");
    add_service("'Global':{}", "'Source':'m-{{.Node.Hostname}}'");
    (void)back_up(0);
    site_replace_cluster(1);
    assert_int_equal(site_restore((struct catalog_request){ 0 }), 0);
    assert_true(has_warning("--mount-add type=volume,source=m-h2,target=/d s_c`"));
    assert_false(has_warning("m-h1"));
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, site_set_up, site_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_copy_that_a_task_may_mount_is_saved),
        CASE(test_a_cache_that_shoal_has_made_of_an_images_volume_is_saved),
        CASE(test_a_cache_that_a_user_has_declared_is_named),
        CASE(test_a_copy_that_fails_is_named_and_costs_no_other_volume),
        CASE(test_a_restore_leaves_a_volume_that_is_there_and_claims_none_of_a_global_service),
        CASE(test_a_volume_that_the_backup_was_not_made_of_holds_the_writers_schedule),
        CASE(test_on_the_same_node_only_a_volume_that_was_made_again_holds_the_schedule),
        CASE(test_a_restore_says_how_to_adopt_a_volume_that_is_named_after_another_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
