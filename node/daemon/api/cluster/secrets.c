/* node/daemon/api/cluster/secrets.c - This file answers /secrets and /configs: the same requests on two kinds of
 * objects.
 *
 * A secret's data never leaves the managers this way: its field is SECRET, so JSON leaves it
 * out. A config's data does. */
#include <string.h>

#include "base/err.h"
#include "base/slice.h"
#include "node/daemon/api/cluster/certificates.h"
#include "node/daemon/api/http/object_stream.h"
#include "node/daemon/api/http/scoped.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/http/warnings.h"
#include "node/daemon/api/json/list.h"
#include "node/manager/orchestrator/writers.h"
#include "node/manager/policy/removed.h"
#include "node/shared/object/text/template.h"

static const struct str_map *labels_of(unsigned kind, const struct object *o)
{
    return kind == OBJECT_SECRET ? &object_secret(o)->spec.labels : &object_config(o)->spec.labels;
}

static void list(struct request *r, unsigned kind)
{
    static const char *const known[] = { "id", "label", "name", "names", NULL };
    struct filters f;
    struct store_iter it;
    json_t *ids;

    if (!request_filters(r, &f, known))
        return;
    ids = json_array();
    for (const struct object *o = store_first(request_store(r), kind, &it); o != NULL;
         o = store_next(&it)) {
        const char *name = object_name(kind, o);

        if (object_is_removed(kind, o) || !filters_prefix(&f, "id", o->id.text) ||
            !filters_prefix(&f, "name", name) || !filters_exact(&f, "names", name) ||
            !filters_labels(&f, "label", labels_of(kind, o)) || !scoped_sees(r, kind, o))
            continue;
        list_json_add(&ids, json_string(o->id.text));
    }
    filters_deinit(&f);
    object_stream_reply(r, kind, ids);
}

static void inspect(struct request *r, unsigned kind)
{
    const struct object *o = request_object(r, kind);

    if (o != NULL)
        reply_object(r, object_kind_type(kind), o);
}

/* Either spec. */
union data_spec {
    struct secret_spec secret;
    struct config_spec config;
};

static const struct fields *spec_type(unsigned kind)
{
    return kind == OBJECT_SECRET ? &secret_spec_type : &config_spec_type;
}

/* What a node could not expand is refused here. */
static int check_template(unsigned kind, const union data_spec *spec, struct errmsg *err)
{
    bool is_secret = kind == OBJECT_SECRET;
    const struct driver *templating = is_secret ? spec->secret.templating : spec->config.templating;
    struct slice data = bytes_slice(is_secret ? &spec->secret.data : &spec->config.data);

    if (templating == NULL)
        return 0;
    if (!str_is_empty(templating->name) && strcmp(templating->name, "golang") == 0)
        return template_check(data, TEMPLATE_OF_DATA, err);
    return errmsg_set(err, ERR_INVALID,
                      "template driver '%.32s' is not supported: it must be golang",
                      templating->name);
}

static void create(struct request *r, unsigned kind)
{
    union data_spec spec;
    struct admit a = { 0 };
    struct id id = { 0 };
    int rc;

    if (!request_parse(r, spec_type(kind), &spec))
        return;
    request_admit(r, &a);
    rc = check_template(kind, &spec, &r->err);
    if (rc == 0)
        rc = admit_data_create(&a, kind, &spec, &id);
    if (rc == 0)
        rc = warnings_of_labels(
            r, kind == OBJECT_SECRET ? &spec.secret.labels : &spec.config.labels, LABEL_ON_SECRET);
    fields_deinit(spec_type(kind), &spec);
    request_commit(r, rc, MHD_HTTP_CREATED,
                   json_pack("{s:s,s:O*}", "ID", id.text, "Warnings",
                             json_array_size(r->warnings) > 0 ? r->warnings : NULL));
}

/* The parameter `deploy` is not in Docker. */
static enum data_sender sender_of(const struct request *r)
{
    const char *step = str_or_empty(request_query(r, "deploy"));

    return strcmp(step, "apply") == 0  ? SENDER_DEPLOY
           : strcmp(step, "plan") == 0 ? SENDER_DIFF
                                       : SENDER_OTHER;
}

static json_t *warning_of_unrecorded(unsigned kind, const char *name)
{
    const char *what = object_kind_text(kind);

    return json_pack(
        "{s:[o]}", "Warnings",
        json_sprintf("keeps the data of `%s update`, because the version of Shoal that ran that "
                     "command did not record the earlier file. If the file is newer, run `shoal %s "
                     "update %s FILE`",
                     what, what, name));
}

