/* Images from other nodes, between whole nodes. The registry of their names is a closed port of this
 * network namespace, so only nodes can have them. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>

#include <sodium.h>

#include "base/err.h"
#include "node/daemon/member/member_impl.h"
#include "support_hosts.h"
#include "tests/support/unit.h"

#define NAME "127.0.0.1:1/web:1"

static struct hosts hosts;

/* --- Calls that are waited for */

struct call {
    bool is_done;
    int err;
    char message[512], digest[128];
};

static void on_done(void *owner, int err, const char *message)
{
    struct call *c = owner;

    assert_false(c->is_done);
    c->is_done = true;
    c->err = err;
    (void)snprintf(c->message, sizeof(c->message), "%s", message == NULL ? "" : message);
}

static void on_image(void *owner, int err, const char *message, const struct image_info *image)
{
    struct call *c = owner;

    on_done(c, err, message);
    if (image != NULL)
        (void)snprintf(c->digest, sizeof(c->digest), "%s", image->manifest_digest);
}

static struct call fetch(struct host_node *n, const char *reference)
{
    struct call c = { .is_done = false };

    member_fetch_image(n->member, reference, NULL, NULL, on_done, &c);
    HOSTS_UNTIL(&hosts, c.is_done);
    print_message("  %s: %d %s\n", reference, c.err, c.message);
    return c;
}

static struct call inspect(struct host_node *n, const char *reference)
{
    struct call c = { .is_done = false };

    runtime_image_inspect(n->runtime, reference, on_image, &c);
    HOSTS_UNTIL(&hosts, c.is_done);
    return c;
}

/* An image of one layer with one file of random bytes; returns its digest in `c.digest`. */
static struct call make_image(struct host_node *n, size_t kib)
{
    char command[256], path[80];
    struct call c = { .is_done = false };

    (void)snprintf(path, sizeof(path), "%s/image.tar", hosts.dir);
    (void)snprintf(command, sizeof(command),
                   "cd %s && head -c %zuk /dev/urandom >file && tar -cf %s file", hosts.dir, kib,
                   path);
    assert_int_equal(system(command), 0);
    runtime_image_import(n->runtime, path, -1, NAME, NULL, on_image, &c);
    HOSTS_UNTIL(&hosts, c.is_done);
    assert_int_equal(c.err, 0);
    return c;
}

/* --- A node that answers every question about an image with its own */

struct answer {
    char digest[80];
    char text[1024];
};

static struct {
    struct answer blobs[4];
    size_t count;
} served;

static const char *serve(const char *text)
{
    uint8_t hash[crypto_hash_sha256_BYTES];
    struct answer *a = &served.blobs[served.count++];

    (void)snprintf(a->text, sizeof(a->text), "%s", text);
    assert_int_equal(crypto_hash_sha256(hash, (const uint8_t *)text, strlen(text)), 0);
    strcpy(a->digest, "sha256:");
    (void)sodium_bin2hex(a->digest + 7, sizeof(a->digest) - 7, hash, sizeof(hash));
    return a->digest;
}

static void ignore_data(void *ctx, struct link_stream *s, struct slice data)
{
    (void)ctx;
    link_stream_consume(s, data.len);
}

static void ignore_finish(void *ctx, struct link_stream *s, int status)
{
    (void)ctx;
    (void)s;
    (void)status;
}

static void ignore_closed(void *ctx, struct link_stream *s, int reason)
{
    (void)ctx;
    (void)s;
    (void)reason;
}

static int on_stream(void *ctx, const struct link_peer *from, enum link_channel channel,
                     struct slice header, struct link_stream *stream)
{
    static const struct link_stream_callbacks callbacks = { .on_data = ignore_data,
                                                            .on_finish = ignore_finish,
                                                            .on_closed = ignore_closed };
    const char *answer = served.blobs[served.count - 1].digest; /* the manifest is the last */

    (void)ctx;
    (void)from;
    (void)channel;
    if (header.len > 5 && memcmp(header.ptr, "blob ", 5) == 0) {
        answer = NULL;
        for (size_t i = 0; i < served.count; i++)
            if (slice_equal(slice_of(header.ptr + 5, header.len - 5),
                            slice_of_str(served.blobs[i].digest)))
                answer = served.blobs[i].text;
    }
    if (answer == NULL)
        return ERR_NOT_FOUND;
    link_stream_accept(stream, &callbacks, NULL);
    assert_int_equal(link_stream_write(stream, slice_of_str(answer)), 0);
    link_stream_finish(stream, 0);
    return 0;
}

