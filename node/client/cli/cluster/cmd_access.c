/* Implements the commands for grants and TLS certificates. Keys and tokens are made here: a node gets only digests. */
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/fields/json_each.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/sys/text_file.h"
#include "base/text/parse.h"
#include "base/time/time_text.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/spec/value.h"
#include "node/shared/object/grant.h"
#include "node/shared/remote/issue.h"

#define TOKEN_LIFE       "30d"
#define CERTIFICATE_LIFE "365d"
#define CA_LIFE_NS       (INT64_C(3650) * 86400 * (int64_t)NS_PER_S)
#define SSH_KEY_TEXT_MAX (16 * KIB)
#define NAME_LETTERS     "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."
#define GRANTS_PATH      "/access/grants"
#define ROLES            "discover, read, admin, deploy or refresh"

#define SCOPE_OPTION(option, value, member, text)                                               \
    {                                                                                           \
        .name = (option), .kind = OPTION_LIST, .placeholder = (value), .path = "Scope." member, \
        .help = (text)                                                                          \
    }
static const struct option_def scope_options[] = {
    SCOPE_OPTION("stack", "STACK", "Stacks", "role deploy: allow deploying this stack"),
    SCOPE_OPTION("image", "NAME", "Images",
                 "role deploy: allow running this image, or using it as a base image; a name "
                 "without a tag, where one * matches any text"),
    SCOPE_OPTION(
        "build", "NAME", "Builds",
        "role deploy: allow building this image, besides the images of the grant's stacks"),
    SCOPE_OPTION("port", "PORT", "Ports",
                 "role deploy: allow publishing this port or range; 0 allows ports that the "
                 "cluster chooses"),
    SCOPE_OPTION("host-name", "HOST", "HostNames",
                 "role deploy: allow serving this name by HTTPS, or using it on a shared network"),
    SCOPE_OPTION("network", "NAME", "Networks",
                 "role deploy: allow using this network, which is outside the grant's stacks"),
    SCOPE_OPTION("secret", "NAME", "Secrets",
                 "role deploy: allow using this secret, which is outside the grant's stacks"),
    SCOPE_OPTION("config", "NAME", "Configs",
                 "role deploy: allow using this config, which is outside the grant's stacks"),
    SCOPE_OPTION("volume", "NAME", "Volumes",
                 "role deploy: allow using this volume, which is outside the grant's stacks"),
    SCOPE_OPTION("backup-repository", "PLACE", "BackupRepositories",
                 "role deploy: allow backing up volumes to this repository"),
    SCOPE_OPTION("label", "KEY", "Labels",
                 "role deploy: allow setting this label of Traefik or Caddy, such as 'traefik.*'"),
    SCOPE_OPTION("service", "SERVICE", "Services",
                 "role refresh: allow `service refresh` for this service"),
    { .name = "max-replicas",
      .kind = OPTION_COUNT,
      .placeholder = "COUNT",
      .path = "Limits.Replicas",
      .help = "role deploy: the most replicas of all services together" },
    { .name = "max-memory",
      .kind = OPTION_BYTES,
      .placeholder = "SIZE",
      .path = "Limits.MemoryBytes",
      .help = "role deploy: the most that the memory limits of all tasks may add up to" },
    { .name = "max-disk",
      .kind = OPTION_BYTES,
      .placeholder = "SIZE",
      .path = "Limits.DiskBytes",
      .help = "role deploy: the most disk space for all volumes together; mirrors beyond it are "
              "refused, and `doctor` reports an excess" },
    OPTIONS_END,
};

static int usage(const char *text)
{
    (void)fprintf(stderr, "shoal: %s\n", text);
    return EXIT_USAGE;
}

static int failure(const struct errmsg *why)
{
    (void)fprintf(stderr, "shoal: %s\n", why->text);
    return EXIT_ERROR;
}

static int check_role(const struct invocation *in)
{
    int role;

    if (enum_parse(&access_role_names, args_text(&in->args, "role", ""), &role) < 0)
        return usage("--role must be " ROLES);
    return EXIT_OK;
}

/* *out stays without the option, if `otherwise` is NULL. */
static int read_expiry(const struct invocation *in, const char *otherwise, wall_ns *out)
{
    const char *text = args_text(&in->args, "expires", otherwise);
    wall_ns now = clock_wall();
    int64_t life;

    if (text == NULL)
        return EXIT_OK;
    if (duration_parse_days(slice_of_str(text), &life) < 0 || life <= 0 || life > INT64_MAX - now)
        return usage("--expires must be a duration, such as 12h or 90d");
    *out = now + life;
    return EXIT_OK;
}

