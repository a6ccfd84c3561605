/* These commands copy a volume to another node, for a move or as a standby, and fail over to it. */
#include <stdio.h>
#include <string.h>

#include "base/text/parse.h"
#include "base/time/time_text.h"
#include "node/client/cli/client/operation_wait.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/moment.h"
#include "node/shared/object/deletion.h"
#include "node/shared/object/volume_mirror.h"

static const struct option_def standby_options[] = {
    { .name = "every",
      .placeholder = "DURATION",
      .help = "time from one refresh to the next (default 5m)" },
    { .name = "off", .kind = OPTION_FLAG, .help = "stop refreshing, and delete the copy" },
    { .include = detach_options },
    OPTIONS_END,
};

static const struct option_def mirror_options[] = {
    { .name = "size",
      .placeholder = "SIZE",
      .help = "size of the volume, such as 20G; it can grow later" },
    { .name = "min-copies",
      .placeholder = "N",
      .help = "copies that a write must reach, 1 or 2; with 2, writes wait while there is no "
              "mirror (default 1)" },
    { .name = "writes",
      .placeholder = "MODE",
      .help = "sync: each write waits for both disks; async: it reaches the mirror within a second "
              "(default async)" },
    { .name = "off",
      .kind = OPTION_FLAG,
      .help = "delete the mirror, and keep the data as a plain volume" },
    { .include = detach_options },
    OPTIONS_END,
};

static const struct option_def fsck_options[] = {
    { .name = "force",
      .kind = OPTION_FLAG,
      .help = "also make repairs that may drop or truncate damaged files" },
    { .include = detach_options },
    OPTIONS_END,
};

static const struct option_def failover_options[] = {
    { .name = "yes",
      .letter = 'y',
      .kind = OPTION_FLAG,
      .help = "accept the loss of what was written since the copy was last up to date" },
    { .include = detach_options },
    OPTIONS_END,
};

static const struct option_def adopt_options[] = {
    { .name = "as",
      .placeholder = "NAME",
      .help = "volume that gets the data (default: the part of the name before .copied-, "
              ".diverged- or .moved-)" },
    { .name = "node",
      .placeholder = "NODE",
      .help = "node that has the data, if several nodes have a volume of that name" },
    { .include = detach_options },
    OPTIONS_END,
};

static json_t *get_volume(struct invocation *in)
{
    return get_json(in, "/cluster/volumes/%s", in_url(in, in->args.positional[0]).text);
}

/* Takes `body`. */
static int post(struct invocation *in, const char *action, json_t *body, json_t **out)
{
    int status = call(in, "POST", body, out, "/volumes/%s/%s",
                      in_url(in, in->args.positional[0]).text, action);

    json_decref(body);
    return exit_of(status);
}

static double seconds_at(const json_t *v, const char *path)
{
    return (double)number_at(v, path) / 1e9;
}

static int wait_for_move(struct invocation *in, const char *kind, const json_t *begun)
{
    print_warnings(begun);
    return operation_wait(in, SHOWS_PROGRESS, args_flag(&in->args, "detach"), "%s:%s:%s", kind,
                          in->args.positional[0], text_at(begun, "ID"));
}

static int run_move(struct invocation *in)
{
    json_auto_t *begun = NULL;
    int result = post(in, "move", json_pack("{s:s}", "Node", in->args.positional[1]), &begun);

    if (text_at(begun, "ID")[0] != '\0')
        return wait_for_move(in, "move", begun);
    if (result != EXIT_OK || args_flag(&in->args, "detach"))
        return result;
    printable_printf(stdout, "volume %s stays on %s\n", in->args.positional[0],
                     in->args.positional[1]);
    return EXIT_OK;
}

static int run_adopt(struct invocation *in)
{
    const struct kept_name kept = kept_name_of(in->args.positional[0]);
    const char *name = args_text(&in->args, "as", kept.of);
    json_auto_t *body = json_pack("{s:s,s:s}", "Source", in->args.positional[0], "Node",
                                  args_text(&in->args, "node", ""));
    json_auto_t *begun = NULL;

    if (name[0] == '\0' || name[0] == '.' || strchr(name, '/') != NULL) { /* no route would match */
        printable_printf(stderr,
                         "shoal: volume \"%s\": a name must be letters, digits and _.-, and begin "
                         "with a letter or digit\n",
                         name);
        return EXIT_ERROR;
    }
    if (exit_of(call(in, "POST", body, &begun, "/volumes/%s/adopt", in_url(in, name).text)) !=
        EXIT_OK)
        return EXIT_ERROR;
    print_warnings(begun);
    return operation_wait(in, SHOWS_PROGRESS, args_flag(&in->args, "detach"), "move:%s:%s", name,
                          text_at(begun, "ID"));
}

