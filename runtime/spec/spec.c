/* The OCI config, put together from process (spec_process.c), mounts (spec_mounts.c) and linux
 * (spec_linux.c) as a JSON tree (spec_builder.h). Errors of the spec are found before anything is
 * built; running out of memory is checked once, at the end. */
#include "runtime/spec/spec.h"

#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "base/slice.h"
#include "runtime/spec/spec_builder.h"

/* crun uses it instead of linux.seccomp, which it then ignores; others ignore the annotation. */
#define SECCOMP_ANNOTATION "run.oci.seccomp_bpf_data"

int spec_caps(const struct spec_input *in, cap_set *out, struct errmsg *f)
{
    const struct container_spec *spec = in->spec;
    const char *unknown = "";

    if (cap_set_of(&spec->cap_add, &spec->cap_drop, out, &unknown) < 0)
        return errmsg_set(f, ERR_INVALID,
                          "capability \"%.64s\": must be a name from capabilities(7), or ALL",
                          unknown);
    if (spec->access.privileged)
        *out = in->host.caps;
    return 0;
}

/* jansson ignores a failure to write a key, so every later piece must fail too. */
static int dump_buf(const char *bytes, size_t len, void *arg)
{
    static const char mark[] = "-9223372036854775808"; /* SPEC_UINT64_MAX */
    struct buf *out = arg;

    /* jansson writes a number as one piece; no piece of a string follows a colon. */
    if (len == strlen(mark) && memcmp(bytes, mark, len) == 0 && out->ptr[out->len - 1] == ':')
        buf_put_str(out, "18446744073709551615");
    else
        buf_put(out, bytes, len);
    return buf_error(out) < 0 ? -1 : 0;
}

/* Takes `root`. */
static int finish(struct spec_builder *b, json_t *root, struct buf *out)
{
    int rc = 0;

    if (b->failed || root == NULL)
        rc = errmsg_system(b->f, -ENOMEM, "OCI config");
    else if (json_dump_callback(root, dump_buf, out, JSON_COMPACT) < 0)
        rc = errmsg_set(b->f, ERR_TOO_LARGE, "OCI config: larger than %zu bytes", out->limit);
    json_decref(root);
    return rc;
}

static void add_annotations(struct spec_builder *b, json_t *root)
{
    const struct container_spec *spec = b->in->spec;
    json_t *object = spec_checked(b, json_object());

    for (size_t i = 0; i < spec->annotations.count; i++)
        spec_set(b, object, spec->annotations.items[i].key,
                 json_string(spec->annotations.items[i].value));
    if (spec->seccomp == CONTAINER_SECCOMP_DEFAULT && b->in->seccomp_program != NULL)
        spec_set(b, object, SECCOMP_ANNOTATION, json_string(b->in->seccomp_program));
    if (json_object_size(object) > 0)
        spec_set(b, root, "annotations", object);
    else
        json_decref(object);
}

static void set_console_size(struct spec_builder *b, json_t *process, uint64_t rows,
                             uint64_t columns)
{
    if (rows > 0 && columns > 0)
        spec_set(b, process, "consoleSize",
                 json_pack("{s:i, s:i}", "height", (int)MIN(rows, UINT16_MAX), "width",
                           (int)MIN(columns, UINT16_MAX)));
}

int spec_config_json(const struct spec_input *in, struct buf *out, struct errmsg *f)
{
    struct spec_builder b = { .in = in, .f = f };
    const struct container_spec *spec = in->spec;
    json_t *linux_object = NULL, *args, *process, *root;
    char hostname[64];
    cap_set caps;
    int rc = spec_caps(in, &caps, f);

    if (rc < 0)
        return rc;
    args = spec_args(&b);
    if (json_array_size(args) <= (in->init_path != NULL ? 2 : 0)) {
        json_decref(args);
        return b.failed ? errmsg_system(f, -ENOMEM, "container %s", spec->id)
                        : errmsg_set(f, ERR_INVALID,
                                     "no command specified: image %s has neither entrypoint nor "
                                     "cmd",
                                     spec->image);
    }
    rc = spec_linux(&b, caps, &linux_object);
    if (rc < 0) {
        json_decref(args);
        return rc;
    }
    process = spec_process(&b, caps, in->user, spec->tty, spec_working_dir(spec, in->image), args,
                           spec_env(&b, in->user, spec->tty));
    if (spec->tty && spec->console_size.count == 2)
        set_console_size(&b, process, spec->console_size.items[0], spec->console_size.items[1]);
    root = spec_checked(
        &b,
        json_pack("{s:s, s:o, s:{s:s, s:b}, s:s*, s:o, s:o}", "ociVersion", "1.0.2", "process",
                  process, "root", "path", in->rootfs, "readonly", (int)spec->read_only, "hostname",
                  str_is_empty(spec->access.uts_mode) ? spec_hostname(spec, hostname) : NULL,
                  "mounts", spec_mounts(&b), "linux", linux_object));
    if (!str_is_empty(spec->domainname) && root != NULL)
        spec_set(&b, root, "domainname", json_string(spec->domainname));
    if (in->edits.hooks.count > 0)
        spec_set(&b, root, "hooks", spec_device_hooks(&b));
    add_annotations(&b, root);
    return finish(&b, root, out);
}

int spec_update_json(const struct spec_input *in, const struct container_limits *from,
                     const struct container_limits *to, struct buf *out, struct errmsg *f)
{
    struct spec_builder b = { .in = in, .f = f };

    return finish(&b, spec_resources(&b, to, from), out);
}

int spec_exec_json(const struct spec_input *in, const struct spec_exec *exec, struct buf *out,
                   struct errmsg *f)
{
    struct spec_builder b = { .in = in, .f = f };
    const char *dir = exec->dir != NULL ? exec->dir : spec_working_dir(in->spec, in->image);
    json_t *args = spec_checked(&b, json_array());
    json_t *env = spec_env(&b, exec->user, exec->tty);
    json_t *process;
    cap_set caps;
    int rc = spec_caps(in, &caps, f);

    for (size_t i = 0; exec->argv[i] != NULL; i++)
        spec_append_str(&b, args, exec->argv[i]);
    for (size_t i = 0; exec->env != NULL && exec->env[i] != NULL; i++)
        spec_set_env(&b, env, exec->env[i]);
    if (rc < 0) {
        json_decref(args);
        json_decref(env);
        return rc;
    }
    process = spec_process(&b, exec->privileged ? in->host.caps : caps, exec->user, exec->tty, dir,
                           args, env);
    if (exec->tty)
        set_console_size(&b, process, exec->rows, exec->columns);
    return finish(&b, process, out);
}
