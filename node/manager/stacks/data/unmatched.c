/* Compares each entry of a label with the mounts, by the functions that later apply the label. */
#include "node/manager/stacks/data/unmatched.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/text/scan.h"
#include "base/unconst.h"
#include "base/utf8.h"
#include "node/manager/claims/slot_claims.h"
#include "node/manager/orchestrator/update.h"
#include "node/manager/storage/backup/local_copies.h"
#include "node/shared/object/image_volumes.h"
#include "node/shared/object/sources.h"
#include "runtime/spec/names.h"

enum match { MATCH_NONE, MATCH_NAMED_VOLUME, MATCH_UNKNOWN, MATCH_FOUND };

struct entry {
    const char *key, *text;
    struct service_spec alone; /* borrows; it has only this entry in that label */
};

static const struct service *live_of(const struct store *s, const struct service_spec *spec)
{
    return object_service(store_find_name(s, OBJECT_SERVICE, str_or_empty(spec->name)));
}

static bool is_mark(const struct entry *e)
{
    return strcmp(e->key, LABEL_MOUNTS) == 0;
}

/* Whether the entry names the volume without a name at that path. */
static bool names_path(const struct entry *e, const struct service_spec *spec, const char *path)
{
    return is_mark(e) ? mount_mark(&e->alone.labels, path) != DATA_ON_NODE
                      : backup_excludes_path(&e->alone, spec->name, path);
}

static enum match match_mount(const struct entry *e, const struct service_spec *spec,
                              const struct mount *m)
{
    const char *name = str_or_empty(m->source), *template = strstr(name, "{{");
    struct source source;

    if (!is_mark(e) && backup_names(&e->alone, e->key, name))
        return MATCH_FOUND;
    if (!is_mark(e) && (name[0] == '\0' || image_volumes_is_name(name)) &&
        names_path(e, spec, m->target))
        return MATCH_FOUND;
    if (!is_mark(e)) { /* it may be what a template gives */
        const size_t skipped = strlen(stack_of(spec)) + 1, len = strcspn(name, "{");

        return template != nullptr && strchr(e->text, ':') == nullptr &&
                       (strncmp(e->text, name, len) == 0 ||
                        (len >= skipped && strncmp(e->text, name + skipped, len - skipped) == 0))
                   ? MATCH_FOUND
                   : MATCH_NONE;
    }
    if (!names_path(e, spec, m->target) &&
        !(source_of_mount(m, &source) && names_path(e, spec, source.name)))
        return MATCH_NONE;
    return mount_place(&e->alone.labels, m, nullptr) != DATA_ON_NODE || mount_is_cache(&e->alone, m)
               ? MATCH_FOUND
               : MATCH_NAMED_VOLUME;
}

/* `path` is where the entry expects a VOLUME. One that a former image had counts, since a mark lets an update drop it. */
static enum match match_image(const struct store *s, const struct entry *e,
                              const struct service_spec *spec, struct slice path)
{
    const struct service *live = live_of(s, spec);
    enum match match = MATCH_UNKNOWN;
    struct store_iter it;

    if (live == nullptr)
        return match;
    STORE_EACH_OF_SERVICE (&it, s, &live->id, t) {
        const struct slot_name prefix =
            slot_volume_prefix(spec->name, live->id.text, t->slot, nullptr);
        const struct container_status *status = t->status.container;

        if (store_find_name(s, OBJECT_VOLUME, kept_volume_name(prefix.text, path).text) != nullptr)
            return MATCH_FOUND;
        for (size_t i = 0; status != nullptr && i < status->volumes.count; i++)
            if (names_path(e, spec, status->volumes.items[i].key))
                return MATCH_FOUND;
        /* Its report lists all volumes of these images. */
        if (status != nullptr && t->status.state == TASK_RUNNING && !status->sidecar_has_volumes &&
            status->has_volumes == (status->volumes.count > 0) &&
            status->volumes.count < STATUS_VOLUMES_MAX &&
            !update_specs_differ(&t->spec, &spec->task))
            match = MATCH_NONE;
    }
    return match;
}

static enum match match_mounts(const struct entry *e, const struct service_spec *spec)
{
    enum match best = MATCH_NONE;
    struct sidecar_list sidecars;

    if (sidecars_read(&spec->task, &sidecars, &(struct errmsg){}) < 0)
        best = MATCH_UNKNOWN;
    for (unsigned i = 0; spec->task.container != nullptr && i <= sidecars.count; i++) {
        const struct task_container *c =
            i == MAIN_CONTAINER ? spec->task.container : &sidecars_get(&sidecars, i)->container;

        for (size_t k = 0; k < c->mounts.count; k++)
            best = MAX(best, match_mount(e, spec, &c->mounts.items[k]));
    }
    sidecars_clear(&sidecars);
    return best;
}

static enum match match_service(const struct store *s, const struct entry *e,
                                const struct service_spec *spec)
{
    const enum match match = match_mounts(e, spec);
    const char *path = strchr(e->text, ':');
    struct slice list = slice_of_str(e->text), marked;

    if (match != MATCH_NONE)
        return match;
    if (is_mark(e)) {
        (void)mount_next_mark(&list, &marked);
        return match_image(s, e, spec, marked);
    }
    if (path == nullptr || !names_path(e, spec, path + 1)) /* it is not SERVICE:PATH */
        return MATCH_NONE;
    return path[1] == '*' ? MATCH_FOUND : match_image(s, e, spec, slice_of_str(path + 1));
}