static void update(struct request *r, unsigned kind)
{
    const struct object *o = request_object(r, kind);
    union data_spec spec;
    struct admit a = { 0 };
    uint64_t version;
    int rc;

    if (o == NULL || !request_version(r, &version) || !request_parse(r, spec_type(kind), &spec))
        return;
    request_admit(r, &a);
    rc = admit_data_update(&a, kind, &o->id, version, &spec, sender_of(r));
    fields_deinit(spec_type(kind), &spec);
    request_commit(r, rc, MHD_HTTP_OK,
                   rc == 1 ? warning_of_unrecorded(kind, object_name(kind, o)) : NULL);
}

#define NEXT_VERSION_FIELDS(X, S) \
    X(S, 1, BYTES, LEN(CONFIG_DATA_LEN_MAX), data, "Data", SECRET(OPTIONAL))
FIELDS_STRUCT(next_version, NEXT_VERSION_FIELDS);
FIELDS_DEFINE(next_version, NEXT_VERSION_FIELDS);

static bool is_template(unsigned kind, const struct object *o)
{
    return (kind == OBJECT_SECRET ? object_secret(o)->spec.templating
                                  : object_config(o)->spec.templating) != NULL;
}

static int warn_of_order(struct request *r, const char *service)
{
    const struct service_spec *spec =
        &object_service(store_find_name(request_store(r), OBJECT_SERVICE, service))->spec;
    struct str_list texts = {};

    return warnings_add_all(r, writers_warn(request_store(r), spec, spec->update, &texts), &texts,
                            service);
}

/* Not in Docker. */
static void rotate(struct request *r, unsigned kind)
{
    const struct object *o = request_object(r, kind);
    struct next_version next;
    struct rotated result = { 0 };
    json_t *answer = NULL;
    struct admit a = { 0 };
    int rc = 0;

    if (o == NULL || !request_parse(r, &next_version_type, &next))
        return;
    request_admit(r, &a);
    if (is_template(kind, o))
        rc = template_check(bytes_slice(&next.data), TEMPLATE_OF_DATA, &r->err);
    if (rc == 0)
        rc = admit_data_rotate(&a, kind, &o->id, bytes_slice(&next.data), &result);
    if (rc == 0 && kind == OBJECT_SECRET)
        rc = certificates_warn_of_rotation(r, object_name(kind, o), bytes_slice(&next.data),
                                           &result.services);
    for (size_t i = 0; rc == 0 && i < result.services.count; i++)
        rc = warn_of_order(r, result.services.items[i]);
    fields_deinit(&next_version_type, &next);
    if (rc == 0)
        rc = fields_to_json(&rotated_type, &result, FIELDS_JSON_PLAIN, &answer);
    if (rc == 0 && json_array_size(r->warnings) > 0)
        rc = json_object_set(answer, "Warnings", r->warnings) < 0 ? -ENOMEM : 0;
    fields_deinit(&rotated_type, &result);
    request_commit(r, rc, MHD_HTTP_CREATED, answer);
}

static void discard(struct request *r, unsigned kind)
{
    const struct object *o = request_object(r, kind);
    struct admit a = { 0 };

    if (o == NULL)
        return;
    request_admit(r, &a);
    request_commit(r, admit_data_remove(&a, kind, &o->id), MHD_HTTP_NO_CONTENT, NULL);
}

#define HANDLERS(name, kind)                        \
    void handle_##name##_list(struct request *r)    \
    {                                               \
        list(r, kind);                              \
    }                                               \
    void handle_##name##_inspect(struct request *r) \
    {                                               \
        inspect(r, kind);                           \
    }                                               \
    void handle_##name##_create(struct request *r)  \
    {                                               \
        create(r, kind);                            \
    }                                               \
    void handle_##name##_update(struct request *r)  \
    {                                               \
        update(r, kind);                            \
    }                                               \
    void handle_##name##_rotate(struct request *r)  \
    {                                               \
        rotate(r, kind);                            \
    }                                               \
    void handle_##name##_remove(struct request *r)  \
    {                                               \
        discard(r, kind);                           \
    }
HANDLERS(secret, OBJECT_SECRET)
HANDLERS(config, OBJECT_CONFIG)
