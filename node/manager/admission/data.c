/* Admits secrets and configs: named, labelled bytes that tasks get as files. Their data never changes;
 * only their labels do. Rotation makes a new object. */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/admission/https.h"
#include "node/manager/admission/impl.h"
#include "node/manager/orchestrator/canary.h"
#include "node/manager/policy/data_versions.h"
#include "node/manager/policy/removed.h"
#include "node/shared/https/proxy.h"

#define ROTATION_LEN_MAX (3 * MIB) /* of all objects: a log entry holds 4 MiB */

FIELDS_DEFINE(rotated, ROTATED_FIELDS);

/* How both of them begin, as every object begins with a struct object. */
struct data_spec {
    char *name;
    struct str_map labels;
    struct bytes data;
};

struct data_object {
    struct object head;
    struct data_spec spec;
};

#define ASSERT_BEGINS_AS_DATA(type)                                                           \
    static_assert(offsetof(struct type, spec) == offsetof(struct data_object, spec), "");     \
    static_assert(offsetof(struct type##_spec, name) == offsetof(struct data_spec, name) &&   \
                      offsetof(struct type##_spec, labels) ==                                 \
                          offsetof(struct data_spec, labels) &&                               \
                      offsetof(struct type##_spec, data) == offsetof(struct data_spec, data), \
                  "a " #type " begins as data does")
ASSERT_BEGINS_AS_DATA(secret);
ASSERT_BEGINS_AS_DATA(config);

struct data_kind {
    unsigned kind;
    const struct fields *spec_type;
    size_t len_max;
};

static const struct data_kind *data_kind(unsigned kind)
{
    static const struct data_kind kinds[] = {
        { OBJECT_SECRET, &secret_spec_type, SECRET_DATA_LEN_MAX },
        { OBJECT_CONFIG, &config_spec_type, CONFIG_DATA_LEN_MAX },
    };

    CHECK(kind == OBJECT_SECRET || kind == OBJECT_CONFIG);
    return kind == OBJECT_SECRET ? &kinds[0] : &kinds[1];
}

static const struct data_object *find_data(const struct admit *a, unsigned kind,
                                           const struct id *id)
{
    const struct object *o = store_get(a->store, kind, id);

    return o == NULL || object_is_removed(kind, o) ? NULL
                                                   : (const struct data_object *)(const void *)o;
}

/* --- Create */

#define DATA_NAME_LEN_MAX 64 /* as in node/shared/object/secret.h, and in Docker */

static int check_len(struct admit *a, const struct data_kind *k, size_t len)
{
    if (len > 0 && len <= k->len_max)
        return 0;
    return refuse(a, ERR_INVALID, "%s data must be larger than 0 and less than %zu bytes",
                  object_kind_text(k->kind), k->len_max);
}

static int check_data(struct admit *a, const struct data_kind *k, const struct data_spec *spec)
{
    const char *what = object_kind_text(k->kind);
    int rc = check_name_up_to(a, what, spec->name, DATA_NAME_LEN_MAX);

    if (rc == 0)
        rc = check_free_name(a, k->kind, spec->name);
    return rc < 0 ? rc : check_len(a, k, spec->data.len);
}

int admit_data_create(struct admit *a, unsigned kind, const void *spec, struct id *out_id)
{
    const struct data_kind *k = data_kind(kind);
    int rc = check_data(a, k, spec);
    struct data_object *o;

    if (rc < 0)
        return rc;
    o = (struct data_object *)(void *)object_new(k->kind);
    if (o == NULL)
        return -ENOMEM;
    o->head.id = admit_fresh_id(a);
    rc = fields_copy(k->spec_type, spec, &o->spec);
    if (rc == 0)
        rc = transaction_create(a->out, k->kind, &o->head);
    if (rc == 0)
        *out_id = o->head.id;
    object_free(k->kind, &o->head);
    return rc;
}

/* --- Update */

static struct bytes *file_digest_of(unsigned kind, const struct data_object *o)
{
    return unconst(kind == OBJECT_SECRET ? &object_secret(&o->head)->spec.file_digest
                                         : &object_config(&o->head)->spec.file_digest);
}

static struct slice digest_file(const struct bytes *data, uint8_t out[FILE_DIGEST_LEN])
{
    (void)crypto_generichash(out, FILE_DIGEST_LEN, data->ptr, data->len, NULL, 0);
    return slice_of(out, FILE_DIGEST_LEN);
}

static bool was_rotated(unsigned kind, const struct data_object *o)
{
    return rotation_of(kind, &o->head)->count > 0 || file_digest_of(kind, o)->len > 0;
}

enum sent_data {
    SENT_PRESENT,
    SENT_REPLACED,   /* a rotation has replaced it since it was last sent */
    SENT_UNRECORDED, /* it is either that or new */
    SENT_NEW,
};

/* Clients that read a secret and send it back have no data to send. */
static enum sent_data judge_data(unsigned kind, const struct data_object *o,
                                 const struct bytes *data)
{
    const struct slice last = bytes_slice(file_digest_of(kind, o));
    uint8_t digest[FILE_DIGEST_LEN];

    if (data->len == 0 || slice_equal(bytes_slice(data), bytes_slice(&o->spec.data)))
        return SENT_PRESENT;
    if (slice_equal(last, digest_file(data, digest)))
        return SENT_REPLACED;
    return was_rotated(kind, o) && last.len == 0 ? SENT_UNRECORDED : SENT_NEW;
}

static int record_file(unsigned kind, struct data_object *o, const struct bytes *data)
{
    uint8_t digest[FILE_DIGEST_LEN];

    return bytes_set(file_digest_of(kind, o), digest_file(data, digest));
}

static int copy_labels(const struct str_map *from, struct str_map *to)
{
    int rc = 0;

    str_map_clear(to);
    for (size_t i = 0; i < from->count && rc == 0; i++)
        rc = str_map_set(to, from->items[i].key, from->items[i].value);
    return rc;
}

int admit_data_update(struct admit *a, unsigned kind, const struct id *id, uint64_t version,
                      const void *new_spec, enum data_sender sender)
{
    const struct data_object *stored = find_data(a, kind, id);
    const struct data_spec *spec = new_spec;
    struct data_object *copy;
    enum sent_data sent;
    int rc;

    if (stored == NULL)
        return refuse(a, ERR_NOT_FOUND, "%s %s not found", object_kind_text(kind), id->text);
    rc = check_version(a, &stored->head.version, version);
    if (rc < 0)
        return rc;
    sent = judge_data(kind, stored, &spec->data);
    if (strcmp(spec->name, stored->spec.name) != 0 || sent == SENT_NEW ||
        (sent == SENT_UNRECORDED && sender == SENDER_OTHER))
        return refuse(a, ERR_INVALID, "only updates to Labels are allowed");
    copy = (struct data_object *)(void *)object_copy(kind, &stored->head);
    if (copy == NULL)
        return -ENOMEM;
    rc = copy_labels(&spec->labels, &copy->spec.labels);
    if (rc == 0 && sender == SENDER_DEPLOY && spec->data.len > 0 && was_rotated(kind, stored))
        rc = record_file(kind, copy, &spec->data);
    if (rc == 0)
        rc = transaction_update(a->out, kind, &copy->head);
    object_free(kind, &copy->head);
    return rc < 0 ? rc : sent == SENT_UNRECORDED;
}

/* --- Rotate */

enum retirement { REPLACED, REMOVED };

/* Renames it to NAME.v1; or to its id if it is removed, or that name is taken or too long. The leader
 * deletes it when it is unused. */
static int retire(struct admit *a, unsigned kind, const struct data_object *old,
                  enum retirement why)
{
    struct data_object *copy = (struct data_object *)(void *)object_copy(kind, &old->head);
    char name[2 * OBJECT_NAME_LEN_MAX];
    struct rotation *rotation;
    int rc;

    if (copy == NULL)
        return -ENOMEM;
    rotation = unconst(rotation_of(kind, &copy->head));
    (void)snprintf(name, sizeof(name), "%s.v%" PRIu64, old->spec.name, rotation->count + 1);
    if (why == REMOVED || strlen(name) > OBJECT_NAME_LEN_MAX ||
        store_find_name(a->store, kind, name) != NULL)
        (void)snprintf(name, sizeof(name), "%s", old->head.id.text);
    rotation->is_removed = why == REMOVED;
    rc = str_is_empty(rotation->replaced_by) ? str_set(&rotation->replaced_by, old->spec.name) : 0;
    if (rc == 0)
        rc = str_set(&copy->spec.name, name);
    if (rc == 0)
        rc = transaction_update(a->out, kind, &copy->head);
    object_free(kind, &copy->head);
    return rc;
}

static int create_next(struct admit *a, unsigned kind, const struct data_object *old,
                       struct slice data, const struct id *id)
{
    struct data_object *next = (struct data_object *)(void *)object_copy(kind, &old->head);
    struct rotation *rotation;
    int rc;

    if (next == NULL)
        return -ENOMEM;
    next->head = (struct object){ .id = *id };
    rotation = unconst(rotation_of(kind, &next->head));
    rotation->count++;
    sodium_memzero(next->spec.data.ptr, next->spec.data.len);
    rc = bytes_set(&next->spec.data, data);
    if (rc == 0 && !was_rotated(kind, old))
        rc = record_file(kind, next, &old->spec.data);
    if (rc == 0)
        rc = transaction_create(a->out, kind, &next->head);
    object_free(kind, &next->head);
    return rc;
}

/* Any version: a service that was rolled back has an older one. */
static bool is_version_of(const struct admit *a, unsigned kind, const char *id_text,
                          const char *name)
{
    struct id id;
    const struct data_object *o =
        id_parse(slice_of_str(id_text), &id) < 0 ? NULL : find_data(a, kind, &id);
    const char *former = o == NULL ? NULL : rotation_of(kind, &o->head)->replaced_by;

    return o != NULL && strcmp(str_or(former, o->spec.name), name) == 0;
}

static int follow(struct admit *a, unsigned kind, const struct service *s, const char *name,
                  struct slice data, struct rotated *out)
{
    struct service_spec spec;
    struct data_reference ref;
    bool uses = false;
    int rc;

    for (size_t i = 0; !uses && data_reference_at(&s->spec.task, kind, i, &ref); i++)
        uses = is_version_of(a, kind, *ref.id, name);
    if (!uses)
        return 0;
    rc = kind == OBJECT_SECRET && https_is_proxy(&s->spec) ? admit_https_certificate(a, name, data)
                                                           : 0;
    if (rc < 0)
        return rc;
    rc = fields_copy(&service_spec_type, &s->spec, &spec);
    for (size_t i = 0; rc == 0 && data_reference_at(&spec.task, kind, i, &ref); i++)
        if (is_version_of(a, kind, *ref.id, name))
            rc = str_set(ref.id, out->id.text) < 0 ? -ENOMEM : str_set(ref.name, name);
    if (rc == 0)
        rc = admit_service_follow(a, s, &spec);
    fields_deinit(&service_spec_type, &spec);
    return rc < 0 || service_is_job(&s->spec) ? rc : str_list_append(&out->services, s->spec.name);
}

static bool fits_entry(const struct transaction *t)
{
    size_t len = 0;

    for (size_t i = 0; i < t->changes.count; i++)
        len += t->changes.items[i].object.len;
    return len <= ROTATION_LEN_MAX;
}

static const char *base_name(const struct data_object *o)
{
    return str_or(str_map_get(&o->spec.labels, LABEL_STACK_VERSION_OF), o->spec.name);
}

static bool is_in_use(const struct admit *a, unsigned kind, const struct data_object *o)
{
    struct store_iter it;

    STORE_EACH (&it, a->store, OBJECT_SERVICE, struct service, s)
        if (data_is_used_by(&s->spec.task, kind, &o->head.id))
            return true;
    return false;
}

/* Returns the name of the version that has taken the place of `old`, or NULL. A deploy gives a changed
 * file's data a new name, and keeps the old version for a rollback. */
static const char *successor_of(const struct admit *a, unsigned kind, const struct data_object *old)
{
    const char *replaced_by = rotation_of(kind, &old->head)->replaced_by;
    struct store_iter it;

    if (!str_is_empty(replaced_by))
        return replaced_by;
    if (is_in_use(a, kind, old))
        return NULL;
    STORE_EACH (&it, a->store, kind, struct data_object, other)
        if (strcmp(base_name(other), base_name(old)) == 0 && is_in_use(a, kind, other))
            return str_or(rotation_of(kind, &other->head)->replaced_by, other->spec.name);
    return NULL;
}

int admit_data_rotate(struct admit *a, unsigned kind, const struct id *id, struct slice data,
                      struct rotated *out)
{
    const struct data_object *old = find_data(a, kind, id);
    const char *what = object_kind_text(kind), *successor;
    struct store_iter it;
    int rc;

    *out = (struct rotated){ .id = admit_fresh_id(a) };
    if (old == NULL)
        return refuse(a, ERR_NOT_FOUND, "%s %s not found", what, id->text);
    successor = successor_of(a, kind, old);
    if (successor != NULL)
        return refuse(a, ERR_CONFLICT, "%s %s is an old version; update %s instead", what,
                      old->spec.name, successor);
    rc = check_len(a, data_kind(kind), data.len);
    if (rc == 0)
        rc = retire(a, kind, old, REPLACED);
    if (rc == 0)
        rc = create_next(a, kind, old, data, &out->id);
    STORE_EACH (&it, a->store, OBJECT_SERVICE, struct service, s)
        if (rc == 0)
            rc = follow(a, kind, s, old->spec.name, data, out);
    if (rc == ERR_FULL || (rc == 0 && !fits_entry(a->out)))
        return refuse(a, ERR_INVALID,
                      "%s %s is used by too many services to change them at once; create "
                      "another %s and update them one by one",
                      what, old->spec.name, what);
    return rc;
}

/* --- Remove */

int admit_data_remove(struct admit *a, unsigned kind, const struct id *id)
{
    const struct data_object *stored = find_data(a, kind, id);
    const char *what = object_kind_text(kind);
    struct store_iter it;

    if (stored == NULL)
        return refuse(a, ERR_NOT_FOUND, "%s %s not found", what, id->text);
    STORE_EACH_STORED (&it, a->store, OBJECT_SERVICE, struct service, s)
        if (data_is_used_by(&s->spec.task, kind, id) ||
            (canary_is_active(s) && data_is_used_by(&s->previous_spec->task, kind, id)))
            return refuse(a, ERR_INVALID, "%s '%s' is in use by the following service: %s", what,
                          stored->spec.name, s->spec.name);
    if (kind == OBJECT_SECRET && check_backups_spare(a, id, stored->spec.name) < 0)
        return ERR_INVALID;
    if (rollback_needs(a->store, kind, id) || clone_needs(a->store, kind, &stored->head))
        return retire(a, kind, stored, REMOVED);
    return transaction_remove(a->out, kind, &stored->head);
}
