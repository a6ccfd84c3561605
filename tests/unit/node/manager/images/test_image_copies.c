/* Which nodes keep an image, where it would be after a loss, and what has its last copy on a node. */
#include "base/collections/omap_records.h"
#include "base/err.h"
#include "node/manager/images/image_keepers.h"
#include "node/manager/images/image_sources.h"
#include "node/manager/storage/volumes/last_copies.h"
#include "node/shared/object/image_name.h"
#include "tests/unit/node/manager/support_sketch.h"

#define HEX(c)    c c c c c c c c
#define DIGEST(c) "@sha256:" HEX(HEX(c))
#define APP       "app:1" DIGEST("a")
#define OLD       "app:1" DIGEST("b")
#define BUILT     "shoal.alt/app:1" DIGEST("c")
#define INSIDE    "h3:5000/app:1" DIGEST("a")
#define BEHIND    "192.0.2.7:5000/app:1" DIGEST("a")
#define SHORT     "app:1@sha256:aaaaaaaaaaaa"

/* A sketch has these small numbers in place of keys. */
static const char *const images[] = { NULL, APP, OLD, BUILT, "app:1", INSIDE, BEHIND };
#define IS_APP    "1"
#define IS_OLD    "2"
#define IS_BUILT  "3"
#define IS_TAG    "4"
#define IS_INSIDE "5"
#define IS_BEHIND "6"

#define HAS(h, image)    " " #h ".images.list.0.keys.0=" image " "
#define KEEPS(h, image)  " " #h ".kept_images.0.reference=" image " "
#define FAILS(h)         KEEPS(h, APP) #h ".images.failures.0.key=" IS_APP " .message=broken "
#define PULLED(h, image) " " #h ".images.in_registry.0=" image " "
#define TAGGED(h)        " " #h ".images.list.0.keys.1=" IS_TAG " "
#define NODE(h)          " " #h ".images.listing=complete "
#define DRAINED(h)       " " #h ".availability=drain "
#define ARM(h)           " " #h ".architecture=arm64 "
#define BASELINE         NODE(h1) NODE(h2) NODE(h3) "h1.spec.role=manager s1.image=" APP HAS(h1, IS_APP)

static void translate(struct u64_list *keys, uint64_t (*key_of)(const char *))
{
    for (size_t i = 0; i < keys->count; i++)
        keys->items[i] = key_of(images[keys->items[i]]);
}

static void translate_node(struct node *n)
{
    struct node_images *all = &n->description.images;

    for (size_t i = 0; i < all->list.count; i++)
        translate(&all->list.items[i].keys, image_key);
    for (size_t i = 0; i < all->failures.count; i++)
        translate(&(struct u64_list){ &all->failures.items[i].key, 1 }, image_key);
    for (size_t i = 0; i < n->kept_images.count; i++)
        if (n->kept_images.items[i].base_of != 0)
            translate(&(struct u64_list){ &n->kept_images.items[i].base_of, 1 }, image_key);
    translate(&all->in_registry, image_registry_key);
    translate(&n->in_registry, image_registry_key);
}

static struct store *store_of(const char *baseline, const char *change)
{
    struct sketch sk = { 0 };
    struct store *s;

    sketch_apply(&sk, baseline);
    sketch_apply(&sk, change);
    for (size_t i = 0; i < ARRAY_LEN(sk.objects[OBJECT_NODE]); i++)
        if (sk.objects[OBJECT_NODE][i] != NULL)
            translate_node((struct node *)(void *)sk.objects[OBJECT_NODE][i]);
    s = sketch_store(&sk, "", "");
    sketch_clear(&sk);
    return s;
}

static const struct node *node_of(const struct store *s, const char *name)
{
    const struct id id = sketch_id(name);

    return store_node(s, &id);
}

