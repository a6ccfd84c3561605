/* Has the checks that all requests share, and resolves their references to objects. */
#include "node/manager/plan/request.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/plan/nodes.h"

int refuse(struct admit *a, int code, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(a->err->text, sizeof(a->err->text), format, args);
    va_end(args);
    return code;
}

struct id admit_fresh_id(struct admit *a)
{
    uint8_t bits[ID_RANDOM_LEN];

    prng_bytes(a->ids, bits, sizeof(bits));
    return id_from_random(bits);
}

void admit_plan_begin(struct admit *a, struct plan *p)
{
    plan_init(p, a->store, (struct control_time){ .wall = a->wall }, a->ids);
}

int admit_plan_end(struct admit *a, struct plan *p, int rc)
{
    const int finished = rc < 0 ? 0 : plan_finish(p, a->out);

    plan_deinit(p);
    return finished < 0 ? finished : rc;
}

int check_name(struct admit *a, const char *what, const char *name)
{
    return check_name_up_to(a, what, name, OBJECT_NAME_LEN_MAX);
}

int check_name_up_to(struct admit *a, const char *what, const char *name, size_t len_max)
{
    size_t len = name == NULL ? 0 : strlen(name);
    bool good = len > 0 && len <= len_max && isalnum((unsigned char)name[0]) &&
                isalnum((unsigned char)name[len - 1]);

    for (size_t i = 0; good && i < len; i++)
        good = isalnum((unsigned char)name[i]) || strchr("-_.", name[i]) != NULL;
    if (good)
        return 0;
    return refuse(a, ERR_INVALID,
                  "invalid %s name '%.80s': use 1 to %zu letters, digits, '-', '_' and '.'", what,
                  str_or_empty(name), len_max);
}

/* --- Resolving references */

static const struct object *find_prefix(const struct store *s, unsigned kind, const char *prefix,
                                        bool *ambiguous)
{
    const struct object *found = NULL;
    size_t len = strlen(prefix);
    struct store_iter it;

    *ambiguous = false;
    for (const struct object *o = store_first_stored(s, kind, &it); o != NULL;
         o = store_next(&it)) {
        if (len == 0 || strncmp(o->id.text, prefix, len) != 0)
            continue;
        *ambiguous = *ambiguous || found != NULL;
        found = o;
    }
    return found;
}

static const struct object *find_hostname(const struct store *s, const char *name, bool *ambiguous)
{
    const struct node *found = NULL;
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        if (name[0] == '\0' || (strcmp(str_or_empty(n->description.hostname), name) != 0 &&
                                strcmp(str_or_empty(n->spec.name), name) != 0))
            continue;
        *ambiguous = *ambiguous || found != NULL;
        found = n;
    }
    return node_object(found);
}

static const char *state_note(const struct node *n)
{
    if (n == NULL || n->status.state == NODE_UNKNOWN)
        return "";
    return n->status.state == NODE_READY ? " (ready)" : " (down)";
}

static int list_candidates(const struct store *s, unsigned kind, const char *reference,
                           struct errmsg *err)
{
    enum { LISTED_MAX = 5 };
    struct store_iter it;
    size_t count = 0;

    (void)errmsg_set(err, 0, "%s %.64s is ambiguous; use one of these IDs:", object_kind_text(kind),
                     reference);
    for (const struct object *o = store_first_stored(s, kind, &it); o != NULL;
         o = store_next(&it)) {
        const struct node *n = kind == OBJECT_NODE ? store_node(s, &o->id) : NULL;
        const struct errmsg so_far = *err;

        if (strncmp(o->id.text, reference, strlen(reference)) != 0 &&
            (n == NULL || strcmp(str_or_empty(n->description.hostname), reference) != 0))
            continue;
        if (count++ == LISTED_MAX)
            return errmsg_set(err, ERR_CONFLICT, "%s and more", so_far.text);
        (void)errmsg_set(err, 0, "%s%s %s%s%.64s%s", so_far.text, count > 1 ? "," : "", o->id.text,
                         n == NULL ? "" : " at ",
                         n == NULL ? "" : str_or(n->status.addr, "no address"), state_note(n));
    }
    return ERR_CONFLICT;
}

const struct rotation *rotation_of(unsigned kind, const struct object *o)
{
    return kind == OBJECT_SECRET ? &object_secret(o)->rotation : &object_config(o)->rotation;
}

bool object_is_removed(unsigned kind, const struct object *o)
{
    if (kind == OBJECT_NETWORK)
        return object_network(o)->pending_delete;
    return (kind == OBJECT_SECRET || kind == OBJECT_CONFIG) && rotation_of(kind, o)->is_removed;
}

int admit_resolve(const struct store *s, unsigned kind, const char *reference,
                  const struct object **out, struct errmsg *err)
{
    const struct object *o = NULL;
    bool ambiguous = false;
    struct id id;

    if (id_parse(slice_of_str(reference), &id) == 0)
        o = store_get(s, kind, &id);
    if (o == NULL)
        o = store_find_name(s, kind, reference);
    if (o == NULL && kind == OBJECT_NODE)
        o = find_hostname(s, reference, &ambiguous);
    if (o == NULL && !ambiguous)
        o = find_prefix(s, kind, reference, &ambiguous);
    if (o != NULL && object_is_removed(kind, o))
        o = NULL; /* for users it is gone */
    if (ambiguous)
        return list_candidates(s, kind, reference, err);
    if (o == NULL) {
        (void)snprintf(err->text, sizeof(err->text), "%s %.64s not found", object_kind_text(kind),
                       reference);
        return ERR_NOT_FOUND;
    }
    *out = o;
    return 0;
}
