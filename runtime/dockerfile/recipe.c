/* Plans the target, and each other stage when it is first named. */
#include <string.h>
#include <strings.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "base/text/reference.h"
#include "runtime/dockerfile/recipe_impl.h"
#include "runtime/spec/names.h"
#include "runtime/spec/spec.h"

static void plan_stage(struct recipe *p, struct stage *s);

static void set_text(struct reading *r, json_t *object, const char *key, const char *value)
{
    reading_check(r, json_object_set_new(object, key, json_string(value)));
}

/* FROM, and an ARG before it, see the global arguments. */
char *planning_expand(const struct planning *p, const char *word)
{
    bool is_global = p->stage == NULL || p->in->keyword == KEYWORD_FROM;

    return expand_word(p->r, is_global ? p->recipe->globals : p->stage->settings.variables,
                       str_or_empty(word));
}

bool planning_flag(const struct planning *p, const char *name, const char *value)
{
    if (value == NULL || strcasecmp(value, "false") == 0 || strcmp(value, "0") == 0)
        return false;
    if (strcasecmp(value, "true") != 0 && strcmp(value, "1") != 0)
        reading_fail(p->r, "%s must be true or false", name);
    return true;
}

/* --- Places */

/* The last of that name among the first `count`; SIZE_MAX: none. */
static size_t find_stage(const struct recipe *p, const char *name, size_t count)
{
    while (count-- > 0 && strcasecmp(p->stages.items[count].name, name) != 0)
        continue;
    return count;
}

/* Clients name an image's context in the short form, without ":latest". */
static const char *find_context(struct recipe *p, const char *name)
{
    const char *familiar = reference_familiar(name), *tag = strrchr(familiar, ':');
    const char *place = str_map_get(&p->request.contexts, name);

    if (tag != NULL && strcmp(tag, ":latest") == 0)
        familiar = reading_copy(&p->reading, familiar, (size_t)(tag - familiar));
    return place != NULL ? place : str_map_get(&p->request.contexts, familiar);
}

/* The next place where the instruction names an image by that word. */
static struct slice locate(struct recipe *p, const struct instruction *in, const char *word)
{
    const char *text = (const char *)in->source.ptr;
    size_t len = strlen(word);

    for (size_t i = strlen("from="); i + len <= in->source.len; i++) {
        size_t start = i - (i > strlen("from=") && strchr("\"'", text[i - 1]) != NULL);
        bool may_begin = in->keyword == KEYWORD_FROM ? strchr(BLANKS "\n", text[i - 1]) != NULL
                                                     : strncasecmp(text + start - strlen("from="),
                                                                   "from=", strlen("from=")) == 0;

        if (may_begin && strncmp(text + i, word, len) == 0 &&
            strchr(BLANKS "\n,\"'\\", text[i + len]) != NULL &&
            (p->located < text + i || p->located >= text + in->source.len))
            return slice_of(p->located = text + i, len);
    }
    return slice_of(text, 0);
}

static const json_t *find_image(const struct planning *p, const char *name, const char *word)
{
    const struct recipe_request *q = &p->recipe->request;
    const json_t *config = NULL;
    struct errmsg why = { "" };
    int rc = p->r->err < 0
                 ? 0
                 : q->find_image(q->arg, name, locate(p->recipe, p->in, word), &config, &why);

    if (rc < 0) {
        reading_fail(p->r, "%s %.200s: %s",
                     p->in->keyword == KEYWORD_FROM ? "base image" : "invalid from flag value",
                     name, why.text);
        p->r->err = rc;
    }
    return config;
}

static char *place_of(const struct planning *p, const char *word)
{
    const char *name = planning_expand(p, word), *context = find_context(p->recipe, name);
    size_t own = (size_t)(p->stage - p->recipe->stages.items);
    bool is_base = p->in->keyword == KEYWORD_FROM;
    uint64_t index = find_stage(p->recipe, name, own);

    if (name[0] == '\0') {
        reading_fail(p->r, "the name (%.100s) should not be blank; give its ARG a value", word);
        return reading_text(p->r, "%s", "");
    }
    if (context != NULL)
        return reading_text(p->r, "%s", context);
    if (!is_base && index == SIZE_MAX && !parse_uint(name, 0, INT32_MAX, &index))
        index = find_stage(p->recipe, name, p->recipe->stages.count);
    if (index == SIZE_MAX)
        return reading_text(p->r, PLACE_IMAGE "%s", name);
    if (index >= own)
        reading_fail(p->r,
                     "invalid from flag value %.100s: refers to current build stage or a later "
                     "one; name an earlier stage",
                     name);
    else
        plan_stage(p->recipe, &p->recipe->stages.items[index]);
    return reading_text(p->r, PLACE_STAGE "%zu", (size_t)index);
}

