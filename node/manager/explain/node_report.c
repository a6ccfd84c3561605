/* Plans which nodes are asked for their reports, and turns their answers into findings. */
#include "node/manager/explain/node_report.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/time/time_text.h"
#include "overlaynet/address/ip.h"

#define CLOCK_OFFSET_MAX_S 2
#define DISK_FREE_MIN      (256 * MIB) /* the log, assignments and containers' files need some */
#define LOG_LAG_MAX        100         /* entries */

int survey_plan(const struct store *s, const struct id *self, struct survey *out)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        struct node_probe *p;

        if (n->status.state != NODE_READY || id_equal(&n->id, self) ||
            out->probes.count == SURVEY_NODES_MAX)
            continue;
        p = LIST_ADD(&out->probes);
        if (p == NULL || str_set(&p->name, n->description.hostname) < 0)
            return -ENOMEM;
        p->node = n->id;
        p->applied = store_applied(s);
    }
    return 0;
}

static int add_usage_probe(const struct node *n, const struct usage_request *request,
                           struct survey *out)
{
    struct node_probe *p;

    if (n == NULL || n->status.state != NODE_READY || out->probes.count == SURVEY_NODES_MAX)
        return 0;
    for (size_t i = 0; i < out->probes.count; i++)
        if (id_equal(&out->probes.items[i].node, &n->id))
            return 0;
    p = LIST_ADD(&out->probes);
    if (p == NULL)
        return -ENOMEM;
    p->node = n->id;
    p->wants_usage = malloc(sizeof(*request));
    if (p->wants_usage == NULL)
        return -ENOMEM;
    *p->wants_usage = *request;
    return 0;
}

int survey_plan_usage(const struct store *s, const struct id *subject, struct survey *out)
{
    const struct usage_request request = { .service_id = *subject };
    struct store_iter it;

    if (store_node(s, subject) != NULL)
        return add_usage_probe(store_node(s, subject), &(struct usage_request){ 0 }, out);
    if (store_service(s, subject) == NULL)
        return ERR_NOT_FOUND;
    STORE_EACH_OF_SERVICE (&it, s, subject, t)
        if (add_usage_probe(store_node(s, &t->node_id), &request, out) < 0)
            return -ENOMEM;
    return 0;
}

struct checkup {
    const struct survey *survey;
    const struct node_probe *probe;
    struct cluster_health *out;
    bool has_leader; /* if not, that is the finding, and not what follows from it */
};

static const char *name_of(const struct node_probe *p)
{
    return str_or(p->name, p->node.text);
}

/* Adds a finding about the node whose answer is being checked. */
#define REPORT_WITH(c, kind, particulars, format, ...)                                       \
    finding_add_with((c)->out, kind, &(c)->probe->node, particulars, "node %.256s: " format, \
                     name_of((c)->probe), __VA_ARGS__)
#define REPORT(c, kind, ...) REPORT_WITH(c, kind, NULL, __VA_ARGS__)

/* Differences of these cannot overflow. */
static int64_t seconds(wall_ns t)
{
    return t / (wall_ns)NS_PER_S;
}

/* The node read its clock between request and answer, so a slow answer is not a wrong clock. */
static void check_clock(struct checkup *c, const struct node_probe *p)
{
    int64_t ahead = seconds(p->report.time) - seconds(p->answered_at);
    int64_t behind = seconds(p->asked_at) - seconds(p->report.time);

    if (MAX(ahead, behind) > CLOCK_OFFSET_MAX_S)
        REPORT(c, FINDING_CLOCK_DIFFERS, "its clock is %" PRId64 " s %s this manager's",
               MAX(ahead, behind), ahead > 0 ? "ahead of" : "behind");
}

static void check_disk(struct checkup *c, const struct node_report *r)
{
    if (r->disk > 0 && r->disk_free < DISK_FREE_MIN)
        REPORT(c, FINDING_DISK_FULL,
               "the disk of its state directory has only %" PRIu64 " MiB left",
               (uint64_t)(r->disk_free / MIB));
    else if (r->lacks_inodes)
        REPORT(c, FINDING_DISK_FULL, "%s",
               "the disk of its state directory has almost no inodes left");
}