/* An older leader skips the field that it does not know. */
static bool has_stored_sync_writes(struct invocation *in)
{
    json_auto_t *v = get_volume(in);

    if (v != NULL && at(v, "Mirror.SyncWrites") == NULL)
        (void)fputs("shoal: --writes sync is not supported by the managers' version; upgrade the "
                    "managers\n",
                    stderr);
    return at(v, "Mirror.SyncWrites") != NULL;
}

static int run_mirror(struct invocation *in)
{
    const char *size = args_text(&in->args, "size", NULL),
               *copies = args_text(&in->args, "min-copies", NULL),
               *writes = args_text(&in->args, "writes", NULL);
    bool is_off = args_flag(&in->args, "off");
    uint64_t bytes = 0, count = 0;
    const char *mistake = NULL;

    if (is_off && (in->args.count > 1 || size != NULL || copies != NULL || writes != NULL))
        mistake = "--off takes only the volume";
    else if (size != NULL && (!parse_size(size, &bytes) || bytes == 0))
        mistake = "--size must be a size, such as 20G";
    else if (copies != NULL && !parse_uint(copies, 1, 2, &count))
        mistake = "--min-copies must be 1 or 2";
    else if (writes != NULL && strcmp(writes, "sync") != 0 && strcmp(writes, "async") != 0)
        mistake = "--writes must be sync or async";
    if (mistake != NULL) {
        (void)fprintf(stderr, "shoal: %s\n", mistake);
        return EXIT_USAGE;
    }
    if (post(in, "mirror",
             json_pack("{s:s,s:I,s:i,s:b,s:s*}", "Node",
                       in->args.count > 1 ? in->args.positional[1] : "", "Size", (json_int_t)bytes,
                       "MinCopies", (int)count, "Off", is_off, "Writes", writes),
             NULL) != EXIT_OK)
        return EXIT_ERROR;
    if (writes != NULL && strcmp(writes, "sync") == 0 && !has_stored_sync_writes(in))
        return EXIT_ERROR;
    if (copies != NULL && writes == NULL && size == NULL && in->args.count == 1)
        return EXIT_OK; /* it is needed most while the mirror is away */
    return operation_wait(in, SHOWS_PROGRESS, args_flag(&in->args, "detach"), "mirror:%s%s",
                          in->args.positional[0], is_off ? ":off" : "");
}

static int run_verify(struct invocation *in)
{
    json_auto_t *before = get_volume(in), *after = NULL;

    if (before == NULL || post(in, "mirror", json_pack("{s:b}", "Verify", true), NULL) != EXIT_OK ||
        (after = get_volume(in)) == NULL)
        return EXIT_ERROR;
    /* An older leader skips the field that it does not know. */
    if (at(after, "Mirror.Verifying") == NULL && at(before, "Mirror.OfHolder.Checksums") == NULL) {
        (void)fputs("shoal: the leader's version cannot verify volumes; upgrade the managers\n",
                    stderr);
        return EXIT_ERROR;
    }
    return operation_wait(in, SHOWS_PROGRESS, args_flag(&in->args, "detach"), "mirror:%s:verify",
                          in->args.positional[0]);
}

static int run_fsck(struct invocation *in)
{
    json_auto_t *after = NULL;

    if (post(in, "mirror",
             json_pack("{s:b,s:b}", "Fsck", true, "Force", args_flag(&in->args, "force")),
             NULL) != EXIT_OK ||
        (after = get_volume(in)) == NULL)
        return EXIT_ERROR;
    /* An older leader skips the fields that it does not know. */
    if (at(after, "Mirror.FsckDue") == NULL && at(after, "Mirror.Fsck.Outcome") == NULL) {
        (void)fputs("shoal: the leader's version cannot check file systems; upgrade the managers\n",
                    stderr);
        return EXIT_ERROR;
    }
    return operation_wait(in, SHOWS_PROGRESS, args_flag(&in->args, "detach"), "mirror:%s:fsck",
                          in->args.positional[0]);
}

/* --- Standby copies */

