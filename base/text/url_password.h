/* base/text/url_password.h - Takes the passwords of URLs out of a message. */
#ifndef BASE_TEXT_URL_PASSWORD_H
#define BASE_TEXT_URL_PASSWORD_H

/* Replaces the password of each URL in `text` with an asterisk. In a web address, a user without a password is
 * replaced too, because it may be a token. */
void url_password_hide(char *text);

#endif /* BASE_TEXT_URL_PASSWORD_H */
