/* Adds the TLS certificates of a stack's host names to the stack's backup. They are read from a
 * running task of the HTTPS proxy. */
#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "node/daemon/catalog/job.h"
#include "node/shared/https/scripts.h"
#include "node/worker/peer/task_exec.h"

#define SCRIPT_ARGS    4
#define ANSWER_WAIT_MS 30000

struct question {
    struct background_job *bg;
    const char *argv[SCRIPT_ARGS + HTTPS_HOSTS_MAX + 1];
    struct buf output;
    void *process;
    const struct process_ops *ops;
    uv_timer_t deadline;
    int result;
};

static void on_output(void *question, enum stream_source source, struct slice bytes)
{
    if (source == STREAM_STDOUT)
        buf_put(&((struct question *)question)->output, bytes.ptr, bytes.len);
}

static void on_timer_closed(uv_handle_t *timer)
{
    const struct question *q = timer->data;

    background_job_return(q->bg, q->result);
}

static void on_end(void *question, int err, const char *message, int exit_code)
{
    struct question *q = question;

    if (err < 0 || exit_code != 0)
        q->result = errmsg_set(&q->bg->errmsg, -EIO,
                               "cannot read the certificates from the HTTPS proxy%s%s",
                               err < 0 ? ": " : "", err < 0 ? str_or(message, err_text(err)) : "");
    uv_close((uv_handle_t *)&q->deadline, on_timer_closed);
}

static void on_deadline(uv_timer_t *timer)
{
    struct question *q = timer->data;

    q->result = errmsg_set(&q->bg->errmsg, ERR_TIMEOUT, "the HTTPS proxy did not answer");
    q->ops->close(q->process);
}

/* Returns the HTTPS proxy's newest running task, or NULL. The newest is chosen because a rolling
 * update would replace it last. */
static const struct task *choose_task(const struct store *s)
{
    const struct object *proxy = store_find_name(s, OBJECT_SERVICE, HTTPS_PROXY);
    const struct task *best = NULL;
    struct store_iter it;

    if (proxy == NULL)
        return NULL;
    STORE_EACH_OF_SERVICE (&it, s, &proxy->id, t) {
        const struct node *n = store_node(s, &t->node_id);

        if (t->status.state == TASK_RUNNING && t->desired_state == TASK_RUNNING && n != NULL &&
            n->status.state == NODE_READY && (best == NULL || t->created_at > best->created_at))
            best = t;
    }
    return best;
}

static void ask(struct background_job *bg, void *question)
{
    const struct catalog_config *cfg = &job_of(bg)->catalog->cfg;
    const struct stream_callbacks callbacks = { .owner = question,
                                                .on_output = on_output,
                                                .on_end = on_end };
    const struct manager *m = job_manager(bg);
    struct question *q = question;
    struct task_exec *remote = NULL;
    const struct task *t;
    int rc;

    if (m == NULL)
        return;
    if ((t = choose_task(manager_store(m))) == NULL || member_links(cfg->member) == NULL) {
        background_job_on_done(bg, ERR_UNAVAILABLE, "no task of the HTTPS proxy is running");
        return;
    }
    CHECK(uv_timer_init(cfg->loop, &q->deadline) == 0);
    q->deadline.data = q;
    CHECK(uv_timer_start(&q->deadline, on_deadline, ANSWER_WAIT_MS, 0) == 0);
    if (id_equal(&t->node_id, member_node_id(cfg->member))) {
        q->ops = &process_local_ops;
        q->process = runtime_exec(cfg->runtime, t->id.text, &(struct exec_spec){ .argv = q->argv },
                                  &callbacks);
        return;
    }
    rc = task_exec_open(
        member_links(cfg->member),
        &(struct task_command){ .task = t->id, .node = t->node_id, .spec.argv = q->argv },
        &callbacks, &remote);
    q->ops = &task_exec_ops;
    q->process = remote;
    if (rc < 0)
        on_end(q, rc, "", 0);
}

/* Stores the certificates from `text` in the backup's manifest. If `text` exceeds
 * SAVED_CERTIFICATES_LEN_MAX, it is cut after the last certificate that fits. After a restore, the
 * proxy requests the omitted certificates from the certificate authority. */
static int keep(struct catalog_job *j, struct buf *text)
{
    static const char end[] = "\n@crt\n";
    size_t len = 0;

    for (size_t i = 0; i + strlen(end) <= MIN(text->len, (size_t)SAVED_CERTIFICATES_LEN_MAX) &&
                       text->ptr[i] < 0x80;
         i++)
        if (memcmp(text->ptr + i, end, strlen(end)) == 0)
            len = i + strlen(end);
    buf_put_byte(text, 0);
    if (buf_error(text) < 0)
        return errmsg_system(&j->bg.errmsg, buf_error(text),
                             "cannot read the output of the HTTPS proxy");
    text->ptr[len] = '\0';
    return str_set(&j->manifest.certificates, (const char *)text->ptr);
}

int catalog_read_certificates(struct catalog_job *j)
{
    struct question q = { .bg = &j->bg, .argv = { "sh", "-c", https_export_script, "export" } };
    struct str_list hosts = { 0 };
    int rc;

    if (j->manifest.proxy == NULL)
        return 0;
    buf_init(&q.output, 4 * MIB);
    rc = manifest_hosts(&j->manifest, &hosts);
    for (size_t i = 0; i < MIN(hosts.count, (size_t)HTTPS_HOSTS_MAX); i++)
        q.argv[SCRIPT_ARGS + i] = hosts.items[i];
    if (rc == 0 && (rc = background_job_call(&j->bg, ask, &q)) == 0)
        rc = keep(j, &q.output);
    if (rc < 0)
        errmsg_set(&j->shortfall, 0, "the backup is saved, but it lacks the certificates: %.500s",
                   j->bg.errmsg.text);
    buf_wipe(&q.output);
    str_list_clear(&hosts);
    return rc == -ENOMEM ? rc : 0;
}
