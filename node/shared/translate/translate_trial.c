/* Takes from a task's container all by which a trial could reach the application, or be taken for it. */
#include "node/shared/translate/translate_trial.h"

#include <errno.h>
#include <stdlib.h>

int64_t trial_timeout_of(const struct backup_settings *s)
{
    return s->trial_timeout != 0 ? s->trial_timeout : TRIAL_TIMEOUT_NS;
}

static void drop_check(struct container_health_check **check)
{
    if (*check != NULL)
        fields_deinit(&container_health_check_type, *check);
    free(*check);
    *check = NULL;
}

/* Recovery from a backup takes longer than the service's usual start, so only the timeout ends the checks. */
static int set_check(const struct backup_settings *s, struct container_spec *spec)
{
    struct container_health_check *check = spec->health_check;

    if (check == NULL && (check = spec->health_check = calloc(1, sizeof(*check))) == NULL)
        return -ENOMEM;
    check->interval = check->start_interval = NS_PER_S;
    check->start_period = trial_timeout_of(s);
    if (str_is_empty(s->trial_cmd))
        return 0;
    check->timeout = trial_timeout_of(s);
    str_list_clear(&check->test);
    return str_list_append(&check->test, "CMD-SHELL") < 0
               ? -ENOMEM
               : str_list_append(&check->test, s->trial_cmd);
}

static void isolate(struct container_spec *spec)
{
    fields_deinit(&container_access_type, &spec->access);
    drop_check(&spec->readiness_check);
    drop_check(&spec->primary_check);
    fields_deinit(&container_hooks_type, &spec->hooks);
    str_map_clear(&spec->labels);
    str_map_clear(&spec->log_options);
    str_clear(&spec->log_driver);
    spec->log_none = spec->log_json = false;
}

int translate_trial(const struct backup_command *command, const struct id *id,
                    const struct translate_input *in, struct container_spec *out,
                    struct errmsg *err)
{
    const struct trial_task *like = command->trial;
    const struct task task = { .id = *id,
                               .spec = like->spec,
                               .service_id = like->service_id,
                               .service_name = like->service_name,
                               .labels = like->labels,
                               .slot = like->slot };
    char loopback[] = "127.0.0.1", *addresses[] = { loopback };
    struct translate_input whole = *in;
    int rc = sidecars_read(&task.spec, &whole.sidecars, err); /* or it would get their secrets */

    whole.context.task = &task;
    whole.netns_path = "";
    whole.addresses = &(struct str_list){ addresses, 1 };
    whole.host_gateway = loopback;
    if (rc == 0)
        rc = translate_task(&whole, out, err);
    sidecars_clear(&whole.sidecars);
    isolate(out);
    return rc < 0 ? rc : set_check(&command->settings, out);
}