/* The services that a deploy leaves as they are count too, and so does a volume that only a claim remembers. */
static enum match match_stack(const struct store *s, const struct entry *e,
                              const struct stack_service_list *services)
{
    enum match best = MATCH_NONE;
    struct store_iter it;

    for (size_t i = 0; i < services->count; i++)
        if (services->items[i].spec != nullptr)
            best = MAX(best, match_service(s, e, services->items[i].spec));
    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, other)
        if (strcmp(stack_of(&other->spec), stack_of(&e->alone)) == 0)
            best = MAX(best, match_service(s, e, &other->spec));
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (backup_names(&e->alone, e->key, v->name))
            best = MATCH_FOUND;
    return best;
}

/* Whether the service has the entry already. A backup's entry may be on any service of the stack. */
static bool is_old(const struct store *s, const struct service *live, const struct entry *e)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, other)
        if (is_mark(e) ? other == live : strcmp(stack_of(&other->spec), stack_of(&e->alone)) == 0)
            for (struct slice list = slice_of_str(str_map_get(&other->spec.labels, e->key));
                 list.len > 0;)
                if (slice_equal(slice_cut(&list, ','), slice_of_str(e->text)))
                    return true;
    return false;
}

static struct errmsg describe(const struct entry *e, enum match match)
{
    const char *const problems[][2] = {
        [MATCH_NONE] = { "matches nothing that a service of the stack "
                         "mounts; name a volume, a host's path or SERVICE:PATH, or remove the "
                         "entry",
                         "is neither a mount of the service nor a VOLUME of its image; correct or "
                         "remove the entry" },
        [MATCH_NAMED_VOLUME] = { "", "is a named volume, which the label does not mark; remove the "
                                     "entry. If its data may be lost, give the volume the "
                                     "label " LABEL_VOLUME_CACHE "=true" },
        [MATCH_UNKNOWN] = { "matches no mount, so it has an effect only if the image declares that "
                            "VOLUME",
                            "matches no mount, so it has an effect only if the image declares that "
                            "VOLUME" },
    };
    struct errmsg text;

    errmsg_set(&text, 0, "label %s: %.*s %s", e->key,
               (int)MIN(strcspn(e->text, is_mark(e) ? "=" : ""), 300), e->text,
               problems[match][is_mark(e)]);
    utf8_repair(text.text);
    return text;
}

/* `services` is nullptr for LABEL_MOUNTS. */
static int check_label(const struct store *s, const struct service_spec *spec, const char *key,
                       const struct stack_service_list *services, struct str_list *warnings,
                       struct errmsg *why)
{
    const struct service *live = live_of(s, spec);
    int rc = 0;

    for (struct slice list = slice_of_str(str_map_get(&spec->labels, key));
         rc == 0 && list.len > 0;) {
        const struct slice item = slice_cut(&list, ',');
        char *text = strndup((const char *)item.ptr, item.len);
        struct str_map_item labels[] = { { unconst(STACK_LABEL), unconst(stack_of(spec)) },
                                         { unconst(key), text } };
        const struct entry e = { key, text, { .labels = { .items = labels, .count = 2 } } };
        enum match match;

        if (text == nullptr)
            return -ENOMEM;
        match = services == nullptr ? match_service(s, &e, spec) : match_stack(s, &e, services);
        if (match < MATCH_UNKNOWN && !is_old(s, live, &e))
            rc = errmsg_set(why, ERR_INVALID, "%s", describe(&e, match).text);
        /* An old mark may be that of a former VOLUME, so it is named only when it loses its mount. */
        else if (match != MATCH_FOUND &&
                 (!is_old(s, live, &e) ||
                  (is_mark(&e) ? match_mounts(&e, &live->spec) == MATCH_FOUND
                               : match == MATCH_NONE)))
            rc = str_list_append(warnings, describe(&e, match).text);
        free(text);
    }
    return rc;
}

int unmatched_check_marks(const struct store *s, const struct service_spec *spec,
                          struct str_list *warnings, struct errmsg *why)
{
    const struct service *now = live_of(s, spec);
    const int rc = labels_check_new(now == nullptr ? nullptr : &now->spec, spec, why);

    if (rc < 0)
        return rc;
    /* Admission refuses a malformed label. */
    return mount_marks_check(&spec->labels, &(struct errmsg){}) < 0
               ? 0
               : check_label(s, spec, LABEL_MOUNTS, nullptr, warnings, why);
}

int unmatched_check_backups(const struct store *s, const struct stack_service_list *services,
                            struct str_list *warnings, struct errmsg *why)
{
    static const char *const keys[] = { LABEL_BACKUP_EXCLUDE, LABEL_BACKUP_INCLUDE };
    int rc = 0;

    for (size_t k = 0; k < ARRAY_LEN(keys); k++)
        for (size_t i = 0; rc == 0 && i < services->count; i++) {
            const struct service_spec *spec = services->items[i].spec;

            if (spec == nullptr || str_map_get(&spec->labels, keys[k]) == nullptr)
                continue;
            rc = check_label(s, spec, keys[k], services, warnings, why);
            break; /* the others have the same entries */
        }
    return rc;
}
