/* Admits the adding and the removal of receivers of notifications. No error quotes a URL. */
#include <string.h>

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/shared/object/text/receiver_url.h"

const struct receiver *receiver_named(const struct store *s, const char *name)
{
    const struct cluster *c = store_the_cluster(s);

    for (size_t i = 0; c != NULL && i < c->receivers.count; i++)
        if (strcmp(c->receivers.items[i].name, name) == 0)
            return &c->receivers.items[i];
    return NULL;
}

static bool is_one_word(const char *text, const char *forbidden)
{
    for (; *text != '\0'; text++)
        if (*text <= ' ' || *text > '~' || strchr(forbidden, *text) != NULL)
            return false;
    return true;
}

static bool is_mailbox(const char *text)
{
    const char *at = strchr(str_or_empty(text), '@');

    return at != NULL && at != text && at[1] != '\0' && at == strrchr(text, '@') &&
           is_one_word(text, "<>(),;\"\\");
}

static int check_receiver(struct admit *a, const struct receiver *r)
{
    const char *scheme = r->format == RECEIVER_MAIL ? "smtp" : "http";
    struct receiver_url url;

    if (strncmp(r->url, scheme, 4) != 0 ||
        strncmp(r->url + 4 + (r->url[4] == 's'), "://", 3) != 0 || !is_one_word(r->url, ""))
        return refuse(a, ERR_INVALID,
                      "the URL must begin with %ss:// or %s://, and have no spaces; write other "
                      "characters as %%20",
                      scheme, scheme);
    if (!receiver_url_parse(r->url, &url))
        return refuse(a, ERR_INVALID,
                      "the URL needs a host, and its port must be a number; in a password, write / "
                      "as %%2F, ? as %%3F and # as %%23");
    if (r->format != RECEIVER_MAIL)
        return str_is_empty(r->from) && str_is_empty(r->to)
                   ? 0
                   : refuse(a, ERR_INVALID, "--from and --to are only for mail");
    return is_mailbox(r->from) && is_mailbox(r->to)
               ? 0
               : refuse(
                     a, ERR_INVALID,
                     "mail needs --from and --to, each with one address such as ops@example.com");
}

/* `left_out` and `added` may be NULL. */
static int change_list(struct admit *a, const struct receiver *left_out,
                       const struct receiver *added)
{
    const struct cluster *c = store_the_cluster(a->store);
    struct receiver all[RECEIVERS_MAX]; /* borrow */
    struct cluster changed;

    if (c == NULL)
        return refuse(a, ERR_UNAVAILABLE, "the cluster is not initialised yet");
    if (added != NULL && c->receivers.count == RECEIVERS_MAX)
        return refuse(a, ERR_CONFLICT,
                      "the cluster has %d receivers, which is the limit; remove one",
                      RECEIVERS_MAX);
    changed = *c;
    changed.receivers = (struct receiver_list){ all, 0 };
    for (size_t i = 0; i < c->receivers.count; i++)
        if (&c->receivers.items[i] != left_out)
            all[changed.receivers.count++] = c->receivers.items[i];
    if (added != NULL)
        all[changed.receivers.count++] = *added;
    return transaction_update(a->out, OBJECT_CLUSTER, cluster_object(&changed));
}

int admit_receiver_add(struct admit *a, const struct receiver *asked)
{
    struct receiver added = *asked; /* borrows */
    int rc = check_name(a, "receiver", asked->name);

    added.number = store_applied(a->store);
    if (rc == 0)
        rc = check_receiver(a, asked);
    if (rc == 0 && receiver_named(a->store, asked->name) != NULL)
        rc = refuse(a, ERR_EXISTS, "receiver %s exists; remove it first", asked->name);
    return rc < 0 ? rc : change_list(a, NULL, &added);
}

int admit_receiver_remove(struct admit *a, const char *name)
{
    const struct receiver *found = receiver_named(a->store, name);

    return found == NULL ? refuse(a, ERR_NOT_FOUND, RECEIVER_NOT_FOUND, name)
                         : change_list(a, found, NULL);
}
