/* Finds the files that own the lost sectors of a mirrored volume, with debugfs. The image may be mounted.
 * debugfs does not read the journal, so the blocks of a new file look unused for half a minute. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/sys/process.h"
#include "base/text/parse.h"
#include "base/units.h"
#include "mirror/ext4.h"
#include "mirror/image.h"
#include "mirror/program/commands.h"

#define DEBUGFS_MS 600000
#define NAME_LEN   200
#define INCOMPLETE "at least " /* the prefix for a list of file names that may be incomplete */

/* Runs a debugfs request, finds `start` in its output, and copies the rest of that line to `out`.
 * Returns false if `start` is not found. */
static bool ask_debugfs(const char *file, const char *request, const char *start,
                        char out[NAME_LEN])
{
    const char *line = NULL;
    struct buf output;
    int status;

    buf_init(&output, 4 * KIB);
    if (process_run((const char *[]){ "debugfs", "-R", request, file, NULL }, NULL, -1, DEBUGFS_MS,
                    &output, &status) == 0)
        line = memmem(output.ptr, output.len, start, strlen(start));
    if (line != NULL) {
        const char *rest = line + strlen(start), *end = (const char *)output.ptr + output.len;
        const char *newline = memchr(rest, '\n', (size_t)(end - rest));

        (void)snprintf(out, NAME_LEN, "%.*s", (int)((newline == NULL ? end : newline) - rest),
                       rest);
    }
    buf_deinit(&output);
    return line != NULL;
}

static bool find_file(const char *image, uint64_t block, char out[NAME_LEN])
{
    char inode[NAME_LEN];
    uint64_t number;

    return ask_debugfs(image, path_of("icheck %" PRIu64, block).text,
                       path_of("\n%" PRIu64 "\t", block).text, inode) &&
           parse_uint(inode, 1, UINT32_MAX, &number) &&
           ask_debugfs(image, path_of("ncheck %" PRIu64, number).text,
                       path_of("\n%" PRIu64 "\t/" EXT4_DATA_DIR "/", number).text, out);
}

static bool is_unused(const char *image, uint64_t block)
{
    char rest[NAME_LEN];

    return ask_debugfs(image, path_of("testb %" PRIu64, block).text, " not in use", rest);
}

int name_losses(const char *dir, const char *sectors, bool is_final, struct errmsg *why)
{
    const struct path image = path_of("%s/image", dir);
    char text[MIRROR_LOST_FILES_LEN - sizeof(INCOMPLETE)] = "", name[NAME_LEN],
                                      previous[NAME_LEN] = "";
    uint64_t blocks[MIRROR_LOSSES_MAX];
    size_t count = 0;
    bool has_all_files = true, is_cut = false;
    int rc;

    for (const char *at = sectors;
         count < MIRROR_LOSSES_MAX && take_uint(&at, 0, UINT32_MAX, &blocks[count]) && *at == ',';
         at++)
        count++;
    for (size_t i = 0; i < count; i++) {
        const size_t used = strlen(text);

        if (!find_file(image.text, blocks[i], name)) {
            has_all_files = false;
            /* The loss of an unused block is not reported. The exception is a list of losses
             * that has reached its limit: it may hide further losses, so the report must not be
             * empty. */
            if (is_final && count < MIRROR_LOSSES_MAX && is_unused(image.text, blocks[i]))
                continue;
            (void)snprintf(name, sizeof(name), "block %" PRIu64 " of its file system", blocks[i]);
        }
        if (strcmp(name, previous) == 0)
            continue;
        if (used + strlen(", ") + strlen(name) >= sizeof(text)) {
            is_cut = true;
            continue;
        }
        (void)snprintf(text + used, sizeof(text) - used, "%s%s", used == 0 ? "" : ", ", name);
        memcpy(previous, name, sizeof(previous));
    }
    rc = file_replace_in(
        dir, MIRROR_LOST_FILES,
        slice_of_str(path_of("%.100s\n%c%s%s", sectors, is_final || has_all_files ? '!' : '?',
                             is_cut || count == MIRROR_LOSSES_MAX ? INCOMPLETE : "", text)
                         .text),
        0600, FILE_SYNCED);
    return rc < 0 ? errmsg_system(why, rc, "cannot write %s/" MIRROR_LOST_FILES, dir) : 0;
}
