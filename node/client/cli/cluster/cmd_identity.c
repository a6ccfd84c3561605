/* Implements the commands for the issuer of tasks' tokens. */
#include <stdio.h>
#include <string.h>

#include "base/time/time_text.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"

static const struct option_def enable_options[] = {
    { .name = "lifetime",
      .placeholder = "TIME",
      .help =
          "time until a token expires, from 10s to 1h (default: unchanged; 1h for a new issuer)" },
    { .name = "force", .kind = OPTION_FLAG, .help = "change the URL of an existing issuer" },
    OPTIONS_END,
};

static const struct option_def rotate_options[] = {
    { .name = "finish",
      .kind = OPTION_FLAG,
      .help = "begin to sign with the new key; publish that key first" },
    OPTIONS_END,
};

/* Borrows from the arguments or from *discovery. NULL: the error is printed. */
static const char *choose_url(struct invocation *in, json_t **discovery)
{
    char why[512];
    int status =
        client_try(in->client, "GET", "/identity/discovery", NULL, discovery, why, sizeof(why));
    const char *present = text_at(*discovery, "issuer");
    const char *url = in->args.count > 0 ? in->args.positional[0] : present;

    if (status == 404 && in->args.count > 0)
        return url;
    if (status == 200 && (strcmp(url, present) == 0 || args_flag(&in->args, "force")))
        return url;
    if (status == 200)
        printable_printf(stderr,
                         "shoal: the issuer is %s, and providers that trust it would refuse tokens "
                         "with another URL; leave out the URL, or add --force\n",
                         present);
    else if (status >= 400)
        printable_printf(stderr, "shoal: %s\n", why);
    return NULL;
}

static int run_enable(struct invocation *in)
{
    const char *url, *text = args_text(&in->args, "lifetime", NULL);
    json_auto_t *body = NULL, *cluster = NULL, *discovery = NULL;
    int64_t lifetime = 0;

    if (text != NULL && (duration_parse(slice_of_str(text), &lifetime) < 0 || lifetime <= 0)) {
        (void)fputs("shoal: --lifetime must be a duration, such as 15m\n", stderr);
        return EXIT_USAGE;
    }
    url = choose_url(in, &discovery);
    if (url == NULL)
        return EXIT_ERROR;
    body = json_pack("{s:s,s:I}", "Issuer", url, "Lifetime", (json_int_t)lifetime);
    cluster = get_json(in, "/swarm");
    if (cluster == NULL || exit_of(call(in, "POST", body, NULL, "/identity")) != EXIT_OK)
        return EXIT_ERROR;
    printable_printf(stdout,
                     "publish `shoal identity discovery` at %s/.well-known/openid-configuration\n"
                     "publish `shoal identity keys` at %s/keys.json\n"
                     "a token's subject is shoal:%s:stack:STACK:service:SERVICE\n",
                     url, url, text_at(cluster, "ID"));
    return EXIT_OK;
}

static int run_disable(struct invocation *in)
{
    if (exit_of(call(in, "DELETE", NULL, NULL, "/identity")) != EXIT_OK)
        return EXIT_ERROR;
    (void)puts("task identity is disabled; remove the keys that you have published");
    return EXIT_OK;
}

static int run_discovery(struct invocation *in)
{
    json_auto_t *document = get_json(in, "/identity/discovery");

    return print_inspected(document);
}

static int run_keys(struct invocation *in)
{
    json_auto_t *document = get_json(in, "/identity/keys");

    return print_inspected(document);
}

static int run_rotate(struct invocation *in)
{
    bool finishes = args_flag(&in->args, "finish");

    if (exit_of(call(in, "POST", NULL, NULL, "/identity/rotate%s", finishes ? "/finish" : "")) !=
        EXIT_OK)
        return EXIT_ERROR;
    (void)puts(finishes ? "tokens are now signed with the new key; publish `shoal identity keys` "
                          "again in 65 minutes, to remove the old key"
                        : "a new key is added; publish `shoal identity keys`, then run `shoal "
                          "identity rotate --finish`");
    return EXIT_OK;
}

const struct command identity_commands[] = {
    { .name = "identity enable",
      .usage = "[URL]",
      .help = "issue OIDC tokens to tasks, as the issuer with this URL (default: the current URL)",
      .options = enable_options,
      .max_args = 1,
      .run = run_enable },
    { .name = "identity discovery",
      .help = "print the issuer's discovery document, for publishing",
      .run = run_discovery },
    { .name = "identity keys",
      .help = "print the issuer's public keys, for publishing",
      .run = run_keys },
    { .name = "identity rotate",
      .help = "add a new key for tokens, or begin to sign with it",
      .options = rotate_options,
      .run = run_rotate },
    { .name = "identity disable",
      .help = "issue no more tokens, and delete the keys",
      .run = run_disable },
    COMMANDS_END,
};