/* Each row also runs with each allocation failing. `ask` returns false if it has noticed that. */
static void check_rows(const char *baseline, const struct sketch_case *cases, size_t count,
                       bool (*ask)(const struct store *s))
{
    size_t failures = 0;

    for (size_t i = 0; i < count; i++) {
        struct store *s = store_of(baseline, cases[i].change);
        bool was_short = true;

        for (unsigned fail_at = 1; was_short; fail_at++) {
            bool is_whole;

            sketch_answer[0] = '\0';
            oom_fail_at(fail_at);
            is_whole = ask(s);
            was_short = oom_has_failed();
            if (is_whole ? strcmp(sketch_answer, cases[i].expected) == 0 : was_short)
                continue;
            print_error("%s: \"%s\"\n", cases[i].why, sketch_answer);
            failures++;
            break;
        }
        oom_fail_at(0);
        store_free(s);
    }
    assert_int_equal(failures, 0);
}

/* --- Keepers */

static char letter_of(const char *reference)
{
    return strchr(reference, '@')[strlen("@sha256:")];
}

/* "h1a h2a+": both keep the image whose digest is all a, and h2 takes its tag. "h1?": it remembers an
 * answer of a registry. */
static bool say_keepers(const struct store *s)
{
    struct store_iter it;
    struct plan p;
    bool is_whole;

    plan_init(&p, s, (struct control_time){ .wall = STATE_NOW }, NULL);
    (void)image_keepers_reconcile(&p);
    STORE_EACH (&it, s, OBJECT_NODE, struct node, stored) {
        const struct node *n = plan_get_node(&p, &stored->id);

        for (size_t i = 0; n != NULL && i < n->kept_images.count; i++)
            say("%s%c%s ", node_name(n), letter_of(n->kept_images.items[i].reference),
                n->kept_images.items[i].takes_tag ? "+" : "");
        if (n != NULL && n->in_registry.count > 0)
            say("%s? ", node_name(n));
    }
    is_whole = p.err == 0;
    plan_deinit(&p);
    return is_whole;
}

TEST(test_a_needed_image_has_two_keepers)
{
    static const struct sketch_case cases[] = {
        { "a second node fetches it", "", "h1a h2a " },
        { "a node that has it is preferred", HAS(h3, IS_APP), "h1a h3a " },
        { "a keeper stays one", HAS(h2, IS_APP) HAS(h3, IS_APP) KEEPS(h2, APP) KEEPS(h3, APP),
          "h2a h3a " },
        { "a fetch is not disturbed", KEEPS(h3, APP) "h2.disk_room=9000000000", "h1a h3a " },
        { "the disk with more room", "h3.disk_room=9000000000", "h1a h3a " },
        { "an active node before a paused one", "h2.availability=pause", "h1a h3a " },
        { "a paused node will do", "-h3 h2.availability=pause", "h1a h2a " },
        { "not a drained node", DRAINED(h2), "h1a h3a " },
        { "not a node that is down", "h2.state=down" HAS(h2, IS_APP) KEEPS(h2, APP), "h1a h3a " },
        { "not a stopped daemon", "h2.stopped", "h1a h3a " },
        { "not an older node", "h2.images.listing=unlisted" KEEPS(h2, APP), "h1a h3a " },
        { "not a full disk", "h2.disk_full", "h1a h3a " },
        { "not a disk without room for twice its size",
          "-h3 h1.images.list.0.size=600000000 h2.disk_room=900000000", "h1a " },
        { "not another architecture", ARM(h2), "h1a h3a " },
        { "but for an image without one", ARM(h2) "h1.images.list.0.is_portable", "h1a h2a " },
        { "each architecture has two", ARM(h3) HAS(h3, IS_APP) NODE(h4) ARM(h4),
          "h1a h2a h3a h4a " },
        { "after a failure another node tries too", FAILS(h2), "h1a h2a h3a " },
        { "until that one has it", FAILS(h2) HAS(h3, IS_APP), "h1a h3a " },
        { "after three failures no further node tries",
          FAILS(h2) FAILS(h3) NODE(h4) FAILS(h4) NODE(h5), "h1a h2a h3a h4a " },
        { "a drained node keeps it meanwhile", DRAINED(h1) HAS(h2, IS_APP), "h1a h2a h3a " },
        { "and is then released", DRAINED(h1) HAS(h2, IS_APP) HAS(h3, IS_APP) KEEPS(h1, APP),
          "h2a h3a " },
        { "no node can send it", "h1.state=down" KEEPS(h2, APP), "" },
        { "one node needs no keeper", "-h2 -h3", "" },
    };

    check_rows(BASELINE, cases, ARRAY_LEN(cases), say_keepers);
}

