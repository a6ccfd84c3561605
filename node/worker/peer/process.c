/* node/worker/peer/process.c - Gives a stream of the runtime the calls of a process. */
#include "node/worker/peer/process.h"

static int local_write(void *process, struct slice bytes)
{
    return runtime_stream_write(process, bytes);
}

static void local_shut_input(void *process)
{
    runtime_stream_shut_input(process);
}

static void local_resize(void *process, uint16_t rows, uint16_t columns)
{
    runtime_stream_resize(process, rows, columns);
}

static void local_hold(void *process, bool is_held)
{
    (is_held ? runtime_stream_hold : runtime_stream_resume)(process);
}

static void local_close(void *process)
{
    runtime_stream_close(process);
}

const struct process_ops process_local_ops = { .write = local_write,
                                               .shut_input = local_shut_input,
                                               .resize = local_resize,
                                               .hold = local_hold,
                                               .close = local_close };
