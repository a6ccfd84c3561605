/* Turns the verdicts of sent_compare() into the contents and rules of a path's next image. */
#include "node/client/stack/build/path_changes.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/types.h>

#include "base/utf8.h"
#include "node/client/stack/file/stack.h"
#include "runtime/spec/sent_text.h"

struct decision {
    const struct path_versions *v;
    const json_t *entries, *kept; /* of the earlier version */
    bool is_large;
    json_t *out, *packed, *fetched;
};

static bool is_folder(const json_t *entry)
{
    return S_ISDIR((mode_t)number_at(entry, "Mode"));
}

static bool is_compared(const struct path_versions *v, const char *path, const json_t *entry)
{
    const char *git = strstr(path, "/.git");

    while (git != NULL && git[5] != '\0' && git[5] != '/')
        git = strstr(git + 1, "/.git");
    return entry != NULL && (git == NULL || path_is_data(v->caution));
}

/* NULL unless it is a file or link. */
static const json_t *file_in(const struct path_versions *v, const json_t *entries, const char *path)
{
    const json_t *entry = json_object_get(entries, path);

    return is_compared(v, path, entry) && !is_folder(entry) ? entry : NULL;
}

static const json_t *kept_files(const struct path_versions *v)
{
    return v->is_read_only ? NULL : at(v->sent, "Rules.Kept");
}

static const json_t *sent_file(const struct path_versions *v, const char *path)
{
    const json_t *carried = file_in(v, at(v->sent, "Entries"), path);

    return carried != NULL ? carried : json_object_get(kept_files(v), path);
}

static const char *sender_of(const struct path_versions *v, const char *path)
{
    const json_t *other = json_object_get(at(v->sent, "Rules.Senders"), path);

    return other != NULL ? text_at(other, "") : text_at(v->sent, "Rules.Sender");
}

/* Whether the project has nothing at `path`, and no file in the place of a folder above it. */
static bool has_room_for(const struct path_versions *v, const char *path)
{
    for (const char *slash = path; (slash = strchr(slash, '/')) != NULL; slash++) {
        const json_t *above = json_object_getn(v->local, path, (size_t)(slash - path));

        if (above != NULL && !is_folder(above))
            return false;
    }
    return json_object_get(v->local, path) == NULL;
}

json_t *path_changes_lacking(const struct path_versions *v)
{
    const json_t *lists[] = { at(v->sent, "Entries"), kept_files(v) };
    json_t *lacking = json_array();

    for (size_t i = 0; i < ARRAY_LEN(lists); i++)
        EACH_FIELD (e, lists[i]) {
            if (sent_file(v, e.key) != NULL && has_room_for(v, e.key) &&
                strcmp(sender_of(v, e.key), v->checkout) != 0)
                (void)json_array_append_new(lacking, json_string_nocheck(e.key));
        }
    return lacking;
}

/* --- Verdicts */

static struct digest digest_in(const json_t *entry)
{
    struct digest d;

    (void)snprintf(d.text, sizeof(d.text), "%s", text_at(entry, "Digest"));
    return d;
}

static bool is_spared(const struct path_versions *v, const char *path)
{
    return json_object_get(v->ignored, path) != NULL ||
           (strcmp(sender_of(v, path), PATH_SENDER_NODE) == 0 && has_room_for(v, path));
}

static bool list_file(const struct path_versions *v, const char *path, struct sent_entries *list)
{
    const json_t *was = sent_file(v, path), *now = file_in(v, v->local, path);
    struct sent_entry *e = sent_entries_add(list, path);

    if (e == NULL)
        return false;
    e->sent = e->volume = digest_in(was);
    e->project = digest_in(is_spared(v, path) ? was : now);
    e->is_binary = json_is_true(at(was, "IsBinary")) || json_is_true(at(now, "IsBinary"));
    return true;
}

