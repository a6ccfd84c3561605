/* overlaynet/kernel/nft.h - Loads nf_tables rules into the kernel, in the thread's network
 * namespace.
 *
 * As text by nft(8), because its library is under the GPL: 10 ms, mostly the start of a process.
 * As a batch (nft_batch.h) over a socket of our own: less than one, for what is loaded often. */
#ifndef OVERLAYNET_KERNEL_NFT_H
#define OVERLAYNET_KERNEL_NFT_H

#include <stddef.h>

#include "base/attr.h"
#include "base/errmsg.h"
#include "overlaynet/rules/nft_batch.h"

#define NFT_TEXT_MAX (64 << 20)

/* Runs `nft -f -` with `text` in the thread's network namespace: one transaction. Waits for it. On
 * failure `why` has the first line of nft's messages.
 *   -ENOENT (no nft), ERR_INVALID (refused), ERR_TIMEOUT, errors of posix_spawn and pipe */
NODISCARD int nft_load(const char *text, struct errmsg *why);

/* Whether nft is older than 1.0.6, as in Ubuntu 22.04, and needs simpler rules. The first call runs it. */
bool nft_is_old(void);

/* Carries out a batch that has ended: all of it or nothing. If it deletes anything, the call also waits
 * for an RCU grace period, 10 ms or more.
 *   -ENOENT (a name in it is not there), -EOPNOTSUPP (an expression that the kernel lacks), errors
 *   of the kernel and of socket(2) */
NODISCARD int nft_send(const struct nft_batch *b);

/* Ends the batch, sends it, and frees it in any case. Fails as nft_batch_end() and nft_send(). */
NODISCARD int nft_finish(struct nft_batch *b);

/* As nft_send() without that wait, which happens in nft_close(). It uses *socket, in whichever namespace that
 * was opened, or opens it in the thread's if it is NULL. The caller owns it; a failure makes it NULL. */
struct mnl_socket;
NODISCARD int nft_send_keeping(const struct nft_batch *b, struct mnl_socket **socket);
void nft_close(struct mnl_socket *socket); /* accepts NULL */

#endif /* OVERLAYNET_KERNEL_NFT_H */
