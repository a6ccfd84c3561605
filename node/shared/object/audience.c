/* Reads the label with which a service asks for tokens. */
#include "node/shared/object/audience.h"

#include <ctype.h>
#include <string.h>

#include "base/err.h"
#include "base/text/scan.h"
#include "node/shared/object/labels.h"

static const char *label_of(const struct task_spec *spec)
{
    return spec->container == NULL ? NULL : str_map_get(&spec->container->labels, LABEL_IDENTITY);
}

bool tokens_are_wanted(const struct task_spec *spec)
{
    return !str_is_empty(label_of(spec));
}

bool tokens_are_granted(const struct task *task, const struct id *node)
{
    return task != NULL && id_equal(&task->node_id, node) && task->desired_state < TASK_SHUTDOWN &&
           task->status.state <= TASK_RUNNING && tokens_are_wanted(&task->spec);
}

static bool is_of_name(uint8_t c)
{
    return isalnum(c) || c == '-' || c == '_';
}

static bool is_visible(uint8_t c)
{
    return c > ' ' && c <= '~';
}

static bool copy_word(struct slice word, bool (*is_allowed)(uint8_t c), char *out, size_t cap)
{
    if (word.len == 0 || word.len >= cap)
        return false;
    for (size_t i = 0; i < word.len; i++)
        if (!is_allowed(word.ptr[i]))
            return false;
    memcpy(out, word.ptr, word.len);
    out[word.len] = '\0';
    return true;
}

int audience_next(struct slice *list, struct audience *out, struct errmsg *why)
{
    struct slice item = slice_cut(list, ','), name = slice_cut(&item, '=');

    if (copy_word(name, is_of_name, out->name, sizeof(out->name)) &&
        copy_word(item, is_visible, out->text, sizeof(out->text)))
        return 0;
    return errmsg_set(
        why, ERR_INVALID,
        "must be NAME=AUDIENCE, such as aws=sts.amazonaws.com; a name has up to %d "
        "letters, digits, '-' and '_', an audience up to %d ASCII characters and no space",
        TOKEN_NAME_LEN_MAX, AUDIENCE_LEN_MAX);
}

int audiences_read(const struct task_spec *spec, struct audiences *out, struct errmsg *why)
{
    struct slice rest = slice_of_str(str_or_empty(label_of(spec)));

    for (out->count = 0; rest.len > 0; out->count++) {
        struct audience a;

        if (audience_next(&rest, &a, why) < 0)
            return errmsg_prefix(why, ERR_INVALID, "label " LABEL_IDENTITY);
        if (out->count == AUDIENCES_MAX)
            return errmsg_set(why, ERR_INVALID,
                              "label " LABEL_IDENTITY ": a task may have %d tokens", AUDIENCES_MAX);
        for (size_t i = 0; i < out->count; i++)
            if (strcmp(out->items[i].name, a.name) == 0)
                return errmsg_set(why, ERR_INVALID,
                                  "label " LABEL_IDENTITY ": two tokens are named %s; rename one",
                                  a.name);
        out->items[out->count] = a;
    }
    return 0;
}
