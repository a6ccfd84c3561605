/* A compose file; after a form feed, the text of every other file. They are refused, or make a stack
 * whose services do not differ from themselves. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "node/client/stack/file/file.h"
#include "node/client/stack/file/paths.h"
#include "node/client/stack/plan/diff.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static int read_file(void *ctx, const char *path, struct buf *out)
{
    const struct slice *files = ctx;

    return buf_append_slice(out, files[strcmp(path, "/app/a") != 0]);
}

static void warn(UNUSED void *ctx, const char *text)
{
    CHECK(strchr(text, ':') != NULL ||
          strlen(text) > 600); /* it has a place, unless that was cut */
}

static struct path_facts look(const char *path, UNUSED const json_t *skipped)
{
    return (struct path_facts){ .kind = strchr(path, '.') != NULL ? PATH_FILE : PATH_FOLDER,
                                .file_count = 1 };
}

/* The second deploy of the same files keeps each volume. */
static void check_paths(json_t *stack)
{
    json_auto_t *second = json_deep_copy(stack), *again = NULL;
    json_auto_t *roots =
        stack_paths_decide(&(struct path_planner){ stack, NULL, look, PATH_BYTES_MAX, NULL });

    stack_paths_apply(stack, roots);
    again = stack_paths_decide(
        &(struct path_planner){ second, at(stack, "services"), look, PATH_BYTES_MAX, NULL });
    EACH_FIELD (root, roots)
        CHECK(at(json_object_get(again, root.key), "IsNew") != NULL ||
              text_is(json_object_get(again, root.key), "Volume", text_at(root.value, "Volume")));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static FILE *quiet;
    const uint8_t *feed = memchr(data, '\f', len);
    struct slice files[2] = { slice_of(data, len), slice_of_str("A=1") };
    char *names[] = { (char[]){ "a" } }, *environment[] = { (char[]){ "HOME=/home" }, NULL };
    const struct compose_host host = { "/app", files, read_file, warn };
    const struct compose_request request = { .name = "s",
                                             .files = { .items = names, .count = 1 },
                                             .environment = environment,
                                             .reading = len % 2 == 0 ? COMPOSE_AS_SWARM
                                                                     : COMPOSE_AS_COMPOSE };
    json_t *stack;

    if (quiet == NULL)
        quiet = fopen("/dev/null", "w");
    CHECK(quiet != NULL);
    stderr = quiet; /* each refusal is printed */
    if (feed != NULL) {
        files[0].len = (size_t)(feed - data);
        files[1] = slice_of(feed + 1, len - files[0].len - 1);
    }
    stack = stack_file_read(&host, &request);
    if (at(stack, "Dir") != NULL)
        check_paths(stack);
    EACH_FIELD (service, at(stack, "services")) {
        json_t *lines = stack_diff_service(service.value, service.value, DIFF_HIDES_SECRETS);

        CHECK(json_array_size(lines) == 0);
        json_decref(lines);
    }
    json_decref(stack);
    return 0;
}
