/* Computes the cache key of a build step, and runs the step if the cache has no entry for the key.
 *
 * Terms:
 *   - The action is what the step does: it runs a command or copies files.
 *   - An input is something that the action copies or mounts. Its source is the build context, a
 *     stage, an image, a URL, a Git repository, or text in the Dockerfile.
 *   - A stack is a list of layers. Two stacks with the same identity have the same files. The
 *     parent is the stack on which the step builds.
 *
 * Invariant: two steps have the same key only if one's result may stand for the other's. Anything
 * that is missing from the key makes builds reuse stale layers without an error. The key covers:
 *   - the whole action, except for the location of its sources;
 *   - the identity of the parent;
 *   - the contents of the files that the step copies or mounts;
 *   - the options of the build that a command can observe.
 *
 * The key leaves out what Docker's cache rules also ignore: the values of secrets, proxy settings,
 * the contents of cache mounts, the times of files, and whatever a command fetches from the
 * network. */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "base/unconst.h"
#include "runtime/build/builder_impl.h"
#include "runtime/build/selection.h"

/* Change this text whenever the same step would produce other files, to invalidate old entries. */
#define KEY_VERSION "step 1"

static int add_encoded(struct digest_state *key, const struct fields *type, const void *value,
                       struct errmsg *f)
{
    struct buf bytes;
    int rc;

    buf_init(&bytes, RECORD_BYTES_MAX);
    rc = fields_encode(type, value, &bytes, f);
    digest_add_part(key, buf_slice(&bytes));
    buf_deinit(&bytes);
    return rc;
}

/* Computes the digest of the files that input `index` selects from its source. The files of a
 * source never change, so the digest is remembered under the source's identity and the selection. A
 * later build from the same source then need not mount or read it. */
static int hash_source(struct step_run *s, size_t index, struct digest *out)
{
    const struct stack *source = s->sources[index];
    struct selection files = { .input = &s->action->inputs.items[index],
                               .excludes = s->action->excludes,
                               .cancel = &s->b->cancel };
    struct digest_state question;
    struct digest asked;
    int rc;

    digest_begin(&question);
    rc = add_encoded(&question, &step_action_type,
                     &(struct step_action){ .inputs = { &s->action->inputs.items[index], 1 },
                                            .excludes = files.excludes },
                     s->f);
    digest_add_part(&question, slice_of_str(source->identity.text));
    asked = digest_end(&question);
    if (rc < 0 || build_cache_recall(&s->b->rt->build_cache, &asked, out))
        return rc;
    files.root_fd = stack_open(s->b, source, 0, s->f);
    rc = files.root_fd < 0 ? files.root_fd : selection_digest(&files, source->is_kept, out, s->f);
    fd_close(files.root_fd);
    if (rc == 0)
        build_cache_note(&s->b->rt->build_cache, &asked, out);
    return rc;
}

/* Puts the files of a Git repository, a download or an inline text into a scratch directory, which
 * becomes the source of input `index`. Sets *out only for a repository. */
static int fetch_source(struct step_run *s, size_t index, struct digest *out)
{
    const struct step_input *in = &s->action->inputs.items[index];
    struct stack *scratch = NULL;
    int rc = builder_scratch(s->b, &scratch, s->f);
    struct path dir;

    if (rc < 0)
        return rc;
    s->sources[index] = scratch;
    dir = context_dir(s->b, scratch);
    if (in->kind == INPUT_GIT)
        return remote_clone(s->b, in, dir.text, out, s->f);
    if (in->kind == INPUT_DOWNLOAD)
        return remote_download(s->b, in, dir.text, s->f);
    return file_write(path_of("%s%.300s", dir.text, in->path).text, bytes_slice(&in->text), 0644);
}

