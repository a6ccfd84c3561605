/* tests/unit/node/manager/support_stack.h - The stack `blog` on three managers, whose nodes carry out the
 * commands for any volume. */
#ifndef TESTS_UNIT_NODE_MANAGER_SUPPORT_STACK_H
#define TESTS_UNIT_NODE_MANAGER_SUPPORT_STACK_H

#include "tests/unit/node/manager/support_mirrors.h"

#define SURVIVES       ",'" LABEL_SURVIVE "':'true'"
#define MOUNTS(list)   "'ContainerSpec':{'Mounts':[" list "]}"
#define READS(name)    "{'Type':'volume','Source':'" name "','Target':'/" name "','ReadOnly':true}"
#define ON(constraint) "'Placement':{'Constraints':['" constraint "']}"
#define VOLUME_WITH(name, labels)                                                                  \
    "{'Type':'volume','Source':'" name "','Target':'/" name "','VolumeOptions':{'Labels':{" labels \
    "}}}"

/* A service of the stack. All texts are members of JSON objects, with ' for ", and may be NULL. */
struct part {
    const char *name;
    const char *labels; /* each begins with a comma */
    const char *task;
    unsigned replicas; /* 0: one */
    const char *more;  /* begins with a comma, and replaces the mode if it has one */
};

void stack_begin(void);
/* Each node reports a direct way to the others, and a registry that has the image. */
void stack_report_all(void);
void stack_spec(const struct part *part, char *out, size_t cap);
struct id stack_add_at_once(struct part part); /* without waiting for its tasks */
struct id stack_add(struct part part);
void stack_run(int seconds);

size_t holder_of(const char *volume);
size_t running_on(const struct id *service, size_t node);

#endif /* TESTS_UNIT_NODE_MANAGER_SUPPORT_STACK_H */