static bool say_first_keepers(const struct store *s)
{
    struct id keepers[IMAGE_KEEPERS];
    const size_t count = image_first_keepers(s, BUILT, &node_of(s, "h1")->id, keepers);

    for (size_t i = 0; i < count; i++)
        say("%s ", node_name(store_node(s, &keepers[i])));
    return true;
}

#define MANAGER(h) NODE(h) #h ".spec.role=manager "

TEST(test_a_new_image_goes_to_two_managers_that_are_not_drained)
{
    static const struct sketch_case cases[] = {
        { "both others", "", "h2 h3 " },
        { "not a voter", DRAINED(h2), "h3 " },
        { "even if it is the only other", "-h3" DRAINED(h2), "" },
        { "not a worker", "h2.spec.role=worker", "h3 " },
        { "the two best of three", MANAGER(h4) HAS(h4, IS_BUILT), "h4 h2 " },
        { "not a full disk", "h2.disk_full", "h3 " },
        { "not another architecture", ARM(h2), "h3 " },
        { "unless no other is left", ARM(h2) DRAINED(h3), "h2 " },
        { "older nodes may try too", "h2.images.listing=unlisted h3.images.listing=unlisted",
          "h2 h3 " },
    };

    check_rows(BASELINE MANAGER(h2) MANAGER(h3), cases, ARRAY_LEN(cases), say_first_keepers);
}

TEST(test_only_needed_images_without_a_registry_are_kept)
{
    static const struct sketch_case cases[] = {
        { "nothing needs it", "-s1" KEEPS(h1, APP) KEEPS(h2, APP), "" },
        { "its service is being removed", "s1.pending_delete" KEEPS(h2, APP), "" },
        { "a service without tasks", "s1.replicas=0", "h1a h2a " },
        { "a previous spec", "s1.image=" OLD " s1.previous_spec.image=" APP, "h1a h2a " },
        { "a sidecar", "s1.image=" OLD SIDECAR_OF(s1, "\"Image\":\"" APP "\""), "h1a h2a " },
        { "a stack's revision", "-s1 r1.services.0.name=a .spec.image=" APP, "h1a h2a " },
        { "a base", "s1.image=" BUILT HAS(h3, IS_BUILT) "h3.images.list.0.bases.0=" APP,
          "h1a h1c h2a h3c " },
        { "a base whose builder has gone",
          "s1.image=" BUILT KEEPS(h1, APP) "h1.kept_images.0.base_of=" IS_BUILT, "h1a h2a " },
        { "the base of an unneeded image",
          "s1.image=" OLD KEEPS(h1, APP) "h1.kept_images.0.base_of=" IS_BUILT, "" },
        { "a registry has answered", PULLED(h3, IS_APP) KEEPS(h2, APP), "h1? " },
        { "it needs a login, which may expire", PULLED(h3, IS_APP) "s1.image_login=x",
          "h1a h1? h2a " },
        { "the next manager remembers that",
          "h1.in_registry.0=" IS_APP " h1.spec.role=worker h2.spec.role=manager", "h2? " },
        { "until nothing needs it", "h1.in_registry.0=" IS_APP " -s1", "" },
        { "another registry has answered", PULLED(h3, IS_INSIDE), "h1a h2a " },
        { "a registry outside", "s1.image=" BEHIND PULLED(h2, IS_BEHIND), "h1? " },
        { "at a further address of a node",
          "s1.image=" BEHIND PULLED(h2, IS_BEHIND) "h3.host_networks.0=192.0.2.7", "h1a h2a " },
        { "at a port that a service publishes",
          "s1.image=" BEHIND PULLED(
              h2, IS_BEHIND) "s1.endpoint.ports.0.published_port=5000 .target_port=80",
          "h1a h2a " },
        { "the registry is on a node", "s1.image=" INSIDE PULLED(h2, IS_INSIDE), "h1a h2a " },
    };

    check_rows(BASELINE, cases, ARRAY_LEN(cases), say_keepers);
}