static bool list_files(const struct decision *d, struct sent_entries *list)
{
    bool is_good = true;

    EACH_FIELD (e, d->v->local)
        is_good &= file_in(d->v, d->v->local, e.key) == NULL || list_file(d->v, e.key, list);
    EACH_FIELD (e, d->entries)
        is_good &= file_in(d->v, d->entries, e.key) == NULL ||
                   file_in(d->v, d->v->local, e.key) != NULL || list_file(d->v, e.key, list);
    EACH_FIELD (e, d->kept)
        is_good &= file_in(d->v, d->entries, e.key) != NULL ||
                   file_in(d->v, d->v->local, e.key) != NULL || list_file(d->v, e.key, list);
    return is_good;
}

/* --- The next version */

static void name_in(const struct decision *d, const char *list, const char *path)
{
    (void)json_array_append_new(spec_array(d->out, list), json_string_nocheck(path));
}

static void note_difference(const struct decision *d)
{
    spec_put(d->out, "Differs", json_true());
}

static void pack(const struct decision *d, const char *path)
{
    (void)json_object_set_new_nocheck(d->packed, path, json_true());
}

static void carry_folders_above(const struct decision *d, const char *path)
{
    for (const char *slash = path; (slash = strchr(slash, '/')) != NULL; slash++) {
        const size_t len = (size_t)(slash - path);

        if (json_object_getn(d->v->local, path, len) != NULL)
            (void)json_object_setn_new_nocheck(d->packed, path, len, json_true());
        else
            (void)json_object_setn_nocheck(d->fetched, path, len,
                                           json_object_getn(d->entries, path, len));
    }
}

/* The version has the file as it was, but its image does not carry it. */
static void keep(const struct decision *d, const char *path)
{
    const json_t *was = sent_file(d->v, path);
    json_auto_t *key = sent_text_of_path(path);

    if (was != NULL)
        (void)json_object_set_new(spec_object(d->out, "Rules.Kept"), json_string_value(key),
                                  json_pack("{s:s, s:I, s:I, s:b}", "Digest",
                                            text_at(was, "Digest"), "Size", number_at(was, "Size"),
                                            "Time", number_at(was, "Time"), "IsBinary",
                                            json_is_true(at(was, "IsBinary"))));
}

/* A volume takes only the right to execute from a file with the same content. */
static bool has_other_rights(const struct decision *d, const json_t *was, const json_t *now)
{
    const json_int_t mode = number_at(now, "Mode"), changed = mode ^ number_at(was, "Mode");
    const bool knows_owner =
        !json_is_true(at(now, "IsOwn")) || text_is(d->v->sent, "Rules.Sender", d->v->checkout);

    if (at(was, "Mode") == NULL || S_ISLNK((mode_t)mode))
        return false;
    if (!d->v->is_read_only)
        return !is_folder(now) && (changed & mode & S_IXUSR) != 0;
    return (changed & ~(json_int_t)(S_IWGRP | (is_folder(now) ? S_ISGID : 0))) != 0 ||
           (knows_owner && (number_at(was, "UID") != number_at(now, "UID") ||
                            number_at(was, "GID") != number_at(now, "GID")));
}

static void spare(const struct decision *d, const char *path)
{
    json_t *was = json_object_get(d->entries, path);
    json_auto_t *key = sent_text_of_path(path);

    name_in(d, "Spared", path);
    (void)json_object_set_new(spec_object(d->out, "Rules.Senders"), json_string_value(key),
                              json_string(sender_of(d->v, path)));
    if (!d->v->is_read_only && (was == NULL || path_is_data(d->v->caution) ||
                                number_at(was, "Size") > (json_int_t)PATH_SMALL_FILE_LEN)) {
        keep(d, path);
        return;
    }
    carry_folders_above(d, path);
    (void)json_object_set_nocheck(d->fetched, path, was);
}

/* A file that an update has carried is carried again: a volume may have missed that update. So is
 * one whose path is not UTF-8, which some nodes do not find in the rules. */
static bool is_worth_resending(const struct decision *d, const char *path, const json_t *now)
{
    return !d->is_large || !utf8_is_valid(slice_of_str(path)) ||
           (at(d->v->sent, "Rules.First") != NULL && json_object_get(d->entries, path) != NULL) ||
           (sent_is_hand_written(path) &&
            number_at(now, "Size") <= (json_int_t)PATH_SMALL_FILE_LEN);
}

