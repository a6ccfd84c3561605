/* Writes the issuer's documents, and the header and claims of a task's tokens. */
#include "node/shared/oidc/issuer.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/shared/object/audience.h"
#include "node/shared/object/stack.h"

#define BASE64URL   sodium_base64_VARIANT_URLSAFE_NO_PADDING
#define EXPONENT    "AQAB" /* 65537 */
#define EARLY_S     60     /* for a verifier whose clock is behind */
#define KEY_KEPT_NS (ISSUER_LIFETIME_MAX_NS + 300 * (int64_t)NS_PER_S) /* clocks differ */

#define SUBJECT_STACK_LEN_MAX 128 /* OIDC allows a subject 255 characters */
#define SUBJECT_CHARACTERS    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

/* --- Keys */

const struct issuer *issuer_of(const struct store *s)
{
    const struct cluster *c = store_the_cluster(s);

    return c == NULL ? NULL : c->issuer;
}

const struct issuer_key *issuer_signing_key(const struct issuer *is)
{
    for (size_t i = 0; is != NULL && i < is->keys.count; i++)
        if (is->keys.items[i].secret_key.len > 0)
            return &is->keys.items[i];
    return NULL;
}

bool issuer_key_is_needed(const struct issuer_key *key, wall_ns now)
{
    return key->secret_key.len > 0 || key->retired_at > now - KEY_KEPT_NS;
}

struct key_texts {
    char modulus[sodium_base64_ENCODED_LEN(ISSUER_MODULUS_LEN, BASE64URL)];
    char id[sodium_base64_ENCODED_LEN(crypto_hash_sha256_BYTES, BASE64URL)]; /* RFC 7638 */
};

static struct key_texts texts_of_key(const struct issuer_key *key)
{
    uint8_t digest[crypto_hash_sha256_BYTES];
    struct key_texts t;
    char canonical[sizeof(t.modulus) + 64];

    (void)sodium_bin2base64(t.modulus, sizeof(t.modulus), key->modulus, sizeof(key->modulus),
                            BASE64URL);
    (void)snprintf(canonical, sizeof(canonical),
                   "{\"e\":\"" EXPONENT "\",\"kty\":\"RSA\",\"n\":\"%s\"}", t.modulus);
    (void)crypto_hash_sha256(digest, (const uint8_t *)canonical, strlen(canonical));
    (void)sodium_bin2base64(t.id, sizeof(t.id), digest, sizeof(digest), BASE64URL);
    return t;
}

/* --- Documents */

json_t *issuer_discovery(const struct issuer *is)
{
    /* clang-format off */
    return json_pack("{s:s,s:s+,s:s,s:[s],s:[s],s:[s],s:[ssssssssssss]}",
        "issuer", is->url,
        "jwks_uri", is->url, "/keys.json",
        "authorization_endpoint", "urn:shoal:none", /* required, although nobody logs in */
        "response_types_supported", "id_token",
        "subject_types_supported", "public",
        "id_token_signing_alg_values_supported", "RS256",
        "claims_supported", "iss", "sub", "aud", "iat", "nbf", "exp", "jti",
                            "cluster", "stack", "service", "task", "node");
    /* clang-format on */
}

json_t *issuer_key_set(const struct issuer *is, wall_ns now)
{
    json_auto_t *keys = json_array();

    for (size_t i = 0; i < is->keys.count; i++) {
        const struct key_texts t = texts_of_key(&is->keys.items[i]);

        if (issuer_key_is_needed(&is->keys.items[i], now) &&
            json_array_append_new(keys, json_pack("{s:s,s:s,s:s,s:s,s:s,s:s}", "kty", "RSA", "use",
                                                  "sig", "alg", "RS256", "kid", t.id, "n",
                                                  t.modulus, "e", EXPONENT)) < 0)
            return NULL;
    }
    return json_pack("{s:O}", "keys", keys);
}

/* --- Tokens */

