/* node/client/stack/file/reader.h - These functions turn values of compose files into fields of specs. Only this
 * folder uses them.
 *
 * An error is printed and reading continues, so that one run shows them all. Every key that is read
 * is marked; reader_report_unused() names the others, so no key is dropped silently. All functions
 * accept absent values (NULL). */
#ifndef NODE_CLIENT_STACK_FILE_READER_H
#define NODE_CLIENT_STACK_FILE_READER_H

#include "node/client/cli/spec/list.h"
#include "node/client/stack/compose/project.h"
#include "node/client/stack/file/stack.h"

struct stack_reader {
    struct compose *c;
    const struct compose_project *project;
    json_t *stack;   /* the result */
    json_t *defined; /* section -> key -> spec; an external object has only a "Name" */
    bool survives;   /* the top-level `x-shoal` sets `survive` */
    const struct compose_value *backup_key; /* `backup` in the top-level `x-shoal`, or NULL */
    /* The stack's backup settings, as labels to add to each service; owned, or NULL. */
    json_t *backup_labels;
    bool has_failed;
};

/* Prints c->why if `rc` is an error. True if it is not. */
bool reader_check(struct stack_reader *r, int rc);
#define READER_REFUSE(r, v, ...) ((void)reader_check(r, compose_refuse((r)->c, v, __VA_ARGS__)))

/* The value at a dotted path, marked. NULL: absent, null, an empty text (as from an optional
 * variable), or (an error) not of that kind. */
struct compose_value *reader_any(struct stack_reader *r, struct compose_value *map,
                                 const char *path);
struct compose_value *reader_take(struct stack_reader *r, struct compose_value *map,
                                  const char *path, enum compose_kind kind);
bool reader_flag(struct stack_reader *r, struct compose_value *map, const char *path);

/* A row's `option` is a dotted path in `map`. OPTION_FIELD reads a list, OPTION_PAIR a mapping,
 * OPTION_WORDS a list or a command line. */
void reader_rows(struct stack_reader *r, struct compose_value *map, const struct spec_row *rows,
                 json_t *spec);
void reader_set(struct stack_reader *r, const struct compose_value *v, const struct spec_row *row,
                const char *text, json_t *spec);
/* Adds `text` to a list, as the option of `service create` does. */
void reader_entry(struct stack_reader *r, const struct compose_value *v,
                  const struct spec_entry *entry, const char *text, const char *path, json_t *spec);

/* The definition of a network, volume, secret or config that `v` refers to. NULL: an error. */
json_t *reader_defined(struct stack_reader *r, const struct compose_value *v, const char *section,
                       const char *key);
/* "STACK_key"; returns owned. */
json_t *reader_scoped(const struct stack_reader *r, const char *key);
/* The absolute form of a path that `v` contains. */
const char *reader_path(struct stack_reader *r, const struct compose_value *v, const char *path);
/* Checks `spec` and rewrites it as the API would return it. */
void reader_normalize(struct stack_reader *r, const struct compose_value *v,
                      const struct fields *type, json_t *spec);

/* Appends `item` (taken) and removes the items that have the same value at `path`. */
void reader_replace(json_t *array, const char *path, json_t *item);
/* Sorts by the text or number at `path`; stable. */
void reader_sort(json_t *array, const char *path);

void reader_ignore(struct stack_reader *r, struct compose_value *v, const char *reason);
void reader_report_unused(struct stack_reader *r, const struct compose_value *parent);

/* The parts of a service, each in the file of its name. */
void stack_file_build(struct stack_reader *r, struct compose_value *service, json_t *container);
void stack_file_container(struct stack_reader *r, struct compose_value *service, json_t *spec);
void stack_file_mounts(struct stack_reader *r, struct compose_value *service, json_t *spec);
void stack_file_service(struct stack_reader *r, struct compose_value *service, json_t *spec);
void stack_file_own_settings(struct stack_reader *r); /* `x-shoal` at the top level */
/* Converts r->backup_key into r->backup_labels. Call it after stack_file_own_settings(), and after
 * the secrets are read. */
void stack_file_backups(struct stack_reader *r);
/* Checks whether the unrecognized key `v` looks like a misspelling of `x-shoal` or `survive`. If
 * so, prints a warning or an error, and returns true. */
bool stack_file_report_near_miss(struct stack_reader *r, struct compose_value *v);
/* Converts the service's `x-shoal` section into labels of `spec`. Call it after reading the
 * service's `labels` key. `places` says which kinds of label are allowed here, as a mask of values
 * such as LABEL_ON_SERVICE. */
void stack_file_settings(struct stack_reader *r, struct compose_value *service, unsigned places,
                         json_t *spec);

/* These functions make a stack behave as it would under Docker Compose; see as_compose.c. Do not
 * use them for a file that is read by Swarm's rules. Call them in this order:
 *   - Before reading the services, call stack_file_imply_order() for each one. Skip sidecars.
 *   - Call stack_file_container_as_compose() for each container.
 *   - After reading all services, call stack_file_relate(). */
void stack_file_imply_order(struct stack_reader *r, struct compose_value *service);
void stack_file_container_as_compose(struct stack_reader *r, const struct compose_value *service,
                                     json_t *container);
void stack_file_relate(struct stack_reader *r);

#endif /* NODE_CLIENT_STACK_FILE_READER_H */
