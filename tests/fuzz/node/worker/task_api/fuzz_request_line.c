/* The first line of a task's request: enough bytes always decide, and a name is one part of the path. */
#include <string.h>

#include "base/check.h"
#include "node/worker/task_api/request_line.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char name[REQUEST_NAME_MAX];
    const enum request_subject subject = request_line_read(slice_of(data, len), name);

    CHECK(subject != SUBJECT_UNDECIDED || len < REQUEST_LINE_PEEK);
    if (subject >= SUBJECT_INSPECTION)
        CHECK(name[0] != '\0' && strpbrk(name, "/? \r\n") == NULL);
    return 0;
}
