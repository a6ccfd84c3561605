/* node/worker/agent/ports.h - Decides which published ports this node serves, and which it leaves to
 * programs of the host that listen on them. Pure.
 *
 * Whoever had a port first keeps it. So a port is judged once, when a service begins to publish it here,
 * and the result is saved with the assignment: after a boot it does not matter who starts first. A port
 * that was left goes to the service when nothing has listened on it for PORT_RELEASE_NS.
 * Only a standalone container that ends within PORT_HANDOVER_NS passes a port in host mode on at once:
 * it is an installer that has created its successor.
 *
 *     ports_begin, ports_want for each port of the rows, ports_end     when rows have changed
 *     ports_to_check, ports_check                                      then, and at `check_at`
 *     ports_admit                                                      for each port that goes to the overlay
 */
#ifndef NODE_WORKER_AGENT_PORTS_H
#define NODE_WORKER_AGENT_PORTS_H

#include "base/collections/omap.h"
#include "node/shared/object/port_conflict.h"
#include "overlaynet/listeners.h"

#define PORT_CHECK_NS   (10 * NS_PER_S)
#define PORT_RELEASE_NS (PORT_RELEASE_MINUTES * 60 * NS_PER_S)
#define PORT_KEEP_NS    (600 * NS_PER_S) /* a result outlasts the gap between two tasks */
#define PORTS_SAVED_MAX (1u << 20)

#define PORT_HANDOVER_NS       (10 * NS_PER_S)
#define PORT_HANDOVER_CHECK_NS NS_PER_S

#define SAVED_PORT_FIELDS(X, S)                                                        \
    X(S, 1, STR, LEN(1, 191), key, NULL, REQUIRED) /* SERVICE/PORT/PROTOCOL/ADDRESS */ \
    X(S, 2, U32, ANY, use, NULL, OPTIONAL)         /* enum port_use */                 \
    X(S, 3, STR, LEN(PORT_PROGRAM_LEN_MAX), program, NULL, OPTIONAL)                   \
    X(S, 4, BOOL, ANY, is_host_mode, NULL, OPTIONAL)
FIELDS_STRUCT(saved_port, SAVED_PORT_FIELDS);

#define SAVED_PORTS_FIELDS(X, S) \
    X(S, 1, LIST, OF(saved_port, PORTS_SAVED_MAX), ports, NULL, OPTIONAL)
FIELDS_STRUCT(saved_ports, SAVED_PORTS_FIELDS);

struct ports {
    struct omap by_key; /* -> struct port_entry *, owned */
    mono_ns check_at;   /* MONO_NEVER: there is nothing to watch */
    bool is_loaded;     /* else the saved assignment has no list of ports */
    bool has_released;  /* see ports_is_released() */
};

/* One published port of a row. */
struct port_wish {
    struct id service_id; /* none: a new service, known by its name */
    const char *service;
    const struct port *port;
    const char *address; /* or interface; instead of the port's own */
    bool is_overridden;  /* by LABEL_TAKE_PORTS */
};

/* The daemon opens these only after it has received its first rows. 0: none. */
struct cluster_ports {
    uint16_t link, gossip, data;
};

void ports_init(struct ports *p);
void ports_deinit(struct ports *p);

NODISCARD int ports_load(struct ports *p, const struct saved_ports *saved,
                         mono_ns now); /* -ENOMEM */
/* The caller owns *out, also after an error.  -ENOMEM */
NODISCARD int ports_save(const struct ports *p, struct saved_ports *out);

void ports_begin(struct ports *p, mono_ns now);
NODISCARD int ports_want(struct ports *p, const struct port_wish *wish, mono_ns now); /* -ENOMEM */
/* A node without an ingress network is not told which ports are published through it. */
void ports_end(struct ports *p, bool has_ingress, mono_ns now);

/* All ports get the result of `from`, if it has one. */
void ports_inherit(struct ports *p, const struct ports *from);
/* All ports are served: without a list, the previous daemon has opened all. */
void ports_adopt(struct ports *p);

/* Adds the numbers whose listeners ports_check() needs. False: there are none. */
bool ports_to_check(const struct ports *p, struct overlay_port_set *out,
                    enum overlay_naming *naming);
/* `found` NULL: they could not be read, and nothing changes. True: there is something new to save. */
bool ports_check(struct ports *p, const struct overlay_listeners *found,
                 const struct cluster_ports *own, mono_ns now);

/* Whether the port may be opened. One that is not judged yet may not. */
bool ports_admit(struct ports *p, const struct port_wish *wish);
bool ports_spares_loopback(const struct ports *p, const struct port_wish *wish);
/* It was not admitted, or not on loopback, and may have to be given to the overlay again. */
bool ports_is_released(const struct ports *p, const struct port_wish *wish);
void ports_released_are_open(struct ports *p);

/* Appends as many as fit.  -ENOMEM */
NODISCARD int ports_conflicts(const struct ports *p, struct port_conflict_list *out);

#endif /* NODE_WORKER_AGENT_PORTS_H */