int issuer_check_service(const struct store *s, const struct service_spec *spec, struct errmsg *why)
{
    const char *stack = stack_of(spec);
    size_t len = strspn(stack, SUBJECT_CHARACTERS);

    if (issuer_signing_key(issuer_of(s)) == NULL)
        return errmsg_set(why, ERR_INVALID, ISSUER_IS_OFF);
    /* The label may be any text. With a colon, its subject could begin like that of another stack. */
    if (stack[len] != '\0' || len > SUBJECT_STACK_LEN_MAX)
        return errmsg_set(why, ERR_INVALID,
                          "with --identity, the name of the stack may have up to %d letters, "
                          "digits, '-', '_' and '.'",
                          SUBJECT_STACK_LEN_MAX);
    return 0;
}

int issuer_append_part(struct buf *token, struct slice bytes)
{
    size_t cap = sodium_base64_ENCODED_LEN(bytes.len, BASE64URL);
    int rc = token->len == 0 ? 0 : buf_append(token, ".", 1);

    if (rc == 0)
        rc = buf_reserve(token, cap);
    if (rc == 0)
        token->len += strlen(sodium_bin2base64((char *)token->ptr + token->len, cap, bytes.ptr,
                                               bytes.len, BASE64URL));
    return rc;
}

/* Takes `json`, which may be NULL. */
static int append_json(struct buf *token, json_t *json)
{
    char text[ISSUER_TOKEN_LEN_MAX];
    size_t len = json_dumpb(json, text, sizeof(text), JSON_COMPACT);

    json_decref(json);
    if (len == 0)
        return -ENOMEM;
    return len > sizeof(text) ? ERR_TOO_LARGE : issuer_append_part(token, slice_of(text, len));
}

static json_t *claims_of(const struct cluster *c, const struct service_spec *spec,
                         const struct token_order *order, const struct audience *audience)
{
    json_int_t now_s = order->now / (int64_t)NS_PER_S;

    /* clang-format off */
    return json_pack("{s:s,s:s+++++,s:s,s:I,s:I,s:I,s:s++,s:s,s:s,s:s,s:s,s:s}",
        "iss", c->issuer->url,
        "sub", "shoal:", c->id.text, ":stack:", stack_of(spec), ":service:", spec->name,
        "aud", audience->text,
        "iat", now_s - EARLY_S,
        "nbf", now_s - EARLY_S,
        "exp", now_s + c->issuer->lifetime / (int64_t)NS_PER_S,
        "jti", order->serial.text, ".", audience->name,
        "cluster", c->id.text,
        "stack", stack_of(spec),
        "service", spec->name,
        "task", order->task.text,
        "node", order->node.text);
    /* clang-format on */
}

static int draft_one(const struct cluster *c, const struct service_spec *spec,
                     const struct token_order *order, const struct audience *audience,
                     struct str_map *out)
{
    const struct key_texts key = texts_of_key(issuer_signing_key(c->issuer));
    struct buf token;
    int rc;

    buf_init(&token, ISSUER_TOKEN_LEN_MAX);
    rc = append_json(&token,
                     json_pack("{s:s,s:s,s:s}", "alg", "RS256", "typ", "JWT", "kid", key.id));
    if (rc == 0)
        rc = append_json(&token, claims_of(c, spec, order, audience));
    if (rc == 0)
        rc = str_map_set(out, audience->name, (const char *)token.ptr);
    buf_deinit(&token);
    return rc;
}

int issuer_draft(const struct store *s, const struct token_order *order, struct str_map *out,
                 struct errmsg *why)
{
    const struct task *task = store_task(s, &order->task);
    const struct service *service = task == NULL ? NULL : store_service(s, &task->service_id);
    struct audiences all;
    int rc;

    if (service == NULL || !tokens_are_granted(task, &order->node))
        return errmsg_set(why, ERR_FORBIDDEN, "the task is no longer meant to run on this node");
    rc = audiences_read(&task->spec, &all, why);
    if (rc == 0)
        rc = issuer_check_service(s, &service->spec, why);
    for (size_t i = 0; rc == 0 && i < all.count; i++)
        rc = draft_one(store_the_cluster(s), &service->spec, order, &all.items[i], out);
    return rc;
}
