/* node/shared/store/lmdb_check.c - Reads every page that an LMDB file uses, and catches the faults. */
#include "node/shared/store/lmdb_check.h"

#include <setjmp.h>
#include <signal.h>
#include <stdint.h>
#include <string.h>

#define FREE_PAGES 0 /* the two trees of every file, as LMDB's own tools number them */
#define ROWS       1
#define META_PAGES 2

struct check {
    sigjmp_buf escape;
    MDB_txn *txn;
    MDB_cursor *cursors[ROWS + 1];
};

static const int faults[] = { SIGBUS, SIGSEGV, SIGFPE };
static struct sigaction usual[ARRAY_LEN(faults)];
static thread_local struct check *running;

static void restore_handlers(void)
{
    for (size_t i = 0; i < ARRAY_LEN(faults); i++)
        (void)sigaction(faults[i], &usual[i], NULL); /* fails only for an unknown signal */
}

static void on_fault(UNUSED int number)
{
    if (running != NULL)
        siglongjmp(running->escape, 1);
    restore_handlers(); /* The fault is another thread's, and occurs again after the return. */
}

static void on_assertion(UNUSED MDB_env *env, UNUSED const char *text)
{
    if (running != NULL)
        siglongjmp(running->escape, 1);
}

static void touch(MDB_val value, size_t page_size)
{
    const volatile uint8_t *bytes = value.mv_data;

    for (size_t at = 0; at < value.mv_size; at += page_size)
        (void)bytes[at];
    if (value.mv_size > 0)
        (void)bytes[value.mv_size - 1];
}

/* The value is a count, followed by that many page numbers. */
static bool lists_pages(MDB_val value, size_t last_page)
{
    const uint8_t *bytes = value.mv_data;
    size_t count, page;

    if (value.mv_size < sizeof(count))
        return false;
    memcpy(&count, bytes, sizeof(count));
    if (count >= value.mv_size / sizeof(page))
        return false;
    for (size_t i = 1; i <= count; i++) {
        memcpy(&page, bytes + i * sizeof(page), sizeof(page));
        if (page < META_PAGES || page > last_page)
            return false;
    }
    return true;
}

static int read_tree(struct check *c, MDB_dbi tree, size_t last_page)
{
    MDB_val key, value;
    MDB_stat expected;
    size_t count = 0;
    int rc = mdb_stat(c->txn, tree, &expected);

    if (rc == 0)
        rc = mdb_cursor_open(c->txn, tree, &c->cursors[tree]);
    if (rc != 0)
        return rc;
    while ((rc = mdb_cursor_get(c->cursors[tree], &key, &value, MDB_NEXT)) == 0) {
        touch(key, expected.ms_psize);
        touch(value, expected.ms_psize);
        if (++count > expected.ms_entries || (tree == FREE_PAGES && !lists_pages(value, last_page)))
            return MDB_CORRUPTED;
    }
    return rc == MDB_NOTFOUND && count == expected.ms_entries ? 0 : MDB_CORRUPTED;
}

static int open_and_read(struct check *c, MDB_env *env, const char *dir)
{
    MDB_envinfo info;
    int rc;

    if (sigsetjmp(c->escape, 1) != 0)
        return MDB_CORRUPTED;
    rc = mdb_env_open(env, dir, MDB_NOTLS, 0600);
    if (rc == 0)
        rc = mdb_env_info(env, &info);
    if (rc == 0)
        rc = mdb_txn_begin(env, NULL, MDB_RDONLY, &c->txn);
    if (rc == 0)
        rc = read_tree(c, FREE_PAGES, info.me_last_pgno);
    return rc == 0 ? read_tree(c, ROWS, info.me_last_pgno) : rc;
}

int lmdb_open_checked(MDB_env *env, const char *dir)
{
    const struct sigaction catching = { .sa_handler = on_fault };
    struct check c = { 0 };
    int rc = mdb_env_set_assert(env, on_assertion);

    if (rc != 0)
        return rc;
    running = &c;
    for (size_t i = 0; i < ARRAY_LEN(faults); i++)
        (void)sigaction(faults[i], &catching, &usual[i]);
    rc = open_and_read(&c, env, dir);
    restore_handlers();
    running = NULL;
    mdb_cursor_close(c.cursors[FREE_PAGES]); /* These accept NULL. */
    mdb_cursor_close(c.cursors[ROWS]);
    mdb_txn_abort(c.txn);
    return rc;
}