TEST(test_a_tag_is_copied_only_from_a_drained_node)
{
    static const struct sketch_case cases[] = {
        { "it stays where it was set", TAGGED(h1), "h1a h2a " },
        { "a drain passes it on", TAGGED(h1) DRAINED(h1), "h1a h2a+ h3a+ " },
        { "another node has the tag", TAGGED(h1) DRAINED(h1) HAS(h2, IS_OLD) TAGGED(h2),
          "h1a h2a h3a " },
        { "it means another image by now", DRAINED(h1) "h1.images.list.1.keys.0=" IS_TAG,
          "h1a h2a h3a " },
    };

    check_rows(BASELINE, cases, ARRAY_LEN(cases), say_keepers);
}

/* "a current": h1 keeps that image, with that use. */
static bool say_current(const struct store *s)
{
    const struct id id = sketch_id("h1");
    const struct node *n;
    struct plan p;
    bool is_whole;

    plan_init(&p, s, (struct control_time){ .wall = STATE_NOW }, NULL);
    (void)image_keepers_reconcile(&p);
    n = plan_get_node(&p, &id);
    for (size_t i = 0; n != NULL && i < n->kept_images.count; i++)
        say("%c %s ", letter_of(n->kept_images.items[i].reference),
            enum_text(&kept_use_names, (int)n->kept_images.items[i].use));
    is_whole = p.err == 0;
    plan_deinit(&p);
    return is_whole;
}

TEST(test_a_keeper_is_told_which_images_are_current)
{
    static const struct sketch_case cases[] = {
        { "the spec", "", "a current " },
        { "a previous spec", "s1.image=" OLD " s1.previous_spec.image=" APP, "a former " },
        { "that another service still has",
          "s1.image=" OLD " s1.previous_spec.image=" APP " s2.image=" APP, "a current " },
        { "a stack's revision", "-s1 r1.services.0.name=a .spec.image=" APP, "a former " },
        { "that is the present one", "r1.services.0.name=a .spec.image=" APP, "a current " },
        { "a base", "s1.image=" BUILT HAS(h3, IS_BUILT) "h3.images.list.0.bases.0=" APP,
          "a current c current " },
    };

    check_rows(BASELINE, cases, ARRAY_LEN(cases), say_current);
}

/* --- The outlook */

static bool has_no_label(UNUSED void *ctx, UNUSED const struct node *from, const struct node *to)
{
    return to->spec.labels.count == 0;
}

/* For the service's image on h2, after the loss of h1. */
static bool say_outlook(const struct store *s)
{
    const struct id id = sketch_id("s1");
    const char *image = store_service(s, &id)->spec.task.container->image;
    const struct image_outlook o =
        image_outlook(s, &(struct image_question){ .image = image,
                                                   .lost = node_of(s, "h1"),
                                                   .target = node_of(s, "h2"),
                                                   .can_reach = has_no_label });
    const char *cause = o.why.text + strlen("image ") + strlen(image_short_name(image).text);

    say("%s%s:%.*s", (const char *[]){ "available", "missing", "not known" }[o.standing],
        o.is_being_copied ? " for now" : "", (int)strcspn(cause, ";"), cause);
    return true;
}