static int run_standby(struct invocation *in)
{
    const char *every = args_text(&in->args, "every", "5m");
    bool is_off = args_flag(&in->args, "off"), detaches = args_flag(&in->args, "detach");
    int64_t interval;
    int result;

    if (is_off != (in->args.count == 1) || (is_off && args_given(&in->args, "every"))) {
        (void)fputs("shoal: name a node, or use --off without other arguments\n", stderr);
        return EXIT_USAGE;
    }
    if (duration_parse(slice_of_str(every), &interval) < 0) {
        (void)fputs("shoal: --every must be a duration, such as 5m\n", stderr);
        return EXIT_USAGE;
    }
    result = post(in, "standby",
                  json_pack("{s:s,s:I}", "Node", is_off ? "" : in->args.positional[1], "Interval",
                            (json_int_t)interval),
                  NULL);
    if (result != EXIT_OK || is_off)
        return result;
    result = operation_wait(in, SHOWS_FAILURE, detaches, "standby:%s", in->args.positional[0]);
    if (result == EXIT_OK && !detaches)
        printable_printf(stdout, "volume %s has a standby copy on %s\n", in->args.positional[0],
                         in->args.positional[1]);
    return result;
}

/* Of the copy that a failover would use; "": there is none. */
static const char *copy_time(const json_t *v)
{
    return str_or(text_at(v, "Standby.TakenAt"), text_at(v, "Standby.Former.TakenAt"));
}

static void print_age(const json_t *v)
{
    const char *taken = copy_time(v);
    char age[64];

    if (taken[0] != '\0')
        printable_printf(stdout, "the standby copy of volume %s was taken %s (%s)\n",
                         text_at(v, "Name"), ago(taken, age, sizeof(age)), taken);
}

static int run_failover(struct invocation *in)
{
    json_auto_t *v = get_volume(in), *begun = NULL;

    if (v == NULL)
        return EXIT_ERROR;
    print_age(v);
    if (at(v, "Mirror.AloneSince") != NULL)
        printable_printf(stdout, "its mirror fell behind at %s\n", text_at(v, "Mirror.AloneSince"));
    if (!args_flag(&in->args, "yes") && (copy_time(v)[0] != '\0' || at(v, "Mirror") != NULL)) {
        (void)fflush(stdout);
        (void)fputs("shoal: what was written since then will be missing; repeat with --yes\n",
                    stderr);
        return EXIT_ERROR;
    }
    return post(in, "failover", NULL, &begun) != EXIT_OK ? EXIT_ERROR
                                                         : wait_for_move(in, "failover", begun);
}

/* --- Protection by labels */

static int run_protect(struct invocation *in)
{
    return post(in, "protect", NULL, NULL);
}

static void print_protection(const char *name, const json_t *p)
{
    static const char *const parts[][2] = { { "Backups", "backups" },
                                            { "Standby", "standby copy" },
                                            { "Mirror", "mirror" } };

    for (size_t i = 0; i < ARRAY_LEN(parts); i++)
        if (text_is(p, parts[i][0], "labels"))
            (void)printf("the labels of its service set its %s\n", parts[i][1]);
        else if (text_is(p, parts[i][0], "command"))
            printable_printf(stdout,
                             "a command overrides the labels for its %s; `shoal volume protect %s` "
                             "applies the labels again\n",
                             parts[i][1], name);
    if (at(p, "AwaitsRestore") != NULL)
        (void)puts("its repository has backups of earlier data, so scheduled backups wait until "
                   "you run `shoal volume restore --replace` or `shoal volume backup`");
    if (text_at(p, "Problem")[0] != '\0')
        printable_printf(stdout, "the labels cannot be applied: %s\n", text_at(p, "Problem"));
}

/* --- Status */

static void print_node(struct invocation *in, const char *what, const char *id)
{
    json_auto_t *nodes = get_json(in, "/nodes");
    const char *name = id;

    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (strcmp(text_at(json_array_get(nodes, i), "ID"), id) == 0)
            name = text_at(json_array_get(nodes, i), "Description.Hostname");
    printable_printf(stdout, "%s %s", what, name);
}

