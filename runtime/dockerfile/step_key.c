/* Computes the cache key of a build step, as the SHA-256 of a sequence of parts. */
#include "runtime/dockerfile/step_key.h"

#include <sodium.h>

#include "base/buf.h"
#include "base/unconst.h"
#include "base/units.h"

/* Change this text whenever the same step would produce other files, to invalidate old entries. */
#define KEY_VERSION  "step 1"
#define PART_LEN_MAX (16 * MIB)

/* Each part begins with its length, so that no other sequence of parts gives the same bytes. */
static void add_part(crypto_hash_sha256_state *key, struct slice part)
{
    const uint64_t len = part.len;

    (void)crypto_hash_sha256_update(key, (const uint8_t *)&len, sizeof(len));
    (void)crypto_hash_sha256_update(key, part.ptr, part.len);
}

static int add_encoded(crypto_hash_sha256_state *key, const struct fields *type, const void *value,
                       struct errmsg *f)
{
    struct buf bytes;
    int rc;

    buf_init(&bytes, PART_LEN_MAX);
    rc = fields_encode(type, value, &bytes, f);
    add_part(key, buf_slice(&bytes));
    buf_deinit(&bytes);
    return rc;
}

static struct digest finish(crypto_hash_sha256_state *key)
{
    uint8_t sum[crypto_hash_sha256_BYTES];
    struct digest d = { "sha256:" };

    (void)crypto_hash_sha256_final(key, sum);
    (void)sodium_bin2hex(d.text + strlen(d.text), DIGEST_HEX_LEN + 1, sum, sizeof(sum));
    return d;
}

static int add_input(crypto_hash_sha256_state *key, const struct step_input *in,
                     const struct step_source *source, struct errmsg *f)
{
    struct step_input keyed = *in; /* borrows */

    /* The digest replaces the location, so that renaming a stage keeps the cache valid. The kind of
     * source still counts, because it decides who owns the copies. */
    if (source->origin != STEP_ORIGIN_NAMED) {
        keyed.place = NULL;
        keyed.path = unconst(source->origin == STEP_ORIGIN_CONTEXT ? "context" : "stage");
    }
    add_part(key, slice_of_str(source->contents.text));
    return add_encoded(key, &step_input_type, &keyed, f);
}

int step_key(const struct step_key_parts *parts, struct digest *out, struct errmsg *f)
{
    const struct step_action *action = parts->action;
    struct step_action rest = *action; /* borrows */
    crypto_hash_sha256_state key;
    int rc;

    (void)crypto_hash_sha256_init(&key);
    add_part(&key, slice_of_str(KEY_VERSION));
    rest.inputs.count = 0;
    rc = add_encoded(&key, &step_action_type, &rest, f);
    for (size_t i = 0; rc == 0 && i < action->inputs.count; i++)
        rc = add_input(&key, &action->inputs.items[i], &parts->sources[i], f);
    /* Only a command can observe these options, so they must not invalidate a copy. */
    if (action->kind == STEP_RUNS)
        add_part(&key, parts->run_options);
    add_part(&key, slice_of_str(parts->parent.text));
    *out = finish(&key);
    return rc;
}

int step_selection_key(const struct step_action *action, size_t index, const struct digest *tree,
                       struct digest *out, struct errmsg *f)
{
    const struct step_action selection = { .inputs = { &action->inputs.items[index], 1 },
                                           .excludes = action->excludes };
    crypto_hash_sha256_state key;
    int rc;

    (void)crypto_hash_sha256_init(&key);
    rc = add_encoded(&key, &step_action_type, &selection, f);
    add_part(&key, slice_of_str(tree->text));
    *out = finish(&key);
    return rc;
}