TEST(test_an_image_is_available_only_on_evidence)
{
    static const struct sketch_case cases[] = {
        { "only the lost node has it", "", "missing: is only on node h1" },
        { "the target has it", HAS(h2, IS_APP) HAS(h3, IS_APP), "available: is on node h2" },
        { "another node has it", HAS(h3, IS_APP), "available: is on node h3" },
        { "a drained node serves it", HAS(h3, IS_APP) DRAINED(h3), "available: is on node h3" },
        { "the tag alone is not enough", HAS(h3, IS_OLD) TAGGED(h3),
          "missing: is only on node h1" },
        { "the lost node has pulled it", PULLED(h1, IS_APP), "available: is in its registry" },
        { "with a login", PULLED(h1, IS_APP) "s1.image_login=x",
          "not known: is on no other node that can run it, and the login for its registry may have "
          "expired" },
        { "and a copy is under way", PULLED(h1, IS_APP) KEEPS(h3, APP) "s1.image_login=x",
          "missing for now: is only on node h1 so far" },
        { "from a node's registry", "s1.image=" INSIDE PULLED(h1, IS_INSIDE),
          "missing: is only on node h1" },
        { "a copy is under way", KEEPS(h3, APP), "missing for now: is only on node h1 so far" },
        { "it fails", FAILS(h3),
          "missing: is only on node h1, because node h3 cannot fetch a copy: broken" },
        { "another architecture", HAS(h3, IS_APP) ARM(h3),
          "missing: is on node h3, but that copy was built for another architecture" },
        { "no path", HAS(h3, IS_APP) "h2.no_path.0=@h3",
          "missing: is on node h3, but node h2 would be unable to reach that node" },
        { "no link after the loss", HAS(h3, IS_APP) "h3.spec.labels[far]=1",
          "missing: is on node h3, but node h2 would be unable to reach that node" },
        { "its node is down", HAS(h3, IS_APP) "h3.state=down",
          "not known: is on node h3, which is down" },
        { "a node without it is down", "h3.state=down", "missing: is only on node h1" },
        { "an older node", "h3.images.listing=unlisted",
          "not known: may be on node h3, which has not listed its images" },
        { "an older node runs it", "h3.images.listing=unlisted t1.node_id=h3",
          "available: is on node h3" },
        { "a long list", "h3.images.listing=partial",
          "not known: may be on node h3, which has too many images to list them all" },
        { "no node has it", "s1.image=" OLD,
          "not known: is on no other node, and no registry is known to have it" },
        { "no node has a built one", "s1.image=" BUILT, "missing: is on no other node" },
    };

    check_rows(BASELINE, cases, ARRAY_LEN(cases), say_outlook);
}

/* --- Last copies */

static void say_copy(UNUSED void *ctx, const struct last_copy *copy)
{
    say("%s%s ", (const char *[]){ "volume", "image", "tag" }[copy->kind],
        copy->is_being_copied ? " moving" : "");
}

static bool say_last_copies(const struct store *s)
{
    return last_copies_find(s, node_of(s, "h1"), say_copy, NULL) == 0;
}

TEST(test_the_last_copy_of_an_image_is_found)
{
    static const struct sketch_case cases[] = {
        { "another node will fetch it", "", "image moving " },
        { "none can", ARM(h2) DRAINED(h3), "image " },
        { "all have failed", FAILS(h2) FAILS(h3), "image " },
        { "the node is down", "h1.state=down", "image " },
        { "another node has it", HAS(h2, IS_APP), "" },
        { "that one is down", HAS(h2, IS_APP) "h2.state=down", "image moving " },
        { "that one is drained too", HAS(h2, IS_APP) DRAINED(h2), "image moving " },
        { "which is enough for a lost node", HAS(h2, IS_APP) DRAINED(h2) "h1.state=down", "" },
        { "a copy that the third node cannot run", HAS(h2, IS_APP) ARM(h2), "image moving " },
        { "until that node has its own", HAS(h2, IS_APP) ARM(h2) HAS(h3, IS_APP), "" },
        { "the last node of its architecture", HAS(h2, IS_APP) ARM(h1), "" },
        { "an older node runs it", "h2.images.listing=unlisted t1.node_id=h2", "" },
        { "a registry has it", PULLED(h2, IS_APP), "" },
        { "nothing needs it", "-s1", "" },
        { "a drain waits for the tag", HAS(h2, IS_APP) TAGGED(h1) DRAINED(h1), "tag moving " },
        { "until another node has it", HAS(h2, IS_APP) TAGGED(h1) DRAINED(h1) TAGGED(h2), "" },
        { "without a drain the tag does not count", HAS(h2, IS_APP) TAGGED(h1), "" },
    };

    check_rows(BASELINE, cases, ARRAY_LEN(cases), say_last_copies);
}

#define MIRRORED(holder, mirror)                                             \
    " v1.node_id=" #holder " v1.mirror.set.epoch=1 .holder.node_id=" #holder \
    " v1.mirror.set.mirror.node_id=" #mirror " "
#define IN_SYNC " v1.mirror.set.is_in_sync "

