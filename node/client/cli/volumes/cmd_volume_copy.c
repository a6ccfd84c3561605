/* These commands copy a volume to another node, for a move or as a standby, and fail over to it. */
#include <stdio.h>
#include <string.h>

#include "base/text/parse.h"
#include "base/time/time_text.h"
#include "node/client/cli/client/answers.h"
#include "node/client/cli/client/operation_wait.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/moment.h"
#include "node/shared/object/deletion.h"
#include "node/shared/object/point_marks.h"
#include "node/shared/object/points_wish.h"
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
    { .name = "drop-points",
      .kind = OPTION_FLAG,
      .help = "move the mirror to NODE even if the volume loses its older points" },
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

/* Takes `body`. */
static int post(struct invocation *in, const char *action, json_t *body, json_t **out)
{
    int status = call(in, "POST", body, out, "/volumes/%s/%s",
                      in_url(in, in->args.positional[0]).text, action);

    json_decref(body);
    return exit_of(status);
}

static int wait_for_move(struct invocation *in, const char *kind, const json_t *begun)
{
    print_warnings(begun);
    return operation_wait(in, SHOWS_PROGRESS, args_flag(&in->args, "detach"), "%s:%s:%s", kind,
                          in->args.positional[0], begun_id(begun).text);
}

static int run_move(struct invocation *in)
{
    json_auto_t *begun = NULL;
    int result = post(in, "move", json_pack("{s:s}", "Node", in->args.positional[1]), &begun);

    if (begun_id(begun).text[0] != '\0')
        return wait_for_move(in, "move", begun);
    if (result != EXIT_OK || args_flag(&in->args, "detach"))
        return result;
    printable_printf(stdout, "volume %s stays on %s\n", in->args.positional[0],
                     in->args.positional[1]);
    return EXIT_OK;
}

/* Runs `volume rebalance`. The moves run concurrently, so if one fails, this still waits for the
 * others. */
static int run_rebalance(struct invocation *in)
{
    json_auto_t *answer = NULL;
    struct begun_moves begun = { 0 };
    int result = exit_of(call(in, "POST", NULL, &answer, "/volumes/rebalance"));

    if (result == EXIT_OK && !answer_read(&begun_moves_type, answer, &begun))
        result = EXIT_ERROR;
    else if (result == EXIT_OK && begun.moves.count == 0)
        printable_printf(
            stdout,
            "no volume was moved, because no possible move would even out the load. This command "
            "can move a volume only to its mirror's node, and only if the mirror is ready\n");
    for (size_t i = 0; i < begun.moves.count && (result == EXIT_OK || result == EXIT_ERROR); i++) {
        const struct begun_move *m = &begun.moves.items[i];
        const int waited = operation_wait(in, SHOWS_PROGRESS, args_flag(&in->args, "detach"),
                                          "move:%s:%s", m->volume, m->id.text);

        result = waited != EXIT_OK ? waited : result;
    }
    fields_deinit(&begun_moves_type, &begun);
    return result;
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
                          begun_id(begun).text);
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
             json_pack("{s:s,s:I,s:i,s:b,s:s*,s:b}", "Node",
                       in->args.count > 1 ? in->args.positional[1] : "", "Size", (json_int_t)bytes,
                       "MinCopies", (int)count, "Off", is_off, "Writes", writes, "DropPoints",
                       args_flag(&in->args, "drop-points")),
             NULL) != EXIT_OK)
        return EXIT_ERROR;
    if (copies != NULL && writes == NULL && size == NULL && in->args.count == 1)
        return EXIT_OK; /* it is needed most while the mirror is away */
    return operation_wait(in, SHOWS_PROGRESS, args_flag(&in->args, "detach"), "mirror:%s%s",
                          in->args.positional[0], is_off ? ":off" : "");
}

static int run_verify(struct invocation *in)
{
    if (post(in, "mirror", json_pack("{s:b}", "Verify", true), NULL) != EXIT_OK)
        return EXIT_ERROR;
    return operation_wait(in, SHOWS_PROGRESS, args_flag(&in->args, "detach"), "mirror:%s:verify",
                          in->args.positional[0]);
}

