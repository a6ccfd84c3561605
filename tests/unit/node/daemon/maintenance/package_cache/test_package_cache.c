#include <stdlib.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/daemon/maintenance/package_cache/package_cache.h"
#include "runtime/host/digest.h"
#include "runtime/host/tree.h"
#include "tests/support/unit.h"

#define DEB     "shoal_0.5.0~debian12_amd64.deb"
#define ARCHIVE "shoal-0.5.0-linux-x86_64.tar.gz"

static struct path dir;
static struct digest digest; /* of "package" */

static int set_up(UNUSED void **state)
{
    dir = path_of("/tmp/shoal-packages.XXXXXX");
    digest = digest_of(slice_of_str("package"));
    return mkdtemp(dir.text) == NULL;
}

static int tear_down(UNUSED void **state)
{
    return tree_remove(dir.text);
}

static int put(const char *name, const char *text)
{
    return package_cache_put(dir.text, &(struct maintenance_file){ unconst(name), digest.text },
                             slice_of_str(text), &(struct errmsg){ "" });
}

static int verify(const char *name)
{
    return package_cache_verify(dir.text, &(struct maintenance_file){ unconst(name), digest.text });
}

TEST(test_only_bytes_with_the_digest_count)
{
    struct path path;

    assert_int_equal(put(DEB, "damaged"), ERR_INVALID);
    assert_int_equal(verify(DEB), ERR_NOT_FOUND);
    assert_int_equal(put(DEB, "package"), 0);
    assert_int_equal(verify(DEB), 0);
    assert_int_equal(package_cache_find(dir.text, DEB, &path), 0);
    assert_int_equal(file_write(path.text, slice_of_str("damaged"), 0600), 0);
    assert_int_equal(verify(DEB), ERR_CORRUPT);
}

TEST(test_a_name_is_never_a_path)
{
    struct bytes piece = { 0 };

    assert_int_equal(put("../" DEB, "package"), ERR_INVALID);
    assert_int_equal(put(DEB, "package"), 0);
    assert_int_equal(package_cache_read(dir.text, "../files/" DEB, 0, 8, &piece), ERR_NOT_FOUND);
    assert_int_equal(package_cache_read(dir.text, DEB, 4, 8, &piece), 0);
    assert_int_equal(piece.len, 3);
    bytes_clear(&piece);
}

TEST(test_it_keeps_one_version)
{
    assert_int_equal(put(DEB, "package"), 0);
    assert_int_equal(put(ARCHIVE, "package"), 0);
    assert_int_equal(verify(DEB), 0);
    assert_int_equal(put("shoal_0.5.1~debian12_amd64.deb", "package"), 0);
    assert_int_equal(verify(DEB), ERR_NOT_FOUND);
    assert_int_equal(verify(ARCHIVE), ERR_NOT_FOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_only_bytes_with_the_digest_count, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_name_is_never_a_path, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_it_keeps_one_version, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
