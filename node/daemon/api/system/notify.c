/* The cluster's history, and the receivers of its notifications. */
#include <sodium.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "base/text/scan.h"
#include "node/daemon/api/handlers.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/json/list.h"
#include "node/daemon/notify/delivery.h"
#include "node/manager/findings/findings.h"
#include "node/manager/history/history.h"

/* It needs no leader: that is when people ask. */
void handle_history(struct request *r)
{
    const struct history *h = request_history(r);
    json_t *all, *one;
    wall_ns since;

    if (!request_moment_days(r, "since", &since)) {
        reply_status(r, MHD_HTTP_BAD_REQUEST,
                     "since: must be a time, such as 12h, 7d or 2026-01-31T22:00:00Z");
        return;
    }
    if (h == NULL) {
        reply_status(r, MHD_HTTP_SERVICE_UNAVAILABLE,
                     "only managers keep the history; run the command on a manager");
        return;
    }
    all = json_array();
    for (size_t i = 0; i < h->notices.count; i++)
        if (h->notices.items[i].last_at >= since)
            list_json_add(
                &all, fields_to_json(&notice_type, &h->notices.items[i], 0, &one) < 0 ? NULL : one);
    reply_json(r, MHD_HTTP_OK, all);
}

/* Only the leader sees a failure, and writes it into the history as "receiver NAME ..: CAUSE". */
static const char *error_of(const struct history *h, const struct receiver *to)
{
    const char *code = enum_text(&finding_kind_names, FINDING_NOT_DELIVERED);

    for (size_t i = h == NULL ? 0 : h->notices.count; i-- > 0;) {
        const struct notice *n = &h->notices.items[i];
        struct slice text = slice_of_str(n->message);

        if (strcmp(str_or_empty(n->code), code) == 0 && notice_is_open(h, n) &&
            slice_strip(&text, "receiver ") && slice_is(slice_cut(&text, ' '), to->name) &&
            strstr(n->message, ": ") != NULL)
            return strstr(n->message, ": ") + 2;
    }
    return "";
}

void handle_receiver_list(struct request *r)
{
    const struct cluster *c = store_the_cluster(request_store(r));
    const struct history *h = request_history(r);
    json_t *all = json_array();

    for (size_t i = 0; c != NULL && i < c->receivers.count; i++) {
        const struct receiver *to = &c->receivers.items[i];
        int waiting = 0;

        for (size_t k = 0; h != NULL && k < h->notices.count; k++)
            waiting += notice_is_owed(&h->notices.items[k], to->number);
        list_json_add(&all, json_pack("{s:s,s:s,s:i,s:s}", "Name", to->name, "Type",
                                      enum_text(&receiver_format_names, (int)to->format), "Waiting",
                                      waiting, "Error", error_of(h, to)));
    }
    reply_json(r, MHD_HTTP_OK, all);
}

void handle_receiver_add(struct request *r)
{
    struct receiver asked = { 0 };
    struct admit a = { 0 };
    char key[64];
    json_t *answer;
    int rc;

    if (!request_parse(r, &receiver_type, &asked))
        return;
    randombytes_buf(asked.key, sizeof(asked.key));
    (void)sodium_bin2base64(key, sizeof(key), asked.key, sizeof(asked.key),
                            sodium_base64_VARIANT_ORIGINAL);
    answer = asked.format == RECEIVER_WEBHOOK ? json_pack("{s:s+}", "Secret", "whsec_", key)
                                              : json_object();
    request_admit(r, &a);
    rc = admit_receiver_add(&a, &asked);
    fields_deinit(&receiver_type, &asked);
    request_commit(r, rc, MHD_HTTP_CREATED, answer);
}

void handle_receiver_remove(struct request *r)
{
    struct admit a = { 0 };

    request_admit(r, &a);
    request_commit(r, admit_receiver_remove(&a, r->args[0]), MHD_HTTP_NO_CONTENT, NULL);
}

static void on_tested(void *owner, const struct delivery_report *report)
{
    static const char *const advice[] = { [OUTSIDE_REFUSED] = "check the receiver's URL",
                                          [OUTSIDE_LATER] =
                                              "check the receiver's URL, or try again later",
                                          [OUTSIDE_WORKING] =
                                              "check whether it has arrived after all" };
    struct request *r = owner;

    if (!request_is_over(r) && report->result.kind != OUTSIDE_DONE)
        reply_status(r, MHD_HTTP_BAD_GATEWAY, "the message to %s was not delivered: %s; %s",
                     r->args[0], report->why, advice[report->result.kind]);
    else if (!request_is_over(r))
        reply_json(r, MHD_HTTP_OK, json_object());
    request_release(r);
}

void handle_receiver_test(struct request *r)
{
    const struct receiver *to = receiver_named(request_store(r), r->args[0]);
    const struct api_backend *b = &r->api->cfg.backend;
    char kind[] = "test", severity[] = "note", text[] = "this is a test of notifications";
    struct notice test = {
        .at = clock_wall(), .kind = kind, .severity = severity, .message = text, .count = 1
    };
    const struct notice *notices[] = { &test };
    uint8_t random[ID_RANDOM_LEN];
    struct delivery *d;
    int rc;

    if (to == NULL) {
        reply_status(r, MHD_HTTP_NOT_FOUND, RECEIVER_NOT_FOUND, r->args[0]);
        return;
    }
    randombytes_buf(random, sizeof(random));
    test.id = id_from_random(random);
    test.last_at = test.at;
    request_hold(r);
    rc = delivery_start(r->api->cfg.loop, to,
                        &(struct message_content){ store_the_cluster(request_store(r))->id,
                                                   str_or_empty(b->description(b->ctx)->hostname),
                                                   test.at, notices, 1, false },
                        on_tested, r, &d);
    if (rc == 0) {
        delivery_hurry(d);
        return;
    }
    reply_status(r, MHD_HTTP_BAD_GATEWAY, "the message to %s was not delivered: %s", to->name,
                 err_text(rc));
    request_release(r);
}
