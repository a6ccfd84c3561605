/* chaos/lab/owner.c - Plays the cluster's owner: a webhook receiver on the clients' machine. */
#include <microhttpd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/sys/clock.h"
#include "base/text/scan.h"
#include "base/time/time_text.h"
#include "chaos/lab/api.h"
#include "chaos/lab/lab_impl.h"
#include "chaos/lab/machine.h"
#include "chaos/scenario/judge.h"

enum { PORT = 80, LOOK_MS = 50 };

static void take_notice(struct lab *lab, const json_t *json)
{
    const char *kind = api_text(json, "Kind"), *severity = api_text(json, "Severity");
    const bool is_end = strcmp(kind, "ended") == 0;
    /* The last notice of an incident is a mere note, and says that the node is back. */
    const bool is_back = strcmp(kind, "incident") == 0 && strcmp(severity, "note") == 0;
    struct record_notice n = { .at = clock_mono(),
                               .is_end = is_end || is_back,
                               .is_event = !is_end && strcmp(kind, "began") != 0 };
    struct slice message = slice_of_str(api_text(json, "Message"));
    wall_ns time;

    n.happened = n.at;
    if (time_parse(slice_of_str(api_text(json, "Time")), &time) == 0)
        n.happened -= MIN((mono_ns)MAX(clock_wall() - time, 0), n.at);
    if (slice_strip(&message, "service "))
        (void)snprintf(n.service, sizeof(n.service), "%.*s",
                       (int)strcspn((const char *)message.ptr, " :"), (const char *)message.ptr);
    (void)snprintf(n.id, sizeof(n.id), "%s", api_text(json, "ID"));
    (void)snprintf(n.severity, sizeof(n.severity), "%s", severity);
    (void)snprintf(n.code, sizeof(n.code), "%s", api_text(json, "Code"));
    (void)snprintf(n.subject, sizeof(n.subject), "%s", api_text(json, "SubjectID"));
    (void)pthread_mutex_lock(&lab->lock);
    while (n.node < lab->node_count && strcmp(lab->nodes[n.node].id, n.subject) != 0)
        n.node++;
    record_notice(lab->record, &n);
    lab_progress(lab, "the owner is told: %s: %s", kind, api_text(json, "Message"));
    (void)pthread_mutex_unlock(&lab->lock);
}

static enum MHD_Result take_message(struct lab *lab, struct MHD_Connection *c,
                                    const struct buf *body)
{
    json_t *json = json_loadb((const char *)body->ptr, body->len, 0, NULL);
    const json_t *notices = api_at(json, "Notices");
    struct MHD_Response *empty = MHD_create_response_from_buffer(0, NULL, MHD_RESPMEM_PERSISTENT);
    enum MHD_Result result =
        MHD_queue_response(c, json == NULL ? MHD_HTTP_BAD_REQUEST : MHD_HTTP_OK, empty);

    for (size_t i = 0; i < json_array_size(notices); i++)
        take_notice(lab, json_array_get(notices, i));
    MHD_destroy_response(empty);
    json_decref(json);
    return result;
}

static enum MHD_Result on_request(void *lab, struct MHD_Connection *c, UNUSED const char *url,
                                  UNUSED const char *method, UNUSED const char *version,
                                  const char *part, size_t *len, void **body)
{
    if (*body == NULL) {
        *body = malloc(sizeof(struct buf));
        if (*body == NULL)
            return MHD_NO;
        buf_init(*body, MIB);
        return MHD_YES;
    }
    if (*len == 0)
        return take_message(lab, c, *body);
    if (buf_append(*body, part, *len) < 0)
        return MHD_NO;
    *len = 0;
    return MHD_YES;
}

static void on_completed(UNUSED void *ctx, UNUSED struct MHD_Connection *c, void **body,
                         UNUSED enum MHD_RequestTerminationCode code)
{
    if (*body != NULL)
        buf_deinit(*body);
    free(*body);
}

static void *receive(void *ctx)
{
    struct lab *lab = ctx;
    bool is_ip6 = topology_address(&lab->scenario->topology, lab->node_count).len == IP6_LEN;
    struct MHD_Daemon *server = NULL;

    if (machine_enter_network(keeper_machine(lab->keeper, lab->node_count)->process_one) == 0)
        server = MHD_start_daemon(is_ip6 ? MHD_USE_EPOLL | MHD_USE_IPv6 : MHD_USE_EPOLL, PORT, NULL,
                                  NULL, on_request, lab, MHD_OPTION_NOTIFY_COMPLETED, on_completed,
                                  NULL, MHD_OPTION_END);
    while (server != NULL && !lab->stopping && MHD_run(server) == MHD_YES)
        lab_sleep(lab, LOOK_MS * NS_PER_MS);
    (void)pthread_mutex_lock(&lab->lock);
    lab->record->incomplete |= !lab->stopping;
    (void)pthread_mutex_unlock(&lab->lock);
    if (server != NULL)
        MHD_stop_daemon(server);
    return NULL;
}

int owner_start(struct lab *lab, struct errmsg *why)
{
    struct ip_addr address = topology_address(&lab->scenario->topology, lab->node_count);
    struct arguments a = { 0 };
    char text[IP_TEXT_MAX];
    int rc = lab_thread(lab, receive, lab);

    if (rc < 0)
        return errmsg_system(why, rc, "cannot start the owner's receiver");
    arguments_add(&a, "notify");
    arguments_add(&a, "add");
    arguments_add(&a, "owner");
    arguments_add(&a, address.len == IP6_LEN ? "http://[%s]/" : "http://%s/",
                  ip_format(&address, text));
    return lab_command_run(lab, "owner", &a, why);
}

int owner_wait(struct lab *lab, struct errmsg *why)
{
    mono_ns until = mono_after(clock_mono(), (TOLD_WITHIN_S - FAILING_LONG_S) * NS_PER_S);
    int rc = 0;

    lab_progress(lab, "the owner waits for the last messages");
    while (rc == 0 && clock_mono() < until && !lab_is_interrupted())
        rc = events_take(lab, LOOK_MS, why);
    return rc;
}
