/* The probe of the disk, and the uses of images, reach the disk and not only the page cache. */
#include <unistd.h>

#include "node/worker/space/disk_probe.h"
#include "node/worker/space/image_uses.h"
#include "tests/support/flushes.h"

TEST(test_a_round_of_the_probe_flushes_its_file)
{
    struct disk_probe probe = { 0 };

    while (probe.round == NULL)
        disk_probe_tick(&probe, ".");
    while (probe.round != NULL) {
        (void)usleep(1000);
        probe.ticks = 0; /* or the next round would begin at once */
        disk_probe_tick(&probe, ".");
    }
    expect_flush("write */.probe", "flush */.probe", NULL);
}

TEST(test_the_uses_of_images_are_saved)
{
    assert_int_equal(image_uses_save(".", &(struct image_uses){ 0 }), 0);
    expect_saved("top", "image-uses");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FLUSH_TEST(test_a_round_of_the_probe_flushes_its_file),
        FLUSH_TEST(test_the_uses_of_images_are_saved),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
