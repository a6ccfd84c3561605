/* Reads the settings of a service that follows its image's tag, and records which digests of that
 * tag have failed. The folder follow/ decides when the registry is asked and starts the updates.
 *
 * Terms:
 *   - A service follows its tag if it is updated whenever the tag moves to another digest.
 *   - The window is the set of minutes in which such an update may begin.
 *   - `tried` is the digest of the latest update. `rejected` lists earlier digests that failed.
 *
 * Invariants:
 *   - A rejected digest is not deployed again automatically. Otherwise every check of the tag would
 *     repeat the failed update and its rollback. A user may still deploy that digest.
 *   - Rollbacks record nothing here. A service whose digest differs from `tried` has been rolled
 *     back, so that digest counts as rejected, whichever kind of rollback it was.
 *   - A failure to fetch says nothing about the image. It sets `retry_at`, and rejects nothing. */
#include "node/manager/orchestrator/followed.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/text/cluster_registry.h"
#include "base/time/backoff.h"
#include "node/manager/orchestrator/prepull.h"

#define MINUTE_NS         (60 * (int64_t)NS_PER_S)
#define BACK_OFF_FIRST_NS (60 * NS_PER_S) /* or the check interval, if that is shorter */
#define BACK_OFF_MAX_NS   (3600 * NS_PER_S)

bool follow_is_wanted(const struct service_spec *spec)
{
    return str_map_get(&spec->labels, LABEL_FOLLOW) != NULL && spec->task.container != NULL;
}

static int read_window(const struct service_spec *spec, const char *text, struct follow_rule *out,
                       struct errmsg *why)
{
    if (str_map_get(&spec->labels, LABEL_SCHEDULE) != NULL)
        return errmsg_set(why, ERR_INVALID,
                          "cannot be combined with --schedule; remove one of the two");
    /* An interval such as "@every 1h" names no particular minutes, so it cannot be a window. */
    if (cron_parse(text, &out->window, why) < 0 || out->window.every_ns != 0)
        return errmsg_set(why, ERR_INVALID,
                          "must be minutes as in crontab(5), such as \"* 2-4 * * mon-fri\"");
    if (cron_zone(text).len > 0 && time_zone_parse(bytes_slice(&spec->time_zone), &out->zone) < 0)
        return errmsg_set(
            why, ERR_INVALID,
            "CRON_TZ must be a time zone such as Europe/Berlin, from the manager's package tzdata");
    out->has_window = true;
    return 0;
}

/* Writes the image's full name with its tag, but without the digest that it is pinned to. */
static int read_tag(const char *image, char out[REFERENCE_TEXT_MAX], struct errmsg *why)
{
    struct reference r;

    if (reference_parse(image, &r, why) < 0)
        return ERR_INVALID;
    if (r.tag[0] == '\0' || strcmp(r.registry, CLUSTER_REGISTRY) == 0)
        return errmsg_set(why, ERR_INVALID,
                          "the image must be in a registry and name a tag, such as :latest");
    r.digest = (struct digest){ "" };
    reference_format(&r, out);
    return 0;
}

int follow_read(const struct service_spec *spec, struct follow_rule *out, struct errmsg *why)
{
    const char *window = str_map_get(&spec->labels, LABEL_FOLLOW_WINDOW);

    *out = (struct follow_rule){ .interval = label_number(&spec->labels, LABEL_FOLLOW) };
    if (labels_check_values(&spec->labels, LABEL_ON_SERVICE, LABEL_FOLLOW, why) < 0)
        return ERR_INVALID;
    /* Updating a job also runs the job. A moved tag must not run a job at an arbitrary time, so a
     * job may follow its tag only as a part of a stack's deploy, or if it has a schedule. */
    if (service_is_job(spec) && stack_of(spec)[0] == '\0' &&
        str_map_get(&spec->labels, LABEL_SCHEDULE) == NULL)
        return errmsg_set(why, ERR_INVALID,
                          "label " LABEL_FOLLOW
                          ": a job can follow its tag only in a stack, or with a schedule");
    if (read_tag(spec->task.container->image, out->tag, why) < 0)
        return errmsg_prefix(why, ERR_INVALID, "label " LABEL_FOLLOW);
    if (window != NULL && read_window(spec, window, out, why) < 0)
        return errmsg_prefix(why, ERR_INVALID, "label " LABEL_FOLLOW_WINDOW);
    return 0;
}

wall_ns follow_opens_at(const struct follow_rule *rule, wall_ns now)
{
    /* Search from just before the current minute, so that a window that is open now is found. */
    wall_ns minute = now - now % MINUTE_NS;
    wall_ns next = rule->has_window ? cron_next(&rule->window, &rule->zone, minute - 1) : now;

    return next != 0 && next < minute + MINUTE_NS ? now : next;
}

/* --- Digests */

const char *follow_digest_of(const struct service_spec *spec)
{
    const char *at = spec->task.container == NULL ? NULL : strchr(spec->task.container->image, '@');

    return at == NULL ? "" : at + 1;
}

/* Returns the index of `digest`, or list->count if the list does not have it. */
static size_t find(const struct str_list *list, const char *digest)
{
    size_t i = 0;

    while (i < list->count && strcmp(list->items[i], digest) != 0)
        i++;
    return i;
}

