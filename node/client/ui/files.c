/* Builds the files of the web page into the program, and finds them by name. */
#include "node/client/ui/files.h"

#include <string.h>

#include "base/attr.h"

#define SCRIPT "text/javascript"

/* Unsigned, because the text is UTF-8. */
static const unsigned char ui_index[] = {
#embed "page/index.html" suffix(, 0)
};
static const unsigned char ui_style[] = {
#embed "page/style.css" suffix(, 0)
};
static const unsigned char ui_elements[] = {
#embed "page/elements.js" suffix(, 0)
};
static const unsigned char ui_model[] = {
#embed "page/model.js" suffix(, 0)
};
static const unsigned char ui_parts[] = {
#embed "page/parts.js" suffix(, 0)
};
static const unsigned char ui_usage[] = {
#embed "page/usage.js" suffix(, 0)
};
static const unsigned char ui_timeline[] = {
#embed "page/timeline.js" suffix(, 0)
};
static const unsigned char ui_points[] = {
#embed "page/points.js" suffix(, 0)
};
static const unsigned char ui_promises[] = {
#embed "page/promises.js" suffix(, 0)
};
static const unsigned char ui_logs[] = {
#embed "page/logs.js" suffix(, 0)
};
static const unsigned char ui_lists[] = {
#embed "page/lists.js" suffix(, 0)
};
static const unsigned char ui_pages[] = {
#embed "page/pages.js" suffix(, 0)
};
static const unsigned char ui_main[] = {
#embed "page/main.js" suffix(, 0)
};

#define ROW(name, type, text) name, type "; charset=utf-8", (const char *)(text)
static const struct ui_file files[] = {
    { ROW("", "text/html", ui_index) },          { ROW("style.css", "text/css", ui_style) },
    { ROW("elements.js", SCRIPT, ui_elements) }, { ROW("model.js", SCRIPT, ui_model) },
    { ROW("parts.js", SCRIPT, ui_parts) },       { ROW("usage.js", SCRIPT, ui_usage) },
    { ROW("timeline.js", SCRIPT, ui_timeline) }, { ROW("points.js", SCRIPT, ui_points) },
    { ROW("promises.js", SCRIPT, ui_promises) }, { ROW("logs.js", SCRIPT, ui_logs) },
    { ROW("lists.js", SCRIPT, ui_lists) },       { ROW("pages.js", SCRIPT, ui_pages) },
    { ROW("main.js", SCRIPT, ui_main) },
};

const struct ui_file *ui_file_named(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        if (strcmp(files[i].name, name) == 0)
            return &files[i];
    return NULL;
}