char *planning_place(const struct planning *p, const char *word)
{
    char *place = str_is_empty(word) ? planning_expand(p, "") : place_of(p, word);
    const char *image = text_after(place, PLACE_IMAGE);

    if (image != NULL)
        (void)find_image(p, image, word);
    return place;
}

static void check_platform(struct recipe *p, const char *platform)
{
    static const char *const aliases[][2] = { { "x86_64", "amd64" }, { "aarch64", "arm64" } };
    const char *rest = str_or(text_after(platform, "linux/"), platform);
    const char *architecture = reading_copy(&p->reading, rest, strcspn(rest, "/"));

    for (size_t i = 0; i < ARRAY_LEN(aliases); i++)
        if (strcasecmp(architecture, aliases[i][0]) == 0)
            architecture = aliases[i][1];
    if (platform[0] != '\0' && p->request.architecture[0] != '\0' &&
        strcmp(platform, "linux") != 0 &&
        (strcasecmp(architecture, p->request.architecture) != 0 || strchr(platform, ',') != NULL))
        reading_fail(&p->reading,
                     "the platform %.100s cannot run on this node, which is linux/%s; build on a "
                     "node of that platform",
                     platform, p->request.architecture);
}

/* --- Instructions */

static void note_declared(struct recipe *p, const struct instruction *in)
{
    const struct str_list words =
        words_parse(&p->reading, in->keyword == KEYWORD_ARG ? in->rest : "");

    for (size_t i = 0; i < words.count; i++)
        set_text(&p->reading, p->declared,
                 reading_copy(&p->reading, words.items[i], strcspn(words.items[i], "=")), "");
}

static const char *declare_args(const struct planning *p)
{
    struct str_list words = words_parse(p->r, p->in->rest);
    bool is_classic = p->recipe->request.is_classic;

    for (size_t i = 0; i < words.count; i++) {
        const char *sign = strchr(words.items[i], '=');
        const char *name = reading_copy(p->r, words.items[i], strcspn(words.items[i], "="));
        const char *value = str_map_get(&p->recipe->request.args, name);

        if (name[0] == '\0')
            reading_fail(p->r, "ARG names can not be blank; write ARG NAME[=DEFAULT]");
        if (value == NULL)
            value = sign != NULL ? planning_expand(p, sign + 1)
                                 : json_string_value(json_object_get(p->recipe->globals, name));
        if (value == NULL)
            continue;
        words.items[i] = reading_text(p->r, "%s=%s", name, value);
        if (p->stage != NULL && is_classic &&
            settings_find_env(p->r, &p->stage->settings, name) != SIZE_MAX)
            continue;
        if (p->stage != NULL)
            set_text(p->r, p->stage->settings.variables, name, value);
        set_text(p->r, p->stage != NULL ? p->stage->args : p->recipe->globals, name, value);
    }
    return reading_text(p->r, "ARG %s", is_classic ? p->in->rest : reading_join(p->r, &words));
}

static void plan_setting(struct planning *p)
{
    struct settings *s = &p->stage->settings;

    p->step.history = settings_apply(p->r, s, p->in);
    p->stage->has_cmd = p->stage->has_cmd || p->in->keyword == KEYWORD_CMD;
    if (p->in->keyword == KEYWORD_ENTRYPOINT && !p->stage->has_cmd)
        (void)json_object_del(s->config, "Cmd"); /* it was meant for the base's entrypoint */
    if (p->in->keyword == KEYWORD_WORKDIR && strcmp(settings_text(p->r, s, "WorkingDir"), "/") != 0)
        p->step.action =
            (struct step_action){ .kind = STEP_COPIES,
                                  .user = settings_text(p->r, s, "User"),
                                  .path = reading_text(p->r, "%s/",
                                                       settings_text(p->r, s, "WorkingDir")) };
}

static void plan_instruction(struct recipe *recipe, struct stage *s, const struct instruction *in)
{
    struct planning p = {
        &recipe->reading, recipe, s, in, { .line = in->line, .text = in->text, .history = in->text }
    };

    p.r->line = in->line;
    if (p.r->err < 0)
        return;
    if (in->keyword == KEYWORD_RUN)
        recipe_run(&p);
    else if (in->keyword == KEYWORD_COPY || in->keyword == KEYWORD_ADD)
        recipe_copy(&p);
    else if (in->keyword == KEYWORD_ARG)
        p.step.history = declare_args(&p);
    else if (in->keyword == KEYWORD_MAINTAINER)
        set_text(p.r, s->image, "author", in->rest);
    else
        plan_setting(&p);
    READING_ADD(p.r, &s->steps, &p.step);
}

