/* Reads the notes that runtime/container/bundle/fill.c writes into the logs of new tasks. */
#include "node/client/stack/plan/file_notes.h"

#include <archive.h>
#include <archive_entry.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/sys/file.h"
#include "base/units.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/output/shortfall.h"
#include "node/client/stack/file/paths.h"
#include "runtime/spec/sent_compare.h"

#define FRAME_HEADER_LEN 8
#define LOG_START_LEN    (256 * KIB)
#define COMPARED_LEN_MAX (16 * MIB)
#define NOTE_START       "shoal: "
#define NOT_UPDATED      " was not updated by the deploy, because "
#define DELETED          " was deleted by the deploy, because "

static void parse_line(const char *line, size_t len, json_t *notes)
{
    const char *file = line + MIN(len, strlen(NOTE_START)), *end = line + len;
    const char *kept = memmem(file, (size_t)(end - file), NOT_UPDATED, strlen(NOT_UPDATED));
    const char *middle =
        kept != NULL ? kept : memmem(file, (size_t)(end - file), DELETED, strlen(DELETED));
    const char *reason;

    if (middle == NULL || memcmp(line, NOTE_START, strlen(NOTE_START)) != 0)
        return;
    reason = middle + strlen(kept != NULL ? NOT_UPDATED : DELETED);
    if (end > reason && end[-1] == '\n')
        end--;
    (void)json_array_append_new(notes,
                                json_pack("{s:o, s:b, s:o}", "File",
                                          json_stringn_nocheck(file, (size_t)(middle - file)),
                                          "IsDeleted", kept == NULL, "Reason",
                                          json_stringn_nocheck(reason, (size_t)(end - reason))));
}

json_t *file_notes_parse(struct slice frames)
{
    json_t *notes = json_array();

    for (size_t at = 0; frames.len - at >= FRAME_HEADER_LEN;) {
        const uint8_t *p = (const uint8_t *)frames.ptr + at;
        const size_t len = (size_t)p[4] << 24 | (size_t)p[5] << 16 | (size_t)p[6] << 8 | p[7];

        at += FRAME_HEADER_LEN;
        if (frames.len - at < len)
            break;
        parse_line((const char *)p + FRAME_HEADER_LEN, len, notes);
        at += len;
    }
    return notes;
}

/* Returns an owned array of the entries of LABEL_FILES that fill a volume, each with its mount's "Subpath". */
static json_t *fills_of(const json_t *spec)
{
    json_auto_t *containers = spec == NULL ? NULL : stack_containers(spec);
    json_t *fills = json_array();

    EACH_FIELD (c, containers) {
        json_auto_t *entries = json_loads(stack_label(c.value, LABEL_FILES), 0, NULL);

        EACH_ITEM (e, entries) {
            EACH_ITEM (m, at(e.value, "Image") == NULL ? NULL : at(c.value, "Mounts")) {
                if (!text_is(m.value, "Target", text_at(e.value, "Target")))
                    continue;
                spec_put(e.value, "Subpath",
                         json_string(text_at(m.value, "VolumeOptions.Subpath")));
                (void)json_array_append(fills, e.value);
            }
        }
    }
    return fills;
}

static json_t *list_tasks(struct stack_api *api, const char *service)
{
    return stack_api_filter(api, "tasks", json_pack("{s:[s]}", "service", service));
}

json_t *file_notes_prepare(struct stack_api *api, const struct stack_plan *plan)
{
    json_t *prepared = json_object();

    EACH_FIELD (s, plan->changed) {
        const json_t *held = stack_get(plan->current, "services", s.key);
        json_auto_t *next = fills_of(stack_get(plan->wanted, "services", s.key)),
                    *before = fills_of(held), *tasks = NULL;
        json_t *ids;

        if (json_array_size(next) == 0 || json_equal(next, before))
            continue;
        tasks = held == NULL ? NULL : list_tasks(api, s.key);
        ids = json_object();
        EACH_ITEM (task, tasks)
            (void)json_object_set_new(ids, text_at(task.value, "ID"), json_true());
        (void)json_object_set_new(prepared, s.key, ids);
    }
    return prepared;
}

/* The node names a file by the mount's target, followed by its path in the volume. */
static const json_t *fill_with(const json_t *fills, const char *file)
{
    const json_t *found = NULL;

    EACH_ITEM (fill, fills) {
        if (paths_below(file, text_at(fill.value, "Target")) != NULL &&
            strlen(text_at(fill.value, "Target")) > strlen(text_at(found, "Target")))
            found = fill.value;
    }
    return found;
}

