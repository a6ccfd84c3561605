/* node/daemon/tag_watch.c - Drives the follower of tags. */
#include "node/daemon/tag_watch.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/sys/clock.h"
#include "node/manager/images/follow/follow.h"
#include "node/manager/role/manager.h"
#include "node/worker/agent/login.h"

struct tag_watch {
    struct member *member; /* NULL: closed */
    struct runtime *runtime;
    struct follower follower;
    struct question {
        struct tag_watch *watch;
        struct tag_check *check;
        struct image_login login;
    } questions[FOLLOW_CHECKS_MAX];
    bool is_proposing;
    unsigned calls;
};

static void end_call(struct tag_watch *w)
{
    if (--w->calls > 0 || w->member != NULL)
        return;
    follower_clear(&w->follower);
    free(w);
}

/* NULL: this node does not lead. */
static struct manager *leader_of(const struct tag_watch *w)
{
    struct manager *m = w->member == NULL ? NULL : member_manager(w->member);

    return m != NULL && manager_is_leader(m) ? m : NULL;
}

static void ask_all(struct tag_watch *w);

/* The next tick decides, for all answers at once. */
static void end_check(struct question *q, struct tag_answer answer)
{
    struct tag_watch *w = q->watch;

    fields_deinit(&image_login_type, &q->login);
    follower_end_check(&w->follower, q->check, answer, clock_mono());
    ask_all(w);
    end_call(w);
}

static void on_described(void *owner, int err, const char *message,
                         const struct distribution_info *info)
{
    if (err == 0 && info->volumes != NULL)
        end_check(owner, (struct tag_answer){ .digest = info->digest, .volumes = info->volumes });
    else
        end_check(owner,
                  (struct tag_answer){
                      .error = err < 0 ? message
                                       : "cannot read which volumes the tagged image declares" });
}

static void on_answer(void *owner, int err, const char *message, const char *digest,
                      uint64_t retry_after_s)
{
    struct question *q = owner;
    const struct registry_auth auth = login_auth(&q->login);
    char image[2 * REFERENCE_TEXT_MAX];

    if (err < 0 || q->watch->member == NULL || q->check->described == NULL ||
        strcmp(q->check->described, digest) == 0) {
        end_check(q, (struct tag_answer){ digest, err < 0 ? message : NULL, retry_after_s, NULL });
        return;
    }
    (void)snprintf(image, sizeof(image), "%s@%s", q->check->name, digest);
    runtime_image_distribution(q->watch->runtime, image, &auth, on_described, q);
}

static void ask(struct tag_watch *w, struct tag_check *check)
{
    struct question *q = &w->questions[check - w->follower.checks];
    struct registry_auth auth;

    *q = (struct question){ .watch = w, .check = check };
    if (check->login.len > 0) /* on an error the registry decides without a login */
        IGNORE(fields_decode(&image_login_type, check->login, &q->login, NULL));
    auth = login_auth(&q->login);
    w->calls++;
    runtime_image_digest(w->runtime, check->name, &auth, on_answer, q);
}

static void ask_all(struct tag_watch *w)
{
    const struct manager *m = leader_of(w);
    struct tag_check *c;

    while (m != NULL &&
           (c = follower_begin_check(&w->follower, manager_store(m), clock_mono())) != NULL)
        ask(w, c);
}

static void on_proposed(void *owner, int err, UNUSED const struct errmsg *why)
{
    struct tag_watch *w = owner;

    w->is_proposing = false;
    if (err == 0) /* otherwise the next tick decides again */
        tag_watch_tick(w);
    end_call(w);
}

void tag_watch_tick(struct tag_watch *w)
{
    struct manager *m = leader_of(w);
    struct transaction t = { 0 };
    struct errmsg why = { "" };
    struct admit a;

    if (m == NULL) {
        follower_clear(&w->follower);
        return;
    }
    if (w->is_proposing)
        return;
    manager_admit(m, &a, &t, &why);
    if (follower_pass(&w->follower, &a, clock_mono()) < 0) {
        log_warn_limited("pass", "follow", "cannot follow tags: out of memory");
    } else if (t.changes.count > 0) {
        w->is_proposing = true;
        w->calls++;
        manager_propose(m, &t, on_proposed, w);
    } else {
        ask_all(w);
    }
    fields_deinit(&transaction_type, &t);
}

int tag_watch_open(struct member *member, struct runtime *runtime, struct tag_watch **out)
{
    struct tag_watch *w = calloc(1, sizeof(*w));

    if (w == NULL)
        return -ENOMEM;
    w->member = member;
    w->runtime = runtime;
    follower_init(&w->follower, randombytes_random());
    *out = w;
    return 0;
}

void tag_watch_close(struct tag_watch *w)
{
    if (w == NULL)
        return;
    w->member = NULL;
    w->calls++;
    end_call(w);
}
