/* node/client/setup/facts.h - Parses what a machine reports about itself before it is made a node: the
 * NAME=VALUE lines of machine.sh. Pure. */
#ifndef NODE_CLIENT_SETUP_FACTS_H
#define NODE_CLIENT_SETUP_FACTS_H

#include <jansson.h>
#include <stdint.h>

#include "node/shared/release/release.h"

enum { FACT_CAP = 128 };

enum daemon_state {
    DAEMON_SILENT, /* there is none, or it does not answer */
    DAEMON_ALONE,
    DAEMON_ENTERING, /* it creates, joins or reopens a cluster right now */
    DAEMON_MEMBER,
    DAEMON_STUCK, /* a member that is locked, or has failed */
};

struct daemon_facts {
    enum daemon_state state;
    char version[FACT_CAP];
    char node[FACT_CAP];    /* of a member */
    char cluster[FACT_CAP]; /* only a manager tells it */
};

struct facts {
    struct release_machine release;
    struct daemon_facts daemon;
    char kernel[FACT_CAP];   /* "Linux 6.1.0-18-amd64" */
    char machine[FACT_CAP];  /* the same under each of its names */
    char address[FACT_CAP];  /* from which it reaches the manager, or at which ssh reached it */
    char taken[FACT_CAP];    /* "2377/tcp": a port of Shoal that is in use */
    char name[FACT_CAP];     /* that it has or would have as a node */
    char missing[FACT_CAP];  /* " tar gzip": programs that an installation needs */
    char firewall[FACT_CAP]; /* "ufw", "firewalld": it is active, without a rule for Shoal */
    uint64_t time_s, free_kib, address_count, login_uid;
    bool enforces_selinux;
    bool has_membership; /* on its disk */
    bool is_unfinished;  /* an installation was interrupted */
    bool is_cut_off;     /* it cannot connect to the manager */
};

/* Whether the script has begun, which shows that the login and sudo have worked. */
bool facts_have_started(struct slice output);

/* Skips other lines, such as those of a login script. False: a fact is missing or invalid. */
NODISCARD bool facts_parse(struct slice output, struct facts *out);

/* `info` is the answer to GET /info, or NULL. */
struct daemon_facts facts_of_daemon(const json_t *info);

#endif /* NODE_CLIENT_SETUP_FACTS_H */
