/* node/shared/object/text/template.h - These functions check and expand Docker's templates, as Swarm's users write
 * them. Pure.
 *
 *     {{.Service.ID}} {{.Service.Name}} {{index .Service.Labels "key"}}
 *     {{.Node.ID}} {{.Node.Hostname}} {{.Node.Platform.Architecture}} {{.Node.Platform.OS}}
 *     {{.Task.ID}} {{.Task.Name}} {{.Task.Slot}}      the node's id in tasks of a global service
 *     {{env "NAME"}} {{config "file"}} {{secret "file"}}      only in configs and secrets: a variable
 *                                     and a file of the same task, by the name that it has there
 *     {{if eq .Service.Name "web"}}..{{else if ..}}..{{else}}..{{end}}, with eq ne and or not
 *     {{"text"}} {{print A B}} {{A | print B}} {{- trims the white space around it -}} and comments
 *
 * The rest of Go's template language (range, with, variables, numbers) is refused, by the API already
 * when an object is created. */
#ifndef NODE_SHARED_OBJECT_TEXT_TEMPLATE_H
#define NODE_SHARED_OBJECT_TEXT_TEMPLATE_H

#include "base/buf.h"
#include "node/shared/object/kind.h"

struct template_context {
    const struct task *task;
    const struct id *node_id;
    const struct node_description *node;

    /* Appends the value of an environment variable, or the bytes of a config or a secret of the task:
     * `function` is "env", "config" or "secret". NULL: not available here. `err` names what is missing. */
    int (*append_data)(void *owner, const char *function, const char *name, struct buf *out,
                       struct errmsg *err);
    void *owner;
};

/* Appends `text` with its placeholders replaced. One that is not closed is text.
 *   ERR_INVALID (`err` says where), ERR_TOO_LARGE (the buffer's limit), -ENOMEM,
 *   what append_data returns */
NODISCARD int template_expand(const struct template_context *c, struct slice text, struct buf *out,
                              struct errmsg *err);

enum template_use {
    TEMPLATE_OF_SPEC,
    TEMPLATE_OF_DATA
}; /* the second has env, config and secret */

/* Whether `text` can be expanded, as far as that is known without a task.
 *   ERR_INVALID (`err` says why), -ENOMEM */
NODISCARD int template_check(struct slice text, enum template_use use, struct errmsg *err);

/* "<service>.<slot>.<task id>", of a global service "<service>.<node id>.<task id>".  -ENOMEM */
NODISCARD int task_full_name(const struct task *task, const struct id *node_id, struct buf *out);

#endif /* NODE_SHARED_OBJECT_TEXT_TEMPLATE_H */