/* --- Stages */

/* Accepts NULL, for scratch. */
static void begin_config(struct recipe *p, struct stage *s, const json_t *base)
{
    static const char *const inherited[] = { "architecture", "variant", "os",     "author",
                                             "created",      "config",  "rootfs", "history" };

    s->args = json_object();
    s->image =
        json_pack("{s:s,s:s,s:{},s:{s:s,s:[]},s:[]}", "architecture", p->request.architecture, "os",
                  "linux", "config", "rootfs", "type", "layers", "diff_ids", "history");
    for (size_t i = 0; i < ARRAY_LEN(inherited); i++) {
        const json_t *value = json_object_get(base, inherited[i]);

        if (value != NULL && !json_is_null(value) &&
            reading_spend(&p->reading, json_dumpb(value, NULL, 0, JSON_ENCODE_ANY) * 8))
            reading_check(&p->reading,
                          json_object_set_new(s->image, inherited[i], json_deep_copy(value)));
    }
    settings_init(&p->reading, &s->settings, json_object_get(s->image, "config"));
    if (json_object_get(s->settings.variables, "PATH") == NULL)
        settings_set_env(&p->reading, &s->settings, "PATH", SPEC_DEFAULT_PATH);
}

/* A context of files as the base is a copy of them onto scratch. */
static void plan_base(struct planning *p, const char *word)
{
    struct stage *s = p->stage;
    char *place = place_of(p, word), *root = reading_text(p->r, "/");
    const char *index = text_after(place, PLACE_STAGE), *image = text_after(place, PLACE_IMAGE);

    if (index != NULL) {
        const struct stage *parent = &p->recipe->stages.items[leading_uint(index)];

        s->base = place;
        begin_config(p->recipe, s, parent->image);
        reading_check(p->r, json_object_update(s->args, parent->args));
        reading_check(p->r, json_object_update(s->settings.variables, parent->settings.variables));
    } else if (image != NULL) {
        s->base = strcmp(image, "scratch") == 0 ? NULL : place;
        begin_config(p->recipe, s, s->base == NULL ? NULL : find_image(p, image, word));
    } else {
        const struct step_input all = { .place = place, .path = root };

        begin_config(p->recipe, s, NULL);
        p->step.history = p->in->text;
        p->step.action = (struct step_action){ .kind = STEP_COPIES, .path = root };
        READING_ADD(p->r, &p->step.action.inputs, &all);
    }
}

static void plan_triggers(struct recipe *p, struct stage *s)
{
    json_auto_t *triggers = json_incref(json_object_get(s->settings.config, "OnBuild"));

    (void)json_object_del(s->settings.config, "OnBuild"); /* most have none */
    s->trigger_count = json_array_size(triggers);
    for (size_t i = 0; i < json_array_size(triggers); i++) {
        struct instruction in = trigger_parse(
            &p->reading, str_or_empty(json_string_value(json_array_get(triggers, i))));

        in.text = reading_text(&p->reading, "ONBUILD %s", in.text);
        note_declared(p, &in);
        plan_instruction(p, s, &in);
    }
}

static void plan_stage(struct recipe *recipe, struct stage *s)
{
    const struct instruction *from = &s->instructions.items[0];
    struct planning p = {
        &recipe->reading, recipe, s, from, { .line = from->line, .text = from->text }
    };
    unsigned line = p.r->line;

    if (s->image != NULL || p.r->err < 0)
        return;
    p.r->line = from->line;
    check_platform(recipe, planning_expand(&p, instruction_option(from, "platform")));
    plan_base(&p, reading_copy(p.r, from->rest, strcspn(from->rest, BLANKS)));
    READING_ADD(p.r, &s->steps, &p.step);
    plan_triggers(recipe, s);
    for (size_t i = 1; i < s->instructions.count; i++)
        plan_instruction(recipe, s, &s->instructions.items[i]);
    p.r->line = line;
}

static void add_stage(struct recipe *p, struct instruction *from)
{
    const struct str_list words = reading_split(&p->reading, from->rest);
    bool has_name = words.count == 3 && strcasecmp(words.items[1], "AS") == 0;
    const struct stage s = { .name = has_name ? words.items[2] : "", .instructions = { from, 1 } };

    if (words.count != 1 && !has_name)
        reading_fail(&p->reading,
                     "FROM requires either one or three arguments: FROM IMAGE [AS NAME]");
    if (has_name && (!name_is_valid(s.name) || s.name[0] <= '9'))
        reading_fail(&p->reading,
                     "invalid name for build stage: %.100s; it must be a letter, and then letters, "
                     "digits and _.-",
                     s.name);
    if (p->stages.count == RECIPE_STAGES_MAX)
        reading_fail(&p->reading, "a Dockerfile may have at most %d stages", RECIPE_STAGES_MAX);
    READING_ADD(&p->reading, &p->stages, &s);
}

