/* Volumes of this node. */
#include <stdio.h>

#include "node/cli/commands.h"

static const struct option_def create_options[] = {
    { .name = "label",
      .letter = 'l',
      .kind = OPTION_LIST,
      .placeholder = "KEY=VALUE",
      .help = "label of the volume" },
    { .name = "opt",
      .letter = 'o',
      .kind = OPTION_LIST,
      .placeholder = "KEY=VALUE",
      .help = "mount option: type, device or o, as mount(8) takes them" },
    OPTIONS_END,
};

static const struct option_def prune_options[] = {
    { .name = "all", .letter = 'a', .kind = OPTION_FLAG, .help = "also remove named volumes" },
    OPTIONS_END,
};

static int run_create(struct invocation *in)
{
    json_auto_t *body =
        json_pack("{s:s,s:o,s:o}", "Name", in->args.count > 0 ? in->args.positional[0] : "",
                  "Labels", pairs_of(args_list(&in->args, "label")), "DriverOpts",
                  pairs_of(args_list(&in->args, "opt")));
    json_auto_t *created = NULL;
    int result = exit_of(call(in, "POST", body, &created, "/volumes/create"));

    if (result == EXIT_OK)
        (void)puts(text_at(created, "Name"));
    return result;
}

static int run_list(struct invocation *in)
{
    static const char *const titles[] = { "NAME", "DRIVER", "MOUNTPOINT", NULL };
    json_auto_t *answer = get_json(in, "/volumes");
    const json_t *volumes = at(answer, "Volumes");
    struct listing t;

    if (answer == NULL)
        return EXIT_ERROR;
    listing_init(&t, titles);
    for (size_t i = 0; i < json_array_size(volumes); i++) {
        const json_t *v = json_array_get(volumes, i);

        listing_add(&t, text_at(v, "Name"));
        listing_add(&t, text_at(v, "Driver"));
        listing_add(&t, text_at(v, "Mountpoint"));
    }
    listing_print(&t, format_of(in));
    listing_deinit(&t);
    return EXIT_OK;
}

static int run_inspect(struct invocation *in)
{
    return inspect_each(in, "/volumes");
}

static int run_remove(struct invocation *in)
{
    return remove_each(in, "/volumes", "");
}

static int run_prune(struct invocation *in)
{
    return prune(in, "/volumes/prune", "VolumesDeleted", args_flag(&in->args, "all") ? "all" : NULL,
                 "true");
}

const struct command volume_commands[] = {
    { .name = "volume create",
      .usage = "[NAME]",
      .help = "create a volume",
      .options = create_options,
      .max_args = 1,
      .run = run_create },
    { .name = "volume ls",
      .help = "list the volumes of this node",
      .options = list_options,
      .run = run_list },
    { .name = "volume inspect",
      .usage = "VOLUME..",
      .help = "show details of one or more volumes",
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_inspect },
    { .name = "volume rm",
      .usage = "VOLUME..",
      .help = "remove volumes that no container uses",
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_remove },
    { .name = "volume prune",
      .help = "remove anonymous volumes that no container uses",
      .options = prune_options,
      .run = run_prune },
    COMMANDS_END,
};