static int add_limit(const struct invocation *in, const struct option_def *o, json_t *body)
{
    const char *text = args_text(&in->args, o->name, NULL);
    uint64_t limit;

    if (text == NULL)
        return EXIT_OK;
    if (!(o->kind == OPTION_BYTES ? parse_size(text, &limit)
                                  : parse_uint(text, 1, INT64_MAX, &limit)) ||
        limit == 0 || limit > INT64_MAX)
        return usage("a limit must be above 0, such as --max-replicas 10 or --max-memory 2g");
    spec_put(body, o->path, json_integer((json_int_t)limit));
    return EXIT_OK;
}

static int send_grant(struct invocation *in, const struct credential *c, wall_ns expires_at)
{
    json_auto_t *body = NULL;
    json_t *credential = NULL;
    char until[TIME_TEXT_MAX];

    time_format(expires_at, until);
    if (fields_to_json(&credential_type, c, FIELDS_JSON_PLAIN, &credential) == 0)
        body = json_pack("{s:s,s:s,s:o,s:s}", "Name", in->args.positional[0], "Role",
                         args_text(&in->args, "role", ""), "Credential", credential, "ExpiresAt",
                         until);
    if (body == NULL)
        return usage("the name must be UTF-8");
    for (const struct option_def *o = scope_options; o->name != NULL; o++) {
        const struct str_list *names = args_list(&in->args, o->name);

        if (o->kind != OPTION_LIST && add_limit(in, o, body) != EXIT_OK)
            return EXIT_USAGE;
        for (size_t i = 0; o->kind == OPTION_LIST && i < names->count; i++)
            if (json_array_append_new(spec_array(body, o->path), json_string(names->items[i])) < 0)
                return usage("names must be UTF-8");
    }
    return exit_of(call(in, "POST", body, NULL, GRANTS_PATH));
}

/* --- access grant */

static int grant_token(struct invocation *in, wall_ns expires_at)
{
    struct credential c = { .kind = CREDENTIAL_TOKEN };
    uint8_t random[ACCESS_TOKEN_RANDOM_LEN];
    char token[ACCESS_TOKEN_MAX];
    int result;

    randombytes_buf(random, sizeof(random));
    access_token_format(random, token);
    access_token_digest(token, c.digest);
    result = send_grant(in, &c, expires_at);
    if (result == EXIT_OK)
        (void)puts(token);
    sodium_memzero(random, sizeof(random));
    sodium_memzero(token, sizeof(token));
    return result;
}

static int grant_ssh_text(struct invocation *in, const char *text, wall_ns expires_at)
{
    struct credential c = { .kind = CREDENTIAL_SSH_KEY };
    char fingerprint[SSH_FINGERPRINT_MAX];
    struct ssh_key key;

    if (ssh_key_parse(text, &key) < 0)
        return usage("--ssh-key must be a file with one public key, such as id_ed25519.pub");
    memcpy(c.digest, key.digest, sizeof(c.digest));
    if (send_grant(in, &c, expires_at) != EXIT_OK)
        return EXIT_ERROR;
    ssh_fingerprint_format(key.digest, fingerprint);
    (void)printf("restrict,command=\"shoal system dial-stdio --ssh-key %s\" %.*s %s\n", fingerprint,
                 (int)key.words.len, (const char *)key.words.ptr, in->args.positional[0]);
    (void)fputs("Add this line to authorized_keys on the nodes, and remove any other line that has "
                "this key.\n",
                stderr);
    return EXIT_OK;
}

static int grant_ssh_key(struct invocation *in, const char *path, wall_ns expires_at)
{
    struct errmsg why;
    struct buf text;
    int rc;

    buf_init(&text, SSH_KEY_TEXT_MAX);
    rc = text_file_read(path, &text, &why);
    rc = rc < 0 ? failure(&why) : grant_ssh_text(in, (const char *)text.ptr, expires_at);
    buf_deinit(&text);
    return rc;
}

/* The grant ends with the certificate, so that its connections do too. */
static int grant_certificate(struct invocation *in, const char *path, wall_ns expires_at)
{
    struct credential c = { .kind = CREDENTIAL_CERTIFICATE };
    struct errmsg why;
    wall_ns until;

    if (issue_read_grantee(path, c.digest, &until, &why) < 0)
        return failure(&why);
    return send_grant(in, &c, expires_at == 0 ? until : MIN(expires_at, until));
}

