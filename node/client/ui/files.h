/* node/client/ui/files.h - Finds the files of the web page, which are built into the program. */
#ifndef NODE_CLIENT_UI_FILES_H
#define NODE_CLIENT_UI_FILES_H

struct ui_file {
    const char *name; /* in the URL; "" for the page itself */
    const char *type;
    const char *text;
};

const struct ui_file *ui_file_named(const char *name); /* static; NULL: none */

#endif /* NODE_CLIENT_UI_FILES_H */
