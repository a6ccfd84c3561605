/* Builds the files of the web page into the program, and finds them by name. */
#include "node/client/ui/files.h"

#include <string.h>

#include "base/attr.h"
#include "base/embed.h"

#define SCRIPT "text/javascript"

/* Symbol, file, name in the URL, type. */
#define FILES(X)                                         \
    X(ui_index, "index.html", "", "text/html")           \
    X(ui_style, "style.css", "style.css", "text/css")    \
    X(ui_elements, "elements.js", "elements.js", SCRIPT) \
    X(ui_model, "model.js", "model.js", SCRIPT)          \
    X(ui_parts, "parts.js", "parts.js", SCRIPT)          \
    X(ui_usage, "usage.js", "usage.js", SCRIPT)          \
    X(ui_timeline, "timeline.js", "timeline.js", SCRIPT) \
    X(ui_points, "points.js", "points.js", SCRIPT)       \
    X(ui_promises, "promises.js", "promises.js", SCRIPT) \
    X(ui_logs, "logs.js", "logs.js", SCRIPT)             \
    X(ui_lists, "lists.js", "lists.js", SCRIPT)          \
    X(ui_pages, "pages.js", "pages.js", SCRIPT)          \
    X(ui_main, "main.js", "main.js", SCRIPT)

#define EMBED(symbol, file, name, type) EMBED_TEXT(symbol, PAGE_DIR "/" file);
FILES(EMBED)

#define ROW(symbol, file, name, type) { name, type "; charset=utf-8", symbol },
static const struct ui_file files[] = { FILES(ROW) };

const struct ui_file *ui_file_named(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        if (strcmp(files[i].name, name) == 0)
            return &files[i];
    return NULL;
}
