/* The start of a task's log, which its program may have written. A note is shorter than the log. */
#include "base/check.h"
#include "node/client/stack/plan/file_notes.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    json_auto_t *notes = file_notes_parse(slice_of(data, len));

    EACH_ITEM (note, notes)
        CHECK(json_string_length(at(note.value, "File")) +
                  json_string_length(at(note.value, "Reason")) <
              len);
    return 0;
}
