/* Runs a fuzz target as a plain test: replay CORPUS. It gets each file of the corpus, and damaged
 * copies of it. The damage depends only on the file's name, so every run tries the same inputs. */
#include <dirent.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/prng.h"

#define COPIES_PER_FILE 100

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* In memory of exactly that size, so that a sanitizer sees a read past the end. */
static uint8_t *copy_of(const uint8_t *data, size_t size)
{
    uint8_t *copy = malloc(size > 0 ? size : 1);

    CHECK(copy != NULL);
    return memcpy(copy, data, size);
}

static void run_damaged(const uint8_t *data, size_t size, struct prng *random)
{
    static const uint8_t telling[] = { 0, 1, 0x7f, 0x80, 0xff, '\n', ' ', '"', ':', '9', '-' };
    size_t len = prng_chance(random, 0.25) ? prng_range(random, 1, size) : size;
    uint8_t *copy = copy_of(data, len);

    for (uint64_t changes = prng_range(random, len == size, 3); changes > 0; changes--) {
        uint8_t byte = prng_chance(random, 0.5) ? telling[prng_below(random, sizeof(telling))]
                                                : data[prng_below(random, size)];

        copy[prng_below(random, len)] = byte;
    }
    (void)LLVMFuzzerTestOneInput(copy, len);
    free(copy);
}

static int replay_file(const char *corpus, const char *name)
{
    char path[4096];
    struct prng random;
    uint8_t *data = NULL;
    long size = -1;
    int rc = -1;
    FILE *f;

    (void)snprintf(path, sizeof(path), "%s/%s", corpus, name);
    (void)fprintf(stderr, "%s\n", path); /* the last one is to blame for a crash */
    f = fopen(path, "rb");
    if (f == NULL)
        return -1;
    if (fseek(f, 0, SEEK_END) == 0)
        size = ftell(f);
    if (size >= 0 && fseek(f, 0, SEEK_SET) == 0)
        data = malloc(size > 0 ? (size_t)size : 1);
    if (data != NULL && fread(data, 1, (size_t)size, f) == (size_t)size)
        rc = LLVMFuzzerTestOneInput(data, (size_t)size);
    prng_init(&random, 1);
    random = prng_fork(&random, name);
    for (int i = 0; rc == 0 && size > 0 && i < COPIES_PER_FILE; i++)
        run_damaged(data, (size_t)size, &random);
    free(data);
    (void)fclose(f); /* read only */
    return rc;
}

int main(int argc, char **argv)
{
    const uint8_t nothing[1] = { 0 };
    struct dirent **files;
    int count, replayed = 0, rc = 0;

    if (argc != 2) {
        (void)fprintf(stderr, "usage: %s CORPUS\n", argv[0]);
        return 2;
    }
    (void)LLVMFuzzerTestOneInput(nothing, 0);
    count = scandir(argv[1], &files, NULL, alphasort);
    for (int i = 0; i < count; i++) {
        if (rc == 0 && files[i]->d_name[0] != '.') {
            rc = replay_file(argv[1], files[i]->d_name);
            replayed++;
        }
        free(files[i]);
    }
    if (count >= 0)
        free(files);
    if (rc != 0 || replayed == 0) {
        (void)fprintf(stderr, "%s: the corpus is empty or cannot be read\n", argv[1]);
        return 1;
    }
    printf("%d inputs replayed\n", replayed);
    return 0;
}
