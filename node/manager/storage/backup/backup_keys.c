/* Tests new backup keys before a volume's backups use them. The keys are the repository's password,
 * credentials and SSH host key. A service sets them with labels.
 *
 * For the test, the volume's holder lists the repository with the new keys. Until the test
 * succeeds, the volume uses the old keys, and users cannot remove the old secrets. Those secrets
 * may hold the only copy of the working password. */
#include <errno.h>
#include <string.h>

#include "node/manager/storage/backup/backup_jobs.h"
#include "node/manager/storage/volumes/impl.h"

static struct id id_of_secret(const struct store *s, const char *name)
{
    const struct object *secret = store_find_name(s, OBJECT_SECRET, str_or_empty(name));

    return secret == NULL ? (struct id){ "" } : secret->id;
}

uint64_t backup_keys_hash(const struct store *s, const struct backup_settings *settings)
{
    const struct backup_command keys = {
        /* borrows */
        .settings = { .repository = settings->repository, .host_key = settings->host_key },
        .password_id = id_of_secret(s, settings->password),
        .credentials_id = id_of_secret(s, settings->credentials),
    };

    return fields_hash(&backup_command_type, &keys) | 1;
}

/* Copies a string from the volume's backup settings into the plan's arena, so that it stays valid
 * when those settings are replaced and freed. */
static char *copy_text(struct plan *p, const char *text)
{
    const size_t size = strlen(text) + 1;
    char *copy = arena_alloc(&p->arena, size, 1);

    if (copy == NULL)
        p->err = -ENOMEM;
    return copy == NULL ? NULL : memcpy(copy, text, size);
}

static bool is_testing(const struct plan *p, const struct volume *v)
{
    const struct backup_job *job = v->backup.job;

    return job != NULL && id_equal(&job->id, &v->protection.listing_id) &&
           backup_keys_hash(p->store, &job->command.settings) == v->protection.keys.wanted;
}

/* Records the result of the job that has tested the new keys, drops the job, and returns whether
 * the keys work. Before the first backup, a missing repository is not a failure. */
static bool take_result(struct plan *p, struct volume *v)
{
    const char *error = str_or_empty(v->backup.job->error);
    const bool works =
        error[0] == '\0' || (v->backup.good_at == 0 && backup_job_lacks_repository(v->backup.job));
    char outline[BACKUP_ERROR_MAX + 1];

    v->protection.keys.failed_at = p->now.wall;
    copy_set_error(p, &v->protection.keys.error, backup_error_outline(error, outline));
    backup_drop_job(v);
    return works;
}

static bool await_test(struct plan *p, struct volume *v, const struct backup_settings *wanted)
{
    const struct keys_test *t = &v->protection.keys;
    struct errmsg why;

    if (is_testing(p, v))
        return v->backup.job->is_done && take_result(p, v);
    if (v->backup.job == NULL &&
        (str_is_empty(t->error) || plan_is_due(p, t->failed_at + COPY_RETRY_NS)) &&
        check_copies(plan_get_node(p, &v->node_id), &why) == 0 &&
        backup_begin(p, &v->id, BACKUP_LISTING, &v->node_id,
                     &(struct backup_command){ .settings = *wanted }, &why) == 0 &&
        v->backup.job != NULL)
        v->protection.listing_id = v->backup.job->id;
    return false;
}

void backup_keys_forget(struct volume *v)
{
    if (v->protection.keys.wanted != 0)
        earlier_backups_drop_listing(v);
    fields_deinit(&keys_test_type, &v->protection.keys);
}

void backup_keys_follow(struct plan *p, struct volume *v, struct backup_settings *wanted)
{
    const struct backup_settings *present = v->backup.settings;
    struct keys_test *t = &v->protection.keys;
    const uint64_t keys = backup_keys_hash(p->store, wanted);
    /* The hash of the keys that may be used without a test. A newly configured repository has no
     * old keys to fall back on, so its keys are accepted at once. If they are wrong,
     * earlier_backups.c reports the error when it lists that repository. */
    uint64_t accepted = keys;

    if (present != NULL && strcmp(present->repository, wanted->repository) == 0)
        accepted = t->accepted != 0 ? t->accepted : backup_keys_hash(p->store, present);
    if (keys != accepted && keys != t->wanted) {
        earlier_backups_drop_listing(v);
        str_clear(&t->error);
        t->accepted = accepted;
        t->wanted = keys;
    }
    if (present == NULL || keys == accepted || await_test(p, v, wanted)) {
        backup_keys_forget(v);
        t->accepted = keys;
        return;
    }
    wanted->password = copy_text(p, present->password);
    wanted->credentials = copy_text(p, present->credentials);
    wanted->host_key = copy_text(p, present->host_key);
}
