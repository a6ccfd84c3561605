/* Adds, replaces and removes the entries of a spec's lists, as options ask. */
#include "node/client/cli/spec/list.h"

static json_t *key_of(const struct spec_entry *entry, json_t *item)
{
    return entry->key != NULL ? spec_at(item, entry->key) : item;
}

void spec_list_remove(const struct spec_entry *entry, json_t *array, const json_t *name)
{
    for (size_t i = json_array_size(array); i-- > 0;) {
        json_t *held = json_array_get(array, i);

        if (entry->is != NULL ? entry->is(held, name) : json_equal(key_of(entry, held), name))
            (void)json_array_remove(array, i);
    }
}

static bool replaces(const struct spec_entry *entry, json_t *held, json_t *added)
{
    return entry->same != NULL ? entry->same(held, added)
                               : json_equal(key_of(entry, held), key_of(entry, added));
}

static void place(const struct spec_entry *entry, json_t *array, json_t *added)
{
    for (size_t i = 0; i < json_array_size(array); i++)
        if (replaces(entry, json_array_get(array, i), added)) {
            (void)json_array_set(array, i, added);
            return;
        }
    (void)json_array_append(array, added);
}

int spec_list_add(const struct spec_entry *entry, const struct spec_names *names,
                  const char *option, const char *text, const char *path, json_t *spec)
{
    json_t *entries = json_array();
    int rc = entry->read(names, option, text, entries);

    for (size_t i = 0; i < json_array_size(entries) && rc == 0; i++)
        place(entry, spec_array(spec, path), json_array_get(entries, i));
    json_decref(entries);
    return rc;
}

static int remove_entries(const struct option *o, const struct spec_names *names, const char *name,
                          const char *text, json_t *spec)
{
    const struct spec_entry *entry = o->def->entry;
    json_t *held = spec_at(spec, o->def->path), *wanted;
    int rc = 0;

    if (entry == NULL) {
        (void)json_object_del(held, text); /* it may be gone already */
        return 0;
    }
    wanted = json_array();
    if (entry->name != NULL)
        rc = entry->name(names, name, text, wanted);
    else
        (void)json_array_append_new(wanted, json_string(text));
    for (size_t i = 0; i < json_array_size(wanted) && rc == 0; i++)
        spec_list_remove(entry, held, json_array_get(wanted, i));
    json_decref(wanted);
    return rc;
}

static int apply_value(const struct option *o, const struct spec_names *names, const char *name,
                       const char *text, json_t *spec)
{
    const struct spec_row row = { name, o->def->kind, o->def->path };
    const char *expected;

    if (o->form == OPTION_REMOVE)
        return remove_entries(o, names, name, text, spec);
    if (o->def->entry != NULL)
        return spec_list_add(o->def->entry, names, name, text, o->def->path, spec);
    return spec_value_set(&row, text, spec, &expected) < 0
               ? spec_refuse(name, spec_quotable(row.kind, text), expected)
               : 0;
}

static int apply(const struct option *o, const struct spec_names *names, json_t *spec)
{
    char name[OPTION_NAME_MAX];
    int rc = 0;

    option_name(o, name);
    for (size_t i = 0; i < o->values.count && rc == 0; i++)
        rc = apply_value(o, names, name, o->values.items[i], spec);
    return rc;
}

int spec_options_apply(const struct spec_names *names, const struct args *a, json_t *spec)
{
    int rc = 0;

    for (int removals = 1; removals >= 0; removals--)
        for (size_t i = 0; i < a->options.count && rc == 0; i++) {
            const struct option *o = &a->options.items[i];

            if (o->def->path != NULL && (o->form == OPTION_REMOVE) == (removals == 1))
                rc = apply(o, names, spec);
        }
    return rc;
}
