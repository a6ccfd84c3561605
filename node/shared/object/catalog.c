/* Defines the types of the catalog of stack backups, and decodes a backup's manifest. */
#include "node/shared/object/catalog.h"

#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "node/shared/object/volume_copy.h"

#define SNAPSHOT_ID_LEN 64

FIELDS_DEFINE(catalog_image, CATALOG_IMAGE_FIELDS);
FIELDS_DEFINE(missing_volume, MISSING_VOLUME_FIELDS);
FIELDS_DEFINE(stack_manifest, STACK_MANIFEST_FIELDS);
FIELDS_DEFINE(catalog_request, CATALOG_REQUEST_FIELDS);
FIELDS_DEFINE(catalog_row, CATALOG_ROW_FIELDS);
FIELDS_DEFINE(catalog_answer, CATALOG_ANSWER_FIELDS);

/* Whether `text` has the form of a restic snapshot ID. IDs from a manifest are passed to restic as
 * arguments, so they must be checked. */
static bool is_snapshot_id(const char *text)
{
    return strspn(text, "0123456789abcdef") == SNAPSHOT_ID_LEN;
}

/* Volume names become part of file paths. */
static bool is_volume_name(const char *name)
{
    return !str_is_empty(name) && name[0] != '.' && strchr(name, '/') == NULL;
}

/* Returns what is wrong with the manifest, or NULL if it is valid. */
static const char *find_fault(const struct stack_manifest *m)
{
    for (size_t i = 0; i < m->services.count; i++)
        if (m->services.items[i].spec == NULL || m->services.items[i].spec->task.container == NULL)
            return "a service has no container";
    for (size_t i = 0; i < m->volumes.count; i++) {
        const struct saved_volume *v = &m->volumes.items[i];

        if (!is_snapshot_id(v->snapshot) || !is_volume_name(v->name))
            return "a volume has an invalid name or snapshot ID";
    }
    for (size_t i = 0; i < m->missing.count; i++)
        if (!is_volume_name(m->missing.items[i].part.name))
            return "a volume of an earlier backup has an invalid name";
    if (m->images_snapshot[0] != '\0' && !is_snapshot_id(m->images_snapshot))
        return "the ID of the snapshot that stores the container images is invalid";
    if (m->proxy != NULL && m->proxy->task.container == NULL)
        return "the HTTPS proxy has no container spec";
    return m->taken_at <= 0 ? "the time of the backup is missing" : NULL;
}

int stack_manifest_read(struct slice bytes, struct stack_manifest *out, struct errmsg *why)
{
    struct errmsg cause = { "" };
    const int rc = fields_decode(&stack_manifest_type, bytes, out, &cause);
    const char *fault = rc < 0 ? str_or(cause.text, err_text(rc)) : find_fault(out);

    if (rc == -ENOMEM)
        return rc;
    if (rc == 0 && out->format != MANIFEST_FORMAT)
        return errmsg_set(why, ERR_UNSUPPORTED,
                          "this backup was made by a later version of Shoal; upgrade first");
    return fault == NULL
               ? 0
               : errmsg_set(why, ERR_MALFORMED,
                            "the manifest of this backup is invalid: %.300s; choose another backup",
                            fault);
}

int stack_manifest_omit(struct stack_manifest *m, const char *sentence, bool is_gap)
{
    if (is_gap && str_is_empty(m->gap) && copy_error_set(&m->gap, sentence) < 0)
        return -ENOMEM;
    return m->omissions.count < STACK_PARTS_MAX ? str_list_append(&m->omissions, sentence) : 0;
}

int stack_manifest_add_unsaved(struct stack_manifest *m, const struct saved_volume *part)
{
    struct saved_volume *added;

    if (m->unsaved.count == STACK_PARTS_MAX)
        return 0;
    return (added = LIST_ADD(&m->unsaved)) == NULL ? -ENOMEM
                                                   : fields_copy(&saved_volume_type, part, added);
}

int catalog_request_check(const struct catalog_request *r, struct errmsg *why)
{
    enum repository_kind kind;
    struct slice server;

    if (repository_parse(r->repository, &kind, &server, why) < 0)
        return ERR_INVALID;
    if ((kind == REPOSITORY_DIRECTORY) != (r->credentials.len == 0))
        return errmsg_set(why, ERR_INVALID,
                          "an SFTP or S3 repository needs --credentials-file; for a directory, "
                          "leave that option out");
    if ((kind == REPOSITORY_SFTP) == str_is_empty(r->host_key))
        return errmsg_set(why, ERR_INVALID,
                          "an SFTP repository needs --host-key (a line from `ssh-keyscan HOST`, "
                          "without the host name); for other repositories, leave that option out");
    return 0;
}
