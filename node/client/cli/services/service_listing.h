/* node/client/cli/services/service_listing.h - Prints services and their tasks as tables. */
#ifndef NODE_CLIENT_CLI_SERVICES_SERVICE_LISTING_H
#define NODE_CLIENT_CLI_SERVICES_SERVICE_LISTING_H

#include "node/client/cli/client/calls.h"

int service_listing_run_list(struct invocation *in);       /* service ls */
int service_listing_run_tasks(struct invocation *in);      /* service ps SERVICE.. */
int service_listing_run_node_tasks(struct invocation *in); /* node ps [NODE..] */
extern const struct option_def task_list_options[];        /* of every command that lists tasks */

/* The same of other services. Takes `services`; NULL stands for an error that has been printed. */
int service_listing_print(struct invocation *in, json_t *services);
int service_listing_print_tasks(struct invocation *in, char *const *names, size_t count);

/* As Docker's table has them: "replicated job", "1/2 (3/5 completed)". Pure. */
const char *service_mode_text(const json_t *service);
const char *service_replicas_text(const json_t *service, char *out, size_t len);

/* How much of an image's name a table of tasks shows: as in Docker, no digest after a tag. Pure. */
size_t service_image_short_len(const char *image);

/* Sorts the tasks of one service by slot, and those of a slot newest first. False: out of memory. */
bool service_tasks_sort(json_t *tasks);

/* By id or name; NULL after an error, which has been printed. The caller owns the result. */
json_t *service_get(struct invocation *in, const char *name);

#endif /* NODE_CLIENT_CLI_SERVICES_SERVICE_LISTING_H */
