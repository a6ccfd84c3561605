/* chaos/lab/image.h - Makes the image for those services of a scenario that name none: busybox with
 * a web server. */
#ifndef CHAOS_LAB_IMAGE_H
#define CHAOS_LAB_IMAGE_H

#include "base/attr.h"
#include "base/buf.h"
#include "base/errmsg.h"

/* Appends a root file system as tar. ERR_UNSUPPORTED: there is no static busybox here */
NODISCARD int image_make(struct buf *tar, struct errmsg *why);

#endif /* CHAOS_LAB_IMAGE_H */
