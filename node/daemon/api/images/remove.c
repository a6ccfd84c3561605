/* node/daemon/api/images/remove.c - Serves DELETE /images/NAME, which removes an image or one of its
 * names. The answer is composed before the image is gone.
 *
 *                                      by a name                by id
 *     it has other names               the name goes            needs force or allnames
 *     a stopped container uses it      needs force              needs force
 *     a running one                    needs force; it stays    refused
 *
 * Clients match on Docker's phrases in the refusals. */
#include <stdio.h>

#include "base/err.h"
#include "base/text/reference.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/json/list.h"

struct untagging {
    const struct image_info *image;  /* while it is judged */
    const char *user, *running_user; /* the same; ids of containers, or NULL */
    char id[DIGEST_TEXT_LEN + 1];
    json_t *removed; /* the answer */
};

static void on_removed(void *owner, int err, const char *message)
{
    struct request *r = owner;
    struct untagging *s = r->state;

    if (err == 0)
        events_removed_image(r->api, s->id, s->removed);
    reply_result_json(r, err, message, MHD_HTTP_OK, s->removed);
}

static void note_user(void *owner, const struct container_info *info)
{
    struct untagging *s = owner;

    if (strcmp(info->image_id, s->image->id) != 0)
        return;
    s->user = info->spec->id;
    if (info->state == CONTAINER_RUNNING || info->state == CONTAINER_PAUSED)
        s->running_user = info->spec->id;
}

/* The image's own name that `text` means; NULL if it is an id, or a digest under another name. */
static const char *name_of(const struct image_info *image, const char *text)
{
    char full[REFERENCE_TEXT_MAX];
    struct reference ref;
    struct errmsg ignored;

    if (reference_parse(text, &ref, &ignored) < 0)
        return NULL;
    reference_format(&ref, full);
    for (const char *const *name = ref.digest.text[0] == '\0' ? image->names : image->repo_digests;
         *name != NULL; name++)
        if (strcmp(*name, full) == 0)
            return *name;
    return NULL;
}

/* Digests do not keep an image by themselves. */
static bool has_other_name(const struct image_info *image, const char *name)
{
    return image->names[0] != NULL && (image->names[0] != name || image->names[1] != NULL);
}

static int check_by_id(const struct untagging *s, bool is_forced, bool takes_all_names,
                       struct errmsg *f)
{
    const char *id = s->image->id + strlen("sha256:");

    if (s->running_user != NULL)
        return errmsg_set(
            f, ERR_IN_USE,
            "conflict: unable to delete %.12s (cannot be forced) - image is being used "
            "by running container %.12s; stop it first",
            id, s->running_user);
    if (!is_forced && !takes_all_names && has_other_name(s->image, s->image->names[0]))
        return errmsg_set(f, ERR_IN_USE,
                          "conflict: unable to delete %.12s (must be forced) - image is referenced "
                          "in multiple repositories; remove it by name, or use --force",
                          id);
    if (!is_forced && s->user != NULL)
        return errmsg_set(f, ERR_IN_USE,
                          "conflict: unable to delete %.12s (must be forced) - image is being used "
                          "by stopped container %.12s; remove the container first",
                          id, s->user);
    return 0;
}

static int check_by_name(const struct untagging *s, const char *name, bool is_forced,
                         struct errmsg *f)
{
    if (is_forced || s->user == NULL || has_other_name(s->image, name))
        return 0;
    return errmsg_set(
        f, ERR_IN_USE,
        "conflict: unable to remove repository reference \"%.300s\" (must force) - "
        "container %.12s is using its referenced image %.12s; remove the container first",
        reference_familiar(name), s->user, s->image->id + strlen("sha256:"));
}

static json_t *answer_of(const struct untagging *s, const char *name)
{
    json_t *list = json_array();

    for (const char *const *each = s->image->names; name == NULL && *each != NULL; each++)
        list_json_add(&list, json_pack("{s:s}", "Untagged", reference_familiar(*each)));
    if (name != NULL)
        list_json_add(&list, json_pack("{s:s}", "Untagged", reference_familiar(name)));
    if (s->running_user == NULL && (name == NULL || !has_other_name(s->image, name)))
        list_json_add(&list, json_pack("{s:s}", "Deleted", s->image->id));
    return list;
}

static void on_found(void *owner, int err, const char *message, const struct image_info *image)
{
    struct request *r = owner;
    struct runtime *rt = r->api->cfg.runtime;
    struct untagging *s = r->state;
    const char *name;
    bool is_forced;

    if (err < 0 || request_is_over(r)) {
        on_removed(r, err < 0 ? err : ERR_CLOSED, message);
        return;
    }
    s->image = image;
    runtime_container_list(rt, note_user, s);
    name = name_of(image, r->args[0]);
    is_forced = request_flag(r, "force");
    err = name == NULL ? check_by_id(s, is_forced, request_flag(r, "allnames"), &r->err)
                       : check_by_name(s, name, is_forced, &r->err);
    if (err < 0) {
        on_removed(r, err, r->err.text);
        return;
    }
    (void)snprintf(s->id, sizeof(s->id), "%s", image->id);
    s->removed = answer_of(s, name);
    (is_forced ? runtime_image_remove_forced : runtime_image_remove)(rt, r->args[0], on_removed, r);
}

void handle_image_remove(struct request *r)
{
    struct runtime *rt = request_runtime(r);

    if (rt == NULL || request_state(r, sizeof(struct untagging)) == NULL)
        return;
    if (r->args[0][strspn(r->args[0], " \t")] == '\0') {
        reply_status(r, MHD_HTTP_BAD_REQUEST, "image name cannot be blank; give a name or an id");
        return;
    }
    request_hold(r);
    runtime_image_inspect(rt, r->args[0], on_found, r);
}
