/* Which entries of shoal.mounts, backup.exclude and backup.include are refused, and which get a warning. */
#include "node/manager/stacks/data/unmatched.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_volume.h"

#define MOUNTS                                                                                  \
    "'TaskTemplate':{'ContainerSpec':{'Mounts':[{'Type':'bind','Source':'/srv','Target':'/b'}," \
    "{'Type':'volume','Target':'/a'},{'Type':'volume','Source':'s_v','Target':'/v'},"           \
    "{'Type':'volume','Source':'s_t-{{.Task.Slot}}','Target':'/t'}]}}"

enum stage { NEW, RUNS, HAS_ENTRY };
enum verdict { ACCEPTED, WARNED, REFUSED };

static enum verdict judge(enum stage stage, const char *key, const char *entry)
{
    struct str_list warnings = {};
    struct service_spec spec = {};
    char json[1024];
    struct errmsg why;
    struct world w;
    struct id id;
    int rc;

    world_init(&w, 1);
    (void)snprintf(json, sizeof(json), "'Name':'s_db','Labels':{'" STACK_LABEL "':'s'}," MOUNTS);
    assert_int_equal(create_from(&w, json, &id), 0);
    assert_int_equal(fields_copy(&service_spec_type, &store_service(w.store, &id)->spec, &spec), 0);
    assert_int_equal(str_map_set(&spec.labels, key, entry), 0);
    if (stage != NEW) {
        struct task t = *world_task(&w, &id, 1); /* borrows */
        struct str_map_item declared = { unconst("/image"), unconst("x") };

        t.status.state = TASK_RUNNING;
        t.status.container =
            &(typeof(*t.status.container)){ .has_volumes = true,
                                            .volumes = { .items = &declared, .count = 1 } };
        assert_int_equal(
            world_apply(&w, transaction_update(world_admit(&w)->out, OBJECT_TASK, task_object(&t))),
            0);
    }
    if (stage == HAS_ENTRY) {
        struct service s = *store_service(w.store, &id); /* borrows */

        s.spec = spec;
        assert_int_equal(world_apply(&w, transaction_update(world_admit(&w)->out, OBJECT_SERVICE,
                                                            service_object(&s))),
                         0);
    }
    rc = strcmp(key, LABEL_MOUNTS) == 0
             ? unmatched_check_marks(w.store, &spec, &warnings, &why)
             : unmatched_check_backups(
                   w.store,
                   &(struct stack_service_list){
                       &(struct stack_service){ .name = spec.name, .spec = &spec }, 1 },
                   &warnings, &why);
    assert_true(rc == 0 || rc == ERR_INVALID);
    const enum verdict verdict = rc < 0 ? REFUSED : warnings.count > 0 ? WARNED : ACCEPTED;

    str_list_clear(&warnings);
    fields_deinit(&service_spec_type, &spec);
    world_deinit(&w);
    return verdict;
}

TEST(test_an_entry_that_matches_nothing_is_refused_if_that_is_certain)
{
    static const struct {
        enum stage stage;
        const char *key, *entry;
        enum verdict verdict;
    } rows[] = {
        { NEW, LABEL_MOUNTS, "/b=cache,/srv/=share,/a=cache", ACCEPTED },
        { NEW, LABEL_MOUNTS, "/b=cache,/v=cache", REFUSED },
        { NEW, LABEL_MOUNTS, "/image=cache", WARNED },
        { RUNS, LABEL_MOUNTS, "/image=cache", ACCEPTED },
        { RUNS, LABEL_MOUNTS, "/typo=cache", REFUSED },
        { HAS_ENTRY, LABEL_MOUNTS, "/former=cache", ACCEPTED },
        { NEW, LABEL_BACKUP_EXCLUDE, "v,s_v,/srv/,t-2,s_t-3,db:/a,db:*", ACCEPTED },
        { NEW, LABEL_BACKUP_EXCLUDE, "v,typo", REFUSED },
        { NEW, LABEL_BACKUP_EXCLUDE, "/b", REFUSED },
        { NEW, LABEL_BACKUP_EXCLUDE, "typo:*", REFUSED },
        { NEW, LABEL_BACKUP_EXCLUDE, "db:/image", WARNED },
        { RUNS, LABEL_BACKUP_EXCLUDE, "db:/image", ACCEPTED },
        { RUNS, LABEL_BACKUP_EXCLUDE, "db:/typo", REFUSED },
        { HAS_ENTRY, LABEL_BACKUP_EXCLUDE, "former", WARNED },
        { NEW, LABEL_BACKUP_INCLUDE, "v,/srv", ACCEPTED },
        { NEW, LABEL_BACKUP_INCLUDE, "db:/a", REFUSED },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        if (judge(rows[i].stage, rows[i].key, rows[i].entry) != rows[i].verdict)
            fail_msg("row %zu: %s=%s", i, rows[i].key, rows[i].entry);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_entry_that_matches_nothing_is_refused_if_that_is_certain),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
