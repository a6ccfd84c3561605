/* These commands back up a volume, list its backups and restore it. Each waits for a job on a node. */
#include <stdio.h>
#include <string.h>

#include "base/text/parse.h"
#include "base/time/time_text.h"
#include "node/client/cli/client/answers.h"
#include "node/client/cli/client/operation_wait.h"
#include "node/client/cli/client/ready_wait.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/moment.h"
#include "node/client/cli/volumes/skipped.h"

static const struct option_def repository_options[] = {
    { .name = "repository",
      .placeholder = "PLACE",
      .help = "/DIRECTORY, sftp://USER@HOST[:PORT]//DIRECTORY or s3:https://HOST/BUCKET" },
    { .name = "password-secret",
      .placeholder = "SECRET",
      .help = "secret with the password that encrypts the repository" },
    { .name = "credentials-secret",
      .placeholder = "SECRET",
      .help = "secret with the private key for SFTP, or the credentials file for S3" },
    { .name = "host-key", .placeholder = "KEY", .help = "public key of the SFTP server" },
    OPTIONS_END,
};

#define KEEP_OPTION(option, text)                                                  \
    {                                                                              \
        .name = (option), .kind = OPTION_COUNT, .placeholder = "N", .help = (text) \
    }

static const struct option_def backup_options[] = {
    { .include = repository_options },
    { .include = detach_options },
    { .name = "schedule",
      .placeholder = "CRON",
      .help = "times of further backups, as in crontab(5) and in UTC, or \"@every 6h\"" },
    { .name = "hook",
      .placeholder = "COMMAND",
      .help = "shell command that runs first, in a container that mounts the volume" },
    KEEP_OPTION("keep-last", "keep the last N backups (default: all are kept)"),
    KEEP_OPTION("keep-daily", "keep the last backup of each of N days"),
    KEEP_OPTION("keep-weekly", "keep the last backup of each of N weeks"),
    KEEP_OPTION("keep-monthly", "keep the last backup of each of N months"),
    { .name = "trial-schedule",
      .placeholder = "CRON",
      .help = "schedule of trial restores, in which another node restores the newest backup and "
              "starts the service on it" },
    { .name = "trial-cmd",
      .placeholder = "COMMAND",
      .help = "shell command that must succeed in a trial restore (default: the health check)" },
    { .name = "trial-timeout",
      .placeholder = "TIME",
      .help = "time after the service's start within which a trial restore must succeed (default: "
              "10m)" },
    { .name = "off",
      .kind = OPTION_FLAG,
      .help = "remove the backup settings and cancel work in progress; the repository is kept" },
    OPTIONS_END,
};

static const struct option_def backups_options[] = {
    { .include = repository_options },
    { .name = "node", .placeholder = "NODE", .help = "node that reads the repository" },
    { .include = list_options },
    OPTIONS_END,
};

static const struct option_def restore_options[] = {
    { .include = repository_options },
    { .include = detach_options },
    { .name = "node", .placeholder = "NODE", .help = "node that gets the volume" },
    { .name = "replace",
      .kind = OPTION_FLAG,
      .help = "restore even if the volume has data; the existing data is set aside" },
    { .name = "expire-replaced",
      .kind = OPTION_FLAG,
      .help = "with --replace: remove the replaced data after a day (default: keep it)" },
    { .name = "skip-damaged", .kind = OPTION_FLAG, .help = SKIP_DAMAGED_HELP },
    { .name = "as",
      .placeholder = "NAME",
      .help = "restore into this new volume, and leave the original and its tasks alone" },
    OPTIONS_END,
};

/* Both return NULL for an invalid text. */
static json_t *read_count(const char *text)
{
    return text[0] == '\0' || text[strspn(text, "0123456789")] != '\0'
               ? NULL
               : json_integer((json_int_t)leading_uint(text));
}

static json_t *read_time(const char *text)
{
    int64_t ns;

    return duration_parse(slice_of_str(text), &ns) < 0 || ns <= 0 ? NULL : json_integer(ns);
}