/* `n` has one image, of the architecture, and means it whatever it is asked for. */
static void serve_one_image(struct host_node *n, const char *architecture)
{
    char text[1024];
    const char *config;

    served.count = 0;
    (void)snprintf(text, sizeof(text),
                   "{\"architecture\":\"%s\",\"os\":\"linux\",\"config\":{},"
                   "\"rootfs\":{\"type\":\"layers\",\"diff_ids\":[]}}",
                   architecture);
    config = serve(text);
    (void)snprintf(text, sizeof(text),
                   "{\"schemaVersion\":2,"
                   "\"mediaType\":\"application/vnd.oci.image.manifest.v1+json\","
                   "\"config\":{\"mediaType\":\"application/vnd.oci.image.config.v1+json\","
                   "\"digest\":\"%s\",\"size\":%zu},\"layers\":[]}",
                   config, strlen(served.blobs[0].text));
    (void)serve(text);
    links_handle(member_links(n->member), LINK_BLOBS,
                 &(struct link_handler){ .on_stream = on_stream });
}

/* --- Tests */

static int open_cluster(UNUSED void **state)
{
    hosts_open(&hosts, 3);
    assert_int_equal(host_init(&hosts.nodes[0]), 0);
    assert_int_equal(host_join(&hosts.nodes[1], &hosts.nodes[0], ROLE_WORKER), 0);
    assert_int_equal(host_join(&hosts.nodes[2], &hosts.nodes[0], ROLE_WORKER), 0);
    for (size_t i = 0; i < 3; i++) /* each knows the other two */
        HOSTS_UNTIL(&hosts, hosts.nodes[i].member->members.rows.count == 2);
    return 0;
}

static int close_cluster(UNUSED void **state)
{
    hosts_close(&hosts);
    return 0;
}

TEST(test_an_image_of_any_node_is_found)
{
    struct call made = make_image(&hosts.nodes[1], 300);

    assert_int_equal(fetch(&hosts.nodes[2], NAME).err, 0);
    assert_string_equal(inspect(&hosts.nodes[2], NAME).digest, made.digest);
}

TEST(test_a_digest_means_that_image_whatever_a_node_answers)
{
    char reference[160];
    struct call c;

    serve_one_image(&hosts.nodes[1], "amd64");
    (void)snprintf(reference, sizeof(reference), NAME "@sha256:%064d", 1);
    c = fetch(&hosts.nodes[2], reference);
    assert_true(c.err < 0);
    assert_non_null(strstr(c.message, "cannot fetch it from node"));
    assert_non_null(strstr(c.message, host_id(&hosts.nodes[1])->text));
    assert_int_equal(inspect(&hosts.nodes[2], reference).err, ERR_NOT_FOUND);
}

TEST(test_an_image_for_another_platform_leads_to_the_next_node)
{
    struct call made = make_image(&hosts.nodes[1], 1);

    serve_one_image(&hosts.nodes[0], "s390x"); /* with a link already: it is asked first */
    assert_int_equal(fetch(&hosts.nodes[2], NAME).err, 0);
    assert_string_equal(inspect(&hosts.nodes[2], NAME).digest, made.digest);
}

TEST(test_a_full_disk_is_named)
{
    struct host_node *n = &hosts.nodes[2];
    char path[96];
    struct call c;

    (void)make_image(&hosts.nodes[1], 3000);
    host_node_stop(n);
    (void)snprintf(path, sizeof(path), "%s/runtime", n->state_dir);
    assert_int_equal(mount("none", path, "tmpfs", 0, "size=1m"), 0);
    host_node_start(n);
    HOSTS_UNTIL(&hosts, n->member->members.rows.count == 2);
    c = fetch(n, NAME);
    assert_int_equal(c.err, -ENOSPC);
    assert_non_null(strstr(c.message, "cannot store it on this node: "));
    host_node_stop(n);
    assert_int_equal(umount(path), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_an_image_of_any_node_is_found, open_cluster,
                                        close_cluster),
        cmocka_unit_test_setup_teardown(test_a_digest_means_that_image_whatever_a_node_answers,
                                        open_cluster, close_cluster),
        cmocka_unit_test_setup_teardown(test_an_image_for_another_platform_leads_to_the_next_node,
                                        open_cluster, close_cluster),
        cmocka_unit_test_setup_teardown(test_a_full_disk_is_named, open_cluster, close_cluster),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
