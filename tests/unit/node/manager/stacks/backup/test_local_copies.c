/* A stack's backup has the volumes that no claim brings into it, and gives them no claim. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/admission/impl.h"
#include "node/manager/stacks/stacks.h"
#include "node/shared/object/slot_data.h"
#include "runtime/spec/names.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_policy.h"
#include "tests/unit/node/manager/support_stack_backups.h"

#define CACHE "'VolumeOptions':{'Labels':{'" LABEL_VOLUME_CACHE "':'true'}}"

/* `labels` ends with a comma. `node` is a host name, or NULL for any. */
static void add_any(const char *name, const char *labels, const char *mode, const char *node,
                    const char *mount)
{
    char json[1024];
    struct id id;

    (void)snprintf(json, sizeof(json),
                   "'Name':'%s','Labels':{%s'" STACK_LABEL "':'s','" LABEL_BACKUP_STACK
                   "':'true','" LABEL_BACKUP_REPOSITORY "':'/b','" LABEL_BACKUP_PASSWORD_SECRET
                   "':'word','" LABEL_BACKUP_SCHEDULE "':'@every 24h'},'Mode':{%s},'TaskTemplate':{"
                   "'Placement':{'Constraints':['node.hostname%s%s']},"
                   "'ContainerSpec':{'Mounts':[{'Target':'/d',%s}]}}",
                   name, labels, mode, node == NULL ? "!=" : "==", str_or(node, "none"), mount);
    assert_int_equal(create_from(&site.w, json, &id), 0);
    site_run(5);
}

static void add_service(const char *mode, const char *mount)
{
    char typed[512];

    (void)snprintf(typed, sizeof(typed), "'Type':'volume',%s", mount);
    add_any("s_c", "", mode, NULL, typed);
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
    for (size_t i = 0; i < m.volumes.count; i++) {
        const struct saved_volume *v = &m.volumes.items[i];
        const struct errmsg before = names;

        if (strcmp(v->name, "s_a") == 0 || strcmp(v->name, "s_b") == 0)
            continue;
        errmsg_set(&names, 0, "%s%s%s%s", before.text, before.text[0] != '\0' ? " " : "",
                   str_is_empty(v->copy_of) ? "" : "+",
                   str_or(v->folder, str_or(v->copy_of, v->name)));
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
        size_t volumes;

        print_message("  %s %s\n", rows[i].mode, rows[i].mount);
        assert_int_equal(site_set_up(NULL), 0);
        for (size_t n = 0; n < 2; n++)
            if (rows[i].on[n] != NULL)
                put_volume(n, rows[i].on[n]);
        add_service(rows[i].mode, rows[i].mount);
        volumes = store_count(site.w.store, OBJECT_VOLUME);
        assert_string_equal(back_up(0).text, rows[i].saved);
        assert_int_equal(store_count(site.w.store, OBJECT_VOLUME), volumes);
        assert_int_equal(site_tear_down(NULL), 0);
    }
}

TEST(test_a_volume_that_a_restore_has_named_is_no_cache)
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
    assert_non_null(strstr(site_backups()->error, "saving m has failed on node h"));
    assert_null(strstr(site_backups()->error, "private"));
    site.local_error = NULL;
    (void)back_up(0);
    assert_string_equal(site_backups()->error, "");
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
        assert_int_equal(site.answer.is_partial, exists);
        site_run(30);
        assert_int_equal(stack_last(site_stack())->state, OUTCOME_DONE);
        assert_int_equal(site.fetched, 4 - exists);
        assert_null(claim_of(&site.w, "m"));
    }
}

/* The name is that which a node gives to the volume at `path`. */
static void put_anonymous(size_t node, uint64_t slot, const char *sidecar, const char *path)
{
    const struct object *s = store_find_name(site.w.store, OBJECT_SERVICE, "r_c");

    put_volume(node, kept_volume_name(slot_volume_prefix("r_c", s->id.text, slot, sidecar).text,
                                      slice_of_str(path))
                         .text);
    site_run(5);
}

