/* The copy of the store on disk: a sound file always opens, and a damaged one is refused without a crash. */
#include <fcntl.h>
#include <lmdb.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/prng.h"
#include "base/sys/file.h"
#include "node/shared/store/store_disk.h"
#include "tests/support/unit.h"

static const uint8_t key[STORE_DISK_KEY_LEN] = { 1 };
static struct path dir, data;
static struct store *wanted;
static struct prng prng;
static struct buf file;
static size_t page;

static int set_up(UNUSED void **state)
{
    dir = path_of("/tmp/shoal-store-XXXXXX");
    assert_non_null(mkdtemp(dir.text));
    data = path_of("%s/data.mdb", dir.text);
    page = MIN((size_t)sysconf(_SC_PAGESIZE), 32 * KIB); /* as LMDB chooses it */
    prng_init(&prng, 1);
    buf_init(&file, GIB);
    return store_new(&wanted);
}

static int tear_down(UNUSED void **state)
{
    store_free(wanted);
    buf_deinit(&file);
    return unlink(data.text) | unlink(path_of("%s/lock.mdb", dir.text).text) | rmdir(dir.text);
}

static void create_or_remove(struct store_batch *b, uint8_t number, size_t len)
{
    static uint8_t zeros[300000];
    struct config c = { .id = id_from_random((uint8_t[ID_RANDOM_LEN]){ number, 1 }) };
    const struct object *old = store_get(wanted, OBJECT_CONFIG, &c.id);
    struct transaction t = { 0 };
    struct store_changes changes;
    struct errmsg why;

    c.spec = (struct config_spec){ .name = c.id.text, .data = { .ptr = zeros, .len = len } };
    assert_int_equal(old != NULL ? transaction_remove(&t, OBJECT_CONFIG, old)
                                 : transaction_create(&t, OBJECT_CONFIG, config_object(&c)),
                     0);
    assert_int_equal(store_apply(wanted, store_applied(wanted) + 1, &t, &changes, &why), 0);
    assert_int_equal(store_batch_add(b, &changes, store_applied(wanted)), 0);
    fields_deinit(&transaction_type, &t);
}

/* Commits one batch, and reads the file. */
static void churn(unsigned changes, unsigned objects, size_t len_max)
{
    struct store_disk *d;
    struct store_batch *b;

    assert_int_equal(store_disk_open(dir.text, key, &d, &(struct errmsg){ "" }), 0);
    assert_int_equal(store_batch_new(&b), 0);
    while (changes-- > 0) {
        size_t len = prng_range(&prng, 1, len_max);

        create_or_remove(b, (uint8_t)prng_below(&prng, objects), len);
    }
    assert_int_equal(store_disk_commit(d, b), 0);
    store_batch_free(b);
    store_disk_close(d);
    buf_clear(&file);
    assert_int_equal(file_read(AT_FDCWD, data.text, &file), 0);
}

/* Either the file has exactly the wanted objects, or it is reported as corrupt. */
static bool opens(void)
{
    struct store_disk *d = NULL;
    struct store_iter it;
    struct errmsg why;
    struct store *s;
    int rc = store_disk_open(dir.text, key, &d, &why);

    assert_int_equal(store_new(&s), 0);
    if (rc == 0)
        rc = store_disk_load(d, s, &why);
    store_disk_close(d);
    if (rc == 0) {
        assert_int_equal(store_applied(s), store_applied(wanted));
        assert_int_equal(store_count(s, OBJECT_CONFIG), store_count(wanted, OBJECT_CONFIG));
        STORE_EACH (&it, wanted, OBJECT_CONFIG, struct config, c)
            assert_true(fields_equal(&config_type, c, store_config(s, &c->id)));
    } else {
        assert_int_equal(rc, ERR_CORRUPT);
    }
    store_free(s);
    return rc == 0;
}

static size_t length_on_disk(void)
{
    struct stat st;

    assert_int_equal(stat(data.text, &st), 0);
    return (size_t)st.st_size;
}

static bool ends_before_last_page(void)
{
    MDB_envinfo info;
    MDB_env *env;

    assert_int_equal(mdb_env_create(&env), 0);
    assert_int_equal(mdb_env_open(env, dir.text, MDB_RDONLY | MDB_NOLOCK, 0), 0);
    assert_int_equal(mdb_env_info(env, &info), 0);
    mdb_env_close(env);
    return file.len < (info.me_last_pgno + 1) * page;
}

TEST(test_a_file_that_ends_before_its_last_free_page_opens)
{
    unsigned short_files = 0;

    for (size_t round = 1; round <= 60; round++) {
        churn(6, 2, round * 5000);
        short_files += ends_before_last_page();
        assert_true(opens());
    }
    assert_true(short_files > 0);
}

TEST(test_a_file_that_lacks_a_used_page_is_refused_and_left_alone)
{
    churn(60, 200, 3000); /* After one transaction the last page is in use. */
    for (size_t len = file.len - page; len > 0; len -= page / 2) {
        assert_int_equal(truncate(data.text, (off_t)len), 0);
        assert_false(opens());
        assert_int_equal(length_on_disk(), len);
    }
}

TEST(test_an_overwritten_page_causes_no_crash_and_no_silent_loss)
{
    uint8_t noise[32 * KIB];
    unsigned refused = 0;
    int fd;

    for (int i = 0; i < 3; i++)
        churn(20, 200, 3000);
    fd = open(data.text, O_WRONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    for (size_t at = 0; at < file.len; at += page) {
        memset(noise, 0, page);
        for (int i = 0; i < 4; i++) {
            assert_int_equal(pwrite(fd, noise, page, (off_t)at), page);
            refused += !opens();
            prng_bytes(&prng, noise, page);
        }
        assert_int_equal(pwrite(fd, file.ptr + at, page, (off_t)at), page);
    }
    assert_int_equal(close(fd), 0);
    assert_true(refused > 0);
    assert_true(opens());
}

#define CASE(name) cmocka_unit_test_setup_teardown(test_##name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_file_that_ends_before_its_last_free_page_opens),
        CASE(a_file_that_lacks_a_used_page_is_refused_and_left_alone),
        CASE(an_overwritten_page_causes_no_crash_and_no_silent_loss),
    };

    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