/* Those of repository_options come first. */
static const struct {
    const char *option, *field;
    json_t *(*read)(const char *text);
} settings[] = {
    { "repository", "Repository", json_string },
    { "password-secret", "PasswordSecret", json_string },
    { "credentials-secret", "CredentialsSecret", json_string },
    { "host-key", "HostKey", json_string },
    { "schedule", "Schedule", json_string },
    { "hook", "Hook", json_string },
    { "keep-last", "KeepLast", read_count },
    { "keep-daily", "KeepDaily", read_count },
    { "keep-weekly", "KeepWeekly", read_count },
    { "keep-monthly", "KeepMonthly", read_count },
    { "trial-schedule", "TrialSchedule", json_string },
    { "trial-cmd", "TrialCommand", json_string },
    { "trial-timeout", "TrialTimeout", read_time },
};
#define REPOSITORY_SETTINGS 4

/* False: the error has been printed. */
static bool add_settings(const struct invocation *in, size_t count, json_t *body)
{
    json_auto_t *all = json_object();

    for (size_t i = 0; i < count; i++) {
        const char *text = args_text(&in->args, settings[i].option, NULL);

        if (text == NULL)
            continue;
        if (json_object_set_new(all, settings[i].field, settings[i].read(text)) < 0) {
            (void)fprintf(stderr, "shoal: --%s: invalid value\n", settings[i].option);
            return false;
        }
    }
    if (json_object_size(all) == 0)
        return true;
    if (at(all, "Repository") != NULL && at(all, "PasswordSecret") != NULL)
        return json_object_set(body, "Settings", all) == 0;
    (void)fputs("shoal: the backup settings are replaced as a whole, so give --repository and "
                "--password-secret too\n",
                stderr);
    return false;
}

/* Begins a job with the first `count` settings, and returns the exit status. */
static int begin(struct invocation *in, const char *action, size_t count, json_t *body,
                 json_t **out)
{
    if (!add_settings(in, count, body))
        return EXIT_USAGE;
    return exit_of(call(in, "POST", body, out, "/volumes/%s/%s",
                        in_url(in, in->args.positional[0]).text, action));
}

static int await_job(struct invocation *in, const char *kind, const json_t *begun)
{
    return operation_wait(in, SHOWS_RESULT, args_flag(&in->args, "detach"), "%s:%s:%s", kind,
                          in->args.positional[0], begun_id(begun).text);
}

static int run_backup(struct invocation *in)
{
    bool is_off = args_flag(&in->args, "off");
    json_auto_t *body = json_pack("{s:b}", "Off", is_off), *begun = NULL;
    int result = begin(in, "backup", ARRAY_LEN(settings), body, &begun);

    return result != EXIT_OK || is_off ? result : await_job(in, "backup", begun);
}

static void add_trial(struct listing *t, const struct volume_backup *b, wall_ns backup)
{
    char age[64];

    if (b->trial.backup == backup && !str_is_empty(b->trial.error))
        listing_addf(t, "failed, %s", ago(exact_time(b->trial.ended_at).text, age, sizeof(age)));
    else if (b->trial.proven == backup)
        listing_addf(t, "restored and started, %s",
                     ago(exact_time(b->trial.passed_at).text, age, sizeof(age)));
    else
        listing_add(t, "");
}

static int print_backups(struct invocation *in, const struct volume_backup *b)
{
    const bool has_trials = b->trial.ended_at != 0;
    const char *const titles[] = { "ID", "TIME", "AGE", has_trials ? "TRIAL" : NULL, NULL };
    struct listing t;
    char age[64];

    if (!str_is_empty(b->trial.error))
        printable_printf(stderr, "shoal: the last trial restore failed: %s\n", b->trial.error);
    listing_init(&t, titles);
    for (size_t i = 0; i < b->snapshots.count; i++) {
        const struct backup_snapshot *s = &b->snapshots.items[i];

        listing_addf(&t, "%.8s", s->id);
        if (format_of(in) == LISTING_ALIGNED)
            listing_add(&t, moment_show(s->time).text);
        else
            listing_addf(&t, "%.19sZ", exact_time(s->time).text);
        listing_add(&t, ago(exact_time(s->time).text, age, sizeof(age)));
        if (has_trials)
            add_trial(&t, b, s->time);
    }
    return print_listing(in, &t);
}

