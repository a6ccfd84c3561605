/* Serves the cluster's web page for `shoal ui`, until the command is stopped. */
#include "node/client/cli/ui.h"

#include <stdio.h>
#include <string.h>

#include "node/client/ui/server.h"

#define LISTEN_DEFAULT "127.0.0.1:7948"
#define ANSWER_WAIT_S  30

const struct option_def ui_options[] = {
    { .name = "listen",
      .placeholder = "ADDR:PORT",
      .help = "TCP address of the page; port 0 is any free one (default " LISTEN_DEFAULT ")" },
    OPTIONS_END,
};

static int get(void *client, const char *path, struct buf *out)
{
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
