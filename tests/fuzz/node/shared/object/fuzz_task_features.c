/* Lines of "KEY=VALUE", as labels of a container and as generic resources of a node. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/shared/object/audience.h"
#include "node/shared/object/generic.h"
#include "node/shared/object/hooks.h"
#include "node/shared/object/project_files.h"
#include "node/shared/object/readiness.h"
#include "node/shared/object/sidecar.h"
#include "runtime/spec/container_spec.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

/* The start order has every container once; what is written reads the same. */
static void check_sidecars(struct task_spec *spec)
{
    struct sidecar_list first, second;
    struct errmsg err = { "" };
    unsigned seen = 0;

    if (sidecars_read(spec, &first, &err) < 0)
        return;
    for (unsigned i = 0; i < TASK_CONTAINERS_MAX; i++)
        seen |= 1u << sidecars_start_order(&first, i);
    CHECK(seen == (1u << TASK_CONTAINERS_MAX) - 1);
    CHECK(sidecars_write(&first, spec) == 0);
    if (sidecars_read(spec, &second, &err) < 0)
        CHECK(strlen(str_map_get(&spec->container->labels, LABEL_SIDECARS)) > SIDECARS_LEN_MAX);
    for (size_t i = 0; i < second.count; i++)
        CHECK(fields_equal(&sidecar_type, &first.items[i], &second.items[i]));
    sidecars_clear(&first);
    sidecars_clear(&second);
}

/* A name stays inside the directory of the tokens. */
static void check_audiences(const struct task_spec *spec)
{
    struct audiences all;

    if (audiences_read(spec, &all, &(struct errmsg){ "" }) < 0)
        return;
    CHECK(tokens_are_wanted(spec) == (all.count > 0));
    for (size_t i = 0; i < all.count; i++)
        CHECK(all.items[i].name[0] != '\0' && strpbrk(all.items[i].name, "./") == NULL);
}

/* A single file stays at the top of its volume. */
static void check_project_files(const struct task_container *c)
{
    struct project_file_list files;

    if (project_files_read(c, &files, &(struct errmsg){ "" }) < 0)
        return;
    for (size_t i = 0; i < files.count; i++)
        CHECK(strchr(str_or_empty(files.items[i].name), '/') == NULL &&
              strcmp(str_or_empty(files.items[i].name), "..") != 0);
    project_files_clear(&files);
}

/* A hook has a command, and none is privileged unnoticed. */
static void check_hooks(const struct str_map *labels, const char *key)
{
    struct container_hook_list hooks;

    if (hooks_read(labels, key, &hooks, &(struct errmsg){ "" }) < 0)
        return;
    for (size_t i = 0; i < hooks.count; i++) {
        CHECK(hooks.items[i].command.count > 0 && hooks.items[i].command.count <= HOOK_WORDS_MAX);
        CHECK(!hooks.items[i].privileged || hooks_are_privileged(labels));
    }
    hooks_clear(&hooks);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = calloc(1, len + 1), *save = NULL;
    struct task_container c = { 0 };
    struct resources offered = { 0 };
    struct str_list lines = { 0 };
    struct health_config check;
    struct errmsg err = { "" };

    CHECK(text != NULL);
    memcpy(text, data, len);
    for (char *line = strtok_r(text, "\n", &save); line != NULL;
         line = strtok_r(NULL, "\n", &save)) {
        char *value = strchr(line, '=');
        const char *path;
        struct slice name = sidecar_of_file(line, &path);

        CHECK(name.len + strlen(path) <= strlen(line));
        CHECK(str_list_append(&lines, line) == 0);
        if (value == NULL)
            continue;
        *value = '\0';
        CHECK(str_map_set(&c.labels, line, value + 1) == 0);
    }
    if (generic_parse(&lines, &offered.generic, &err) == 0)
        CHECK(fields_validate(&resources_type, &offered, &err) == 0);
    if (readiness_read(&c.labels, &check, &err) == 0)
        CHECK(check.test.count != 1 && check.interval > 0 && check.retries > 0);
    fields_deinit(&health_config_type, &check);
    if (primary_check_read(&c.labels, &check, &err) == 0)
        CHECK(check.test.count != 1);
    check_hooks(&c.labels, LABEL_POST_START);
    check_hooks(&c.labels, LABEL_PRE_STOP);
    check_project_files(&c);
    check_audiences(&(struct task_spec){ .container = &c });
    check_sidecars(&(struct task_spec){ .container = &c });
    fields_deinit(&health_config_type, &check);
    fields_deinit(&resources_type, &offered);
    fields_deinit(&task_container_type, &c);
    str_list_clear(&lines);
    free(text);
    return 0;
}