static int run_fsck(struct invocation *in)
{
    if (post(in, "mirror",
             json_pack("{s:b,s:b}", "Fsck", true, "Force", args_flag(&in->args, "force")),
             NULL) != EXIT_OK)
        return EXIT_ERROR;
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

/* Returns the time of the data in the volume's standby copy, or 0 if the volume has none. A standby
 * copy is a periodically refreshed copy on a second node, kept for a manual failover. */
static wall_ns copy_time(const struct volume *v)
{
    if (v->standby == NULL)
        return 0;
    return v->standby->taken_at != 0 ? v->standby->taken_at : v->standby->former.taken_at;
}

static void print_age(const struct volume *v)
{
    const struct exact_time taken = exact_time(copy_time(v));
    char age[64];

    if (copy_time(v) != 0)
        printable_printf(stdout, "the standby copy of volume %s was taken %s (%s)\n", v->name,
                         ago(taken.text, age, sizeof(age)), moment_show(copy_time(v)).text);
}

static int run_failover(struct invocation *in)
{
    json_auto_t *begun = NULL;
    struct volume v;
    bool has_copy;

    if (!get_claim(in, in->args.positional[0], &v))
        return EXIT_ERROR;
    print_age(&v);
    if (v.mirror != NULL && v.mirror->alone_since != 0)
        printable_printf(stdout, "its mirror fell behind at %s\n",
                         moment_show(v.mirror->alone_since).text);
    has_copy = copy_time(&v) != 0 || v.mirror != NULL;
    fields_deinit(&volume_type, &v);
    if (!args_flag(&in->args, "yes") && has_copy) {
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

static void print_protection(const char *name, const struct volume_protection *p)
{
    const struct {
        enum protection_origin origin;
        const char *what;
    } parts[] = { { p->backups, "backups" },
                  { p->standby, "standby copy" },
                  { p->mirror, "mirror" } };

    for (size_t i = 0; i < ARRAY_LEN(parts); i++)
        if (parts[i].origin == ORIGIN_LABELS)
            (void)printf("the labels of its service set its %s\n", parts[i].what);
        else if (parts[i].origin == ORIGIN_COMMAND)
            printable_printf(stdout,
                             "a command overrides the labels for its %s; `shoal volume protect %s` "
                             "applies the labels again\n",
                             parts[i].what, name);
    if (p->awaits_restore)
        (void)puts("its repository has backups of earlier data, so scheduled backups wait until "
                   "you run `shoal volume restore --replace` or `shoal volume backup`");
    if (!str_is_empty(p->problem))
        printable_printf(stdout, "the labels cannot be applied: %s\n", p->problem);
}

/* --- Status */

static void print_node(struct invocation *in, const char *what, const char *id)
{
    json_auto_t *json = get_json(in, "/nodes");
    const char *name = id;
    struct named_nodes nodes;

    /* If the list of nodes cannot be read, the node's ID is printed instead of its name. */
    (void)answer_read(&named_nodes_type, json, &nodes);
    for (size_t i = 0; i < nodes.list.count; i++)
        if (strcmp(nodes.list.items[i].id, id) == 0)
            name = nodes.list.items[i].description.hostname;
    printable_printf(stdout, "%s %s", what, name);
    fields_deinit(&named_nodes_type, &nodes);
}

static void print_writes(const struct volume_mirror *m)
{
    if (m->of_holder.syncs_writes)
        (void)puts("each write waits until it is on disk");
    else if (m->of_holder.lag_s > 0 && m->set.is_in_sync)
        (void)printf("unsynced writes reach the mirror within %.0f s\n",
                     (double)m->of_holder.lag_s);
    if (m->of_holder.lag_s > 0 && m->of_holder.lag_s < m->write_delay_s)
        (void)printf("the volume's configured write delay of %.0f s is not in effect yet. If this "
                     "persists, move "
                     "the volume to another node to apply the delay\n",
                     (double)m->write_delay_s);
    if (!str_is_empty(m->missing))
        printable_printf(stdout, "its last failover may have lost %s\n", m->missing);
}

static void print_points(const char *volume, const struct volume_mirror *m)
{
    const struct volume_points *points = &m->points;
    char asked[DURATION_TEXT_MAX], reach[DURATION_TEXT_MAX];

    duration_format(MAX(points->keep, points->aside.keep), asked);
    if (points->oldest != 0)
        (void)printf("it can go back to about %s, and keeps its past for %s%s\n",
                     moment_show(mark_time_from(points->oldest)).text, asked,
                     points->is_short ? " if there is enough disk space" : "");
    else if (points->keep != 0)
        (void)printf("it is set to keep points for %s, but has none now\n", asked);
    duration_format(points_rounded_reach(points->reach), reach);
    if (points->reach != 0)
        (void)printf(
            "at its present rate of writes, the volume has enough space to keep points for %s%s\n",
            points_will_fall_short(points) ? "only about " : "the whole retention period",
            points_will_fall_short(points) ? reach : "");
    if (points->holder_lacks_past && m->of_holder.is_connected)
        (void)puts(
            "the volume's holder is missing older points, and is copying them from the mirror");
    if (points->mirror_lacks_past && m->set.is_in_sync && points->oldest != 0)
        (void)puts(
            "the volume's mirror is missing older points, and is copying them from the holder");
    if (points->aside.until != 0)
        printable_printf(stdout,
                         "its points are set aside until %s, because the service is no longer "
                         "configured to keep them. They will be deleted at that time, or sooner if "
                         "disk space runs low. To keep them, deploy again with the previous "
                         "settings. To delete them now, run `shoal volume points --free %s`\n",
                         moment_show(points->aside.until).text, volume);
    if (points->rewind.step != REWIND_NONE)
        printable_printf(stdout, "it is being rewound to %s: %s\n",
                         moment_show(points->rewind.target).text,
                         answer_text(&rewind_step_names, (int)points->rewind.step));
    if (!str_is_empty(points->rewind.error))
        printable_printf(stdout, "its last rewind failed: %s\n",
                         moment_localize(points->rewind.error).text);
}

static void print_mirror(struct invocation *in, const struct volume_mirror *m)
{
    const char *const texts[][2] = {
        { m->failure, "the last change of its mirror failed" },
        { m->of_holder.error, "its holder has a fault" },
        { m->of_mirror.error, "its mirror has a fault" },
        { m->spare.view.error, m->spare.cause == SPARE_FOR_RETURN ? "its former mirror has a fault"
                                                                  : "its next mirror has a fault" },
        { m->obstacle, "it cannot fail over" },
        { m->phase == MIRROR_OFF ? "" : m->task_obstacle, "it cannot fail over" },
        { m->lost_files, "it has blocks that cannot be read, in" }
    };
    char age[64];

    if (!str_is_empty(m->set.mirror.node_id.text)) {
        print_node(in, "its mirror is on", m->set.mirror.node_id.text);
        if (m->set.is_in_sync)
            (void)printf(", and in sync%s\n", m->is_relayed
                                                  ? "; neither node can connect directly to the "
                                                    "other, so their daemons relay the writes"
                                                  : "");
        else if (m->of_holder.is_connected)
            (void)printf(", and is catching up: %.0f MB to compare\n", (double)m->remaining / 1e6);
        else
            (void)printf(", and is not connected; it fell behind %s\n",
                         ago(exact_time(m->alone_since).text, age, sizeof(age)));
    }
    if (mirror_has_spare(m) && m->spare.cause != SPARE_FOR_RETURN && m->set.is_spare_in_sync) {
        print_node(in, "its next mirror is on", m->set.spare.node_id.text);
        (void)puts(m->spare.lacks_past ? ", and is copying points" : ", and in sync");
    } else if (mirror_has_spare(m) && m->spare.cause != SPARE_FOR_RETURN) {
        print_node(in, "its next mirror is being filled on", m->set.spare.node_id.text);
        (void)printf(": %.0f MB to compare\n", (double)m->spare.remaining / 1e6);
    }
    if (m->is_precopying)
        (void)puts("its files are being copied into its first image, while its tasks run");
    else if (m->set.size > 0)
        printable_printf(stdout, "it has %.0f MiB%s, and is %s; without a mirror, writes %s\n",
                         (double)mirror_space(m) / MIB,
                         mirror_is_thin(m) && !m->is_limited ? " so far" : "",
                         m->phase != MIRROR_ON ? answer_text(&mirror_phase_names, (int)m->phase)
                         : m->is_mounted       ? "mounted"
                                               : "not mounted",
                         m->set.needs_both ? "wait" : "continue");
    print_writes(m);
    print_points(in->args.positional[0], m);
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        if (!str_is_empty(texts[i][0]))
            printable_printf(stdout, "%s: %s\n", texts[i][1], texts[i][0]);
    if (m->of_holder.is_in_doubt || m->of_mirror.is_in_doubt)
        (void)puts(MIRROR_IN_DOUBT);
}

/* Prints the errors that block operations on the volume. */
static void print_node_errors(struct invocation *in, const char *volume)
{
    json_auto_t *all = NULL;
    char why[1024];

    IGNORE(client_try(in->client, "GET", "/operations", NULL, &all, why, sizeof(why)));
    for (size_t i = 0; i < json_array_size(all); i++) {
        struct operation op;

        if (!answer_read(&operation_type, json_array_get(all, i), &op))
            return;
        if (!str_is_empty(op.error) && strcmp(op.target, volume) == 0)
            printable_printf(stdout, "operation %s waits: %s\n", op.id,
                             op.details.count > 0 ? op.details.items[0] : op.error);
        fields_deinit(&operation_type, &op);
    }
}

static void print_status(struct invocation *in, const struct volume *v)
{
    char text[160];

    printable_printf(stdout, "volume %s is %s on %s\n", v->name,
                     answer_text(&volume_state_names, (int)v->state), v->node_name);
    if (v->move != NULL) {
        struct operation op = { 0 };

        if (operation_init(&op, OPERATION_MOVE, v->name, v->move->id.text) < 0 ||
            operation_of_move(&op, v) < 0)
            str_clear(&op.message); /* The phase alone is shown then. */
        print_node(in, "it moves to", v->move->copy.node_id.text);
        printable_printf(
            stdout, ": %s\n",
            str_or(op.message, answer_text(&copy_phase_names, (int)v->move->copy.phase)));
        fields_deinit(&operation_type, &op);
    } else if (!str_is_empty(v->last_move.error)) {
        printable_printf(stdout, "its last move failed: %s\n", v->last_move.error);
    }
    if (v->move != NULL && !str_is_empty(v->move->obstacle))
        printable_printf(stdout, "its move is delayed: %s\n", v->move->obstacle);
    if (move_awaits_shorter_pause(v->move))
        (void)printf("the expected pause of %.1fs is above the limit of %.0fs; run `shoal volume "
                     "move` to accept that pause\n",
                     (double)v->move->progress.pause / 1e9, (double)v->move->copy.max_pause / 1e9);
    print_node_errors(in, v->name);
    print_protection(v->name, &v->protection);
    if (v->mirror != NULL)
        print_mirror(in, v->mirror);
    if (v->backup.job != NULL && !str_is_empty(v->backup.job->complaint))
        printable_printf(stdout, "its backup or restore is delayed: %s\n",
                         v->backup.job->complaint);
    if (!str_is_empty(v->backup.error))
        printable_printf(stdout, "its last backup failed: %s\n", v->backup.error);
    if (v->standby == NULL)
        return;
    duration_format(v->standby->interval, text);
    print_node(in, "its standby node is", v->standby->copy.node_id.text);
    (void)printf(", refreshed every %s\n", text);
    if (!id_is_none(&v->standby->former.node_id)) {
        print_node(in, "until the first copy there is complete, the previous standby copy stays on",
                   v->standby->former.node_id.text);
        (void)printf("\n");
    }
    print_age(v);
    if (!str_is_empty(v->standby->copy.error))
        printable_printf(stdout, "its last refresh failed: %s\n", v->standby->copy.error);
}

static int run_status(struct invocation *in)
{
    json_auto_t *json =
        get_json(in, "/cluster/volumes/%s", in_url(in, in->args.positional[0]).text);
    struct volume v;

    if (json != NULL && args_given(&in->args, "format"))
        return print_inspected(json);
    if (!answer_read(&volume_type, json, &v))
        return EXIT_ERROR;
    print_status(in, &v);
    fields_deinit(&volume_type, &v);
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
    { .name = "volume rebalance",
      .help = "even out the load after a failover, by moving volumes to the nodes of their "
              "mirrors; the tasks of a moved volume restart once",
      .options = detach_options,
      .run = run_rebalance },
    { .name = "volume mirror",
      .usage = "VOLUME [NODE]",
      .help = "keep a live copy of a volume on a second node, which takes over automatically",
      .options = mirror_options,
      .min_args = 1,
      .max_args = 2,
      .run = run_mirror },
    { .name = "volume verify",
      .is_for_emergencies = true,
      .usage = "VOLUME",
      .help = "read both copies of a mirrored volume now, and repair each from the other",
      .options = detach_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_verify },
    { .name = "volume fsck",
      .is_for_emergencies = true,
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
      .is_for_emergencies = true,
      .usage = "VOLUME",
      .help = "continue from the standby copy or an outdated mirror after the loss of a node",
      .options = failover_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_failover },
    { .name = "volume adopt",
      .is_for_emergencies = true,
      .usage = "VOLUME",
      .help =
          "set a volume's current data aside, and replace it with data that was set aside earlier",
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
