/* Decodes the API's JSON answers into structs, as described by their field tables. */
#include "node/client/cli/client/answers.h"

#include <string.h>

#include "base/fields/answer.h"
#include "base/time/time_text.h"
#include "node/client/cli/output/printable.h"

bool answer_read(const struct fields *type, const json_t *json, void *out)
{
    json_auto_t *wrapped = json_is_array(json) ? json_pack("{s:O}", "Items", json) : NULL;
    struct errmsg why = { "" };

    memset(out, 0, fields_size(type));
    if (json == NULL)
        return false;
    if (fields_from_answer(type, wrapped != NULL ? wrapped : unconst(json), out, &why) == 0)
        return true;
    printable_printf(stderr,
                     "shoal: cannot read the daemon's answer: %s; use a client of the same version "
                     "as the daemon\n",
                     why.text);
    return false;
}

bool get_claim(struct invocation *in, const char *volume, struct volume *out)
{
    json_auto_t *json = get_json(in, "/cluster/volumes/%s", in_url(in, volume).text);

    return answer_read(&volume_type, json, out);
}

bool get_volume_rows(struct invocation *in, struct volume_rows *out)
{
    json_auto_t *json = get_json(in, "/cluster/volumes");

    return answer_read(&volume_rows_type, json, out);
}

struct id begun_id(const json_t *answer)
{
    struct begun_answer begun;
    struct id id = { "" };

    if (answer_read(&begun_answer_type, answer, &begun))
        (void)snprintf(id.text, sizeof(id.text), "%s", begun.id);
    fields_deinit(&begun_answer_type, &begun);
    return id;
}

const char *answer_text(const struct enum_names *names, int value)
{
    return value == FIELDS_ENUM_UNKNOWN ? "unknown" : enum_text(names, value);
}

struct exact_time exact_time(wall_ns time)
{
    struct exact_time out = { "" };

    static_assert(sizeof(out.text) >= TIME_TEXT_MAX, "time_format() needs that room");
    if (time != 0)
        time_format(time, out.text);
    return out;
}