static void drop(struct str_list *list, size_t i)
{
    if (i == list->count)
        return;
    str_clear(&list->items[i]);
    list->count--;
    memmove((void *)(list->items + i), (void *)(list->items + i + 1),
            (list->count - i) * sizeof(*list->items));
}

/* Returns whether `digest` must not be deployed automatically. The digest that the service has now
 * is never rejected. Another digest is rejected if it is on the list, or if the latest update has
 * tried it and no retry is planned. */
bool follow_rejects(const struct service *s, const char *digest)
{
    const struct follow_status *f = s->follow;

    return f != NULL && digest[0] != '\0' && strcmp(digest, follow_digest_of(&s->spec)) != 0 &&
           ((strcmp(digest, str_or_empty(f->tried)) == 0 && f->retry_at == 0) ||
            find(&f->rejected, digest) < f->rejected.count);
}

/* Returns whether an update to a new digest has failed and paused. The service then keeps the bad
 * digest, so follow_rejects() does not see the failure. */
static bool has_paused_at_image(const struct service *s)
{
    return s->update_status != NULL && s->update_status->state == UPDATE_PAUSED &&
           s->previous_spec != NULL &&
           strcmp(follow_digest_of(s->previous_spec), follow_digest_of(&s->spec)) != 0;
}

int follow_note(const struct service *old, const char *digest, struct service *next)
{
    struct follow_status *f = next->follow != NULL ? next->follow : calloc(1, sizeof(*f));
    bool was_postponed;

    next->follow = f;
    if (f == NULL)
        return -ENOMEM;
    if (!follow_is_wanted(&next->spec)) {
        fields_deinit(&follow_status_type, f);
        free(f);
        next->follow = NULL;
        return 0;
    }
    was_postponed = f->retry_at != 0;
    f->retry_at = 0;
    if (strcmp(str_or_empty(f->tried), digest) == 0)
        return 0;
    f->fetch_failures = 0;
    /* The digest is being deployed on purpose, so it gets another chance. */
    drop(&f->rejected, find(&f->rejected, digest));
    /* `tried` is about to be overwritten. If the digest in `tried` has failed, add it to the
     * rejected digests, in case the tag moves back to it. */
    if (old != NULL && !str_is_empty(f->tried) && !was_postponed &&
        (follow_rejects(old, f->tried) || has_paused_at_image(old))) {
        if (f->rejected.count == FOLLOW_REJECTED_MAX)
            drop(&f->rejected, 0);
        if (str_list_append(&f->rejected, f->tried) < 0)
            return -ENOMEM;
    }
    return str_set(&f->tried, digest);
}

mono_ns follow_back_off(mono_ns interval, uint64_t failures)
{
    return backoff_doubling(MIN(interval, BACK_OFF_FIRST_NS), BACK_OFF_MAX_NS, failures);
}

/* Returns whether the update fails only because its image could not be fetched. An unfinished
 * download counts as the cause only if no new task has started. */
bool follow_lacks_image(struct plan *p, const struct service *s)
{
    bool has_error = false, is_fetching = false, has_started = false;
    struct tasks_view tasks;

    if (s->follow == NULL || !follow_is_wanted(&s->spec) ||
        strcmp(str_or_empty(s->follow->tried), follow_digest_of(&s->spec)) != 0)
        return false;
    tasks = plan_tasks_of_service(p, &s->id);
    for (size_t i = 0; i < tasks.count; i++) {
        const struct task *t = tasks.items[i];

        is_fetching |= prepull_is_pending(s, t);
        if (t->spec_version != s->spec_version)
            continue;
        if (t->status.cause == TASK_CAUSE_IMAGE)
            has_error = true;
        else if (t->status.state == TASK_FAILED || t->status.state == TASK_REJECTED)
            return false;
        is_fetching |= t->status.state == TASK_PREPARING;
        has_started |= t->status.state >= TASK_STARTING && t->status.state <= TASK_COMPLETE;
    }
    return has_error || (is_fetching && !has_started);
}

void follow_postpone(struct service *s, wall_ns now)
{
    mono_ns interval = (mono_ns)label_number(&s->spec.labels, LABEL_FOLLOW);

    s->follow->retry_at = now + (int64_t)follow_back_off(interval, ++s->follow->fetch_failures);
}

int follow_warn(const struct store *store, const struct service_spec *spec, struct str_list *out)
{
    const struct service *now =
        object_service(store_find_name(store, OBJECT_SERVICE, str_or_empty(spec->name)));

    if (!follow_is_wanted(spec))
        return 0;
    if (now != NULL && follow_rejects(now, follow_digest_of(spec)))
        return str_list_append(out, "this image was rolled back before, and is now tried again");
    if ((now == NULL || !follow_is_wanted(&now->spec)) && stack_of(spec)[0] == '\0' &&
        spec->update != NULL && spec->update->failure_action != FAILURE_ROLLBACK)
        return str_list_append(out, "if the tag moves to a bad image, the service is not rolled "
                                    "back; give it --update-failure-action rollback");
    return 0;
}
