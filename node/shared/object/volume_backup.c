/* Defines the settings and jobs of a volume's backups, and reads the address of a repository. */
#include "node/shared/object/volume_backup.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/previous/errors.h"

#define HOST_BYTES "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

FIELDS_ENUM_DEFINE(backup_step, BACKUP_STEP_LIST);
FIELDS_ENUM_DEFINE(barrier, BARRIER_LIST);
FIELDS_DEFINE(fetched_image, FETCHED_IMAGE_FIELDS);
FIELDS_DEFINE(backup_part, BACKUP_PART_FIELDS);
FIELDS_DEFINE(volume_set, VOLUME_SET_FIELDS);
FIELDS_DEFINE(backup_settings, BACKUP_SETTINGS_FIELDS);
FIELDS_DEFINE(backup_snapshot, BACKUP_SNAPSHOT_FIELDS);
FIELDS_DEFINE(trial_task, TRIAL_TASK_FIELDS);
FIELDS_DEFINE(trial_record, TRIAL_RECORD_FIELDS);
FIELDS_DEFINE(restored_copy, RESTORED_COPY_FIELDS);
FIELDS_DEFINE(backup_command, BACKUP_COMMAND_FIELDS);
FIELDS_DEFINE(installation, INSTALLATION_FIELDS);
FIELDS_DEFINE(backup_job, BACKUP_JOB_FIELDS);
FIELDS_DEFINE(volume_backup, VOLUME_BACKUP_FIELDS);
FIELDS_DEFINE(backup_request, BACKUP_REQUEST_FIELDS);
FIELDS_DEFINE(backup_life, BACKUP_LIFE_FIELDS);

struct backup_life backup_life_of(const struct backup_settings *s)
{
    return (struct backup_life){ .schedule = s->schedule,
                                 .keep_last = s->keep_last,
                                 .keep_daily = s->keep_daily,
                                 .keep_weekly = s->keep_weekly,
                                 .keep_monthly = s->keep_monthly };
}

bool backup_life_ends(const struct backup_life *life)
{
    return (life->keep_last | life->keep_daily | life->keep_weekly | life->keep_monthly) != 0;
}

static const char *after(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

/* The first that fits. The marks are words of node/worker/storage, also of its earlier versions. */
static const struct {
    const char *mark, *outline;
} causes[] = {
    { "but may be incomplete", "the backup is saved, but its repository is damaged" },
    { "with --skip-damaged",
      "the backup is damaged; --skip-damaged restores all that is left of it" },
    { "and may be the newest", "a backup that may be the newest cannot be read" },
    { "the service exited on", "the service exited on the restored data" },
    { "the check did not pass on", "the check did not pass on the restored data" },
    { "the service has no health check",
      "the service has no health check, and trials have no command" },
    { "the service cannot be started", "the service cannot be started" },
    { "old ones were not removed", "the backup is saved, but old ones were not removed" },
    { "old backups were not removed", "the backup is saved, but old ones were not removed" },
    { "it lacks the image", "the backup is saved, but lacks a container image" },
    { "it lacks the certificates", "the backup is saved, but lacks the HTTPS certificates" },
    { "all nodes must see the same", "the nodes do not see the same repository" },
    { "were not frozen together", "the volumes could not be captured at the same moment" },
    { "contains the state directory", "it contains Shoal's state directory" },
    { "has another file system mounted", "another file system is mounted inside it" },
    { "the hook ", "the hook has failed" },
    { "earlier backups are not found", "its earlier backups are not found" },
    { "create or mount it", "the directory of its repository is missing" },
    { "S3 credentials are invalid", "its S3 credentials are invalid" },
    { "wrong password", "wrong password for its repository" },
    { "another key than --host-key", "the server of its repository has another key" },
    { "does not match --host-key", "the server of its repository has another key" },
    { "has refused the request", "the server of its repository has refused the request" },
    { "of an unknown authority", "its repository has a certificate of an unknown authority" },
    { "is locked by another restic", "its repository is locked" },
    { "no space left", "no space left" },
    { "restic is not installed", "restic is not installed" },
    { "restic is too old", "restic is too old for its repository" },
    { "rsync is not installed", "rsync is not installed" },
    { "could not read all files", "restic could not read all files" },
    { " cannot be reached: ", "its repository cannot be reached" },
    { "dial tcp", "its repository cannot be reached" },
    { "ssh: connect to host", "its repository cannot be reached" },
    { "another restic has locked", "another restic has locked its repository" },
    { "restic tries again", "restic tries again after an error" },
};

/* Only a node's text begins with "node NAME: ". The managers' own quote no hidden setting. */
char *backup_error_outline(const char *error, char out[BACKUP_ERROR_MAX + 1])
{
    const char *text = str_or_empty(error), *outline = "an error that only an admin sees";
    const char *of_node = after(text, "node ") == NULL ? NULL : strstr(text, ": ");

    if (of_node == NULL) {
        (void)snprintf(out, BACKUP_ERROR_MAX + 1, "%s", text);
        return out;
    }
    for (size_t i = 0; i < ARRAY_LEN(causes); i++) {
        if (strstr(of_node, causes[i].mark) != NULL) {
            outline = causes[i].outline;
            break;
        }
    }
    (void)snprintf(out, BACKUP_ERROR_MAX + 1, "%.*s: %s", (int)(of_node - text), text, outline);
    return out;
}

bool backup_job_lacks_repository(const struct backup_job *job)
{
    if (job->failure == COPY_FAILURE_UNSAID)
        return previous_error_is_no_repository(str_or_empty(job->error));
    return job->failure == COPY_FAILURE_NO_REPOSITORY;
}

/* HOST[:PORT]/PATH. The length before the slash; 0: it has another form, such as with a password. */
static size_t server_len(const char *text)
{
    size_t len = strspn(text, HOST_BYTES ":[]");

    return text[len] == '/' && text[len + 1] != '\0' ? len : 0;
}

/* The message never repeats the text, which may have a password. */
int repository_parse(const char *text, enum repository_kind *out_kind, struct slice *out_server,
                     struct errmsg *why)
{
    const char *sftp = after(text, "sftp://"), *s3 = after(text, "s3:https://");
    size_t user = sftp == NULL ? 0 : strspn(sftp, HOST_BYTES);

    if (s3 == NULL)
        s3 = after(text, "s3:http://");
    *out_server = slice_of("", 0);
    if (text[0] == '/') {
        *out_kind = REPOSITORY_DIRECTORY;
    } else if (user > 0 && sftp[user] == '@' && server_len(sftp + user + 1) > 0) {
        *out_kind = REPOSITORY_SFTP;
        *out_server = slice_of(sftp, user + 1 + server_len(sftp + user + 1));
    } else if (s3 != NULL && server_len(s3) > 0) {
        *out_kind = REPOSITORY_S3;
    } else {
        return errmsg_set(
            why, ERR_INVALID,
            "the repository must be /DIRECTORY, sftp://USER@HOST[:PORT]//DIRECTORY or "
            "s3:https://HOST/BUCKET, without a password");
    }
    return 0;
}
