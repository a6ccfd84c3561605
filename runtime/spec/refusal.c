/* crun prints
 *     executable file `web` not found in $PATH: No such file or directory
 *     open executable: Permission denied
 * or in later versions
 *     executable file `/web` not found: No such file or directory
 *     the path `/etc/passwd` exists but it is not executable, the path `/etc` is not a regular file
 * and runc, with backslashes before the quotes if the line is in its log format
 *     exec: "web": executable file not found in $PATH
 *     exec: "/web": stat /web: no such file or directory
 *     exec: "/etc": is a directory, exec: "/etc/passwd": permission denied */
#include "runtime/spec/refusal.h"

#include <string.h>

static bool has(const char *words, const char *phrase)
{
    return strstr(words, phrase) != NULL;
}

bool refusal_is_from_crun(const char *words)
{
    return has(words, "executable file `") || has(words, "open executable: ") ||
           has(words, "` exists but it is not executable") || has(words, "` is not a regular file");
}

int refusal_exit_code(const char *words)
{
    if (!refusal_is_from_crun(words) && !has(words, "exec: \"") && !has(words, "exec: \\\""))
        return REFUSAL_OTHER;
    if (has(words, "not found in $PATH") || has(words, "` not found") ||
        has(words, ": no such file or directory"))
        return REFUSAL_NOT_FOUND;
    return REFUSAL_NOT_EXECUTABLE;
}

int refusal_explain(struct errmsg *f, const char *program)
{
    /* A whole command, or a variable, that is mistaken for the program may contain a password. */
    const int code = refusal_exit_code(f->text),
              len = (int)MIN(strcspn(program, " \t\n="), (size_t)300);
    const char *cut = program[len] == '\0' ? "" : "...",
               *advice = program[len] == '\0'
                             ? ""
                             : "; give the program and its arguments as separate words";

    if (code == REFUSAL_NOT_EXECUTABLE)
        return errmsg_set(f, code, "permission denied: cannot execute \"%.*s%s\"", len, program,
                          cut);
    if (code == REFUSAL_NOT_FOUND)
        return errmsg_set(f, code, "%s: \"%.*s%s\"%s",
                          memchr(program, '/', (size_t)len) == NULL
                              ? "executable file not found in $PATH"
                              : "no such file or directory",
                          len, program, cut, advice);
    return code;
}
