/* Implements the commands of the HTTPS proxy. It is deployed like a stack of one service, but without a stack's
 * label; the managers keep its routes up to date. */
#include <sodium.h>
#include <string.h>

#include "node/client/cli/commands.h"
#include "node/client/cli/networks/certificates.h"
#include "node/client/cli/spec/labels.h"
#include "node/client/cli/spec/list.h"
#include "node/client/stack/plan/apply.h"
#include "node/shared/https/hosts.h"
#include "node/shared/https/proxy.h"

#define START_TIMEOUT_NS (300 * NS_PER_S)

static const struct option_def enable_options[] = {
    { .include = proxy_label_options },
    { .name = "acme-ca",
      .kind = OPTION_LIST,
      .placeholder = "CONFIG",
      .entry = &spec_config_entry,
      .path = STACK_CONTAINER ".Configs",
      .help = "config with the CA certificate of a private ACME server" },
    { .name = "certificate",
      .kind = OPTION_LIST,
      .placeholder = "SECRET",
      .entry = &spec_secret_entry,
      .path = STACK_CONTAINER ".Secrets",
      .help = "add a secret with a certificate chain and its key; its host names need no ACME" },
    { .name = "constraint",
      .kind = OPTION_LIST,
      .placeholder = "KEY==VALUE",
      .entry = &spec_text_entry,
      .path = "TaskTemplate.Placement.Constraints",
      .help = "nodes that run the proxy (default node.role==manager)" },
    { .name = "image",
      .placeholder = "IMAGE",
      .path = STACK_CONTAINER ".Image",
      .help = "image with caddy, sh, wget, mkdir and sleep (default caddy:2)" },
    OPTIONS_END,
};

static bool find_proxy(struct stack_api *api, json_t **out)
{
    if (!stack_api_find(api, "services", HTTPS_PROXY, out))
        return false;
    if (*out == NULL || *stack_label(at(*out, "Spec"), LABEL_HTTPS_ACME) != '\0')
        return true;
    json_decref(*out);
    *out = NULL;
    return stack_report("the service " HTTPS_PROXY
                        " was not made by `shoal https enable`; remove it first");
}

/* --- enable */

static json_t *find_named(void *ctx, const char *collection, const char *name)
{
    return stack_api_get(ctx, collection, name, "");
}

static bool apply_options(struct stack_api *api, const struct args *a, json_t *spec)
{
    const struct spec_names names = { find_named, api };
    uint8_t key[HTTPS_KEY_LEN];

    if (sodium_init() < 0)
        return stack_report("cannot get random numbers from the system");
    randombytes_buf(key, sizeof(key));
    if (https_proxy_renew(spec, key) < 0)
        return stack_report("out of memory");
    if (spec_labels_apply(a, LABEL_ON_PROXY, spec) < 0)
        return false;
    if (args_given(a, "constraint"))
        spec_put(spec, "TaskTemplate.Placement.Constraints", NULL);
    if (args_given(a, "acme")) /* the CA belongs to the previous server */
        spec_put(spec, STACK_CONTAINER ".Configs", NULL);
    return spec_options_apply(&names, a, spec) == 0;
}

/* `held` is the spec that the proxy has, or NULL. */
static bool deploy(struct stack_api *api, const json_t *held, const json_t *spec)
{
    return stack_apply_service(api, spec, /*is_new=*/held == NULL, START_TIMEOUT_NS);
}

static bool create_proxy(struct stack_api *api, json_t *spec)
{
    json_auto_t *network = json_pack("{s:s, s:s}", "Name", HTTPS_PROXY, "Driver", "overlay"),
                *existing = NULL;
    bool is_good = stack_api_find(api, "networks", HTTPS_PROXY, &existing) &&
                   (existing != NULL || stack_api_create(api, "networks", network));

    if (is_good && !deploy(api, NULL, spec)) {
        is_good = false;
        if (stack_api_remove(api, "services", HTTPS_PROXY) && existing == NULL)
            (void)stack_api_remove(api, "networks", HTTPS_PROXY); /* it has printed any error */
    }
    return is_good;
}

static bool update_proxy(struct stack_api *api, json_t *held, json_t *spec)
{
    if (deploy(api, held, spec))
        return true;
    if (stack_api_put_service(api, held))
        (void)stack_report("the proxy keeps its previous settings; `shoal service logs " HTTPS_PROXY
                           "` has Caddy's messages");
    return false;
}

static int run_enable(struct invocation *in)
{
    struct stack_api api = { .client = in->client };
    json_auto_t *proxy = NULL, *spec = NULL;
    json_t *held;
    bool is_good;

    if (!find_proxy(&api, &proxy))
        return EXIT_ERROR;
    held = spec_at(proxy, "Spec");
    spec = held == NULL ? https_proxy_spec() : json_deep_copy(held);
    is_good = apply_options(&api, &in->args, spec) &&
              (held == NULL ? create_proxy(&api, spec) : update_proxy(&api, held, spec));
    return is_good ? EXIT_OK : EXIT_ERROR;
}

/* --- disable, ls */

static json_t *published_services(struct stack_api *api)
{
    return stack_api_filter(api, "services", json_pack("{s:[s]}", "label", LABEL_HTTPS_HOSTS));
}

static int run_disable(struct invocation *in)
{
    struct stack_api api = { .client = in->client };
    json_auto_t *services = published_services(&api), *proxy = NULL;
    bool is_good = services != NULL && find_proxy(&api, &proxy);

    EACH_ITEM (s, services)
        is_good = stack_report(
            "service %s still uses the proxy; remove it, or update it with --publish-host-rm",
            text_at(s.value, "Spec.Name"));
    is_good = is_good && stack_api_remove(&api, "services", HTTPS_PROXY) &&
              stack_api_remove(&api, "networks", HTTPS_PROXY);
    return is_good ? EXIT_OK : EXIT_ERROR;
}

static int run_list(struct invocation *in)
{
    static const char *const titles[] = { "HOST", "SERVICE", "PORT", "ISSUER", "EXPIRES", NULL };
    struct stack_api api = { .client = in->client };
    json_auto_t *services = published_services(&api), *health = NULL;
    struct listing t;

    if (services == NULL)
        return EXIT_ERROR;
    if (json_array_size(services) > 0 && format_of(in) != LISTING_QUIET)
        health = get_json(in, "/health/cluster"); /* without it, the certificates are unknown */
    listing_init(&t, titles);
    EACH_ITEM (s, services) {
        const char *label = stack_label(at(s.value, "Spec"), LABEL_HTTPS_HOSTS);
        struct https_host host;
        struct errmsg why;
        int rc;

        while ((rc = https_hosts_next(&label, &host, &why)) > 0) {
            listing_add(&t, host.name);
            listing_add(&t, text_at(s.value, "Spec.Name"));
            listing_addf(&t, "%u", host.port);
            certificates_add_worst(&t, at(health, "NodeReports"), host.name);
        }
        if (rc < 0)
            (void)stack_report("warning: %s: label " LABEL_HTTPS_HOSTS ": %s",
                               text_at(s.value, "Spec.Name"), why.text);
    }
    return print_listing(in, &t);
}

const struct command https_commands[] = {
    { .name = "https enable",
      .help = "run the proxy for --publish-host, or change its settings",
      .options = enable_options,
      .run = run_enable },
    { .name = "https ls",
      .help = "list the published host names and their certificates",
      .options = list_options,
      .run = run_list },
    { .name = "https disable",
      .help = "remove the proxy, but not its certificates",
      .run = run_disable },
    COMMANDS_END,
};
