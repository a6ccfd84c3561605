/* node/daemon/api/cluster/stack_paths.c - Asks all nodes whether they lack the paths that a stack is about to mount. */
#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "node/daemon/api/http/server.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/report/report.h"

struct inquiry {
    struct request *request;
    struct docker_question question;
    struct survey survey;
};

static void inquiry_free(struct inquiry *q)
{
    fields_deinit(&docker_question_type, &q->question);
    fields_deinit(&survey_type, &q->survey);
    free(q);
}

static bool is_absent(const struct survey *s, const char *path)
{
    for (size_t i = 0; i < s->probes.count; i++)
        if (s->probes.items[i].result == PROBE_ANSWERED &&
            !str_list_has(&s->probes.items[i].docker.absent, path))
            return false;
    return true;
}

/* Adds the nodes that lack `path` to `lacking`, unless all do. */
static int add_lacking(const struct survey *s, const char *path, json_t *lacking)
{
    json_auto_t *nodes = json_array();

    for (size_t i = 0; i < s->probes.count; i++) {
        const struct node_probe *p = &s->probes.items[i];

        if ((str_list_has(&p->docker.absent, path) || str_list_has(&p->docker.away, path)) &&
            json_array_append_new(nodes, json_string(p->node.text)) < 0)
            return -1;
    }
    return json_array_size(nodes) == s->probes.count ? 0 : json_object_set(lacking, path, nodes);
}

static json_t *answer_of(const struct inquiry *q)
{
    json_auto_t *absent = json_array(), *silent = json_array(), *lacking = json_object();
    int rc = 0;

    for (size_t i = 0; i < q->question.paths.count; i++) {
        const char *path = q->question.paths.items[i];

        if (is_absent(&q->survey, path))
            rc |= json_array_append_new(absent, json_string(path));
        rc |= add_lacking(&q->survey, path, lacking);
    }
    for (size_t i = 0; i < q->survey.probes.count; i++)
        if (q->survey.probes.items[i].result != PROBE_ANSWERED)
            rc |= json_array_append_new(silent, json_string(q->survey.probes.items[i].name));
    return rc != 0
               ? NULL
               : json_pack("{s:O,s:O,s:O}", "Absent", absent, "Lacking", lacking, "Silent", silent);
}

static void on_surveyed(void *owner)
{
    struct inquiry *q = owner;
    struct request *r = q->request;

    if (!request_is_over(r))
        reply_json(r, MHD_HTTP_OK, answer_of(q));
    inquiry_free(q);
    request_release(r);
}

static int add_probe(struct inquiry *q, const struct node *n)
{
    struct node_probe *p = LIST_ADD(&q->survey.probes);

    if (p == NULL || (p->wants_docker = calloc(1, sizeof(*p->wants_docker))) == NULL)
        return -ENOMEM;
    p->node = n->id;
    return str_set(&p->name, node_name(n)) < 0
               ? -ENOMEM
               : fields_copy(&docker_question_type, &q->question, p->wants_docker);
}

void handle_stack_paths(struct request *r)
{
    const struct api_backend *b = &r->api->cfg.backend;
    struct docker_question question;
    struct store_iter it;
    struct inquiry *q;
    int rc = b->survey == NULL ? ERR_UNAVAILABLE : 0;

    if (!request_parse(r, &docker_question_type, &question))
        return;
    if ((q = malloc(sizeof(*q))) == NULL) {
        fields_deinit(&docker_question_type, &question);
        reply_error(r, -ENOMEM, "");
        return;
    }
    *q = (struct inquiry){ .request = r, .question = question };
    STORE_EACH (&it, request_store(r), OBJECT_NODE, struct node, n)
        rc = rc < 0 ? rc : add_probe(q, n);
    if (rc == 0 && (rc = b->survey(b->ctx, &q->survey, on_surveyed, q)) == 0) {
        request_hold(r);
        return;
    }
    inquiry_free(q);
    reply_error(r, rc, "");
}
