/* These commands create, list and remove the volumes of this node, and those of the cluster. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/client/cli/client/answers.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/labels.h"
#include "node/client/cli/volumes/volume_place.h"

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
    { .name = "protected",
      .kind = OPTION_FLAG,
      .help = "like --all, and also remove volumes of services, protected volumes, and copies that "
              "may be the last of a volume" },
    OPTIONS_END,
};

static const struct option_def ls_options[] = {
    { .name = "cluster", .kind = OPTION_FLAG, .help = "list the named volumes of all nodes" },
    { .include = list_options },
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
    struct own_volume volume;

    spec_labels_warn(args_list(&in->args, "label"), LABEL_ON_VOLUME);
    if (result != EXIT_OK)
        return result;
    if (!answer_read(&own_volume_type, created, &volume))
        return EXIT_ERROR;
    printable_printf(stdout, "%s\n", volume.name);
    fields_deinit(&own_volume_type, &volume);
    return EXIT_OK;
}

static int compare_volumes(const void *a, const void *b)
{
    const struct volume_row *x = a, *y = b;
    int order = strcmp(x->name, y->name);

    return order != 0 ? order : strcmp(x->node, y->node);
}

static int list_cluster(struct invocation *in)
{
    static const char *const titles[] = { "NAME", "NODE", "STATE", "SIZE", NULL };
    struct volume_rows rows;
    struct listing t;

    if (!get_volume_rows(in, &rows))
        return EXIT_ERROR;
    if (rows.list.count > 0)
        qsort(rows.list.items, rows.list.count, sizeof(*rows.list.items), compare_volumes);
    listing_init(&t, titles);
    for (size_t i = 0; i < rows.list.count; i++) {
        const struct volume_row *row = &rows.list.items[i];

        listing_add(&t, row->name);
        listing_add(&t, row->node);
        listing_add(&t, row->state);
        /* A node also lists 0 until it has measured. Programs get a number in any case. */
        if (row->size == 0 && format_of(in) != LISTING_JSON)
            listing_add(&t, "unknown");
        else
            listing_addf(&t, "%.1f MB", (double)row->size / 1e6);
    }
    fields_deinit(&volume_rows_type, &rows);
    return print_listing(in, &t);
}

static int list_local(struct invocation *in)
{
    static const char *const titles[] = { "NAME", "DRIVER", "MOUNTPOINT", NULL };
    json_auto_t *answer = get_json(in, "/volumes");
    struct own_volumes volumes;
    struct listing t;

    if (!answer_read(&own_volumes_type, answer, &volumes))
        return EXIT_ERROR;
    listing_init(&t, titles);
    for (size_t i = 0; i < volumes.list.count; i++) {
        listing_add(&t, volumes.list.items[i].name);
        listing_add(&t, volumes.list.items[i].driver);
        listing_add(&t, volumes.list.items[i].mountpoint);
    }
    fields_deinit(&own_volumes_type, &volumes);
    return print_listing(in, &t);
}

static int run_list(struct invocation *in)
{
    return args_flag(&in->args, "cluster") ? list_cluster(in) : list_local(in);
}

static int run_unbind(struct invocation *in)
{
    return call_each(in, "POST", "/volumes", "/abandon");
}

static int run_prune(struct invocation *in)
{
    if (args_flag(&in->args, "protected"))
        return prune(in, "/volumes/prune", "VolumesDeleted", "protected", "true");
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
      .help = "list the volumes of this node, or of the cluster",
      .options = ls_options,
      .run = run_list },
    { .name = "volume inspect",
      .usage = "VOLUME..",
      .help = "show details of one or more volumes, on whichever node has them",
      .options = volume_inspect_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = volume_inspect_run },
    { .name = "volume rm",
      .usage = "VOLUME..",
      .help = "remove volumes that no container uses, on whichever node has them",
      .options = volume_remove_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = volume_remove_run },
    { .name = "volume unbind",
      .is_for_emergencies = true,
      .usage = "VOLUME..",
      .help = "give up the data of these volumes, so that their tasks can start on any node",
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_unbind },
    { .name = "volume prune",
      .help = "remove anonymous volumes that no container uses",
      .options = prune_options,
      .run = run_prune },
    COMMANDS_END,
};
