/* Turns a registry's answer into an update. The services of a stack that follow one tag are a group: they change
 * in one deploy, so that a migration runs first and a failure undoes all. Any other service is a group of one. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/time/time_text.h"
#include "base/utf8.h"
#include "node/manager/images/follow/impl.h"
#include "node/manager/orchestrator/kept_volumes.h"
#include "node/manager/orchestrator/outcome.h"
#include "node/manager/orchestrator/revisions.h"
#include "node/manager/stacks/stacks.h"

#define FAILURES_UNTIL_STUCK 3

/* What the functions below return besides -ENOMEM. a->err has the reason for the last two. */
enum { GO, UPDATED, STALE /* the answer is too old */, WAITING, STUCK };

static int check_member(struct admit *a, const struct service *s, const struct follow_rule *rule,
                        const struct followed_tag *tag)
{
    wall_ns opens_at = follow_opens_at(rule, a->wall);
    char when[TIME_TEXT_MAX];
    struct change_outcome v;

    if (outcome_read(a->store, a->wall, s, 0, &v) < 0)
        return -ENOMEM;
    if (follow_rejects(s, tag->digest.text))
        return errmsg_set(a->err, STUCK,
                          "that image was rolled back or has failed, and is not tried again");
    if (v.state == OUTCOME_IN_PROGRESS || v.state == OUTCOME_AWAITING_PROMOTION)
        return errmsg_set(a->err, WAITING, "waiting for the change of %s to end", s->spec.name);
    if (s->follow != NULL && s->follow->retry_at > a->wall &&
        strcmp(str_or_empty(s->follow->tried), tag->digest.text) == 0) {
        time_format(s->follow->retry_at, when);
        return errmsg_set(
            a->err, s->follow->fetch_failures >= FAILURES_UNTIL_STUCK ? STUCK : WAITING,
            "that image could not be downloaded, and is tried again after %.19sZ", when);
    }
    time_format(opens_at, when);
    if (opens_at != a->wall)
        return errmsg_set(a->err, WAITING, "waiting for the window of %s, which opens at %s",
                          s->spec.name, when);
    return GO;
}

static int check_stack(struct admit *a, const char *name)
{
    const struct stack *st = stack_named(a->store, name);
    bool is_partial = false;

    if (st != NULL && stack_is_deploying(st))
        return errmsg_set(a->err, WAITING, "stack %s is being deployed", name);
    if (st != NULL && stack_is_partial(a->store, st, a->wall, &is_partial) < 0)
        return -ENOMEM;
    return is_partial ? errmsg_set(a->err, STUCK,
                                   "stack %s is deployed in part; deploy it or roll it back", name)
                      : GO;
}

static int add_member(struct admit *a, const struct service *s, const struct followed_tag *tag,
                      struct str_map *images)
{
    char image[OBJECT_TEXT_LEN_MAX + 1];
    struct follow_rule rule;
    const char *old;

    if (!follow_is_wanted(&s->spec) || follow_read(&s->spec, &rule, a->err) < 0 ||
        strcmp(rule.tag, tag->name) != 0 ||
        strcmp(follow_digest_of(&s->spec), tag->digest.text) == 0)
        return GO;
    old = s->spec.task.container->image;
    (void)snprintf(image, sizeof(image), "%.*s@%s", (int)strcspn(old, "@"), old, tag->digest.text);
    return str_map_set(images, s->spec.name, image) < 0 ? -ENOMEM : check_member(a, s, &rule, tag);
}

static const struct service *member_at(const struct admit *a, const struct str_map *images,
                                       size_t i)
{
    return object_service(store_find_name(a->store, OBJECT_SERVICE, images->items[i].key));
}

/* They may never be open at once. */
static bool have_other_windows(const struct service *a, const struct service *b)
{
    const char *x = str_map_get(&a->spec.labels, LABEL_FOLLOW_WINDOW),
               *y = str_map_get(&b->spec.labels, LABEL_FOLLOW_WINDOW);

    return x != NULL && y != NULL && strcmp(x, y) != 0;
}

/* `images` gets the name of each member that lacks the digest, and its next image. */
static int gather(struct admit *a, const struct service *s, const struct followed_tag *tag,
                  struct str_map *images)
{
    const char *stack = stack_of(&s->spec);
    struct store_iter it;
    int rc = check_stack(a, stack);