static int run_backups(struct invocation *in)
{
    json_auto_t *body = json_pack("{s:s}", "Node", args_text(&in->args, "node", ""));
    json_auto_t *begun = NULL;
    struct volume v;
    int result = begin(in, "backups", REPOSITORY_SETTINGS, body, &begun);
    const struct id job = begun_id(begun);
    const char *name = in->args.positional[0], *id = job.text;

    if (result != EXIT_OK)
        return result;
    if (id[0] != '\0') /* The record would call a failed listing a failed backup. */
        result = operation_wait(in, SHOWS_NOTHING, false, "backup:%s:%s", name, id);
    if (!get_claim(in, name, &v))
        return EXIT_ERROR;
    if (result != EXIT_OK)
        printable_printf(stderr, "shoal: the list of backups of volume %s failed: %s\n", name,
                         strcmp(v.backup.last_job.text, id) == 0
                             ? v.backup.last_job_error
                             : "it was cancelled, or a later request has overwritten its result");
    if (id[0] == '\0')
        (void)fputs(
            "shoal: a backup or restore is in progress; this list was read before it began\n",
            stderr);
    result = result == EXIT_OK ? print_backups(in, &v.backup) : EXIT_ERROR;
    fields_deinit(&volume_type, &v);
    return result;
}

/* Also waits for the tasks of the volumes that were restored with this one. */
static void await_tasks(struct invocation *in, const char *volume)
{
    struct str_list volumes = { 0 };
    struct volume v;
    int rc = str_list_append(&volumes, volume);

    if (get_claim(in, volume, &v) && !str_is_empty(v.backup.restored_with))
        for (char *rest, *name = strtok_r(v.backup.restored_with, ", ", &rest);
             rc == 0 && name != NULL; name = strtok_r(NULL, ", ", &rest))
            rc = str_list_append(&volumes, name);
    for (size_t i = 1; args_flag(&in->args, "skip-damaged") && i < volumes.count; i++)
        if (strcmp(volumes.items[i], volume) != 0)
            skipped_print(in, volumes.items[i]);
    ready_await_users(in, &volumes);
    fields_deinit(&volume_type, &v);
    str_list_clear(&volumes);
}

static int run_restore(struct invocation *in)
{
    const char *as = args_text(&in->args, "as", NULL);
    json_auto_t *body =
        json_pack("{s:s*,s:b,s:s,s:s,s:b}", "As", as, "ExpireReplaced",
                  args_flag(&in->args, "expire-replaced"), "Node", args_text(&in->args, "node", ""),
                  "Snapshot", in->args.count > 1 ? in->args.positional[1] : "", "Replace",
                  args_flag(&in->args, "replace"));
    json_auto_t *begun = NULL;
    const bool skips = args_flag(&in->args, "skip-damaged");
    int result;

    if (skips && json_object_set_new(body, "SkipDamaged", json_true()) < 0)
        return EXIT_ERROR;
    result = begin(in, as != NULL ? "restore-as" : "restore", REPOSITORY_SETTINGS, body, &begun);
    if (result == EXIT_OK)
        result = await_job(in, "restore", begun);
    if (result == EXIT_OK && skips && !args_flag(&in->args, "detach"))
        skipped_print(in, in->args.positional[0]);
    if (result == EXIT_OK && as == NULL && !args_flag(&in->args, "detach"))
        await_tasks(in, in->args.positional[0]);
    return result;
}

const struct command volume_backup_commands[] = {
    { .name = "volume backup",
      .usage = "VOLUME",
      .help = "back up a volume now, and set where and when it is backed up",
      .options = backup_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_backup },
    { .name = "volume backups",
      .usage = "VOLUME",
      .help = "list the backups of a volume",
      .options = backups_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_backups },
    { .name = "volume restore",
      .is_for_emergencies = true,
      .usage = "VOLUME [BACKUP]",
      .help = "restore the data of a volume from its newest backup, or from a chosen backup",
      .options = restore_options,
      .min_args = 1,
      .max_args = 2,
      .run = run_restore },
    COMMANDS_END,
};
