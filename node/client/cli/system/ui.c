/* Serves the cluster's web page for `shoal ui`, until the command is stopped. */
#include "node/client/cli/system/ui.h"

#include <stdio.h>
#include <string.h>

#include "base/sys/file.h"
#include "node/client/cli/client/cli_context.h"
#include "node/client/cli/client/destination.h"
#include "node/client/ui/server.h"

#define LISTEN_DEFAULT "127.0.0.1:7948"
#define ANSWER_WAIT_S  30
/* While there are other managers to try, one gets less time. */
#define PING_WAIT_S      2
#define OVERVIEW_WAIT_S  10
#define HTTP_UNAVAILABLE 503

const struct option_def ui_options[] = {
    { .name = "listen",
      .placeholder = "ADDR:PORT",
      .help = "TCP address of the page; port 0 is any free one (default " LISTEN_DEFAULT ")" },
    OPTIONS_END,
};

static bool has_other_managers(void)
{
    struct cli_context saved = { 0 };
    const bool has_others =
        destination_is_saved_cluster() && cli_context_load(&saved) == 0 && saved.managers.count > 1;

    fields_deinit(&cli_context_type, &saved);
    return has_others;
}

/* Has the client choose a manager again, and try the one that has failed last. */
static void leave_manager(struct client *c, const char *url)
{
    struct cli_context saved;

    if (cli_context_load(&saved) == 0 && cli_context_drop(&saved, url) &&
        cli_context_add(&saved, url) == 0)
        IGNORE(cli_context_save(&saved)); /* the order only saves time */
    fields_deinit(&cli_context_type, &saved);
    client_set_chooser(c, cli_context_choose);
}

/* A machine that has lost its power closes no connection. Only silence tells, and a ping is answered at once. */
static bool answers_ping(struct client *c, struct buf *scratch)
{
    const int status = client_get(c, "/_ping", PING_WAIT_S, scratch);

    buf_clear(scratch);
    return status > 0;
}

/* A request that one manager fails is repeated at another, so the browser does not see the change. */
static int get(void *client, const char *path, struct buf *out)
{
    const bool is_overview = strcmp(path, "/overview") == 0;
    const char *socket;
    struct path url;
    int status = -1;

    if (!has_other_managers())
        return client_get(client, path, ANSWER_WAIT_S, out);
    socket = client_socket(client);
    if (socket[0] == '\0') /* all have just been tried */
        return status;
    url = path_of("%s%s", socket[0] == '/' ? "unix://" : "", socket); /* as the context has it */
    if (answers_ping(client, out))
        status = client_get(client, path, is_overview ? OVERVIEW_WAIT_S : ANSWER_WAIT_S, out);
    if (status > 0 && !(is_overview && status == HTTP_UNAVAILABLE))
        return status;
    buf_clear(out);
    leave_manager(client, url.text);
    return client_get(client, path, ANSWER_WAIT_S, out);
}

int ui_run(struct invocation *in)
{
    const struct ui_config cfg = { .address = args_text(&in->args, "listen", LISTEN_DEFAULT),
                                   .ctx = in->client,
                                   .get = get };
    struct ui_server *server;
    struct errmsg why;

    if (exit_of(call(in, "GET", NULL, NULL, "/overview")) != EXIT_OK)
        return EXIT_ERROR;
    if (ui_open(&cfg, &server, &why) < 0) {
        (void)fprintf(stderr, "shoal: %s; choose another address with --listen\n", why.text);
        return EXIT_ERROR;
    }
    if (strncmp(cfg.address, "127.", 4) != 0 && strncmp(cfg.address, "[::1]", 5) != 0)
        (void)fputs("shoal: warning: the page and its token cross the network unencrypted; prefer "
                    "`shoal --host ssh://NODE ui` on your own machine\n",
                    stderr);
    (void)fputs("Open this URL in a browser. Ctrl-C stops the page.\n", stderr);
    (void)puts(ui_url(server));
    (void)fflush(stdout);
    ui_serve(server);
    perror("shoal: cannot wait for requests");
    ui_close(server);
    return EXIT_ERROR;
}
