/* Names the data of a slot that the user has not named. */
#include "node/shared/object/slot_data.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/parse.h"
#include "node/shared/object/sources.h"
#include "runtime/spec/names.h"

struct slot_name slot_volume_prefix(const char *service, const char *service_id, uint64_t slot,
                                    const char *sidecar)
{
    struct slot_name name;

    (void)snprintf(name.text, sizeof(name.text), "%.63s.%" PRIu64 ".%.*s%s%.40s", service, slot,
                   SLOT_ID_LEN, service_id, sidecar == nullptr ? "" : ".", str_or_empty(sidecar));
    return name;
}

struct slot_name slot_folder_name(const char *service, uint64_t slot, const char *path)
{
    struct slot_name name;
    size_t len = strlen(path);

    while (len > 1 && path[len - 1] == '/')
        len--;
    /* Two long paths that begin alike get one claim, which ties the slot just as well. */
    for (len = MIN(len, 160u); ((unsigned char)path[len] & 0xc0) == 0x80;)
        len--;
    (void)snprintf(name.text, sizeof(name.text), "%.63s.%" PRIu64 ":%.*s", service, slot, (int)len,
                   path);
    return name;
}

const char *slot_folder_path(const char *name)
{
    const char *colon = strchr(name, ':');

    return colon == nullptr ? nullptr : colon + 1;
}

/* Whether the text goes on as the name of a volume or of a folder's claim does after the slot. */
static bool follows_slot(const char *text)
{
    return text[0] == ':' ||
           (text[0] == '.' &&
            strspn(text + 1, "0123456789abcdefghijklmnopqrstuvwxyz") == SLOT_ID_LEN &&
            text[1 + SLOT_ID_LEN] != '\0');
}

/* The name of a service may have dots too. */
uint64_t slot_of_name(const char *name, struct slot_name *out_service)
{
    for (const char *dot = name; (dot = strchr(dot, '.')) != nullptr; dot++) {
        const size_t digits = strspn(dot + 1, "0123456789");

        if (digits == 0 || !follows_slot(dot + 1 + digits))
            continue;
        (void)snprintf(out_service->text, sizeof(out_service->text), "%.*s", (int)(dot - name),
                       name);
        return leading_uint(dot + 1);
    }
    return 0;
}

const char *slot_service_id(const char *name, struct slot_name *out_service)
{
    const char *at;

    *out_service = (struct slot_name){};
    (void)slot_of_name(name, out_service); /* is 0 for a global service too */
    if (out_service->text[0] == '\0')
        return nullptr;
    at = name + strlen(out_service->text) + 1;
    at += strspn(at, "0123456789");
    return *at == '.' ? at + 1 : nullptr;
}

bool slot_keeps_mount(const struct str_map *labels, const struct mount *m)
{
    struct source source;

    return m->type == MOUNT_VOLUME && str_is_empty(m->source) && !source_of_mount(m, &source) &&
           mount_place(labels, m, nullptr) == DATA_ON_NODE;
}

int slot_list_unkept(const struct str_map *labels, const struct task_container *c,
                     const char *prefix, struct str_list *out)
{
    struct slice marks = slice_of_str(str_map_get(labels, LABEL_MOUNTS)), path;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < c->mounts.count; i++)
        if (!slot_keeps_mount(labels, &c->mounts.items[i]))
            rc = str_list_append(
                out, kept_volume_name(prefix, slice_of_str(c->mounts.items[i].target)).text);
    while (rc == 0 && marks.len > 0) {
        (void)mount_next_mark(&marks, &path);
        rc = str_list_append(out, kept_volume_name(prefix, path).text);
    }
    return rc;
}
