/* chaos/scenario/data.h - Describes the `data` lines of a scenario, which say how clients write and
 * read the user's own data.
 *
 *     data db write psql -h db -c "insert into t values ($N)"
 *     data db list  psql -h db -c "select n from t"
 */
#ifndef CHAOS_SCENARIO_DATA_H
#define CHAOS_SCENARIO_DATA_H

#include <stdint.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/units.h"
#include "chaos/scenario/arguments.h"

/* Services of the lab's clients have this before the name of the service that they use. */
#define DATA_CLIENT_PREFIX "chaos-client-"

enum { SCENARIO_DATA_MAX = 4, DATA_TEXT_MAX = 1024, DATA_NAME_MAX = 64 };

enum data_verb { DATA_PREPARE, DATA_WRITE, DATA_LIST, DATA_GET, DATA_SET, DATA_SWAP, DATA_VERBS };

struct scenario_data {
    char service[DATA_NAME_MAX];
    char image[DATA_TEXT_MAX];                /* of the clients; "" = the service's */
    char commands[DATA_VERBS][DATA_TEXT_MAX]; /* for sh, or an HTTP request; "" = none */
    char address[48]; /* the clients are outside the cluster, and know only this; "" = none */
    struct arguments refusals; /* texts which say that nothing was written */
    uint64_t clients, port;    /* 0: one per node; the published one */
    mono_ns every, timeout;
    unsigned line; /* the first */
};

/* What $KEY, $OLD and $N stand for. */
struct data_variables {
    uint64_t key, old, value;
};

bool data_is_client(const char *service);

bool data_has_name(const struct scenario_data *d); /* its address is a name in DNS */

const char *data_verb_word(enum data_verb verb);

/* Whether it has the form "POST /path BODY". */
bool data_is_http(const char *command);

/* Appends `text` with its variables replaced, and a NUL.  -ENOMEM, ERR_TOO_LARGE */
NODISCARD int data_expand(const char *text, const struct data_variables *v, struct buf *out);

/* Whether what a failed command has printed proves that it changed nothing. */
bool data_is_refusal(const struct scenario_data *d, struct slice output);

#endif /* CHAOS_SCENARIO_DATA_H */
