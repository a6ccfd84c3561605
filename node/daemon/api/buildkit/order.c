/* node/daemon/api/buildkit/order.c - Reads the options of buildx's requests. */
#include "node/daemon/api/buildkit/order.h"

#include <fnmatch.h>
#include <stdio.h>
#include <strings.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "base/text/scan.h"
#include "runtime/dockerfile/parse.h"

/* What follows `prefix`, or NULL. */
static const char *after(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

static bool is(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

static int refuse(struct errmsg *why, const char *what, const char *name)
{
    return errmsg_set(why, ERR_UNSUPPORTED, "%s%.200s: " ORDER_WAY_OUT, what, name);
}

static int explain(struct errmsg *why, int rc, const char *what, const char *key, const char *value)
{
    if (rc < 0)
        errmsg_set(why, rc, "%s %.100s=%.200s: %s", what, key, value,
                   rc == ERR_UNSUPPORTED ? ORDER_WAY_OUT : err_text(rc));
    return rc;
}

/* --- Lists with commas */

static int each_item(const char *list, int (*add)(void *to, char *item), void *to)
{
    struct slice rest = slice_of_str(list);
    int rc = 0;

    for (unsigned count = 0; rc == 0 && rest.len > 0; count++) {
        struct slice item = slice_cut(&rest, ',');
        char text[ORDER_ITEM_MAX] = "";

        if (item.len >= sizeof(text) || count == ORDER_OPTIONS_MAX)
            return ERR_TOO_LARGE;
        memcpy(text, item.ptr, item.len);
        rc = add(to, text);
    }
    return rc;
}

static int add_text(void *list, char *item)
{
    return str_list_append(list, item);
}

static int add_host(void *list, char *item) /* NAME=IP */
{
    char *equals = strchr(item, '=');

    if (equals == NULL)
        return ERR_INVALID;
    *equals = ':';
    return str_list_append(list, item);
}

static int add_ulimit(void *list, char *item) /* NAME=SOFT:HARD */
{
    struct container_ulimit *u = LIST_ADD((struct container_ulimit_list *)list);
    const char *name = strsep(&item, "="), *soft = strsep(&item, ":");

    if (u == NULL)
        return -ENOMEM;
    if (item == NULL || !parse_int(soft, -1, INT64_MAX, &u->soft) ||
        !parse_int(item, -1, INT64_MAX, &u->hard))
        return ERR_INVALID;
    return str_set(&u->name, name);
}

/* --- Options */

static bool is_harmless(const char *key)
{
    static const char *const patterns[] = {
        "vcs:*",             /* for attestations, which the client refuses for this builder */
        "frontend.caps",     /* announces other options */
        "local-sessionid:*", /* other ways to the same files */
        "input-metadata:*",  /* the image of the other target has it */
        "cache-from",
        "cache-imports", /* repeat the caches of the request */
    };

    for (size_t i = 0; i < ARRAY_LEN(patterns); i++)
        if (fnmatch(patterns[i], key, 0) == 0)
            return true;
    return false;
}

static int set_plain(struct build_options *o, const char *key, const char *value)
{
    const struct {
        const char *key;
        char **text;
        int64_t *number;
        uint64_t *count;
    } rows[] = {
        { "filename", .text = &o->dockerfile },
        { "target", .text = &o->target },
        { "platform", .text = &o->platform },
        { "cgroup-parent", .text = &o->cgroup_parent },
        { "shm-size", .count = &o->shm_bytes },
        { "memory", .number = &o->limits.memory_bytes },
        { "memswap", .number = &o->limits.memory_swap_bytes },
        { "cpushares", .count = &o->limits.cpu_shares },
        { "cpuperiod", .number = &o->limits.cpu_period_us },
        { "cpuquota", .number = &o->limits.cpu_quota_us },
        { "cpusetcpus", .text = &o->limits.cpuset_cpus },
        { "cpusetmems", .text = &o->limits.cpuset_mems },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        if (!is(key, rows[i].key))
            continue;
        if (rows[i].text != NULL)
            return str_set(rows[i].text, value);
        if (rows[i].number != NULL)
            return parse_int(value, -1, INT64_MAX, rows[i].number) ? 0 : ERR_INVALID;
        return parse_uint(value, 0, INT64_MAX, rows[i].count) ? 0 : ERR_INVALID;
    }
    return is_harmless(key) ? 0 : ERR_UNSUPPORTED;
}

static int set_option(struct order *order, const char *key, const char *value)
{
    struct build_options *o = &order->options;
    const char *rest;

    if ((rest = after(key, "build-arg:")) != NULL)
        return str_map_set(&o->args, rest, value);
    if ((rest = after(key, "label:")) != NULL)
        return str_map_set(&o->labels, rest, value);
    if ((rest = after(key, "context:")) != NULL && after(value, "oci-layout:") == NULL)
        return str_map_set(&o->contexts, rest, value);
    /* A directory's path in its repository says more than its last name. They come in any order. */
    if (is(key, "vcs:localdir:context") && strchr(value, '/') != NULL)
        return str_map_set(&o->directories, "context", value);
    if ((rest = after(key, "sharedkey:localdir:")) != NULL)
        return str_map_get(&o->directories, rest) != NULL
                   ? 0
                   : str_map_set(&o->directories, rest, value);
    if (is(key, "context")) {
        rest = after(value, "http://buildkit-session");
        return rest != NULL && rest[0] == '/' ? str_set(&order->upload, rest)
                                              : str_set(&o->context, value);
    }
    if (is(key, "dockerfilekey") && is(value, "dockerfile"))
        return str_set(&o->dockerfile_context, "local:dockerfile");
    if (is(key, "platform") && strchr(value, ',') != NULL)
        return ERR_UNSUPPORTED;
    if (is(key, "add-hosts"))
        return each_item(value, add_host, &o->hosts);
    if (is(key, "ulimit"))
        return each_item(value, add_ulimit, &o->ulimits);
    if (is(key, "no-cache")) {
        o->no_cache = value[0] == '\0';
        return each_item(value, add_text, &o->uncached_stages);
    }
    if (is(key, "image-resolve-mode"))
        order->pulls = is(value, "pull");
    else if (is(key, "force-network-mode") && (is(value, "host") || is(value, "none")))
        o->network = is(value, "host") ? BUILD_NETWORK_HOST : BUILD_NETWORK_NONE;
    else
        return set_plain(o, key, value);
    return 0;
}

/* The only graph that is understood is the one with which solve.c has answered another build. */
static int link_input(struct str_map *contexts, const Bk__Input *input)
{
    Bk__Operation *first =
        input->graph != NULL && input->graph->n_operations == 2
            ? MESSAGE_UNPACK(operation, message_slice(input->graph->operations[0]))
            : NULL;
    int rc =
        first != NULL && first->source != NULL && after(first->source->text, ORDER_LINK) != NULL
            ? 0
            : ERR_UNSUPPORTED;

    for (size_t i = 0; rc == 0 && i < contexts->count; i++) {
        const char *name = after(contexts->items[i].value, "input:");

        if (name != NULL && is(name, input->name))
            rc = str_map_set(contexts, contexts->items[i].key, first->source->text);
    }
    message_free(first);
    return rc;
}

/* With the argument BUILDKIT_SYNTAX, buildx asks the gateway for that image as the frontend. */
static const char *frontend_of(const Bk__BridgeSolve *b)
{
    for (size_t i = 0; is(b->frontend, "gateway.v0") && i < b->n_options; i++)
        if (is(b->options[i]->key, "source"))
            return dockerfile_is_frontend(b->options[i]->value) ? "dockerfile.v0"
                                                                : b->options[i]->value;
    return b->frontend;
}

static int read_bridge(struct order *o, const Bk__BridgeSolve *b, struct errmsg *why)
{
    int rc = 0;

    /* buildx looks for a policy in each context at a URL this way, and goes on after "not found". */
    if (b->frontend[0] == '\0')
        return refuse(why, "frontend not found: LLB, as for a bake file or -f at a URL", "");
    if (!is(frontend_of(b), "dockerfile.v0"))
        return refuse(why, "BUILDKIT_SYNTAX, or the frontend ", frontend_of(b));
    if (b->n_options + b->n_inputs > ORDER_OPTIONS_MAX)
        return errmsg_set(why, ERR_TOO_LARGE, "the build has more than %d options",
                          ORDER_OPTIONS_MAX);
    for (size_t i = 0; rc == 0 && i < b->n_options; i++) {
        const Bk__Pair *p = b->options[i];

        if (is(b->frontend, "gateway.v0") && (is(p->key, "source") || is(p->key, "cmdline")))
            continue;
        rc = is(p->key, "requestid")
                 ? refuse(why, "--check or --call", "")
                 : explain(why, set_option(o, p->key, p->value), "option", p->key, p->value);
    }
    for (size_t i = 0; rc == 0 && i < b->n_inputs; i++)
        rc = explain(why, link_input(&o->options.contexts, b->inputs[i]), "context",
                     b->inputs[i]->name, "LLB");
    return rc;
}

/* --- Outputs */

int order_set_output(struct order *o, const char *type, struct errmsg *why)
{
    if (is(type, "moby") || is(type, "image"))
        o->options.output = BUILD_TO_IMAGE;
    else if (is(type, "local"))
        o->options.output = BUILD_TO_FILES;
    else if (is(type, "tar"))
        o->options.output = BUILD_TO_TAR;
    else if (is(type, "oci") || is(type, "docker")) /* one archive serves both */
        o->options.output = BUILD_TO_OCI;
    else if (is(type, "") || is(type, "cacheonly"))
        o->options.output = BUILD_TO_CACHE;
    else
        return refuse(why, "--output type=", type);
    return 0;
}

bool order_says_true(const char *value)
{
    return is(value, "1") || strcasecmp(value, "t") == 0 || strcasecmp(value, "true") == 0;
}

/* BuildKit also takes an option without a value for true. */
static bool is_true(const char *value)
{
    return value[0] == '\0' || order_says_true(value);
}

/* Whether an option asks for what the output is anyway. */
static bool is_usual(const char *key, const char *value)
{
    if (is(key, "tar") || is(key, "oci-mediatypes"))
        return is_true(value);
    if (is(key, "platform-split"))
        return !is_true(value);
    return is(key, "unpack") || is(key, "load") || /* every image is stored ready to run */
           is(key, "prefer-image-digest") ||       /* concerns only the client */
           is(key, "dest"); /* docker 20.10 sends it for a tar, but writes that file itself */
}

int order_set_output_option(struct order *o, const char *key, const char *value, struct errmsg *why)
{
    int rc = ERR_UNSUPPORTED;

    if (is(key, "name"))
        rc = each_item(value, add_text, &o->options.names);
    else if (is_usual(key, value))
        rc = 0;
    return explain(why, rc, "--output", key, value);
}

int order_add_cache_image(struct order *o, const char *image)
{
    if (o->options.cache_images.count < BUILD_CACHE_IMAGES_MAX && !str_is_empty(image))
        return str_list_append(&o->options.cache_images, image);
    o->names_cache = true;
    return 0;
}

/* "": it is no image. */
static const char *image_of_cache(const Bk__Output *cache)
{
    for (size_t i = 0; is(cache->type, "registry") && i < cache->n_options; i++)
        if (is(cache->options[i]->key, "ref"))
            return cache->options[i]->value;
    return "";
}

/* `caches` may be NULL. */
static int read_caches(struct order *o, const Bk__Caches *caches, struct errmsg *why)
{
    int rc = 0;

    for (size_t i = 0; caches != NULL && i < caches->n_exports; i++) {
        if (!is(caches->exports[i]->type, "inline"))
            return refuse(why, "--cache-to type=", caches->exports[i]->type);
        o->options.writes_inline_cache = true;
    }
    for (size_t i = 0; rc == 0 && caches != NULL && i < caches->n_imports; i++)
        rc = order_add_cache_image(o, image_of_cache(caches->imports[i]));
    return rc;
}

static int read_solve(struct order *o, const Bk__Solve *s, struct errmsg *why)
{
    int rc = order_set_output(o, s->n_outputs > 0 ? s->outputs[0]->type : s->output, why);
    size_t count = s->n_outputs > 0 ? s->outputs[0]->n_options : s->n_output_options;
    Bk__Pair **options = s->n_outputs > 0 ? s->outputs[0]->options : s->output_options;

    if (s->n_outputs > 1 || s->has_session_output)
        return refuse(why, "more than one output", "");
    if (s->policy.len > 0 || s->has_proxy_network)
        return refuse(why, "a policy", "");
    for (size_t i = 0; i < s->n_entitlements; i++)
        if (!is(s->entitlements[i], "network.host"))
            return refuse(why, "--allow ", s->entitlements[i]);
    o->options.allows_host_network = s->n_entitlements > 0;
    o->may_have_policy = s->policy_session[0] != '\0';
    if (rc == 0)
        rc = read_caches(o, s->caches, why);
    for (size_t i = 0; rc == 0 && i < count; i++) {
        if (is(options[i]->key, "push")) /* as in BuildKit, the other outputs ignore it */
            o->pushes = o->options.output == BUILD_TO_IMAGE && is_true(options[i]->value);
        else
            rc = order_set_output_option(o, options[i]->key, options[i]->value, why);
    }
    if (rc == 0 && o->pushes && o->options.names.count == 0)
        return errmsg_set(why, ERR_INVALID,
                          "--push: the image has no name; give it one with --tag");
    return rc;
}

int order_read(struct order *o, const Bk__Solve *solve, const Bk__BridgeSolve *bridge,
               struct errmsg *why)
{
    int rc = read_bridge(o, bridge, why);

    if (rc == 0)
        rc = read_solve(o, solve, why);
    if (rc == 0 && str_is_empty(o->options.context) && str_is_empty(o->upload))
        rc = order_use_directories(o);
    if (rc == 0)
        rc = str_set(&o->session, solve->session);
    return rc < 0 ? rc : fields_validate(&build_options_type, &o->options, why);
}

int order_use_directories(struct order *o)
{
    int rc = str_set(&o->options.context, "local:context");

    return rc < 0 ? rc : str_set(&o->options.dockerfile_context, "local:dockerfile");
}

void order_deinit(struct order *o)
{
    fields_deinit(&build_options_type, &o->options);
    str_clear(&o->session);
    str_clear(&o->upload);
}

/* --- The cache */

static int add_filter(void *to, char *item)
{
    struct build_prune *p = to;
    const char *id = after(item, "id~="), *type = after(item, "type==");

    if (!str_is_empty(id) && strlen(id) < sizeof(p->id))
        memcpy(p->id, id, strlen(id) + 1);
    else if (!str_is_empty(type) && strlen(type) < sizeof(p->type))
        memcpy(p->type, type, strlen(type) + 1);
    else
        return ERR_UNSUPPORTED;
    return 0;
}

int order_read_filters(struct str_list filters, struct build_prune *out, struct errmsg *why)
{
    for (size_t i = 0; i < filters.count; i++)
        if (i > 0 || each_item(filters.items[i], add_filter, out) < 0)
            return errmsg_set(why, ERR_UNSUPPORTED,
                              "filter %.200s: is not supported; use until, id or type",
                              filters.items[i]);
    return 0;
}
