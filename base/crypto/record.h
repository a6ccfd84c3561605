/* base/crypto/record.h - Encrypts and decrypts a record of a link in place. Bytes and errors are
 * those of noise_seal() and noise_open() without associated data, but this is faster for bulk. */
#ifndef BASE_CRYPTO_RECORD_H
#define BASE_CRYPTO_RECORD_H

#include "base/noise.h"

/* "SM", in the place of the first length: the connection is for the copy of a mirrored volume. */
#define RECORD_MIRROR_MARK 0x534d
/* "SH", sent in place of the first record length. It says that a volume's mirror has opened this
 * connection to reach the holder (the node on which the volume is in use). */
#define RECORD_HOLDER_MARK 0x5348

/* The tag follows the `len` bytes. */
NODISCARD int record_seal(struct noise_cipher *c, uint8_t *bytes, size_t len);

/* `len` includes the tag. After an error the bytes are undefined. */
NODISCARD int record_open(struct noise_cipher *c, uint8_t *bytes, size_t len);

#endif /* BASE_CRYPTO_RECORD_H */
