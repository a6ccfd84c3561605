#include "runtime/host/cdi.h"

#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "runtime/host/cdi_file.h"

#define FILE_BYTES_MAX (4 * MIB)

const char *const cdi_dirs[] = { "/var/run/cdi", "/etc/cdi", NULL };

struct search {
    int (*visit)(struct search *s, const struct cdi_file *file);
    struct str_map *all;
    const char *name;
    struct device_edits *out;
    unsigned found;
    struct errmsg unreadable; /* of the last such file, which may be another vendor's */
};

static int search_devices(struct search *s, const struct cdi_file *file)
{
    for (size_t i = 0; i < file->devices.count; i++) {
        const struct cdi_device *d = &file->devices.items[i];

        if (strcmp(path_of("%s=%s", file->kind, d->name).text, s->name) != 0)
            continue;
        s->found++;
        return device_edits_merge(s->out, &file->edits) < 0 ? -ENOMEM
                                                            : device_edits_merge(s->out, &d->edits);
    }
    return 0;
}

static int search_file(void *arg, int dir_fd, const char *name)
{
    const char *suffix = strrchr(name, '.');
    struct search *s = arg;
    struct cdi_file file = { 0 };
    struct errmsg f = { "" };
    struct buf text;
    int rc;

    if (suffix == NULL || (strcmp(suffix, ".json") != 0 && strcmp(suffix, ".yaml") != 0))
        return 0;
    buf_init(&text, FILE_BYTES_MAX);
    rc = file_read(dir_fd, name, &text);
    if (rc == 0)
        rc = cdi_file_parse(buf_slice(&text), &file, &f);
    buf_deinit(&text);
    if (rc < 0)
        return errmsg_set(&s->unreadable, 0, "cannot read %s: %s", name,
                          f.text[0] != '\0' ? f.text : err_text(rc));
    rc = s->visit(s, &file);
    fields_deinit(&cdi_file_type, &file);
    return rc;
}

static int find_one(const char *name, struct device_edits *out, struct errmsg *f)
{
    struct search s = { .visit = search_devices, .name = name, .out = out };

    for (size_t i = 0; cdi_dirs[i] != NULL; i++) {
        int rc = dir_each(cdi_dirs[i], search_file, &s);

        if (rc < 0 && rc != -ENOENT)
            return errmsg_system(f, rc, "%s", cdi_dirs[i]);
        if (s.found > 1)
            return errmsg_set(f, ERR_INVALID,
                              "CDI device %s: several files in %s describe it; keep one", name,
                              cdi_dirs[i]);
        if (s.found == 1)
            return 0;
    }
    return errmsg_set(
        f, ERR_INVALID, "unresolvable CDI device %s: not described in /etc/cdi or /var/run/cdi; %s",
        name,
        s.unreadable.text[0] != '\0' ? s.unreadable.text
                                     : "use the vendor's tool, such as `nvidia-ctk cdi generate`");
}

int cdi_find(const struct str_list *names, struct device_edits *out, struct errmsg *f)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < names->count; i++)
        rc = find_one(names->items[i], out, f);
    return rc;
}

static int note_devices(struct search *s, const struct cdi_file *file)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < file->devices.count; i++)
        rc =
            str_map_set(s->all, path_of("%s=%s", file->kind, file->devices.items[i].name).text, "");
    return rc;
}

void cdi_list(struct str_map *out)
{
    for (size_t i = 0; cdi_dirs[i] != NULL; i++)
        IGNORE(dir_each(cdi_dirs[i], search_file,
                        &(struct search){ .visit = note_devices, .all = out }));
}