static void find_stages(struct recipe *p, const struct instructions *all)
{
    const char *target = p->request.target;
    struct reading *r = &p->reading;

    for (size_t i = 0; i < all->count && r->err == 0; i++) {
        r->line = all->items[i].line;
        note_declared(p, &all->items[i]);
        if (all->items[i].keyword == KEYWORD_FROM)
            add_stage(p, &all->items[i]);
        else if (p->stages.count > 0)
            p->stages.items[p->stages.count - 1].instructions.count++;
        else if (all->items[i].keyword != KEYWORD_ARG)
            reading_fail(r, "no build stage in current context; only ARG may come before FROM");
    }
    r->line = 0;
    p->target = str_is_empty(target) ? p->stages.count - 1 : find_stage(p, target, p->stages.count);
    if (p->stages.count == 0)
        reading_fail(r, "the Dockerfile cannot be empty; begin it with FROM");
    else if (p->target == SIZE_MAX)
        reading_fail(r,
                     "target stage \"%.100s\" could not be found; name one by FROM IMAGE AS NAME",
                     target);
}

static void predefine(struct recipe *p, const char *side, const char *suffix, const char *value)
{
    const char *name = reading_text(&p->reading, "%s%s", side, suffix);

    set_text(&p->reading, p->globals, name, str_or(str_map_get(&p->request.args, name), value));
}

static void plan_target(struct recipe *p, const struct instruction *first)
{
    struct stage *s = &p->stages.items[p->target];
    struct reading *r = &p->reading;

    for (int i = 0; i < 2; i++) {
        const char *side = i == 0 ? "BUILD" : "TARGET";

        predefine(p, side, "PLATFORM", reading_text(r, "linux/%s", p->request.architecture));
        predefine(p, side, "OS", "linux");
        predefine(p, side, "OSVERSION", "");
        predefine(p, side, "ARCH", p->request.architecture);
        predefine(p, side, "VARIANT", "");
    }
    predefine(p, "TARGET", "STAGE", str_or(s->name, "default"));
    check_platform(p, str_or_empty(p->request.platform));
    for (const struct instruction *in = first; in->keyword == KEYWORD_ARG; in++) {
        r->line = in->line;
        (void)declare_args(&(struct planning){ .r = r, .recipe = p, .in = in });
    }
    for (size_t i = 0; p->request.architecture[0] == '\0' && i < p->target; i++)
        plan_stage(p, &p->stages.items[i]);
    plan_stage(p, s);
    for (size_t i = 0; i < p->request.labels.count; i++)
        settings_set_label(r, &s->settings, p->request.labels.items[i].key,
                           str_or_empty(p->request.labels.items[i].value));
}

int recipe_plan(const struct recipe_request *request, struct recipe *out, struct errmsg *f)
{
    struct reading *r = &out->reading;
    struct instructions all;

    *out = (struct recipe){ .request = *request,
                            .globals = json_object(),
                            .declared = json_object(),
                            .located = request->text };
    reading_init(r);
    all = dockerfile_parse(r, request->text);
    if (r->err < 0)
        return errmsg_set(f, r->err, "%.200s: parse error on line %u: %s", request->name,
                          r->error_line, r->why.text);
    for (size_t i = 0; i < request->contexts.count; i++)
        if (text_after(request->contexts.items[i].value, PLACE_STAGE) != NULL)
            reading_fail(r, "a named build context cannot refer to a stage");
    find_stages(out, &all);
    if (r->err == 0)
        plan_target(out, all.items);
    if (r->err == 0)
        return 0;
    return r->error_line == 0 ? errmsg_set(f, r->err, "%.200s: %s", request->name, r->why.text)
                              : errmsg_set(f, r->err, "%.200s, line %u: %s", request->name,
                                           r->error_line, r->why.text);
}

void recipe_deinit(struct recipe *p)
{
    for (size_t i = 0; i < p->stages.count; i++) {
        json_decref(p->stages.items[i].image);
        json_decref(p->stages.items[i].args);
        settings_deinit(&p->stages.items[i].settings);
    }
    json_decref(p->globals);
    json_decref(p->declared);
    reading_deinit(&p->reading);
}