static void print_writes(const json_t *m)
{
    if (at(m, "CannotSyncWrites") != NULL)
        (void)puts(MIRROR_CANNOT_SYNC_WRITES);
    else if (at(m, "OfHolder.SyncWrites") != NULL)
        (void)puts("each write waits until it is on disk");
    else if (number_at(m, "OfHolder.LagSeconds") > 0 && json_is_true(at(m, "Set.InSync")))
        (void)printf("unsynced writes reach the mirror within %.0f s\n",
                     (double)number_at(m, "OfHolder.LagSeconds"));
    if (number_at(m, "OfHolder.LagSeconds") > 0 &&
        number_at(m, "OfHolder.LagSeconds") < number_at(m, "WriteDelaySeconds"))
        (void)printf("its write delay of %.0f s is not in effect yet; if that lasts, upgrade its "
                     "nodes to 0.15.0, and then move it\n",
                     (double)number_at(m, "WriteDelaySeconds"));
    if (text_at(m, "Missing")[0] != '\0')
        printable_printf(stdout, "its last failover may have lost %s\n", text_at(m, "Missing"));
}

static void print_points(const char *volume, const json_t *points)
{
    char asked[DURATION_TEXT_MAX];
    wall_ns oldest, until;

    duration_format(MAX(number_at(points, "Keep"), number_at(points, "SetAside.Keep")), asked);
    if (time_parse(slice_of_str(text_at(points, "Oldest")), &oldest) == 0)
        (void)printf("it can go back to about %s, and keeps its past for %s%s\n",
                     moment_show(oldest).text, asked,
                     at(points, "Short") != NULL ? " if it has the space" : "");
    else if (number_at(points, "Keep") != 0)
        (void)printf("it is set to keep points for %s, but has none now\n", asked);
    if (time_parse(slice_of_str(text_at(points, "SetAside.Until")), &until) == 0)
        printable_printf(
            stdout,
            "its points are set aside until %s, while the disk has room; they return with the "
            "former labels, and `shoal volume points --free %s` deletes them now\n",
            moment_show(until).text, volume);
    if (at(points, "Rewind.Step") != NULL)
        printable_printf(stdout, "it is being rewound to %s: %s\n",
                         text_at(points, "Rewind.Target"), text_at(points, "Rewind.Step"));
    if (at(points, "Rewind.Error") != NULL)
        printable_printf(stdout, "its last rewind failed: %s\n", text_at(points, "Rewind.Error"));
}

static void print_mirror(struct invocation *in, const json_t *m)
{
    static const char *const texts[][2] = { { "Failure", "the last change of its mirror failed" },
                                            { "OfHolder.Error", "its holder has a fault" },
                                            { "OfMirror.Error", "its mirror has a fault" },
                                            { "Obstacle", "it cannot fail over" },
                                            { "LostFiles",
                                              "it has blocks that cannot be read, in" } };
    char age[64];

    if (text_at(m, "Set.Mirror.NodeID")[0] != '\0') {
        print_node(in, "its mirror is on", text_at(m, "Set.Mirror.NodeID"));
        if (json_is_true(at(m, "Set.InSync")))
            (void)printf(", and in sync\n");
        else if (json_is_true(at(m, "OfHolder.Connected")))
            (void)printf(", and is catching up: %.0f MB to compare\n",
                         (double)number_at(m, "Remaining") / 1e6);
        else
            (void)printf(", and is not connected; it fell behind %s\n",
                         ago(text_at(m, "AloneSince"), age, sizeof(age)));
    }
    if (at(m, "Precopying") != NULL)
        (void)puts("its files are being copied into its first image, while its tasks run");
    else if (number_at(m, "Set.Size") > 0)
        printable_printf(stdout, "it has %.0f MiB, and is %s; without a mirror, writes %s\n",
                         (double)number_at(m, "Set.Size") / MIB,
                         strcmp(text_at(m, "Phase"), "on") != 0 ? text_at(m, "Phase")
                         : json_is_true(at(m, "Mounted"))       ? "mounted"
                                                                : "not mounted",
                         json_is_true(at(m, "Set.NeedsBoth")) ? "wait" : "continue");
    print_writes(m);
    print_points(in->args.positional[0], at(m, "Points"));
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        if (text_at(m, texts[i][0])[0] != '\0')
            printable_printf(stdout, "%s: %s\n", texts[i][1], text_at(m, texts[i][0]));
    if (at(m, "OfHolder.InDoubt") != NULL || at(m, "OfMirror.InDoubt") != NULL)
        (void)puts(MIRROR_IN_DOUBT);
}

