/* The input as a key's text, as a file, and as the record inside of a file. */
#include <string.h>

#include "base/check.h"
#include "node/shared/backup/backup.h"
#include "node/shared/backup/restore.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void as_key(struct slice input)
{
    uint8_t key[BACKUP_KEY_LEN], again[BACKUP_KEY_LEN];
    char text[256] = "";

    if (input.len > 0)
        memcpy(text, input.ptr, MIN(input.len, sizeof(text) - 1));
    if (backup_key_parse(text, key) < 0)
        return;
    backup_key_format(key, text);
    CHECK(backup_key_parse(text, again) == 0);
    CHECK(memcmp(key, again, sizeof(key)) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const uint8_t unused_key[BACKUP_KEY_LEN] = { 0 };
    struct errmsg why;
    struct backup b;

    as_key(slice_of(data, len));
    CHECK(backup_decode(slice_of(data, len), unused_key, &b, &why) < 0);
    if (backup_decode_record(slice_of(data, len), &b) == 0 &&
        restore_prepare(b.store, &b.node, 1, &(struct join_secrets){ 0 }, b.created_at) == 0)
        CHECK(store_node(b.store, &b.node)->spec.role == ROLE_MANAGER);
    backup_deinit(&b);
    return 0;
}