/* Nodes renew their certificate when half of its time is over. */
static void check_identity(struct checkup *c, const struct node_report *r)
{
    int64_t end = seconds(r->cert_end), left = end - seconds(r->time);
    char text[TIME_TEXT_MAX];

    time_format(end * (wall_ns)NS_PER_S, text);
    if (end != 0 && left < (end - seconds(r->cert_start)) / 8)
        REPORT(c, left > 0 ? FINDING_CERTIFICATE_EXPIRES : FINDING_CERTIFICATE_EXPIRED,
               "its certificate was not renewed and %s at %s", left > 0 ? "expires" : "expired",
               text);
    if (!str_is_empty(r->duplicate))
        REPORT(c, FINDING_DUPLICATE_IDENTITY,
               "another daemon at %s has the same identity, as on a cloned machine", r->duplicate);
}

/* Caddy renews when a third of the time is left. One finding of each kind, however many names there are. */
static void check_https(struct checkup *c, const struct node_report *r)
{
    const struct served_name *missing = NULL, *ending = NULL;
    size_t missing_count = 0, ending_count = 0;
    char text[TIME_TEXT_MAX];
    bool is_over;

    for (size_t i = 0; i < r->https.names.count; i++) {
        const struct served_name *n = &r->https.names.items[i];

        if (n->end == 0) {
            missing = missing == NULL ? n : missing;
            missing_count++;
        } else if (seconds(n->end) - seconds(r->time) < (seconds(n->end) - seconds(n->start)) / 8) {
            ending = ending == NULL || n->end < ending->end ? n : ending;
            ending_count++;
        }
    }
    if (missing != NULL)
        REPORT(c, FINDING_HTTPS_MISSING, "its HTTPS proxy has no certificate for %s%s",
               missing->host, missing_count > 1 ? " and others" : "");
    if (ending == NULL)
        return;
    is_over = ending->end <= r->time;
    time_format(seconds(ending->end) * (wall_ns)NS_PER_S, text);
    REPORT(c, is_over ? FINDING_HTTPS_EXPIRED : FINDING_HTTPS_EXPIRES,
           "the certificate of %s, issued by %s, %s at %s%s", ending->host,
           str_or_empty(ending->issuer), is_over ? "expired" : "expires", text,
           ending_count > 1 ? "; `shoal https ls` lists others" : "");
}

static void check_host(struct checkup *c, const struct node_report *r)
{
    if (!str_is_empty(r->foreign_addr))
        REPORT(c, FINDING_FOREIGN_ADDRESS, "it advertises %s, which none of its interfaces has",
               r->foreign_addr);
    if (!str_is_empty(r->firewall_error))
        REPORT(c, FINDING_FIREWALL, "cannot set the rules for containers' traffic: %s",
               r->firewall_error);
    if (!str_is_empty(r->unrouted4))
        REPORT_WITH(c, FINDING_NOT_ROUTED, PARTICULARS("net.ipv4.ip_forward"),
                    "it drops IPv4 packets %s, because it forwards only for containers",
                    r->unrouted4);
    if (!str_is_empty(r->unrouted6))
        REPORT_WITH(c, FINDING_NOT_ROUTED, PARTICULARS("net.ipv6.conf.all.forwarding"),
                    "it drops IPv6 packets %s, because it forwards only for containers",
                    r->unrouted6);
    if (r->lacks_manager && c->has_leader &&
        finding_find(c->out, FINDING_SHUT_OUT, &c->probe->node) == NULL)
        REPORT(c, FINDING_NO_MANAGER, "%s",
               "it has no connection to a leader, so its tasks are not updated");
}

static const struct node_path *first_path(const struct node_report *r, enum node_route route)
{
    for (size_t i = 0; i < r->paths.count; i++)
        if (r->paths.items[i].route == route)
            return &r->paths.items[i];
    return NULL;
}

static void check_paths(struct checkup *c, const struct node_report *r)
{
    const struct node_path *none = first_path(r, ROUTE_NONE), *tcp = first_path(r, ROUTE_TCP);

    if (none != NULL && c->has_leader &&
        finding_find(c->out, FINDING_NO_PATH, &c->probe->node) == NULL)
        REPORT(c, FINDING_NO_PATH, "its containers cannot reach those of %s", none->name);
    if (tcp != NULL)
        REPORT(c, FINDING_TRAFFIC_OVER_TCP,
               "its containers reach those of %s only over TCP, which is slower", tcp->name);
    if (!str_is_empty(r->relayed_manager))
        REPORT(c, FINDING_MANAGER_RELAYED,
               "its link to the manager %s passes through a third manager, and fails if the third "
               "manager fails",
               r->relayed_manager);
}

static void check_hidden_names(struct checkup *c, const struct node_report *r)
{
    for (size_t i = 0; i < r->hidden_names.count; i++) {
        const struct hidden_name *h = &r->hidden_names.items[i];

        REPORT(c, FINDING_NAME_HIDDEN,
               "a container cannot reach the external host %s, because that "
               "host's address %s is inside the subnet of the container's network "
               "%s",
               str_or_empty(h->name), str_or_empty(h->address), str_or_empty(h->network));
    }
}

