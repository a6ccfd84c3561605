/* tests/unit/node/manager/support_moves.h - A service with two volumes, on nodes that only count writes. */
#ifndef TESTS_UNIT_NODE_MANAGER_SUPPORT_MOVES_H
#define TESTS_UNIT_NODE_MANAGER_SUPPORT_MOVES_H

#include "tests/unit/node/manager/support_volume.h"

#define MOUNT(name) "{'Type':'volume','Source':'" name "','Target':'/" name "'}"
#define NODES       3

extern const char *const names[2];

/* What a node has of a volume: the number of writes in each place. */
struct disk {
    uint64_t named, staged;
    unsigned discards; /* commands to delete a copy that it has carried out */
};

struct lab {
    struct world w;
    struct id service;
    struct disk disks[NODES][2];
    uint64_t writes;
    int64_t pause;
    size_t volume;  /* whose commands are visited */
    size_t failing; /* a node; NODES: none */
    bool is_down[NODES];
};

size_t number_of(const struct lab *l, const struct id *node);
void obey(void *ctx, const struct id *node, const struct copy_command *command);
void step(struct lab *l);
void steps(struct lab *l, int count);
void set_down(struct lab *l, size_t node, bool is_down);
size_t holder(const struct lab *l);
int request(struct lab *l, enum copy_request what, const char *name, size_t node);
void lab_init(struct lab *l);
void assert_settled_on(struct lab *l, size_t node);
enum copy_phase phase(const struct lab *l);

#endif /* TESTS_UNIT_NODE_MANAGER_SUPPORT_MOVES_H */
