/* base/text/endpoint.h - Splits a text of the form HOST:PORT into its parts. */
#ifndef BASE_TEXT_ENDPOINT_H
#define BASE_TEXT_ENDPOINT_H

#include "base/attr.h"
#include "base/slice.h"

/* Borrows from the text. Neither part is checked, and either may be empty. */
struct endpoint_text {
    struct slice host; /* without brackets */
    const char *port;  /* NULL: none */
    bool has_brackets;
};

/* "host:80", "host", "[fd00::1]:80", "[fd00::1]". Without brackets, a text with several colons is
 * an IPv6 address without a port. False: the bracket is not closed, or no port follows it. */
NODISCARD bool endpoint_split(const char *text, struct endpoint_text *out);

/* Copies the host as a string. False: it is empty, or does not fit. */
NODISCARD bool endpoint_host(const struct endpoint_text *e, char *out, size_t cap);

/* False: there is none, or it is not a number from 0 to 65535. */
NODISCARD bool endpoint_port(const struct endpoint_text *e, uint16_t *out);

#endif /* BASE_TEXT_ENDPOINT_H */