static void check_refused(struct checkup *c, const struct node_report *r)
{
    for (size_t i = 0; i < r->refused.count; i++) {
        const struct refused_source *s = &r->refused.items[i];
        const char *source = str_or_empty(s->source), *protocol = str_or_empty(s->protocol);
        bool is_address = ip_parse(slice_of_str(source), &(struct ip_addr){ 0 }) == 0;
        char port[16];

        (void)snprintf(port, sizeof(port), "%" PRIu32, s->port);
        REPORT_WITH(c, is_address ? FINDING_REFUSED_ADDRESS : FINDING_REFUSED_BY_RULES,
                    PARTICULARS(source, port, protocol, str_or_empty(s->service)),
                    "service %s %s %s on port %s/%s, %" PRIu64 " time%s", str_or_empty(s->service),
                    s->is_audit ? "would have refused" : "has refused", source, port, protocol,
                    s->count, s->count == 1 ? "" : "s");
    }
    if (r->refused.count == REPORT_REFUSED_MAX)
        REPORT(c, FINDING_MANY_REFUSED,
               "it reports only the %d most frequent refusals by network rules, and may have more",
               REPORT_REFUSED_MAX);
}

static void check_port_conflicts(struct checkup *c, const struct node_report *r)
{
    for (size_t i = 0; i < r->ports.count; i++) {
        const struct port_conflict *p = &r->ports.items[i];
        char text[PORT_CONFLICT_TEXT_MAX], remedy[PORT_CONFLICT_TEXT_MAX];

        REPORT_WITH(c, port_conflict_is_served(p) ? FINDING_PORT_SHARED : FINDING_PORT_CONFLICT,
                    PARTICULARS(port_conflict_remedy(p, remedy)), "service %s: %s",
                    str_or_empty(p->service), port_conflict_text(p, text));
    }
}

/* Findings about a missing link would otherwise blame the network, or suggest a recovery. */
static void correct_remedies(struct checkup *c, const struct refused_link *link, const char *remedy)
{
    for (size_t i = 0; i < c->out->findings.count; i++) {
        struct finding *f = &c->out->findings.items[i];
        bool is_about_link = f->kind == FINDING_NODE_DOWN ||
                             f->kind == FINDING_MANAGER_UNREACHABLE ||
                             (f->kind == FINDING_NODE_UNFIT && f->is_of_link);
        bool needs_clock = f->kind == FINDING_NO_LEADER && link->cause == REFUSAL_DATE &&
                           finding_find(c->out, FINDING_MANAGER_UNREACHABLE, &link->node) != NULL;

        if ((needs_clock || (is_about_link && id_equal(&f->subject, &link->node))) &&
            str_set(&f->remedy, remedy) < 0)
            c->out->err = -ENOMEM;
    }
}

static void check_refused_link(struct checkup *c, const struct node_report *r,
                               const struct refused_link *link)
{
    static const struct {
        const char *cause, *condition;
    } texts[] = {
        [REFUSAL_LAPSED] = { "its certificate is more than a year out of date",
                             "both clocks are right" },
        [REFUSAL_NO_MEMBER] = { "it was removed, or joined after the backup that was restored",
                                "`shoal node ls` on the leader does not list it" },
        [REFUSAL_ROOT] = { "they have different root CA keys, as after a restore or a new `shoal "
                           "init`",
                           "the manager has the cluster that you want to keep" },
    };
    const char *own = name_of(c->probe), *other = str_or_empty(link->name);
    bool is_outside = r->lacks_manager || (link->is_by_peer && link->cause != REFUSAL_ROOT);
    struct errmsg message, remedy;
    char time[TIME_TEXT_MAX];

    /* Give no advice about a peer that has run `shoal recover --take-over`. That peer now runs the
     * cluster that the user wants to keep. The advice below could tell the user to run
     * `shoal leave` on that peer. */
    if (finding_find(c->out, FINDING_TAKEN_OVER, &link->node) != NULL)
        return;
    time_format(seconds(r->time) * (wall_ns)NS_PER_S, time);
    if (link->cause == REFUSAL_DATE) {
        errmsg_set(&message, 0,
                   "it has no link to %s, because a certificate has expired or is not valid yet; "
                   "its own clock shows %s",
                   other, time);
        errmsg_set(&remedy, 0,
                   "synchronize the clocks of %s and %s: `timedatectl set-ntp true`; the link then "
                   "returns by itself",
                   own, other);
    } else {
        errmsg_set(&message, 0, "%s refuses %s, because %s", link->is_by_peer ? other : "it",
                   link->is_by_peer ? "it" : other, texts[link->cause].cause);
        errmsg_set(&remedy, 0,
                   "if %s, run `shoal leave --force && shoal join --token TOKEN MANAGER` on %s, "
                   "which keeps its volumes; `shoal token worker` on a manager prints both values",
                   texts[link->cause].condition, is_outside ? own : other);
    }
    if (link->cause == REFUSAL_LAPSED)
        errmsg_prefix(&remedy, 0,
                      "the clock of %s shows %s; if a clock is wrong, setting it is enough", own,
                      time);
    correct_remedies(c, link, remedy.text);
    finding_add_with(c->out, r->lacks_manager ? FINDING_SHUT_OUT : FINDING_LINK_REFUSED,
                     r->lacks_manager ? &c->probe->node : &link->node, PARTICULARS(remedy.text),
                     "node %.256s: %s", own, message.text);
}

