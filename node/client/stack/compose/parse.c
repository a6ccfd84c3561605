/* node/client/stack/compose/parse.c - Parses the YAML of a compose file into a tree, by recursive descent
 * over libyaml's events. An anchor is known only once its value is complete, so no value can
 * contain itself. */
#include "node/client/stack/compose/parse.h"

#include <errno.h>
#include <string.h>
#include <yaml.h>

#include "base/err.h"
#include "base/text/encoding.h"
#include "base/utf8.h"

/* libyaml refuses a byte that is not UTF-8 even in a comment. So it gets U+FDD0 instead, which
 * Unicode reserves for such uses, and a scalar with that character is refused. */
#define STRAY "\xef\xb7\x90"

struct parser {
    struct compose *c;
    const char *text;
    yaml_parser_t yaml;
    yaml_event_t event;
    struct compose_value here;    /* the origin of `event` */
    struct compose_value anchors; /* a mapping */
};

static int read_value(struct parser *p, unsigned depth, struct compose_value *v);

static int refuse_syntax(struct parser *p)
{
    const yaml_parser_t *y = &p->yaml;

    p->here.origin.line = y->problem_mark.line + 1;
    for (size_t i = 0; y->error == YAML_READER_ERROR && i < y->problem_offset; i++)
        p->here.origin.line += p->text[i] == '\n';
    if (y->context != NULL)
        return compose_refuse(p->c, &p->here,
                              "invalid YAML: %s %s of line %zu; check quotes and indentation, "
                              "which must not use tabs",
                              y->problem, y->context, y->context_mark.line + 1);
    return compose_refuse(p->c, &p->here, "invalid YAML: %s",
                          y->problem != NULL ? y->problem : err_text(-ENOMEM));
}

static int advance(struct parser *p)
{
    yaml_event_delete(&p->event);
    if (!yaml_parser_parse(&p->yaml, &p->event))
        return refuse_syntax(p);
    p->here.origin.line = p->event.start_mark.line + 1;
    return 0;
}

/* A scalar may have many lines, so the line is counted in the file. */
static int refuse_stray(struct parser *p)
{
    size_t line = 1;

    for (const char *at = p->text; *at != '\0'; line += *at++ == '\n')
        if (line >= p->here.origin.line && strncmp(at, STRAY, strlen(STRAY)) == 0) {
            p->here.origin.line = line;
            break;
        }
    return compose_refuse(p->c, &p->here, TEXT_NOT_UTF8);
}

static int read_scalar(struct parser *p, const char **out)
{
    const char *text = (const char *)p->event.data.scalar.value;

    if (strlen(text) != p->event.data.scalar.length)
        return compose_refuse(p->c, &p->here, "text must not contain a NUL character");
    if (strstr(text, STRAY) != NULL)
        return refuse_stray(p);
    *out = compose_copy_text(p->c, text, strlen(text));
    return *out == NULL ? ERR_TOO_LARGE : 0;
}

static bool is_null(const yaml_event_t *e)
{
    static const char *const words[] = { "", "~", "null", "Null", "NULL" };

    for (size_t i = 0; e->data.scalar.plain_implicit && i < ARRAY_LEN(words); i++)
        if (strcmp((const char *)e->data.scalar.value, words[i]) == 0)
            return true;
    return false;
}

static int read_list(struct parser *p, unsigned depth, struct compose_value *list)
{
    int rc;

    list->kind = COMPOSE_LIST;
    while ((rc = advance(p)) == 0 && p->event.type != YAML_SEQUENCE_END_EVENT) {
        struct compose_value *entry = compose_new(p->c, COMPOSE_NULL, list);

        rc = compose_add(p->c, list, entry);
        if (rc < 0)
            return rc;
        entry->origin = p->here.origin;
        rc = read_value(p, depth + 1, entry);
        if (rc < 0)
            return rc;
    }
    return rc;
}

/* The mapping's own keys win, then those of the earlier source. */
static int inherit(struct compose *c, struct compose_value *map, const struct compose_value *source)
{
    int rc = source->kind == COMPOSE_LIST ? 0 : compose_expect(c, source, COMPOSE_MAP);

    for (const struct compose_value *v = source->first; v != NULL && rc == 0; v = v->next) {
        if (source->kind == COMPOSE_LIST)
            rc = inherit(c, map, v);
        else if (compose_get(map, v->key) == NULL)
            rc = compose_add(c, map, compose_copy(c, v));
    }
    return rc;
}

static int read_pair(struct parser *p, unsigned depth, struct compose_value *map,
                     struct compose_value *sources)
{
    struct compose_value *entry = compose_new(p->c, COMPOSE_NULL, &p->here);
    const struct compose_value *earlier;
    int rc;

    if (p->event.type != YAML_SCALAR_EVENT)
        return compose_refuse(p->c, &p->here,
                              "a key must be text; put values that start with {{ in quotes");
    rc = entry == NULL ? ERR_TOO_LARGE : read_scalar(p, &entry->key);
    if (rc < 0)
        return rc;
    earlier = compose_get(map, entry->key);
    if (earlier != NULL)
        return compose_refuse(p->c, entry, "is already defined in line %zu", earlier->origin.line);
    rc = advance(p);
    if (rc == 0)
        rc = read_value(p, depth + 1, entry);
    return rc < 0 ? rc : compose_add(p->c, strcmp(entry->key, "<<") == 0 ? sources : map, entry);
}

