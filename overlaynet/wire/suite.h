/* overlaynet/wire/suite.h - Numbers the ciphers for container traffic, as nodes name them to each
 * other. */
#ifndef OVERLAYNET_WIRE_SUITE_H
#define OVERLAYNET_WIRE_SUITE_H

#define AEAD_KEY_LEN 32
#define AEAD_TAG_LEN 16
#define AEAD_AD_LEN  16 /* always the packet header */

enum aead_suite {
    AEAD_AES256GCM = 1, /* bits of a set; the lowest bit that both sides have is preferred */
    AEAD_CHACHA20POLY1305 = 2,
};

#endif /* OVERLAYNET_WIRE_SUITE_H */