TEST(test_an_anonymous_volume_without_a_task_is_saved_or_fails_the_backup)
{
    char long_path[300] = "/";
    const struct {
        const char *labels, *mode, *sidecar, *path, *saved;
        size_t gaps;
    } rows[] = {
        { "", "'Replicated':{'Replicas':0}", NULL, "/x", "r_c-x_volume", 0 },
        { "", "'Replicated':{'Replicas':0}", "cron", "/x", "", 1 },
        { "", "'Replicated':{'Replicas':0}", NULL, long_path, "", 1 },
        { "'" LABEL_BACKUP_EXCLUDE "':'r_c:*',", "'Replicated':{'Replicas':0}", "cron", "/x", "",
          0 },
        { "", "'Global':{}", NULL, "/x", "r_c-x_volume", 0 },
        { "", "'Global':{}", "cron", "/x", "", 1 },
    };

    memset(long_path + 1, 'x', 250);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        print_message("  row %zu\n", i);
        assert_int_equal(site_set_up(NULL), 0);
        set_node(&site.w, 1, AVAILABILITY_PAUSE);
        add_any("r_c", rows[i].labels, rows[i].mode, NULL, "'Type':'tmpfs'");
        put_anonymous(1, rows[i].mode[1] == 'G' ? 0 : 1, rows[i].sidecar, rows[i].path);
        assert_string_equal(back_up(rows[i].gaps).text, rows[i].saved);
        assert_int_equal(strstr(site_backups()->error, "lacks some data") != NULL, rows[i].gaps);
        assert_int_equal(site_tear_down(NULL), 0);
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
    (void)back_up(0);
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
    (void)back_up(0);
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

/* --- Folders, and backups that lack data */

#define ONE         "'Replicated':{}"
#define BIND(path)  "'Type':'bind','Source':'" path "'"
#define NAMED(name) "'Type':'volume','Source':'" name "'"
#define NFS \
    NAMED("s_nfs") ",'VolumeOptions':{'DriverConfig':{'Options':{'type':'nfs','device':'x:/'}}}"
#define EXCLUDE(all) "'" LABEL_BACKUP_EXCLUDE "':'" all "',"
#define INCLUDE(all) "'" LABEL_BACKUP_INCLUDE "':'" all "',"
#define MARKS(all)   "'" LABEL_MOUNTS "':'" all "',"

TEST(test_a_backup_has_each_writable_mount_or_fails_unless_a_user_has_named_it)
{
    static const struct {
        const char *labels, *mode, *mount, *saved;
        size_t omissions;
        bool fails;
    } rows[] = {
        { "", ONE, BIND("/srv/a"), "/srv/a", 0, false },
        { "", "'Global':{}", BIND("/srv/a"), "/srv/a +/srv/a", 0, false },
        { "", ONE, BIND("/srv/{{.Task.Slot}}"), "/srv/1", 0, false },
        { "", ONE, BIND("/srv/a") ",'ReadOnly':true", "", 1, false },
        { INCLUDE("/srv/a"), ONE, BIND("/srv/a") ",'ReadOnly':true", "/srv/a", 0, false },
        { "", ONE, BIND("/var/run/docker.sock"), "", 0, false },
        { MARKS("/srv/a=cache"), ONE, BIND("/srv/a"), "", 1, false },
        { EXCLUDE("x,/srv/a/"), ONE, BIND("/srv/a"), "", 1, false },
        { EXCLUDE("/srv,/d"), ONE, BIND("/srv/a"), "/srv/a", 0, false },
        { EXCLUDE("m"), ONE, NAMED("s_m"), "", 1, false },
        { EXCLUDE("s_c:/d"), ONE, NAMED("s_c-d_volume"), "", 1, false },
        { MARKS("/srv/a=share"), ONE, BIND("/srv/a"), "", 1, true },
        { MARKS("/srv/a=share") INCLUDE("/srv/a"), "'Global':{}", BIND("/srv/a"), "/srv/a", 0,
          false },
        { "", ONE, NFS, "", 1, true },
        { INCLUDE("nfs"), ONE, NFS, "s_nfs", 0, false },
        { EXCLUDE("s_nfs"), ONE, NFS, "", 1, false },
        { INCLUDE("nfs"), "'Replicated':{'Replicas':0}", NFS, "", 1, true },
        { "", "'Replicated':{'Replicas':0}", BIND("/srv/a"), "", 1,
          true }, /* no node has reported on it */
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        wall_ns good_at;

        print_message("  %s %s %s\n", rows[i].labels, rows[i].mode, rows[i].mount);
        assert_int_equal(site_set_up(NULL), 0);
        add_any("s_c", rows[i].labels, rows[i].mode, NULL, rows[i].mount);
        good_at = site_backups()->good_at;
        assert_string_equal(back_up(rows[i].omissions).text, rows[i].saved);
        assert_int_equal(strstr(site_backups()->error, "lacks some data") != NULL, rows[i].fails);
        assert_int_equal(site_backups()->good_at == good_at, rows[i].fails);
        assert_int_equal(site_tear_down(NULL), 0);
    }
}

TEST(test_a_folder_that_fails_costs_no_other_and_its_backup_is_repeated_only_once)
{
    unsigned recorded;

    add_any("s_c", "", ONE, "h1", BIND("/srv"));
    add_any("s_d", "", ONE, "h1", BIND("/srv/a"));
    assert_string_equal(back_up(0).text, "/srv");
    site.local_error = "it contains the state directory";
    site.failing_volume = "/srv";
    assert_string_equal(back_up(1).text, "/srv/a");
    assert_non_null(strstr(site_backups()->error, "Shoal's state directory"));
    recorded = site.recorded;
    for (int i = 0; i < 3; i++) {
        world_advance(&site.w, 600 * SECOND);
        site_run(30);
    }
    assert_int_equal(site.recorded, recorded + 1);
}

TEST(test_a_backup_that_lacks_data_is_restored_only_by_its_time)
{
    add_any("s_c", "", ONE, NULL, NFS);
    (void)back_up(1);
    site_replace_cluster(2);
    assert_int_equal(site_restore((struct catalog_request){ 0 }), ERR_CONFLICT);
    assert_int_equal(site_restore((struct catalog_request){ .time = 1 }), 0);
}

/* "SOURCE/SUBPATH" of the service's only mount. */
static struct errmsg mounted_by(const char *name)
{
    const struct service *s = object_service(store_find_name(site.w.store, OBJECT_SERVICE, name));
    const struct mount *m = s->spec.task.container->mounts.items;
    struct errmsg text;

    errmsg_set(&text, 0, "%s/%s", m->source,
               m->volume_options == NULL ? "" : str_or_empty(m->volume_options->subpath));
    return text;
}

TEST(test_each_restored_service_gets_the_data_that_it_had)
{
    static const struct {
        const char *labels, *mounts[2], *nodes[2], *as, *restored[2];
    } rows[] = {
        { "",
          { BIND("/srv"), BIND("/srv/a") ",'ReadOnly':true" },
          { "h1", "h1" },
          NULL,
          { "s_srv_folder-7556e86b/", "s_srv_folder-7556e86b/a" } },
        { "",
          { BIND("/srv"), BIND("/srv") },
          { "h1", "h2" },
          NULL,
          { "s_srv_folder-7556e86b/", "s_srv_folder-7556e86b.on-h2/" } },
        { "", { NAMED("m"), NAMED("m") }, { "h1", "h2" }, NULL, { "m/", "m.on-h2/" } },
        { "",
          { BIND("/srv"), BIND("/srv") },
          { "h1", "h1" },
          "t",
          { "t_srv_folder-7556e86b/", "t_srv_folder-7556e86b/" } },
        { MARKS("/srv=share") INCLUDE("/srv"),
          { BIND("/srv"), BIND("/srv") },
          { "h1", "h2" },
          NULL,
          { "/srv/", "/srv/" } },
        { MARKS("/srv=share") INCLUDE("/srv"),
          { BIND("/srv"), BIND("/srv") },
          { "h1", "h2" },
          "t",
          { "t_srv_folder-7556e86b/", "t_srv_folder-7556e86b/" } },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        assert_int_equal(site_set_up(NULL), 0);
        add_any("s_c", rows[i].labels, ONE, rows[i].nodes[0], rows[i].mounts[0]);
        add_any("s_d", rows[i].labels, ONE, rows[i].nodes[1], rows[i].mounts[1]);
        (void)back_up(0);
        site_replace_cluster(2);
        assert_int_equal(site_restore((struct catalog_request){ .as = unconst(rows[i].as) }), 0);
        site_run(30);
        assert_string_equal(mounted_by(rows[i].as == NULL ? "s_c" : "t_c").text,
                            rows[i].restored[0]);
        assert_string_equal(mounted_by(rows[i].as == NULL ? "s_d" : "t_d").text,
                            rows[i].restored[1]);
        assert_int_equal(site_tear_down(NULL), 0);
    }
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, site_set_up, site_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_backup_has_each_writable_mount_or_fails_unless_a_user_has_named_it),
        CASE(test_a_folder_that_fails_costs_no_other_and_its_backup_is_repeated_only_once),
        CASE(test_a_backup_that_lacks_data_is_restored_only_by_its_time),
        cmocka_unit_test(test_each_restored_service_gets_the_data_that_it_had),
        cmocka_unit_test(test_each_copy_that_a_task_may_mount_is_saved),
        cmocka_unit_test(test_an_anonymous_volume_without_a_task_is_saved_or_fails_the_backup),
        CASE(test_a_volume_that_a_restore_has_named_is_no_cache),
        CASE(test_a_cache_that_a_user_has_declared_is_named),
        CASE(test_a_copy_that_fails_is_named_and_costs_no_other_volume),
        CASE(test_a_restore_leaves_a_volume_that_is_there_and_claims_none_of_a_global_service),
        CASE(test_a_volume_that_the_backup_was_not_made_of_holds_the_writers_schedule),
        CASE(test_on_the_same_node_only_a_volume_that_was_made_again_holds_the_schedule),
        CASE(test_a_restore_says_how_to_adopt_a_volume_that_is_named_after_another_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
