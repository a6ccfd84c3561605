/* Shows what a takeover would continue with, asks the user, and has the daemon carry it out. */
#include "node/client/cli/cluster/takeover.h"

#include <stdio.h>

#include "node/client/cli/client/answers.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/prompt.h"

#define PATH "/swarm/takeover"

static void add_age(struct listing *t, const json_t *copy)
{
    const bool is_behind = json_is_true(at(copy, "Behind"));
    char age[64];

    if (text_is(copy, "Kind", "none"))
        listing_add(t, "");
    else if (at(copy, "Time") == NULL)
        listing_add(t, is_behind || *text_at(copy, "Source") != '\0' ? "may be incomplete"
                                                                     : "up to date");
    else
        listing_addf(
            t, "%s %s%s", text_is(copy, "Kind", "leftover") ? "no newer than" : "last updated",
            ago(text_at(copy, "Time"), age, sizeof(age)), is_behind ? "; lacks later writes" : "");
}

static void print_copies(const json_t *choice)
{
    static const char *const titles[] = { "VOLUME", "COPY", "DATA", "USE", NULL };
    struct listing t;

    if (json_array_size(at(choice, "Copies")) == 0)
        return;
    listing_init(&t, titles);
    EACH_ITEM (c, at(choice, "Copies")) {
        listing_add(&t, text_at(c.value, "Volume"));
        listing_add(&t, text_at(c.value, "Kind"));
        add_age(&t, c.value);
        if (text_is(c.value, "Kind", "none"))
            listing_add(&t, "stays out of service");
        else if (text_is(c.value, "State", "chosen") || text_is(c.value, "State", "done"))
            listing_add(&t, "continues");
        else
            listing_addf(&t, "kept as %s", text_at(c.value, "Source"));
    }
    listing_print(&t, LISTING_ALIGNED);
    listing_deinit(&t);
    (void)putchar('\n');
}

static bool confirm(struct invocation *in, const json_t *choice)
{
    json_auto_t *info = get_json(in, "/info");

    printable_printf(stdout,
                     "This machine (%s) will treat the other machine as permanently lost, and "
                     "continue alone with its own copies of the volumes.\n\n",
                     text_at(info, "Name"));
    print_copies(choice);
    print_warnings(choice);
    (void)puts(json_is_true(at(choice, "KeepsCluster"))
                   ? "Stacks, secrets and settings stay."
                   : "This node is a worker, so it will stop its tasks and create a new cluster, "
                     "without stacks, secrets or rewind points. That takes at least half a minute "
                     "if it has copies.\n"
                     "If you have a backup of the cluster, use `shoal restore` instead.");
    (void)puts("Data that only the other machine has will be missing.\n"
               "Make sure that the other machine is switched off: if it is only disconnected, it "
               "may still accept writes.\n");
    return prompt_confirm(in, "Take over?");
}

static int print_result(const json_t *result)
{
    bool has_failed = false;

    EACH_ITEM (c, at(result, "Copies")) {
        if (text_is(c.value, "State", "failed"))
            printable_printf(stderr, "shoal: %s\n", text_at(c.value, "Message"));
        else if (at(c.value, "Message") != NULL)
            printable_printf(stdout, "%s\n", text_at(c.value, "Message"));
        has_failed = has_failed || text_is(c.value, "State", "failed");
    }
    if (has_failed)
        (void)fputs(
            "shoal: recover: some volumes are not usable yet; `shoal doctor` shows why, and "
            "how to fix them\n",
            stderr);
    (void)printf("\nThis machine has taken over.%s\nIf the lost machine returns, run `shoal leave "
                 "--force` there, and then join it to this cluster.\n",
                 json_is_true(at(result, "KeepsCluster"))
                     ? ""
                     : " Create your secrets and addresses, and deploy your stacks again.");
    return has_failed ? EXIT_ERROR : EXIT_OK;
}

int takeover_run(struct invocation *in)
{
    json_auto_t *choice = NULL, *result = NULL;
    char why[1024];
    int status = client_try(in->client, "GET", PATH, NULL, &choice, why, sizeof(why));

    if (status != 200) {
        if (status >= 400) /* else the client has said why */
            printable_printf(stderr, "shoal: recover: %s\n", why);
        return EXIT_ERROR;
    }
    if (!confirm(in, choice))
        return EXIT_ERROR;
    (void)fflush(stdout);
    status = call(in, "POST", NULL, &result, PATH);
    if (status < 0)
        (void)fputs("shoal: recover: a takeover that has begun continues when the daemon starts; "
                    "repeat this command to see its result\n",
                    stderr);
    return exit_of(status) == EXIT_OK ? print_result(result) : exit_of(status);
}
