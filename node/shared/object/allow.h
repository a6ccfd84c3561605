/* node/shared/object/allow.h - Network rules say who may connect to a service: docs/guides/network-rules.md. Pure.
 *
 * Users put the rules into labels of the service, so that a change replaces no task. The leader writes
 * what follows from them into the labels of each task (node/manager/orchestrator/allow.h), and nodes read
 * only these. */
#ifndef NODE_SHARED_OBJECT_ALLOW_H
#define NODE_SHARED_OBJECT_ALLOW_H

#include "node/shared/object/common.h"
#include "node/shared/object/labels.h"
#include "node/shared/object/task_spec.h"

#define ALLOW_RULES_MAX     256 /* of a service */
#define ALLOW_RULE_TEXT_MAX (OBJECT_NAME_LEN_MAX + sizeof("/:65535/tcp"))

/* "[/]SERVICE[:PORT[/tcp|/udp]]" */
struct allow_rule {
    char source[OBJECT_NAME_LEN_MAX + 1];
    bool is_full_name; /* also in a stack */
    bool is_udp;
    uint16_t port; /* 0: all ports and protocols */
};

/* Reads one rule and advances *at, which may be NULL, also past a wrong one. Returns 1, or 0 at the
 * end.  ERR_INVALID */
NODISCARD int allow_next(const char **at, struct allow_rule *out, struct errmsg *why);
const char *allow_format(const struct allow_rule *r, char out[ALLOW_RULE_TEXT_MAX]);

/* Gives it the full name of its source, for a service with these labels. False: that is too long. */
bool allow_resolve(struct allow_rule *r, const struct str_map *labels);

enum allow_mode { ALLOW_OFF, ALLOW_ENFORCE, ALLOW_AUDIT };

/* Of a service or a task. A mode that is unknown enforces. */
enum allow_mode allow_mode_of(const struct str_map *labels);
const char *allow_mode_text(enum allow_mode mode);
/* Takes the labels of the HTTPS proxy. It isolates unless its label says otherwise. */
bool allow_isolates(const struct str_map *labels);

/* Whether the network gives the task no way out, even if the network is not internal yet. */
bool allow_confines(const struct task_spec *spec, const char *network);
/* Takes an option of an overlay network. If it is one by which a bridge network restricts its traffic,
 * returns why it is refused, and otherwise NULL. */
const char *allow_option_problem(const char *key, const char *value);

/* Whether nodes must know rules for the service or task. */
bool allow_is_used(const struct str_map *labels);
/* Whether a task has rules, or had some. */
bool allow_concerns(const struct str_map *labels);
/* Whether two tasks have the same. */
bool allow_equal(const struct str_map *a, const struct str_map *b);

/* Checks the rules in the labels of a service.  ERR_INVALID */
NODISCARD int allow_check(const struct str_map *labels, struct errmsg *err);

#endif /* NODE_SHARED_OBJECT_ALLOW_H */
