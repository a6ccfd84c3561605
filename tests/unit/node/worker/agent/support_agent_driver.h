/* A host over a runtime and an overlay that are made up.
 *
 * They keep the contracts of runtime/runtime.h and overlaynet/overlay.h: every call is answered
 * once, on the loop, never from within the call. They take the place of the real ones when the
 * test is linked. */
#ifndef TESTS_UNIT_NODE_WORKER_AGENT_SUPPORT_AGENT_DRIVER_H
#define TESTS_UNIT_NODE_WORKER_AGENT_SUPPORT_AGENT_DRIVER_H

#include "node/worker/agent/agent_driver.h"
#include "tests/unit/node/worker/agent/support_agent.h"

struct driver_world {
    uv_loop_t loop;
    struct agent_driver *driver;
    struct node_description node;
    char dir[64];
    uint8_t key;      /* of the sealed assignment: each byte of it */
    bool image_known; /* by the runtime; else it is fetched */
    int fetch_err;
    enum start_fault_kind start_fault; /* unless it is 0, each start fails with it */
    bool never_stops; /* a container that ignores its stop signal for the whole test */
    bool closed, late;

    runtime_done stop_done; /* its stop, which is not done yet */
    void *stop_owner;

    struct report report; /* the last one sent */
    size_t reports, hellos;
    uint64_t held_version, session; /* of the last one */
};

void driver_world_open(struct driver_world *w); /* the host is open, not started */
void driver_world_reopen(struct driver_world *w);
void driver_world_close(struct driver_world *w); /* ends the host; its file stays */
void driver_world_deinit(struct driver_world *w);

/* Turns the loop until `done` says so; fails when nothing happens for 5 s. */
void driver_world_until(struct driver_world *w, bool (*done)(struct driver_world *w));
void driver_world_assign(struct driver_world *w, struct assign *f); /* all of it; frees the frame */

/* What the made-up runtime has been asked, and has. */
extern size_t fake_created, fake_fetched, fake_sandboxes;
extern bool fake_running;     /* the container of task 1 */
extern uint16_t fake_listens; /* the port that its program listens on */
extern size_t fake_listen_checks;
extern uint16_t fake_host_listens;      /* the TCP port of a program of the host */
extern size_t fake_published;           /* ports of the last sandbox */
extern struct container_spec fake_spec; /* of the last container created */
void fake_exit(struct driver_world *w, int code);

#endif /* TESTS_UNIT_NODE_WORKER_AGENT_SUPPORT_AGENT_DRIVER_H */
