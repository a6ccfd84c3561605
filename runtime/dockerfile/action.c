/* Defines the tables of a step, and tells the kinds of places apart. */
#include "runtime/dockerfile/action.h"

#include <string.h>

#include "runtime/dockerfile/reading.h"

FIELDS_ENUM_DEFINE(step_input_kind, STEP_INPUT_KINDS);
FIELDS_ENUM_DEFINE(cache_sharing, CACHE_SHARINGS);
FIELDS_ENUM_DEFINE(step_kind, STEP_KINDS);
FIELDS_DEFINE(step_input, STEP_INPUT_FIELDS);
FIELDS_DEFINE(step_action, STEP_ACTION_FIELDS);

bool input_reads_place(const struct step_input *in)
{
    return in->kind == INPUT_FILES || (in->kind == INPUT_CACHE && !str_is_empty(in->place));
}

bool place_is_web(const char *place)
{
    return text_after(place, "http://") != NULL || text_after(place, "https://") != NULL;
}

bool place_is_git(const char *place)
{
    if (place_is_web(place))
        return text_after(place + strcspn(place, "?#") - strlen(".git"), ".git") != NULL;
    return text_after(place, "git://") != NULL || text_after(place, "ssh://") != NULL ||
           (text_after(place, "git@") != NULL && strchr(place, ':') != NULL);
}

bool path_has_wildcard(const char *path)
{
    return strpbrk(path, "*?[") != NULL;
}
