/* Collects the parts of a build step's cache key, and runs the step if the cache has no entry for
 * the key. runtime/dockerfile/step_key.h says what the key covers.
 *
 * Terms:
 *   - The action is what the step does: it runs a command or copies files.
 *   - An input is something that the action copies or mounts. Its source is the build context, a
 *     stage, an image, a URL, a Git repository, or text in the Dockerfile.
 *   - A stack is a list of layers. Two stacks with the same identity have the same files. The
 *     parent is the stack on which the step builds. */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "runtime/build/builder_impl.h"
#include "runtime/build/selection.h"
#include "runtime/dockerfile/step_key.h"

/* Computes the digest of the files that input `index` selects from its source. The files of a
 * source never change, so the digest is remembered under the source's identity and the selection. A
 * later build from the same source then need not mount or read it. */
static int hash_source(struct step_run *s, size_t index, struct digest *out)
{
    const struct stack *source = s->sources[index];
    struct selection files = { .input = &s->action->inputs.items[index],
                               .excludes = s->action->excludes,
                               .cancel = &s->b->cancel };
    struct digest asked;
    int rc = step_selection_key(s->action, index, &source->identity, &asked, s->f);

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

/* Finds the source of input `index`, and computes the digest of its contents for the key. */
static int read_source(struct step_run *s, size_t index, struct step_source *out)
{
    const struct step_input *in = &s->action->inputs.items[index];
    int rc = 0;

    if (input_reads_place(in) && (s->sources[index] = stages_await(s->b, in->place)) == NULL)
        return ERR_CLOSED;
    /* The contents behind a URL can change, so they must be fetched to compute the key. If the
     * Dockerfile gives a checksum, the checksum stands for the contents, and the fetch is put off
     * until the step has to run. */
    if ((in->kind == INPUT_DOWNLOAD || in->kind == INPUT_GIT) && str_is_empty(in->checksum))
        rc = fetch_source(s, index, &out->contents);
    if (rc != 0 || s->sources[index] == NULL || in->kind == INPUT_GIT)
        return rc;
    out->origin = s->sources[index]->is_context ? STEP_ORIGIN_CONTEXT : STEP_ORIGIN_STAGE;
    return hash_source(s, index, &out->contents);
}

/* Computes the step's cache key. If an inline cache needs it, *out_portable is set to the same key
 * computed without the parent. */
static int compute_key(struct step_run *s, struct digest *out, struct digest *out_portable)
{
    const struct build_options *o = &s->b->options;
    const struct build_options observable = { .network = o->network,
                                              .network_name = o->network_name,
                                              .hosts = o->hosts,
                                              .limits = o->limits,
                                              .ulimits = o->ulimits,
                                              .shm_bytes = o->shm_bytes,
                                              .cgroup_parent = o->cgroup_parent };
    struct step_source *sources = calloc(s->action->inputs.count + 1, sizeof(*sources));
    struct buf options;
    int rc = sources == NULL ? -ENOMEM : 0;

    buf_init(&options, RECORD_BYTES_MAX);
    for (size_t i = 0; rc >= 0 && i < s->action->inputs.count; i++)
        rc = read_source(s, i, &sources[i]);
    if (rc >= 0)
        rc = fields_encode(&build_options_type, &observable, &options, s->f);
    if (rc == 0)
        rc = step_key(&(struct step_key_parts){ s->action, sources, buf_slice(&options),
                                                s->parent->identity },
                      out, s->f);
    if (rc == 0 && (o->writes_inline_cache || s->b->cache_image_count > 0))
        rc = step_key(&(struct step_key_parts){ s->action, sources, buf_slice(&options), { "" } },
                      out_portable, s->f);
    buf_deinit(&options);
    free(sources);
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
    rc = s->sources == NULL ? -ENOMEM
                            : compute_key(s, &request.key, &stack->steps[stack->count].key);
    if (rc == 0 && !is_uncached && inline_cache_take(s->b, stack)) {
        free(s->sources);
        return 1;
    }
    if (rc == 0)
        rc = builder_take(s->b, request, &s->result, s->f);
    /* A result of 1 from builder_take() means a new, empty entry, which the step must fill. A
     * result of 1 from this function means the opposite: a cache hit. */
    if (rc >= 0)
        rc = rc == 1 ? carry_out(s) : 1;
    free(s->sources);
    if (rc < 0)
        return rc;
    /* The identity comes from the entry's ID, not from the key. Running a step again can produce
     * other files under the same key, and the later steps must then run again too. */
    stack->identity = digest_of(id_slice(&s->result->record.id));
    stack->entries[stack->count] = s->result;
    stack->steps[stack->count].made_at = s->result->record.created;
    stack->layers[stack->count++].number = s->result->number;
    return rc;
}