TEST(test_the_last_copy_of_a_volume_is_found)
{
    static const struct sketch_case cases[] = {
        { "a plain volume", "", "volume " },
        { "it moves", MOVE, "volume moving " },
        { "its service is gone", "-s1", "" },
        { "it has no data yet", "v1.state=new", "" },
        { "a cache", CLAIMS(t1, v1) "t1.volumes.0.is_cache", "" },
        { "another node holds it", "v1.node_id=h2", "" },
        { "a mirror in sync", MIRRORED(h1, h2) IN_SYNC, "" },
        { "a mirror that lags", MIRRORED(h1, h2), "volume " },
        { "a mirror that is down", MIRRORED(h1, h2) IN_SYNC "h2.state=down", "volume " },
        { "a mirror that is leaving", MIRRORED(h1, h2) IN_SYNC "h2.is_departing", "volume " },
        { "the mirror of a holder that is up", MIRRORED(h2, h1) IN_SYNC, "" },
        { "the mirror of a lost holder", MIRRORED(h2, h1) "h2.state=down", "volume " },
        { "the standby copy of a lost holder",
          STANDBY "v1.standby.copy.node_id=h1 v1.node_id=h2 h2.state=down", "volume " },
        { "a standby copy lacks the newest data", STANDBY, "volume " },
        { "so does a backup", "v1.backup.good_at=-1h", "volume " },
        { "a lost holder", "h1.state=down", "volume " },
        { "with a standby copy", "h1.state=down" STANDBY, "" },
        { "with a backup", "h1.state=down v1.backup.good_at=-1h", "" },
        { "with a mirror that lags", "h1.state=down" MIRRORED(h1, h2), "" },
        { "a lost mirror whose holder was removed", MIRRORED(h3, h1) "h1.state=down", "volume " },
        { "beside a standby copy", MIRRORED(h3, h1) "h1.state=down" STANDBY, "" },
        { "a lost holder that has joined again",
          "h1.state=down v1.made_at=-1h"
          " h2.volumes.list.0.name=v1 .made_at=-1h",
          "" },
    };

    check_rows("h1 h2 s1 v1.services.0=s1", cases, ARRAY_LEN(cases), say_last_copies);
}

TEST(test_a_refusal_names_the_copy_and_the_way_out)
{
    struct store *s = store_of(BASELINE, "h1.state=down");
    struct errmsg why = { "" };

    assert_int_equal(last_copies_check(s, node_of(s, "h1"), &why), ERR_IN_USE);
    assert_string_equal(
        why.text, "h1 has the last copy of image " SHORT ", which service s1 needs; bring the "
                  "node back, or load the image on another node. To remove it anyway, use --force");
    assert_int_equal(last_copies_check(s, node_of(s, "h2"), &why), 0);
    store_free(s);
}

TEST(test_two_nodes_cannot_leave_on_each_others_copy)
{
    struct store *s = store_of("h1 h2 s1 v1.services.0=s1", MIRRORED(h1, h2) IN_SYNC);
    struct id ids[] = { node_of(s, "h1")->id, node_of(s, "h2")->id };
    struct errmsg why = { "" };

    for (size_t i = 0; i < 2; i++) {
        for (size_t permitted = 0; permitted < 2; permitted++) {
            const struct id_list leaving = { &ids[permitted], 1 };
            const struct leave_wish wish = { .node = store_node(s, &ids[i]),
                                             .permitted = &leaving,
                                             .asking = &leaving };
            struct plan p;

            plan_init(&p, s, (struct control_time){ .wall = STATE_NOW }, NULL);
            assert_int_equal(last_copies_hand_over(&p, &wish, &why),
                             permitted == i ? 0 : ERR_IN_USE);
            plan_deinit(&p);
        }
    }
    store_free(s);
}

/* h1 has asked to leave so many seconds ago, and nothing has been heard of h3 since. */
static bool say_leave_after(const struct store *s, int64_t seconds)
{
    struct id h2 = sketch_id("h2"), h3 = sketch_id("h3");
    const struct leave_wish wish = { .node = node_of(s, "h1"),
                                     .since = STATE_NOW - seconds * (int64_t)NS_PER_S,
                                     .silent = &(struct id_list){ &h3, 1 } };
    const struct kept_image *kept;
    struct plan p;
    int rc;

    plan_init(&p, s, (struct control_time){ .wall = STATE_NOW }, NULL);
    rc = last_copies_hand_over(&p, &wish, &(struct errmsg){ "" });
    kept = rc < 0 ? NULL : kept_image_find(&plan_get_node(&p, &h2)->kept_images, APP);
    say("%s%s",
        rc == 0                 ? "leaves"
        : rc == LEAVE_MUST_WAIT ? "waits"
                                : "stays",
        kept != NULL && kept->takes_tag ? " h2+" : "");
    plan_deinit(&p);
    return rc != -ENOMEM;
}