/* Returns the note's file as the project names it. */
static struct path own_path(const json_t *fill, const json_t *note)
{
    const char *below = paths_below(text_at(note, "File"), text_at(fill, "Target"));

    return path_of("%.1000s%s%.2000s", text_at(fill, "Path"), *below == '\0' ? "" : "/", below);
}

static bool is_whole(const json_t *fill)
{
    return at(fill, "Name") != NULL || text_is(fill, "Subpath", "");
}

static bool is_conflict(const json_t *note)
{
    return text_is(note, "Reason", SENT_CHANGED) && !sent_is_journal(text_at(note, "File"));
}

/* Whether the application has changed or deleted a file that the user has changed or deleted too. */
static bool is_withheld(const json_t *note)
{
    const char *reason = text_at(note, "Reason");

    return (strncmp(reason, SENT_CHANGED, strlen(SENT_CHANGED)) == 0 ||
            strcmp(reason, SENT_DELETED) == 0) &&
           !json_is_true(at(note, "IsDeleted")) && !sent_is_journal(text_at(note, "File"));
}

static void print_note(const char *service, const json_t *fill, const json_t *note)
{
    const struct path own = own_path(fill, note);
    const char *seen = is_whole(fill) ? text_at(note, "File") : "PATH";

    if (json_is_true(at(note, "IsDeleted")))
        printable_printf(stdout, "- file %s is not in this revision, and was deleted\n", own.text);
    else if (strstr(text_at(note, "Reason"), SENT_LACKED) != NULL)
        (void)stack_report("warning: %s stays in the cluster, because %s. To delete it, run `shoal "
                           "exec %s rm %s`",
                           own.text, text_at(note, "Reason"), service, seen);
    else if (sent_is_journal(own.text))
        (void)stack_report("note: the journal %s is left out, because %s", own.text,
                           text_at(note, "Reason"));
    else
        (void)stack_report("warning: %s was not updated in the cluster, because %s. To use your "
                           "version, run `shoal cp %s %s:%s`; to get the cluster's, swap these two",
                           own.text, text_at(note, "Reason"), own.text, service, seen);
}

static bool on_log(void *start, const uint8_t *bytes, size_t len)
{
    struct buf *b = start;

    return buf_append(b, bytes, MIN(len, b->limit - b->len)) == 0 && b->len < b->limit;
}

/* Returns an owned array. */
static json_t *read_notes(struct stack_api *api, const char *service, const json_t *task,
                          bool is_update)
{
    const struct path url = path_of("/tasks/%.100s/logs?stderr=1", text_at(task, "ID"));
    struct buf start;
    json_t *notes;

    buf_init(&start, LOG_START_LEN);
    if ((text_is(task, "Spec.LogDriver.Name", "none") ||
         exit_of(client_stream(api->client, url.text, on_log, &start)) != EXIT_OK) &&
        is_update)
        (void)stack_report("warning: the log of service %s cannot be read, so it is not known "
                           "whether a change of the application has kept one of your files out; "
                           "check them with `shoal cp`",
                           service);
    notes = file_notes_parse(buf_slice(&start));
    buf_deinit(&start);
    return notes;
}

void file_notes_refer(const json_t *prepared)
{
    EACH_FIELD (s, prepared) {
        if (json_object_size(s.value) > 0)
            (void)stack_report("note: if the application has changed one of your files too, it "
                               "keeps its version, and `shoal service logs %s` names the file",
                               s.key);
    }
}

