/* What a node reports of its images. */
#include <stdio.h>

#include "node/worker/agent/image_report.h"
#include "runtime/build.h"
#include "tests/support/unit.h"

#define HEX(c)       c c c c c c c c
#define DIGEST(c)    "sha256:" HEX(HEX(c))
#define NAMES(...)   ((const char *const[]){ __VA_ARGS__ })
#define LAYERS(list) "\"rootfs\":{\"diff_ids\":[" list "]}"

static const struct kept_image_list nothing_kept;

static struct image_info image_named(const char *const *names, const char *digest)
{
    static const char *const none[] = { NULL };

    return (struct image_info){ .id = "",
                                .manifest_digest = digest,
                                .index_digest = "",
                                .names = names,
                                .repo_digests = none,
                                .config = "{}",
                                .architecture = "amd64" };
}

TEST(test_an_image_is_found_by_each_way_to_name_it)
{
    struct image_info image = image_named(NAMES("docker.io/library/web:latest", NULL), DIGEST("a"));
    struct image_report r = { .err = 0 };

    image.id = DIGEST("b");
    image.index_digest = DIGEST("c");
    image_report_add(&r, &image, &nothing_kept);
    assert_int_equal(image_report_finish(&r), 0);
    assert_int_equal(r.images.listing, IMAGES_COMPLETE);
    assert_non_null(node_image_find(&r.images, image_key("web")));
    assert_non_null(node_image_find(&r.images, image_key("other:2@" DIGEST("a"))));
    assert_non_null(node_image_find(&r.images, image_key(DIGEST("b"))));
    assert_non_null(node_image_find(&r.images, image_key("web@" DIGEST("c"))));
    assert_null(node_image_find(&r.images, image_key("web:latest@" DIGEST("d"))));
    assert_null(node_image_find(&r.images, image_key("web:2")));
    assert_int_equal(r.images.in_registry.count, 0);
    image_report_deinit(&r);
}

TEST(test_a_pull_vouches_only_for_its_repository)
{
    struct image_info image = image_named(NAMES(NULL), DIGEST("a"));
    struct image_report r = { .err = 0 };

    image.repo_digests = NAMES("docker.io/library/web@" DIGEST("a"), NULL);
    image.origin = IMAGE_FROM_REGISTRY;
    image_report_add(&r, &image, &nothing_kept);
    assert_true(image_keys_have(&r.images.in_registry, image_registry_key("web:1@" DIGEST("a"))));
    assert_false(image_keys_have(&r.images.in_registry, image_registry_key("app@" DIGEST("a"))));
    image_report_deinit(&r);
}

TEST(test_a_built_image_names_its_bases_that_were_not_pulled)
{
    struct image_info all[] = {
        image_named(NAMES("shoal.alt/app:1", NULL), DIGEST("0")),
        image_named(NAMES("localhost/base:1", NULL), DIGEST("a")),
        image_named(NAMES("localhost/tools:1", NULL), DIGEST("b")),
        image_named(NAMES("localhost/pulled:1", NULL), DIGEST("c")),
        image_named(NAMES("localhost/other:1", NULL), DIGEST("d")),
    };
    struct image_report r = { .err = 0 };
    const struct str_list *bases;

    all[0].config = "{\"" BUILD_INPUTS_MEMBER "\":[\"tools\"]," LAYERS("\"x\",\"y\"") "}";
    all[1].config = all[3].config = "{" LAYERS("\"x\"") "}";
    all[2].id = "tools";
    all[3].origin = IMAGE_FROM_REGISTRY;
    all[4].config = "{" LAYERS("\"y\"") "}";
    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        image_report_add(&r, &all[i], &nothing_kept);
    assert_int_equal(image_report_finish(&r), 0);
    bases = &r.images.list.items[0].bases;
    assert_int_equal(bases->count, 2);
    assert_string_equal(bases->items[0], "localhost/base:1@" DIGEST("a"));
    assert_string_equal(bases->items[1], "localhost/tools:1@" DIGEST("b"));
    image_report_deinit(&r);
}

TEST(test_a_long_list_is_partial_but_has_the_kept_images)
{
    struct kept_image last = { .reference = (char[]){ "web:2000" } };
    struct image_report r = { .err = 0 };

    for (unsigned i = 0; i <= 2000; i++) {
        char name[16];
        const struct image_info image = image_named(NAMES(name, NULL), "");

        (void)snprintf(name, sizeof(name), "web:%u", i);
        image_report_add(&r, &image, &(struct kept_image_list){ &last, 1 });
    }
    assert_int_equal(image_report_finish(&r), 0);
    assert_int_equal(r.images.listing, IMAGES_PARTIAL);
    assert_in_range(r.images.list.count, 1, NODE_IMAGES_MAX);
    assert_non_null(node_image_find(&r.images, image_key("web:2000")));
    image_report_deinit(&r);
}

TEST(test_a_report_keeps_its_bytes)
{
    static const uint8_t golden[] = { 0x82, 1, 3, 2, 0x91, 0x82, 1, 0x91, 7, 2, 9 };
    struct node_image image = { .keys = { (uint64_t[]){ 7 }, 1 }, .size = 9 };
    const struct node_images all = { .listing = IMAGES_COMPLETE, .list = { &image, 1 } };
    struct buf bytes;

    buf_init(&bytes, 64);
    assert_int_equal(fields_encode(&node_images_type, &all, &bytes, NULL), 0);
    assert_int_equal(bytes.len, sizeof(golden));
    assert_memory_equal(bytes.ptr, golden, sizeof(golden));
    buf_deinit(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_image_is_found_by_each_way_to_name_it),
        cmocka_unit_test(test_a_pull_vouches_only_for_its_repository),
        cmocka_unit_test(test_a_built_image_names_its_bases_that_were_not_pulled),
        cmocka_unit_test(test_a_long_list_is_partial_but_has_the_kept_images),
        cmocka_unit_test(test_a_report_keeps_its_bytes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
