/* What is accepted fits into one line of authorized_keys or of a request, and reads back the same. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/shared/remote/credential.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = strndup((const char *)data, len), fingerprint[SSH_FINGERPRINT_MAX];
    uint8_t digest[CREDENTIAL_DIGEST_LEN];
    struct ssh_key key;

    CHECK(text != NULL);
    if (ssh_key_parse(text, &key) == 0) {
        CHECK(strcspn(text, "\r\n\",") >= key.words.len);
        ssh_fingerprint_format(key.digest, fingerprint);
        CHECK(ssh_fingerprint_parse(fingerprint, digest) == 0);
        CHECK(memcmp(digest, key.digest, sizeof(digest)) == 0);
    }
    if (ssh_fingerprint_parse(text, digest) == 0) {
        ssh_fingerprint_format(digest, fingerprint);
        CHECK(strcmp(fingerprint, text) == 0);
    }
    if (access_token_is_whole(text))
        CHECK(strpbrk(text, " \r\n") == NULL);
    free(text);
    return 0;
}