/* Adds input `index` to the key: the digest of its contents, and its settings. */
static int add_input(struct step_run *s, size_t index, struct digest_state *key)
{
    const struct step_input *in = &s->action->inputs.items[index];
    struct step_input keyed = *in; /* borrows */
    struct digest contents = { "" };
    int rc = 0;

    if (input_reads_place(in) && (s->sources[index] = stages_await(s->b, in->place)) == NULL)
        return ERR_CLOSED;
    /* The contents behind a URL can change, so they must be fetched to compute the key. If the
     * Dockerfile gives a checksum, the checksum stands for the contents, and the fetch is put off
     * until the step has to run. */
    if ((in->kind == INPUT_DOWNLOAD || in->kind == INPUT_GIT) && str_is_empty(in->checksum))
        rc = fetch_source(s, index, &contents);
    if (rc == 0 && s->sources[index] != NULL && in->kind != INPUT_GIT) {
        /* The digest replaces the location, so that renaming a stage keeps the cache valid. The
         * kind of source still counts: copies from a context belong to root, while copies from a
         * stage keep their owners. */
        keyed.place = NULL;
        keyed.path = unconst(s->sources[index]->is_context ? "context" : "stage");
        rc = hash_source(s, index, &contents);
    }
    digest_add_part(key, slice_of_str(contents.text));
    return rc < 0 ? rc : add_encoded(key, &step_input_type, &keyed, s->f);
}

static int compute_key(struct step_run *s, struct digest *out)
{
    const struct build_options *o = &s->b->options;
    const struct build_options observable = { .network = o->network,
                                              .hosts = o->hosts,
                                              .limits = o->limits,
                                              .ulimits = o->ulimits,
                                              .shm_bytes = o->shm_bytes,
                                              .cgroup_parent = o->cgroup_parent };
    struct step_action rest = *s->action; /* borrows */
    struct digest_state key;
    int rc;

    digest_begin(&key);
    digest_add_part(&key, slice_of_str(KEY_VERSION));
    rest.inputs.count = 0;
    rc = add_encoded(&key, &step_action_type, &rest, s->f);
    for (size_t i = 0; rc == 0 && i < s->action->inputs.count; i++)
        rc = add_input(s, i, &key);
    /* Only a command can observe these options, so they must not invalidate a copy. */
    if (rc == 0 && s->action->kind == STEP_RUNS)
        rc = add_encoded(&key, &build_options_type, &observable, s->f);
    digest_add_part(&key, slice_of_str(s->parent->identity.text));
    *out = digest_end(&key);
    return rc;
}

/* Fills the new cache entry `s->result` by running the step. The entry is marked complete only on
 * success, so a failed step is never reused. */
static int carry_out(struct step_run *s)
{
    struct build_cache *cache = &s->b->rt->build_cache;
    int rc = 0;

    /* Fetch the sources that were not needed for the key. */
    for (size_t i = 0; rc == 0 && s->action->kind == STEP_COPIES && i < s->action->inputs.count;
         i++)
        if (s->sources[i] == NULL)
            rc = fetch_source(s, i, &(struct digest){ "" });
    if (rc == 0)
        rc = s->action->kind == STEP_RUNS ? step_run(s) : step_copy(s);
    if (rc == 0 && (rc = build_cache_complete(cache, s->result)) < 0)
        errmsg_system(s->f, rc, "its layer");
    build_cache_unlock(cache, s->result);
    return rc;
}

int step_take(struct step_run *s, struct stack *stack, bool is_uncached)
{
    struct cache_request request = { .kind = CACHE_STEP,
                                     .access = is_uncached ? CACHE_FRESH : CACHE_SHARED,
                                     .description = s->event.instruction };
    int rc;

    if (stack->count == LAYER_COUNT_MAX)
        return errmsg_set(s->f, ERR_TOO_LARGE, "an image may have %d layers; join some steps",
                          LAYER_COUNT_MAX);
    s->parent = stack;
    s->sources = calloc(s->action->inputs.count + 1, sizeof(*s->sources));
    rc = s->sources == NULL ? -ENOMEM : compute_key(s, &request.key);
    if (rc == 0)
        rc = builder_take(s->b, request, &s->result, s->f);
    /* builder_take() returns 1 for a new, empty entry. This function returns 1 for a cache hit. */
    if (rc >= 0)
        rc = rc == 1 ? carry_out(s) : 1;
    free(s->sources);
    if (rc < 0)
        return rc;
    /* The identity comes from the entry's ID, not from the key. Running a step again can produce
     * other files under the same key, and the later steps must then run again too. */
    stack->identity = digest_of(id_slice(&s->result->record.id));
    stack->entries[stack->count] = s->result;
    stack->layers[stack->count++].number = s->result->number;
    return rc;
}