static const struct option_def grant_options[] = {
    { .name = "role", .placeholder = "ROLE", .help = "role that the grant gives: " ROLES },
    { .name = "token", .kind = OPTION_FLAG, .help = "make a token, and print it once" },
    { .name = "ssh-key",
      .placeholder = "FILE",
      .help = "public SSH key; prints its line for authorized_keys" },
    { .name = "cert", .placeholder = "FILE", .help = "certificate from `shoal access cert`" },
    { .name = "expires",
      .placeholder = "DURATION",
      .help = "time until the grant ends, such as 12h (default for a token: " TOKEN_LIFE ")" },
    { .name = "", .include = scope_options },
    OPTIONS_END,
};

static int run_grant(struct invocation *in)
{
    const char *key = args_text(&in->args, "ssh-key", NULL);
    const char *cert = args_text(&in->args, "cert", NULL);
    bool is_token = args_flag(&in->args, "token");
    wall_ns expires_at = 0;

    if (is_token + (key != NULL) + (cert != NULL) != 1)
        return usage("give one of --token, --ssh-key and --cert");
    if (check_role(in) != EXIT_OK ||
        read_expiry(in, is_token ? TOKEN_LIFE : NULL, &expires_at) != EXIT_OK)
        return EXIT_USAGE;
    if (is_token)
        return grant_token(in, expires_at);
    return key != NULL ? grant_ssh_key(in, key, expires_at)
                       : grant_certificate(in, cert, expires_at);
}

/* --- access cert */

static const struct option_def cert_options[] = {
    { .name = "role",
      .placeholder = "ROLE",
      .help = "make a client certificate, and grant it this role: " ROLES },
    { .name = "no-grant",
      .kind = OPTION_FLAG,
      .help = "make an admin certificate that works without a grant or a leader, and cannot be "
              "revoked" },
    { .name = "node",
      .kind = OPTION_LIST,
      .placeholder = "HOST",
      .help = "make a certificate for a node that clients reach by this name or IP address" },
    { .name = "ca",
      .placeholder = "DIR",
      .help = "directory of the CA, which is created if it is missing (default ca)" },
    { .name = "expires",
      .placeholder = "DURATION",
      .help = "time until the certificate ends (default " CERTIFICATE_LIFE ")" },
    { .name = "", .include = scope_options },
    OPTIONS_END,
};

static bool consists_of(const char *text, const char *letters, size_t len_max)
{
    return text[0] != '\0' && strlen(text) <= len_max && text[strspn(text, letters)] == '\0';
}

static int read_order(const struct invocation *in, struct issue_order *out)
{
    bool has_role = args_given(&in->args, "role"), is_free = args_flag(&in->args, "no-grant");

    *out = (struct issue_order){ .name = in->args.positional[0],
                                 .use = has_role  ? ISSUE_GRANTEE
                                        : is_free ? ISSUE_CLIENT
                                                  : ISSUE_NODE,
                                 .hosts = args_list(&in->args, "node"),
                                 .from = clock_wall(),
                                 .ca_dir = args_text(&in->args, "ca", "ca") };
    if (has_role + is_free + (out->hosts->count > 0) != 1)
        return usage("give one of --role, --no-grant and --node");
    if (!consists_of(out->name, NAME_LETTERS, OBJECT_NAME_LEN_MAX))
        return usage("NAME must have 1 to 63 letters, digits, '-', '_' and '.'");
    if (out->ca_dir[0] == '\0' || strlen(out->ca_dir) >= PATH_MAX_LEN)
        return usage("--ca must be the path of a directory");
    for (size_t i = 0; i < out->hosts->count; i++)
        if (!consists_of(out->hosts->items[i], NAME_LETTERS ":*", 253))
            return usage("--node must be one host name or IP address; repeat it for more");
    for (const struct option_def *o = scope_options; o->name != NULL; o++)
        if (!has_role && args_given(&in->args, o->name))
            return usage(
                "options that limit access, such as --stack, need --role deploy or --role refresh");
    if (has_role && check_role(in) != EXIT_OK)
        return EXIT_USAGE;
    return read_expiry(in, CERTIFICATE_LIFE, &out->until);
}

static int ensure_ca(const struct issue_order *order, struct errmsg *why)
{
    const struct issue_order ca = { .name = "Shoal API CA",
                                    .use = ISSUE_CA,
                                    .from = order->from,
                                    .until = MAX(order->from + CA_LIFE_NS, order->until) };
    int rc;

    if (access(order->ca_dir, F_OK) == 0)
        return 0;
    rc = issue_certificate(&ca, order->ca_dir, why);
    if (rc == 0)
        (void)fprintf(stderr,
                      "Created a CA in %s. Its key gives root access to the nodes that trust it: "
                      "keep it safe, and off those nodes.\n",
                      order->ca_dir);
    return rc;
}

