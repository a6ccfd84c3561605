/* These commands back up a volume, list its backups and restore it. Each waits for a job on a node. */
#include <stdio.h>
#include <string.h>

#include "base/text/parse.h"
#include "node/client/cli/client/operation_wait.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"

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
    { .name = "off",
      .kind = OPTION_FLAG,
      .help = "forget the settings and cancel what runs; the repository stays" },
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
      .help = "restore although the volume has data, which is kept under another name" },
    OPTIONS_END,
};

/* Those of repository_options come first. */
static const struct {
    const char *option, *field;
    bool is_count;
} settings[] = {
    { "repository", "Repository", false },
    { "password-secret", "PasswordSecret", false },
    { "credentials-secret", "CredentialsSecret", false },
    { "host-key", "HostKey", false },
    { "schedule", "Schedule", false },
    { "hook", "Hook", false },
    { "keep-last", "KeepLast", true },
    { "keep-daily", "KeepDaily", true },
    { "keep-weekly", "KeepWeekly", true },
    { "keep-monthly", "KeepMonthly", true },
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
        if ((settings[i].is_count &&
             (text[0] == '\0' || text[strspn(text, "0123456789")] != '\0')) ||
            json_object_set_new(all, settings[i].field,
                                settings[i].is_count ? json_integer((json_int_t)leading_uint(text))
                                                     : json_string(text)) < 0) {
            (void)fprintf(stderr, "shoal: --%s: invalid value\n", settings[i].option);
            return false;
        }
    }
    if (json_object_size(all) == 0)
        return true;
    if (at(all, "Repository") != NULL && at(all, "PasswordSecret") != NULL)
        return json_object_set(body, "Settings", all) == 0;
    (void)fputs(
        "shoal: settings need --repository and --password-secret, and replace all earlier ones\n",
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
                          in->args.positional[0], text_at(begun, "ID"));
}

static int run_backup(struct invocation *in)
{
    bool is_off = args_flag(&in->args, "off");
    json_auto_t *body = json_pack("{s:b}", "Off", is_off), *begun = NULL;
    int result = begin(in, "backup", ARRAY_LEN(settings), body, &begun);

    return result != EXIT_OK || is_off ? result : await_job(in, "backup", begun);
}

static int run_backups(struct invocation *in)
{
    static const char *const titles[] = { "ID", "TIME", "AGE", NULL };
    json_auto_t *body = json_pack("{s:s}", "Node", args_text(&in->args, "node", ""));
    json_auto_t *begun = NULL, *v = NULL;
    int result = begin(in, "backups", REPOSITORY_SETTINGS, body, &begun);
    const char *name = in->args.positional[0], *id = text_at(begun, "ID");
    struct listing t;
    char age[64];

    if (result != EXIT_OK)
        return result;
    if (id[0] != '\0') /* The record would call a failed listing a failed backup. */
        result = operation_wait(in, SHOWS_NOTHING, false, "backup:%s:%s", name, id);
    v = get_json(in, "/cluster/volumes/%s", in_url(in, name).text);
    if (v != NULL && result != EXIT_OK)
        printable_printf(stderr, "shoal: the list of backups of volume %s failed: %s\n", name,
                         text_is(v, "Backup.LastJob", id)
                             ? text_at(v, "Backup.LastJobError")
                             : "it was cancelled, or another has followed it");
    if (v == NULL || result != EXIT_OK)
        return EXIT_ERROR;
    if (id[0] == '\0')
        (void)fputs("shoal: a backup or restore is in progress; this list is from before\n",
                    stderr);
    listing_init(&t, titles);
    EACH_ITEM (s, at(v, "Backup.Snapshots")) {
        listing_addf(&t, "%.8s", text_at(s.value, "ID"));
        listing_addf(&t, "%.19sZ", text_at(s.value, "Time"));
        listing_add(&t, ago(text_at(s.value, "Time"), age, sizeof(age)));
    }
    return print_listing(in, &t);
}

static int run_restore(struct invocation *in)
{
    json_auto_t *body = json_pack("{s:s,s:s,s:b}", "Node", args_text(&in->args, "node", ""),
                                  "Snapshot", in->args.count > 1 ? in->args.positional[1] : "",
                                  "Replace", args_flag(&in->args, "replace"));
    json_auto_t *begun = NULL;
    int result = begin(in, "restore", REPOSITORY_SETTINGS, body, &begun);

    return result != EXIT_OK ? result : await_job(in, "restore", begun);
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
      .usage = "VOLUME [BACKUP]",
      .help = "bring back the data of a volume from its newest backup, or another",
      .options = restore_options,
      .min_args = 1,
      .max_args = 2,
      .run = run_restore },
    COMMANDS_END,
};