static bool say_leave(const struct store *s)
{
    return say_leave_after(s, 2);
}

static bool say_late_leave(const struct store *s)
{
    return say_leave_after(s, 90);
}

TEST(test_a_node_leaves_only_on_an_image_of_a_node_that_was_heard)
{
    static const struct sketch_case cases[] = {
        { "that node was heard", HAS(h2, IS_APP), "leaves" },
        { "it is silent", HAS(h3, IS_APP), "waits" },
        { "one of two is enough", HAS(h2, IS_APP) HAS(h3, IS_APP), "leaves" },
    };

    check_rows(BASELINE, cases, ARRAY_LEN(cases), say_leave);
}

#define TAKES_TAG(h) " " #h ".kept_images.0.takes_tag "

TEST(test_a_node_that_leaves_passes_its_tag_on)
{
    static const struct sketch_case at_first[] = {
        { "the keeper is told", TAGGED(h1), "waits h2+" },
        { "it has the tag", TAGGED(h1) TAGGED(h2), "leaves" },
        { "there is no tag", "", "leaves" },
    };
    static const struct sketch_case at_last[] = {
        { "a tag is no reason to stay", TAGGED(h1) TAKES_TAG(h2), "leaves h2+" },
    };
    static const struct sketch_case keepers[] = {
        { "the order stands", TAGGED(h1) TAKES_TAG(h2), "h1a+ h2a+ " },
        { "until it is carried out", TAGGED(h1) TAKES_TAG(h2) TAGGED(h2), "h1a h2a " },
        { "or the tag names another image", TAKES_TAG(h2), "h1a h2a " },
    };
    static const char baseline[] = BASELINE HAS(h2, IS_APP) KEEPS(h2, APP);

    check_rows(baseline, at_first, ARRAY_LEN(at_first), say_leave);
    check_rows(baseline, at_last, ARRAY_LEN(at_last), say_late_leave);
    check_rows(baseline, keepers, ARRAY_LEN(keepers), say_keepers);
}

/* --- A cluster that changes at random */

enum { MACHINES = 5, SEEDS = 50, ACTS = 40 };

struct machine {
    bool is_down, is_drained, is_broken, has_image, keeps_image;
};

struct cluster_model {
    struct machine machines[MACHINES];
    bool is_needed;
};

static struct store *store_of_model(const struct cluster_model *m)
{
    char text[2048] = "";
    size_t len = 0;

    for (size_t i = 0; i < MACHINES; i++) {
        const struct machine *h = &m->machines[i];
        const char *const words[] = {
            ".images.listing=complete",
            h->is_down ? ".state=down" : "",
            h->is_drained ? ".availability=drain" : "",
            h->has_image ? ".images.list.0.keys.0=" IS_APP : "",
            h->keeps_image ? ".kept_images.0.reference=" APP : "",
            h->keeps_image && h->is_broken && !h->has_image ? ".images.failures.0.key=" IS_APP : "",
        };

        for (size_t j = 0; j < ARRAY_LEN(words); j++)
            len += (size_t)snprintf(text + len, sizeof(text) - len, "h%zu%s ", i, words[j]);
    }
    return store_of(m->is_needed ? "s1.image=" APP : "", text);
}

/* Returns whether the leader has changed a keeper. */
static bool lead(struct cluster_model *m)
{
    struct store *s = store_of_model(m);
    bool has_changed = false;
    struct plan p;

    plan_init(&p, s, (struct control_time){ .wall = STATE_NOW }, NULL);
    (void)image_keepers_reconcile(&p);
    assert_int_equal(p.err, 0);
    for (size_t i = 0; i < MACHINES; i++) {
        const struct id id = sketch_id((char[]){ 'h', (char)('0' + i) });
        const bool keeps = plan_get_node(&p, &id)->kept_images.count > 0;

        has_changed = has_changed || keeps != m->machines[i].keeps_image;
        m->machines[i].keeps_image = keeps;
    }
    plan_deinit(&p);
    store_free(s);
    return has_changed;
}