static int run_cert(struct invocation *in)
{
    struct issue_order order;
    struct errmsg why;

    if (read_order(in, &order) != EXIT_OK)
        return EXIT_USAGE;
    if (ensure_ca(&order, &why) < 0 || issue_certificate(&order, order.name, &why) < 0)
        return failure(&why);
    if (order.use == ISSUE_GRANTEE &&
        grant_certificate(in, path_of("%s/cert.pem", order.name).text, 0) != EXIT_OK) {
        issue_undo(order.name);
        return EXIT_ERROR;
    }
    (void)puts(order.name);
    return EXIT_OK;
}

/* --- access ls, access resume, access revoke */

static void add_expiry(struct listing *t, const char *text, bool is_suspended)
{
    wall_ns at = 0;

    if (is_suspended)
        listing_add(t, "suspended");
    else if (time_parse(slice_of_str(text), &at) < 0 || at == 0)
        listing_add(t, "never");
    else if (at <= clock_wall())
        listing_add(t, "expired");
    else
        listing_addf(t, "%.19sZ", text);
}

/* As the options that would grant it again. */
static void add_scope(struct listing *t, const json_t *grant)
{
    struct buf text;

    buf_init(&text, 1 * MIB); /* holds the largest scope */
    for (const struct option_def *o = scope_options; o->name != NULL; o++)
        EACH_ITEM (name, at(grant, o->path))
            buf_putf(&text, "%s--%s %s", text.len > 0 ? " " : "", o->name, text_at(name.value, ""));
    for (const struct option_def *o = scope_options; o->name != NULL; o++) {
        const long long limit = json_integer_value(at(grant, o->path));
        const bool is_whole = o->kind == OPTION_BYTES && limit % (long long)MIB == 0;

        if (limit > 0)
            buf_putf(&text, " --%s %lld%s", o->name, is_whole ? limit / (long long)MIB : limit,
                     is_whole ? "m" : "");
    }
    buf_put_byte(&text, '\0');
    listing_add(t, buf_error(&text) == 0 ? (const char *)text.ptr : "(out of memory)");
    buf_deinit(&text);
}

static int run_ls(struct invocation *in)
{
    const char *titles[] = { "NAME", "ROLE", "KIND", "EXPIRES", "CREATED", "BY", NULL, NULL };
    const char **scope_title = &titles[ARRAY_LEN(titles) - 2];
    json_auto_t *all = get_json(in, GRANTS_PATH);
    struct listing t;

    if (all == NULL)
        return EXIT_ERROR;
    EACH_ITEM (g, all) {
        if (at(g.value, "Scope") != NULL)
            *scope_title = "SCOPE";
    }
    listing_init(&t, titles);
    EACH_ITEM (g, all) {
        char when[64];

        listing_add(&t, text_at(g.value, "Name"));
        listing_add(&t, text_at(g.value, "Role"));
        listing_add(&t, text_at(g.value, "Credential.Kind"));
        add_expiry(&t, text_at(g.value, "ExpiresAt"), json_is_true(at(g.value, "Suspended")));
        listing_add(&t, ago(text_at(g.value, "CreatedAt"), when, sizeof(when)));
        listing_add(&t, text_at(g.value, "Author"));
        if (*scope_title != NULL)
            add_scope(&t, g.value);
    }
    return print_listing(in, &t);
}

static int run_resume(struct invocation *in)
{
    return call_each(in, "POST", GRANTS_PATH, "/resume");
}

static int run_revoke(struct invocation *in)
{
    return remove_each(in, GRANTS_PATH, "");
}

const struct command access_commands[] = {
    { .name = "access grant",
      .usage = "NAME",
      .help = "give a role to a token, an SSH key or a certificate",
      .options = grant_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_grant },
    { .name = "access cert",
      .usage = "NAME",
      .help = "make a TLS certificate for a client or a node, in the new directory NAME",
      .options = cert_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_cert },
    { .name = "access ls", .help = "list the grants", .options = list_options, .run = run_ls },
    { .name = "access resume",
      .usage = "NAME..",
      .help = "confirm grants that the restore of the cluster has suspended",
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_resume },
    { .name = "access revoke",
      .usage = "NAME..",
      .help = "remove grants, and end their connections on all nodes",
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_revoke },
    COMMANDS_END,
};
