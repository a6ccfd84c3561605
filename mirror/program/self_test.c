/* Proves that this machine can mount a mirrored volume, by doing so with a tiny one.
 *
 * The test takes the path of a real volume: mkfs.ext4, a server process, FUSE, a loop device and ext4. Its
 * image is on a tmpfs in a mount namespace of its own. So a full disk does not fail the test, and nothing
 * remains when the process ends. */
#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include <sodium.h>

#include "base/sys/process.h"
#include "mirror/control.h"
#include "mirror/ext4.h"
#include "mirror/image.h"
#include "mirror/program/commands.h"

#define IMAGE_LEN  (8 * MIB) /* the smallest size for which mkfs.ext4 creates a journal */
#define TIMEOUT_S  60        /* SIGALRM then ends the test, and with it the server */
#define SCRATCH_FS "tmpfs"

static int make_image(const char *dir, struct errmsg *why)
{
    const struct path files = path_of("%s/files", dir);
    int rc;

    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0 ||
        mount("shoal", dir, SCRATCH_FS, 0, "mode=700") < 0)
        return errmsg_system(why, -errno, "cannot mount a " SCRATCH_FS " on %s", dir);
    rc = dir_make(path_of("%s/" EXT4_DATA_DIR, files.text).text, 0700);
    if (rc == 0)
        rc = mirror_image_allocate(dir, IMAGE_LEN);
    if (rc == 0 && ext4_format(path_of("%s/image", dir).text, files.text, why) < 0)
        return -EIO;
    if (rc == 0)
        rc = mirror_image_complete(dir);
    return rc < 0 ? errmsg_system(why, rc, "cannot make an image for the test") : 0;
}

/* Tells the server process that its copy is the holder. Waits for the reply, because the server
 * refuses to serve a mount until then. */
static int make_holder(const char *dir, const uint8_t key[MIRROR_KEY_LEN])
{
    struct mirror_packet packet = { .command.set = {
                                        .epoch = 1, .version = 1, .size = IMAGE_LEN } };
    int control = mirror_control_connect(dir), rc, fd;

    memcpy(packet.command.set.holder.key, key, MIRROR_KEY_LEN);
    rc = control < 0 ? control : mirror_control_send(control, &packet);
    if (rc == 0)
        rc = poll(&(struct pollfd){ control, POLLIN, 0 }, 1, -1) < 0 ? -errno : 0;
    if (rc == 0)
        rc = mirror_control_receive(control, &packet, &fd);
    fd_close(control);
    return rc;
}

static int start_holder(const char *dir, struct errmsg *why)
{
    struct process_child server = { 0 };
    struct mirror_image image;
    int rc = mirror_image_open(dir, &image);

    if (rc < 0)
        return errmsg_system(why, rc, "cannot open the image for the test");
    rc = mirror_server_start(&server, "serve-test", dir, &image, why);
    if (rc == 0 && (rc = make_holder(dir, image.key)) < 0 && process_child_poll(&server, why) >= 0)
        errmsg_system(why, rc, "the server process does not answer");
    mirror_image_close(&image);
    return rc;
}

int self_test(const char *dir, struct errmsg *why)
{
    const struct path target = path_of("%s/files", dir);
    int rc = sodium_init() < 0 ? errmsg_set(why, -EIO, "there is no source of randomness") : 0;

    (void)alarm(TIMEOUT_S);
    if (rc == 0)
        rc = make_image(dir, why);
    if (rc == 0)
        rc = start_holder(dir, why);
    if (rc == 0)
        rc = mount_copy(dir, target.text, "", /*syncs_writes=*/false, why);
    if (rc < 0)
        return rc;
    ext4_restore_flushes(ext4_device_of(target.text).text); /* the mount ends with this process */
    rc = file_replace_in(target.text, "file", slice_of_str("data"), 0600, FILE_SYNCED);
    return rc < 0 ? errmsg_system(why, rc, "cannot write to a mounted image") : 0;
}