static int run_status(struct invocation *in)
{
    json_auto_t *v = get_volume(in);
    char text[160];

    if (v == NULL)
        return EXIT_ERROR;
    if (args_given(&in->args, "format"))
        return print_inspected(v);
    printable_printf(stdout, "volume %s is %s on %s\n", text_at(v, "Name"), text_at(v, "State"),
                     text_at(v, "Node"));
    if (at(v, "Move") != NULL) {
        struct operation op = { 0 };

        if (operation_init(&op, OPERATION_MOVE, text_at(v, "Name"), text_at(v, "Move.ID")) < 0 ||
            !operation_from_volume(&op, v, &(struct errmsg){ "" }))
            str_clear(&op.message); /* The phase alone is shown then. */
        print_node(in, "it moves to", text_at(v, "Move.Copy.NodeID"));
        printable_printf(stdout, ": %s\n", str_or(op.message, text_at(v, "Move.Copy.Phase")));
        fields_deinit(&operation_type, &op);
    } else if (text_at(v, "LastMove.Error")[0] != '\0') {
        printable_printf(stdout, "its last move failed: %s\n", text_at(v, "LastMove.Error"));
    }
    if (strcmp(text_at(v, "Move.Copy.Phase"), "waiting") == 0)
        (void)printf("the expected pause of %.1fs is above the limit of %.0fs; run `shoal volume "
                     "move` to accept that pause\n",
                     seconds_at(v, "Move.Progress.ExpectedPause"),
                     seconds_at(v, "Move.Copy.MaxPause"));
    print_protection(text_at(v, "Name"), at(v, "Protection"));
    print_mirror(in, at(v, "Mirror"));
    if (text_at(v, "Backup.Job.Complaint")[0] != '\0')
        printable_printf(stdout, "its backup or restore is delayed: %s\n",
                         text_at(v, "Backup.Job.Complaint"));
    if (text_at(v, "Backup.Error")[0] != '\0')
        printable_printf(stdout, "its last backup failed: %s\n", text_at(v, "Backup.Error"));
    if (at(v, "Standby") == NULL)
        return EXIT_OK;
    duration_format(number_at(v, "Standby.Interval"), text);
    print_node(in, "its standby node is", text_at(v, "Standby.Copy.NodeID"));
    (void)printf(", refreshed every %s\n", text);
    if (at(v, "Standby.Former") != NULL) {
        print_node(in, "until the first copy there is complete, the previous standby copy stays on",
                   text_at(v, "Standby.Former.NodeID"));
        (void)printf("\n");
    }
    print_age(v);
    if (text_at(v, "Standby.Copy.Error")[0] != '\0')
        printable_printf(stdout, "its last refresh failed: %s\n", text_at(v, "Standby.Copy.Error"));
    return EXIT_OK;
}

const struct command volume_copy_commands[] = {
    { .name = "volume move",
      .usage = "VOLUME NODE",
      .help = "move a volume and its tasks to another node",
      .options = detach_options,
      .min_args = 2,
      .max_args = 2,
      .run = run_move },
    { .name = "volume mirror",
      .usage = "VOLUME [NODE]",
      .help = "keep a live copy of a volume on a second node, which takes over automatically",
      .options = mirror_options,
      .min_args = 1,
      .max_args = 2,
      .run = run_mirror },
    { .name = "volume verify",
      .usage = "VOLUME",
      .help = "read both copies of a mirrored volume now, and repair each from the other",
      .options = detach_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_verify },
    { .name = "volume fsck",
      .usage = "VOLUME",
      .help = "stop the tasks of a mirrored volume, check and repair its file system, and start "
              "them again",
      .options = fsck_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_fsck },
    { .name = "volume standby",
      .usage = "VOLUME [NODE]",
      .help = "keep a copy of a volume on another node",
      .options = standby_options,
      .min_args = 1,
      .max_args = 2,
      .run = run_standby },
    { .name = "volume failover",
      .usage = "VOLUME",
      .help = "continue from the standby copy or an outdated mirror after the loss of a node",
      .options = failover_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_failover },
    { .name = "volume adopt",
      .usage = "VOLUME",
      .help = "use a copy that a node has kept, or what `volume rm` has set aside, as the volume's "
              "data; the present data is kept "
              "under another name",
      .options = adopt_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_adopt },
    { .name = "volume protect",
      .usage = "VOLUME",
      .help = "undo overrides by commands, so that the service's labels set a volume's backups and "
              "standby copy again",
      .min_args = 1,
      .max_args = 1,
      .run = run_protect },
    { .name = "volume status",
      .usage = "VOLUME",
      .help = "show the holder, the move and the copies of a volume",
      .options = inspect_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_status },
    COMMANDS_END,
};
