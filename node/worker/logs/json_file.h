/* node/worker/logs/json_file.h - Writes a container's output to a file in the format of Docker's log driver
 * json-file, for log shippers that read such files.
 *
 * The file is STATE/containers/ID/ID-json.log, as with Docker, and ID is the container's long ID. */
#ifndef NODE_WORKER_LOGS_JSON_FILE_H
#define NODE_WORKER_LOGS_JSON_FILE_H

#include "base/sys/file.h"
#include "node/worker/logs/queue.h"
#include "runtime/runtime.h"

struct json_file;

struct path json_file_path(const char *state_dir, const struct container_info *info);

struct json_file_config {
    struct uv_loop_s *loop;
    struct path path;
    uint64_t bytes_max;      /* of one file; 0 = 10 MiB */
    uint32_t count_max;      /* of files; 0 = 3 */
    struct log_queue *queue; /* borrowed until it is closed */
};

NODISCARD int json_file_open(const struct json_file_config *config,
                             struct json_file **out); /* -ENOMEM */
/* Writes what the queue has, on a thread. Packets leave the queue once they are written, or lost by an error. */
void json_file_poke(struct json_file *f);
/* `on_closed` comes from the loop, once the queue is empty. */
void json_file_close(struct json_file *f, void (*on_closed)(void *owner), void *owner);

/* Removes the files of the containers that `is_wanted` does not know by their long ID. */
void json_file_sweep(const char *state_dir, bool (*is_wanted)(void *arg, const char *long_id),
                     void *arg);

#endif /* NODE_WORKER_LOGS_JSON_FILE_H */
