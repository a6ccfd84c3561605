/* What a mount needs from its node, and the name under which nodes look for it. */
#include <stdio.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/shared/object/sources.h"
#include "tests/support/unit.h"

TEST(test_the_source_of_a_volume_follows_from_its_options)
{
    static const struct {
        const char *type, *device, *words;
        const char *name; /* NULL: it has no source */
        enum source_kind kind;
    } rows[] = {
        { "nfs", ":/export", "rw,addr=192.0.2.1,soft", "2049 192.0.2.1", SOURCE_IS_SERVER },
        { "nfs4", "nas.example:/export", "mountaddr=x,mountport=7", "2049 nas.example",
          SOURCE_IS_SERVER },
        { "nfs", "[2001:db8::1]:/export", "port=2050", "2050 2001:db8::1", SOURCE_IS_SERVER },
        { "nfs", ":/export", "addr=2001:db8::1,port=0", "2049 2001:db8::1", SOURCE_IS_SERVER },
        { "cifs", "//nas/media", "username=u,password=p", "445 nas", SOURCE_IS_SERVER },
        { "cifs", "//nas/media", "ip=192.0.2.2", "445 192.0.2.2", SOURCE_IS_SERVER },
        { "none", "/srv/data", "ro,bind", "/srv/data", SOURCE_IS_BIND },
        { "ext4", "/dev/sdb1", "", "/dev/sdb1", SOURCE_IS_DISK },
        { "ceph", "mon:/", "", "mon:/", SOURCE_IS_OTHER },
        { "tmpfs", "tmpfs", "size=1m", NULL, 0 },
        { "", "", "", NULL, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct str_map_item items[] = { { unconst("device"), unconst(rows[i].device) },
                                        { unconst("o"), unconst(rows[i].words) },
                                        { unconst("type"), unconst(rows[i].type) } };
        struct driver driver = { .options = { items, ARRAY_LEN(items) } };
        struct volume_options options = { .driver_config = &driver };
        struct source source;

        assert_int_equal(
            source_of_mount(&(struct mount){ .type = MOUNT_VOLUME, .volume_options = &options },
                            &source),
            rows[i].name != NULL);
        if (rows[i].name == NULL)
            continue;
        assert_string_equal(source.name, rows[i].name);
        assert_int_equal(source.kind, rows[i].kind);
        assert_true(source.keeps_data);
    }
}

TEST(test_each_name_of_all_containers_is_listed_once)
{
    struct mount mounts[] = { { .type = MOUNT_BIND, .source = unconst("/a") },
                              { .type = MOUNT_BIND, .source = unconst("/a") },
                              { .type = MOUNT_BIND, .source = unconst("/{{.Task.Slot}}") } };
    struct task_container c = { .mounts = { mounts, ARRAY_LEN(mounts) } }, plain = { 0 };
    const struct task_spec spec = { .container = &c };
    struct str_list names = { 0 };

    assert_int_equal(str_map_set(&c.labels, LABEL_DEVICES, "/dev/x:/dev/y,vendor.com/gpu=0"), 0);
    assert_int_equal(str_map_set(&c.labels, LABEL_SIDECARS,
                                 "[{\"Name\":\"s\",\"ContainerSpec\":{\"Image\":\"i\",\"Mounts\":[{"
                                 "\"Type\":\"bind\",\"Source\":\"/b\",\"Target\":\"/b\"}]}}]"),
                     0);
    assert_int_equal(sources_add_names(&spec, &names), 0);
    assert_int_equal(names.count, 4);
    assert_true(str_list_has(&names, "/a") && str_list_has(&names, "/b") &&
                str_list_has(&names, "/dev/x") && str_list_has(&names, "vendor.com/gpu=0"));
    assert_false(sources_differ(&spec, &spec));
    assert_true(sources_differ(NULL, &spec));
    assert_false(sources_differ(&(struct task_spec){ .container = &plain }, NULL));
    str_list_clear(&names);
    str_map_clear(&c.labels);
}

TEST(test_a_writable_mount_has_data_unless_it_is_marked)
{
    static const struct {
        enum mount_type type;
        const char *source, *marks;
        bool read_only;
        enum data_place place;
    } rows[] = {
        { MOUNT_BIND, "/srv/db", "", false, DATA_ON_NODE },
        { MOUNT_BIND, "/srv/db", "", true, DATA_NOWHERE },
        { MOUNT_BIND, "/srv/{{.Task.Slot}}", "", false, DATA_ON_NODE },
        { MOUNT_BIND, "/run/docker.sock", "", false, DATA_NOWHERE },
        { MOUNT_BIND, "/nas", "", false, DATA_ON_SHARE },
        { MOUNT_BIND, "/gluster", "", false, DATA_ON_SHARE },
        { MOUNT_BIND, "/nas", "/nas=cache", false, DATA_NOWHERE },
        { MOUNT_BIND, "/srv/db", "/logs=cache,/data/=share", false, DATA_ON_SHARE },
        { MOUNT_BIND, "/srv/db/", "/srv/db=cache", false, DATA_NOWHERE },
        { MOUNT_BIND, "/srv/db", "/srv=cache,/data/a=cache", false, DATA_ON_NODE },
        { MOUNT_VOLUME, "", "", false, DATA_ON_NODE },
        { MOUNT_VOLUME, "", "/data=cache", false, DATA_NOWHERE },
        { MOUNT_VOLUME, "rows", "/data=cache", false, DATA_ON_NODE },
        { MOUNT_TMPFS, "", "", false, DATA_NOWHERE },
    };
    struct source_report shares[] = { { .name = unconst("/nas"), .server = unconst("192.0.2.1") },
                                      { .name = unconst("/gluster"), .is_shared = true } };
    const struct node n = { .description.observed.sources = { shares, ARRAY_LEN(shares) } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct str_map_item label = { unconst(LABEL_MOUNTS), unconst(rows[i].marks) };
        const struct mount m = { .type = rows[i].type,
                                 .source = unconst(rows[i].source),
                                 .target = unconst("/data"),
                                 .read_only = rows[i].read_only };

        assert_int_equal(mount_marks_check(&(struct str_map){ &label, 1 }, &(struct errmsg){}), 0);
        assert_int_equal(mount_place(&(struct str_map){ &label, 1 }, &m, &n), rows[i].place);
    }
}

TEST(test_a_malformed_mark_is_refused)
{
    static const char *const values[] = { "/data", "data=cache", "/data=tmp", "/a=cache, /b=cache",
                                          "=cache" };

    for (size_t i = 0; i < ARRAY_LEN(values); i++) {
        struct str_map_item label = { unconst(LABEL_MOUNTS), unconst(values[i]) };

        assert_int_equal(mount_marks_check(&(struct str_map){ &label, 1 }, &(struct errmsg){}),
                         ERR_INVALID);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_source_of_a_volume_follows_from_its_options),
        cmocka_unit_test(test_each_name_of_all_containers_is_listed_once),
        cmocka_unit_test(test_a_writable_mount_has_data_unless_it_is_marked),
        cmocka_unit_test(test_a_malformed_mark_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