/* Whether the project and the service still have different versions of the note's file, and both can be read. */
static bool is_unsettled(struct stack_api *api, const char *dir, const json_t *task,
                         const json_t *fill, const json_t *note)
{
    const struct path own = own_path(fill, note),
                      url = path_of("/containers/%.100s/archive?path=%.3900s", text_at(task, "ID"),
                                    in_url(&(struct invocation){ .client = api->client },
                                           text_at(note, "File"))
                                        .text);
    struct archive *a = archive_read_new();
    struct archive_entry *entry;
    struct buf mine, tar;
    bool differs = false;
    char *theirs = NULL;

    buf_init(&mine, COMPARED_LEN_MAX);
    buf_init(&tar, 2 * COMPARED_LEN_MAX);
    if (a != NULL && task != NULL && is_whole(fill) &&
        file_read(AT_FDCWD,
                  own.text[0] == '/' ? own.text : path_of("%.1000s/%.3000s", dir, own.text).text,
                  &mine) == 0 &&
        exit_of(client_get(api->client, url.text, 60, &tar)) == EXIT_OK &&
        archive_read_support_format_tar(a) == ARCHIVE_OK &&
        archive_read_open_memory(a, tar.ptr, tar.len) == ARCHIVE_OK &&
        archive_read_next_header(a, &entry) >= ARCHIVE_WARN &&
        archive_entry_filetype(entry) == AE_IFREG && (theirs = malloc(mine.len + 1)) != NULL)
        differs = archive_read_data(a, theirs, mine.len + 1) != (la_ssize_t)mine.len ||
                  !slice_equal(slice_of(theirs, mine.len), buf_slice(&mine));
    free(theirs);
    (void)archive_read_free(a);
    buf_deinit(&mine);
    buf_deinit(&tar);
    return differs;
}

static bool has_fills(const json_t *task, const json_t *fills)
{
    json_auto_t *like = json_pack("{s:s,s:O}", "Name", "", "TaskTemplate", at(task, "Spec")),
                *its = fills_of(like);

    return json_equal(its, fills);
}

/* Returns the first task that has started since the service got `fills`, and so has compared those files. With
 * `state`, it returns the first in that state. */
static const json_t *first_with(const json_t *tasks, const json_t *fills, const char *state)
{
    const json_t *first = NULL;
    const char *since = "";

    EACH_ITEM (task, tasks) {
        if (strcmp(text_at(task.value, "CreatedAt"), since) > 0 && !has_fills(task.value, fills))
            since = text_at(task.value, "CreatedAt");
    }
    EACH_ITEM (task, tasks) {
        const char *made = text_at(task.value, "CreatedAt");

        if (strcmp(made, since) > 0 &&
            *text_at(task.value, "Status.ContainerStatus.ContainerID") != '\0' &&
            (state == NULL || text_is(task.value, "Status.State", state)) &&
            (first == NULL || strcmp(made, text_at(first, "CreatedAt")) < 0))
            first = task.value;
    }
    return first;
}

/* `former` has the IDs of the tasks before this deploy, or is NULL if the deploy has sent the service no other files. */
static void print_of_service(struct stack_api *api, const struct stack_plan *plan,
                             const json_t *spec, const json_t *former, bool is_rollback,
                             json_t *printed)
{
    const char *service = text_at(spec, "Name");
    json_auto_t *fills = fills_of(spec),
                *tasks = json_array_size(fills) == 0 ? NULL : list_tasks(api, service);
    const json_t *first = first_with(tasks, fills, NULL);

    EACH_ITEM (task, tasks) {
        const bool is_read =
            former == NULL ? task.value == first
                           : json_object_get(former, text_at(task.value, "ID")) == NULL &&
                                 *text_at(task.value, "Status.ContainerStatus.ContainerID") != '\0';
        json_auto_t *notes =
            is_read ? read_notes(api, service, task.value, json_object_size(former) > 0) : NULL;

        EACH_ITEM (note, notes) {
            const char *file = text_at(note.value, "File");
            const json_t *fill = fill_with(fills, file);
            const struct path key = path_of("%.1000s %.2000s", text_at(fill, "Path"), file);

            if (fill == NULL || json_object_get(printed, key.text) != NULL ||
                (json_is_true(at(note.value, "IsDeleted")) && !is_rollback) ||
                (former == NULL &&
                 !(is_conflict(note.value) && !is_rollback &&
                   is_unsettled(api, text_at(plan->wanted, "Dir"),
                                first_with(tasks, fills, "running"), fill, note.value))))
                continue;
            (void)json_object_set_new_nocheck(printed, key.text, json_true());
            print_note(service, fill, note.value);
            if (is_withheld(note.value))
                shortfall_note("the cluster lacks an edit of yours; choose a version of "
                               "each such file, as the warnings say");
        }
    }
}

void file_notes_print(struct stack_api *api, const struct stack_plan *plan, const json_t *prepared,
                      bool is_rollback)
{
    json_auto_t *printed = json_object();

    (void)fflush(stdout);
    EACH_FIELD (s, at(plan->wanted, "services"))
        print_of_service(api, plan, s.value, json_object_get(prepared, s.key), is_rollback,
                         printed);
}