/* A manager that lags lacks the newest grants, and one that is ahead lacks those that were just revoked. */
static void check_grants(struct checkup *c, const struct node_report *r)
{
    for (size_t i = 0; r->grants != NULL && i < c->survey->probes.count; i++) {
        const struct node_probe *p = &c->survey->probes.items[i];

        if (p->report.grants == NULL || *p->report.grants <= *r->grants ||
            p->report.newest_grant > r->applied || r->applied > p->report.applied)
            continue;
        REPORT_WITH(c, FINDING_GRANTS_LOST, PARTICULARS(name_of(c->probe), name_of(c->probe)),
                    "it has only %" PRIu64 " of the %" PRIu64 " grants that %s has", *r->grants,
                    *p->report.grants, name_of(p));
        return;
    }
}

static void check_answer(struct checkup *c, const struct node_probe *p)
{
    const struct node_report *r = &p->report;

    /* The first probe is this node's. Other managers would repeat it. */
    for (size_t i = 0; p == c->survey->probes.items && i < r->refused_links.count; i++)
        check_refused_link(c, r, &r->refused_links.items[i]);
    if (p == c->survey->probes.items && !str_is_empty(r->fault))
        REPORT_WITH(c, FINDING_NODE_UNFIT,
                    PARTICULARS("`shoal doctor` on a manager says what to do"), "%s", r->fault);
    check_clock(c, p);
    check_disk(c, r);
    check_identity(c, r);
    check_grants(c, r);
    check_https(c, r);
    check_host(c, r);
    check_paths(c, r);
    check_refused(c, r);
    check_hidden_names(c, r);
    check_port_conflicts(c, r);
    if (r->applied > 0 && p->applied > r->applied && p->applied - r->applied > LOG_LAG_MAX)
        REPORT(c, FINDING_LOG_LAGS, "its copy of the cluster's log is %" PRIu64 " entries behind",
               p->applied - r->applied);
}

static void check_silence(struct checkup *c, const struct node_probe *p)
{
    if (!c->has_leader && c->out->nodes_ready > 0)
        c->out->nodes_ready--; /* only a leader marks nodes as down */
    if (finding_find(c->out, FINDING_MANAGER_UNREACHABLE, &p->node) == NULL &&
        finding_find(c->out, FINDING_LINK_REFUSED, &p->node) == NULL)
        REPORT(c, FINDING_NO_REPORT, "%s", "it does not answer this manager");
}

int survey_check(const struct survey *survey, struct cluster_health *out)
{
    struct checkup c = { .survey = survey,
                         .out = out,
                         .has_leader = finding_find(out, FINDING_NO_LEADER, NULL) == NULL };
    size_t running = 0;

    for (size_t i = 0; i < survey->probes.count; i++)
        running += survey->probes.items[i].result != PROBE_NO_ANSWER;
    for (size_t i = 0; i < survey->probes.count; i++) {
        c.probe = &survey->probes.items[i];
        switch (c.probe->result) {
        case PROBE_NO_ANSWER:
            check_silence(&c, c.probe);
            break;
        case PROBE_ANSWERED:
            check_answer(&c, c.probe);
            /* Silence on UDP means a blocked port only if other nodes are known to run. */
            if (running > 1 && !str_is_empty(c.probe->report.silent_addr))
                REPORT(&c, FINDING_GOSSIP_BLOCKED, "no packets for failure detection arrive at %s",
                       c.probe->report.silent_addr);
            break;
        }
    }
    survey_check_listeners(survey, out);
    return out->err;
}