static void follow_verdict(const struct decision *d, const struct sent_entry *e)
{
    const json_t *now = file_in(d->v, d->v->local, e->path);
    const bool is_touched =
        e->verdict == SENT_WRITE || (e->verdict == SENT_LEAVE && now != NULL &&
                                     has_other_rights(d, sent_file(d->v, e->path), now));

    if (is_touched || e->verdict == SENT_DELETE) {
        name_in(d, is_touched ? "Written" : "Deleted", e->path);
        note_difference(d);
    }
    if (e->verdict == SENT_DOUBT) {
        name_in(d, "Doubted", e->path);
        keep(d, e->path);
    } else if (now == NULL) {
        if (e->verdict == SENT_LEAVE)
            spare(d, e->path);
    } else if (is_touched || is_worth_resending(d, e->path, now)) {
        carry_folders_above(d, e->path);
        pack(d, e->path);
    } else {
        keep(d, e->path);
    }
}

/* An application creates folders too, so one without files is new only where nothing suggests that. */
static void follow_folders(const struct decision *d)
{
    const bool are_users = !path_is_data(d->v->caution) && at(d->out, "Doubted") == NULL;

    EACH_FIELD (e, d->v->local) {
        const json_t *was = json_object_get(d->entries, e.key);

        if (!is_folder(e.value) || !(is_folder(was) || are_users))
            continue;
        pack(d, e.key);
        if (!is_folder(was) || has_other_rights(d, was, e.value))
            note_difference(d);
    }
    EACH_FIELD (e, d->v->is_read_only ? d->entries : NULL) {
        if (is_compared(d->v, e.key, e.value) && is_folder(e.value) &&
            json_object_get(d->v->local, e.key) == NULL &&
            json_object_get(d->fetched, e.key) == NULL)
            note_difference(d);
    }
}

static bool is_large(const struct path_versions *v)
{
    json_int_t bytes = 0;

    EACH_FIELD (e, v->local)
        bytes += number_at(e.value, "Size");
    return path_is_data(v->caution) && bytes > (json_int_t)PATH_RESENT_BYTES_MAX;
}

json_t *path_changes_first(const json_t *local, const char *checkout)
{
    json_auto_t *sent = json_pack("{s:O, s:{s:s}}", "Entries", local, "Rules", "Sender", checkout);
    json_t *out = path_changes_decide(&(struct path_versions){
        .sent = sent, .local = local, .checkout = checkout, .caution = SENT_IN_DATA });

    (void)json_object_del(spec_at(out, "Rules"), "First");
    (void)json_object_set_new(spec_at(out, "Rules"), "NeedsWhole", json_true());
    return out;
}

json_t *path_changes_decide(const struct path_versions *v)
{
    const char *first = str_or(text_at(v->sent, "Rules.First"), text_at(v->sent, "Version"));
    json_auto_t *out = json_pack("{s:{}, s:{}, s:{s:i, s:s, s:s}}", "Packed", "Fetched", "Rules",
                                 "Caution", (int)v->caution, "First", first, "Sender", v->checkout);
    const struct decision d = { .v = v,
                                .entries = at(v->sent, "Entries"),
                                .kept = kept_files(v),
                                .is_large = is_large(v),
                                .out = out,
                                .packed = json_object_get(out, "Packed"),
                                .fetched = json_object_get(out, "Fetched") };
    struct sent_entries list = { 0 };
    const bool is_good =
        out != NULL && list_files(&d, &list) && sent_compare(&list, v->caution) == 0;

    for (size_t i = 0; is_good && i < list.count; i++) {
        if (list.items[i].verdict != SENT_LEAVE && v->caution != SENT_TRUSTED &&
            text_is(v->sent, "Rules.Sender", PATH_SENDER_NODE))
            list.items[i].verdict = SENT_DOUBT;
        follow_verdict(&d, &list.items[i]);
    }
    sent_entries_clear(&list);
    if (!is_good)
        return NULL;
    follow_folders(&d);
    if (at(v->sent, "Rules.NeedsWhole") != NULL && at(out, "Rules.Kept") != NULL)
        spec_put(out, "Rules.NeedsWhole", json_true());
    return json_incref(out);
}
