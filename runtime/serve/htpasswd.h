/* runtime/serve/htpasswd.h - Checks passwords against a file of lines "USER:HASH", with the hashes
 * of crypt(5). */
#ifndef RUNTIME_SERVE_HTPASSWD_H
#define RUNTIME_SERVE_HTPASSWD_H

#define HTPASSWD_HASH_MAX 384

/* `text` is the file. False: no such user, or a hash that does not begin with "$". */
bool htpasswd_find(const char *text, const char *user, char hash[HTPASSWD_HASH_MAX]);
bool htpasswd_accepts(const char *text, const char *user, const char *password);

#endif /* RUNTIME_SERVE_HTPASSWD_H */