struct census {
    size_t sources, safe_copies, able, broken, keepers;
};

static struct census count_copies(const struct cluster_model *m)
{
    struct census c = { 0 };

    for (const struct machine *h = m->machines; h < m->machines + MACHINES; h++) {
        const bool stays = !h->is_down && !h->is_drained;

        c.sources += !h->is_down && h->has_image;
        c.safe_copies += stays && h->has_image && h->keeps_image;
        c.able += stays && (h->has_image || !h->is_broken);
        c.broken += stays && h->is_broken && !h->has_image;
        c.keepers += h->keeps_image;
    }
    return c;
}

/* The nodes fetch what they are to keep, and remove the rest at once. Returns whether one has done so. */
static bool follow(struct cluster_model *m)
{
    bool has_changed = false;

    for (struct machine *h = m->machines; h < m->machines + MACHINES; h++) {
        const bool can_fetch = !h->is_broken && count_copies(m).sources > 0;
        const bool has_image = h->keeps_image && (h->has_image || can_fetch);

        if (h->is_down)
            continue;
        has_changed = has_changed || has_image != h->has_image;
        h->has_image = has_image;
    }
    return has_changed;
}

static void act(struct cluster_model *m, struct prng *rng)
{
    struct machine *h = &m->machines[prng_below(rng, MACHINES)];

    switch (prng_below(rng, 7)) {
    case 0:
        h->is_down = !h->is_down && prng_chance(rng, 0.5);
        break;
    case 1:
        h->is_drained = !h->is_drained;
        break;
    case 2:
        h->is_broken = prng_chance(rng, 0.4);
        break;
    case 3: /* it is replaced */
        *h = (struct machine){ .is_down = false };
        break;
    case 4:
        m->is_needed = prng_chance(rng, 0.8);
        break;
    default: /* a user loads or removes it */
        h->has_image = prng_chance(rng, 0.6);
    }
}

static void settle(struct cluster_model *m)
{
    const struct census before = count_copies(m);
    struct census after;

    for (unsigned rounds = 0;; rounds++) {
        const bool has_led = lead(m);

        if (!follow(m) && !has_led)
            break;
        assert_in_range(rounds, 0, 2 * MACHINES);
    }
    after = count_copies(m);
    if (!m->is_needed || before.sources == 0) {
        assert_int_equal(after.keepers, 0);
        return;
    }
    assert_true(after.sources >= MIN(before.sources, 2u));
    if (after.broken < 3)
        assert_int_equal(after.safe_copies, MIN(after.able, 2u));
    if (after.safe_copies == 2)
        assert_int_equal(after.keepers, 2);
}

TEST(test_any_series_of_events_ends_with_two_copies)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct cluster_model m = { .machines = { { .has_image = true } }, .is_needed = true };
        struct prng rng;

        prng_init(&rng, seed);
        for (unsigned i = 0; i < ACTS; i++) {
            act(&m, &rng);
            if (prng_chance(&rng, 0.5))
                settle(&m);
            else
                (void)lead(&m); /* the next event comes before the nodes have followed */
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_needed_image_has_two_keepers),
        cmocka_unit_test(test_a_new_image_goes_to_two_managers_that_are_not_drained),
        cmocka_unit_test(test_only_needed_images_without_a_registry_are_kept),
        cmocka_unit_test(test_a_tag_is_copied_only_from_a_drained_node),
        cmocka_unit_test(test_a_keeper_is_told_which_images_are_current),
        cmocka_unit_test(test_an_image_is_available_only_on_evidence),
        cmocka_unit_test(test_the_last_copy_of_an_image_is_found),
        cmocka_unit_test(test_the_last_copy_of_a_volume_is_found),
        cmocka_unit_test(test_two_nodes_cannot_leave_on_each_others_copy),
        cmocka_unit_test(test_a_node_leaves_only_on_an_image_of_a_node_that_was_heard),
        cmocka_unit_test(test_a_node_that_leaves_passes_its_tag_on),
        cmocka_unit_test(test_a_refusal_names_the_copy_and_the_way_out),
        cmocka_unit_test(test_any_series_of_events_ends_with_two_copies),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
