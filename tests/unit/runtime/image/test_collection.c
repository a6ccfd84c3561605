/* What a collection of blobs spares. */
#include <stdlib.h>
#include <unistd.h>

#include "runtime/host/tree.h"
#include "runtime/image/blob.h"
#include "tests/support/unit.h"

static bool keep_none(UNUSED void *arg, UNUSED const struct digest *digest)
{
    return false;
}

TEST(test_a_build_that_ends_during_a_collection_keeps_its_blobs)
{
    char dir[] = "/tmp/shoal-collection-XXXXXX";
    const struct slice bytes = slice_of_str("a manifest");
    struct blob_prune pruned = { 0 };
    struct blob_store store;
    struct blob_use build;
    struct errmsg why;
    struct path blob;

    assert_non_null(mkdtemp(dir));
    assert_int_equal(blob_store_init(&store, dir, &why), 0);
    blob = path_of("%s/sha256/%s", store.dir.text, digest_of(bytes).text + strlen("sha256:"));
    blob_use_begin(&store, &build);
    assert_int_equal(file_write(blob.text, bytes, 0600), 0);

    blob_collection_begin(&store); /* it finds no reference yet */
    blob_use_end(&store, &build);
    assert_int_equal(blob_prune(&store, keep_none, NULL, &pruned), 0);
    blob_collection_end(&store);
    assert_int_equal(access(blob.text, F_OK), 0);

    blob_collection_begin(&store); /* the next one would have found it */
    assert_int_equal(blob_prune(&store, keep_none, NULL, &pruned), 0);
    blob_collection_end(&store);
    assert_int_equal(pruned.count, 1);

    blob_store_deinit(&store);
    assert_int_equal(tree_remove(dir), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_build_that_ends_during_a_collection_keeps_its_blobs),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