    if (stack[0] == '\0')
        return add_member(a, s, tag, images);
    if (rc != GO)
        return rc;
    STORE_EACH (&it, a->store, OBJECT_SERVICE, struct service, other)
        if (rc == GO && strcmp(stack_of(&other->spec), stack) == 0) {
            rc = add_member(a, other, tag, images);
            if (rc == WAITING && have_other_windows(s, other))
                rc = errmsg_set(
                    a->err, STUCK,
                    "%s and %s have different windows; give them the same --follow-window",
                    s->spec.name, other->spec.name);
        }
    return rc;
}

static int update_service(struct admit *a, const struct service *s, const char *image,
                          const struct str_list *volumes)
{
    const struct image_volumes in = { .now = &s->spec, .declared = { volumes } };
    struct service_spec spec;
    int rc = fields_copy(&service_spec_type, &s->spec, &spec);

    if (rc == 0)
        rc = str_set(&spec.task.container->image, image);
    if (rc == 0)
        rc = kept_volumes_name(a->store, in, &spec, a->err);
    if (rc == 0)
        rc = admit_service_update(a, &s->id, s->version.index, &spec);
    fields_deinit(&service_spec_type, &spec);
    return rc;
}

static int try_update(struct admit *a, const struct service *s, struct followed_tag *tag,
                      mono_ns now)
{
    const struct str_list *volumes =
        strcmp(tag->described.text, tag->digest.text) == 0 ? &tag->volumes : NULL;
    struct str_map images = { 0 };
    int rc = gather(a, s, tag, &images);

    for (size_t i = 0; rc == GO && i < images.count; i++)
        if (member_at(a, &images, i)->version.index > tag->index ||
            now - tag->ended_at > FOLLOW_GAP_NS)
            rc = STALE;
    if (rc == GO && images.count > 0 && a->out->changes.count == 0) { /* else in the next pass */
        rc = stack_of(&s->spec)[0] == '\0'
                 ? update_service(a, s, images.items[0].value, volumes)
                 : admit_stack_images(a, stack_of(&s->spec), &images, volumes);
        tag->is_refused |= rc < 0;
        if (rc < 0)
            fields_deinit(&transaction_type, a->out);
        rc = rc == 0 ? UPDATED : rc == -ENOMEM ? rc : STUCK;
    }
    str_map_clear(&images);
    return rc;
}

static int set_status(struct admit *a, const struct service *s, char *message, bool is_stuck)
{
    struct follow_status status = s->follow != NULL ? *s->follow : (struct follow_status){ 0 };
    struct service next = *s; /* both borrow */

    utf8_repair(message);
    if (strcmp(str_or_empty(status.message), message) == 0 && status.is_stuck == is_stuck)
        return 0;
    status.message = message;
    status.is_stuck = is_stuck;
    next.follow = &status;
    return transaction_update(a->out, OBJECT_SERVICE, service_object(&next));
}

/* Whether a further attempt to fetch the image is under way, which is too early to call the problem over. */
static bool is_fetching_again(const struct admit *a, const struct service *s)
{
    const struct stack *st = stack_named(a->store, stack_of(&s->spec));
    enum update_state state = s->update_status == NULL ? UPDATE_NONE : s->update_status->state;

    return s->follow->fetch_failures > 0 &&
           (state == UPDATE_UPDATING || state == UPDATE_ROLLBACK_STARTED ||
            (st != NULL && stack_is_deploying(st)));
}

int follow_decide(struct admit *a, const struct service *s, struct followed_tag *tag, mono_ns now)
{
    const struct revision *present = revision_present(s);
    bool may_be_mended =
        present != NULL && a->wall - present->made_at < (int64_t)(now - tag->ended_at);
    bool was_stuck = s->follow != NULL && s->follow->is_stuck;
    char message[FOLLOW_MESSAGE_LEN_MAX] = "";
    int rc;

    if (tag->failures > 0) {
        (void)snprintf(message, sizeof(message), "cannot check the tag: %s", tag->error);
        return set_status(a, s, message, was_stuck || tag->failures >= FAILURES_UNTIL_STUCK);
    }
    if (was_stuck && is_fetching_again(a, s))
        return 0;
    if (strcmp(follow_digest_of(&s->spec), tag->digest.text) == 0)
        return set_status(a, s, message, false);
    rc = try_update(a, s, tag, now);
    tag->is_awaited |= (rc == STALE && !tag->is_refused) || (rc == STUCK && may_be_mended);
    if (rc < WAITING)
        return rc == UPDATED ? 1 : MIN(rc, 0);
    (void)snprintf(message, sizeof(message), "the tag is at %.19s; %.400s", tag->digest.text,
                   a->err->text);
    return set_status(a, s, message, rc == STUCK);
}