static int read_map(struct parser *p, unsigned depth, struct compose_value *map)
{
    struct compose_value sources = p->here;
    int rc = 0;

    map->kind = COMPOSE_MAP;
    sources.kind = COMPOSE_LIST;
    while (rc == 0 && (rc = advance(p)) == 0 && p->event.type != YAML_MAPPING_END_EVENT)
        rc = read_pair(p, depth, map, &sources);
    return rc < 0 ? rc : inherit(p->c, map, &sources);
}

static int read_alias(struct parser *p, struct compose_value *v)
{
    const char *name = (const char *)p->event.data.alias.anchor;
    struct compose_value *copy = compose_get(&p->anchors, name);

    if (copy == NULL)
        return compose_refuse(p->c, v,
                              "the alias needs the anchor &NAME earlier in this file; put text "
                              "that starts with * in quotes");
    copy = compose_copy(p->c, copy);
    if (copy == NULL)
        return ERR_TOO_LARGE;
    copy->key = v->key;
    copy->origin = v->origin;
    *v = *copy;
    if (v->kind == COMPOSE_LIST)
        COMPOSE_EACH (entry, v)
            entry->key = v->key;
    return 0;
}

static int read_properties(struct parser *p, struct compose_value *v, const char **out_anchor)
{
    /* The events of scalars, lists and mappings all start with these two members. */
    const char *anchor = (const char *)p->event.data.scalar.anchor;
    const char *tag = (const char *)p->event.data.scalar.tag;

    if (anchor != NULL && (*out_anchor = compose_copy_text(p->c, anchor, strlen(anchor))) == NULL)
        return ERR_TOO_LARGE;
    if (tag == NULL || (tag[0] != '!' && strstr(tag, ":binary") == NULL))
        return 0;
    if (strcmp(tag, "!reset") != 0 && strcmp(tag, "!override") != 0)
        return compose_refuse(p->c, v,
                              "the only supported tags are !reset and !override; put text that "
                              "starts with ! in quotes");
    v->tag = strcmp(tag, "!reset") == 0 ? COMPOSE_RESET : COMPOSE_OVERRIDE;
    return 0;
}

/* From the current event to the last one of the value. */
static int read_value(struct parser *p, unsigned depth, struct compose_value *v)
{
    const char *anchor = NULL;
    struct compose_value *copy;
    int rc;

    if (depth > COMPOSE_DEPTH_MAX)
        return compose_refuse(p->c, v, "is nested more than %d levels deep", COMPOSE_DEPTH_MAX);
    if (p->event.type == YAML_ALIAS_EVENT)
        return read_alias(p, v);
    rc = read_properties(p, v, &anchor);
    if (rc < 0)
        return rc;
    if (p->event.type == YAML_SEQUENCE_START_EVENT) {
        rc = read_list(p, depth, v);
    } else if (p->event.type == YAML_MAPPING_START_EVENT) {
        rc = read_map(p, depth, v);
    } else if (!is_null(&p->event)) {
        v->kind = COMPOSE_TEXT;
        v->is_plain = p->event.data.scalar.plain_implicit != 0;
        rc = read_scalar(p, &v->text);
    }
    if (rc < 0 || anchor == NULL)
        return rc;
    copy = compose_copy(p->c, v);
    if (copy != NULL)
        copy->key = anchor;
    return compose_add(p->c, &p->anchors, copy);
}

static int read_document(struct parser *p, struct compose_value *documents)
{
    struct compose_value *document = compose_new(p->c, COMPOSE_NULL, &p->here);
    int rc = compose_add(p->c, documents, document);

    if (rc == 0)
        rc = advance(p);
    return rc < 0 ? rc : read_value(p, 0, document);
}

/* Returns NULL if the project has used up its memory. */
static const char *with_strays_replaced(struct compose *c, const char *text)
{
    [[gnu::cleanup(buf_deinit)]] struct buf out = {};
    struct slice rest = slice_of_str(text);

    if (utf8_is_valid(rest))
        return text;
    buf_init(&out, rest.len * strlen(STRAY));
    while (rest.len > 0) {
        /* Other encodings may form a control character by chance, which libyaml refuses too. */
        const bool is_control = rest.len > 1 && rest.ptr[0] == 0xc2 && rest.ptr[1] < 0xa0;
        const size_t len = is_control ? 0 : utf8_sequence_len(rest), taken = MAX(len, (size_t)1);

        buf_put(&out, len == 0 ? (const uint8_t *)STRAY : rest.ptr, len == 0 ? strlen(STRAY) : len);
        rest = slice_of(rest.ptr + taken, rest.len - taken);
    }
    return buf_error(&out) < 0 ? NULL : compose_copy_text(c, (const char *)out.ptr, out.len);
}

int compose_parse(struct compose *c, const struct compose_value *file, struct compose_value **out)
{
    struct parser p = { .c = c,
                        .text = with_strays_replaced(c, file->text),
                        .here = { .origin = file->origin, .key = "" },
                        .anchors = {
                            .kind = COMPOSE_MAP, .origin = file->origin, .key = "anchors" } };
    int rc = 0;

    *out = compose_new(c, COMPOSE_LIST, &p.here);
    if (*out == NULL || p.text == NULL)
        return ERR_TOO_LARGE;
    if (!yaml_parser_initialize(&p.yaml))
        return errmsg_system(&c->why, -ENOMEM, "%s", file->origin.file);
    yaml_parser_set_input_string(&p.yaml, (const unsigned char *)p.text, strlen(p.text));
    while (rc == 0 && (rc = advance(&p)) == 0 && p.event.type != YAML_STREAM_END_EVENT)
        if (p.event.type == YAML_DOCUMENT_START_EVENT)
            rc = read_document(&p, *out);
    yaml_event_delete(&p.event);
    yaml_parser_delete(&p.yaml);
    return rc;
}
