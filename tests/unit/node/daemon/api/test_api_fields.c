/* Every field of every request of Docker's API has a class, and is treated accordingly. The list of
 * routes and fields is docker_requests.txt; the counts stand in the folder's README. */
#include <jansson.h>
#include <source_dir.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "node/daemon/api/containers/change.h"
#include "node/daemon/api/containers/create.h"
#include "node/daemon/api/containers/standalone.h"
#include "node/daemon/api/http/api_fields.h"
#include "node/daemon/api/http/messages.h"
#include "node/daemon/api/routes/api_fields.h"
#include "node/daemon/api/routes/routes.h"
#include "node/shared/object/secret.h"
#include "node/shared/object/service.h"
#include "runtime/spec/image_config.h"
#include "tests/unit/node/daemon/api/support_api.h"

#define LIST   SOURCE_DIR "/tests/unit/node/daemon/api/docker_requests.txt"
#define README SOURCE_DIR "/node/daemon/api/README.md"

/* The tables that read the bodies. */
static const struct {
    const char *route;
    const struct fields *type;
} bodies[] = {
    { "POST /containers/create", &container_create_type },
    { "POST /containers/create", &standalone_create_type },
    { "POST /containers/{id}/update", &container_update_type },
    { "POST /containers/{id}/exec", &exec_create_type },
    { "POST /exec/{id}/start", &exec_start_type },
    { "POST /commit", &image_run_type },
    { "POST /auth", &registry_login_type },
    { "POST /volumes/create", &volume_create_type },
    { "POST /networks/create", &network_spec_type },
    { "POST /networks/{id}/connect", &network_connect_type },
    { "POST /networks/{id}/disconnect", &network_connect_type },
    { "POST /nodes/{id}/update", &node_spec_type },
    { "POST /swarm/init", &swarm_init_type },
    { "POST /swarm/join", &swarm_join_type },
    { "POST /swarm/update", &cluster_spec_type },
    { "POST /swarm/unlock", &swarm_unlock_type },
    { "POST /services/create", &service_spec_type },
    { "POST /services/{id}/update", &service_spec_type },
    { "POST /secrets/create", &secret_spec_type },
    { "POST /secrets/{id}/update", &secret_spec_type },
    { "POST /configs/create", &config_spec_type },
    { "POST /configs/{id}/update", &config_spec_type },
};

struct counts {
    size_t served, refused, warned, harmless;
    size_t unsupported; /* fields of routes that are refused as a whole */
};

/* --- The list */

/* "Mounts[].Labels{}" to the path of a row, "Mounts.Labels"; keys inside are "*". */
static void path_of(const char *member, char out[256])
{
    size_t len = 0;

    for (const char *p = member; *p != '\0' && len < 250; p++) {
        if (strncmp(p, "[]", 2) == 0) {
            p++;
        } else if (strncmp(p, "{}", 2) == 0) {
            p++;
            if (p[1] == '.')
                len += (size_t)snprintf(out + len, 256 - len, ".*");
        } else {
            out[len++] = *p;
        }
    }
    out[len] = '\0';
}

static json_t *sample(char kind)
{
    return kind == 'i'   ? json_integer(7)
           : kind == 'b' ? json_true()
           : kind == 'B' ? json_false()  /* where true is the default */
           : kind == 'o' ? json_object() /* as Docker has them */
           : kind == 'O' ? json_pack("{s:i}", "x", 1)
           : kind == 'a' ? json_pack("[s]", "x")
                         : json_string("x");
}

/* A body with this field alone. */
static json_t *body_with(const char *member, char kind)
{
    size_t len = strcspn(member, ".[{");
    json_t *value = member[len] == '\0'  ? sample(kind)
                    : member[len] == '.' ? body_with(member + len + 1, kind)
                                         : NULL;

    if (value == NULL) {
        const char *rest = member + len + 2;
        json_t *item = *rest == '.' ? body_with(rest + 1, kind) : sample(kind);

        value = member[len] == '[' ? json_pack("[o]", item) : json_pack("{s:o}", "k", item);
    }
    return json_pack("{s%:o}", member, len, value);
}

/* --- Checks */

static void check_field_table(const char *route, const char *member, char kind)
{
    struct errmsg last = { "its field table is not in this test" };

    for (size_t i = 0; i < ARRAY_LEN(bodies); i++) {
        json_t *body;
        struct errmsg err = { "" };
        void *out;

        if (strcmp(bodies[i].route, route) != 0)
            continue;
        body = body_with(member, kind);
        out = calloc(1, fields_size(bodies[i].type));
        assert_non_null(out);
        if (fields_from_json(bodies[i].type, body, FIELDS_JSON_STRICT, out, &err) == 0)
            fields_deinit(bodies[i].type, out);
        free(out);
        json_decref(body);
        if (strstr(err.text, "has no field") == NULL)
            return;
        last = err;
    }
    fail_msg("%s: %s has no row in api_fields.c, and %s", route, member, last.text);
}

static int check(const struct api_fields *m, const char *member, char kind, json_t *warnings,
                 struct errmsg *err)
{
    json_t *body;
    int rc;

    if (member[0] == '?' || member[0] == '#')
        return api_fields_check_text(m->query, member + 1, kind == 'b' ? "1" : "x", warnings, err);
    body = body_with(member, kind == 'o' ? 'O' : kind); /* {} is a default */
    rc = api_fields_check(m == NULL ? NULL : m->body, body, warnings, err);
    json_decref(body);
    return rc;
}

static void check_member(const char *route, const struct api_fields *m, const char *member,
                         char kind, struct counts *counts)
{
    bool in_query = member[0] == '?' || member[0] == '#';
    static const struct api_field by_field_table = { .class = API_FIELD_SERVED };
    const struct api_field *row;
    json_t *warnings = json_array();
    struct errmsg err = { "" };
    char path[256];
    int rc;

    path_of(member + in_query, path);
    row = m == NULL ? NULL : api_fields_row(in_query ? m->query : m->body, path);
    if (row == NULL && !in_query)
        row = &by_field_table;
    if (row == NULL) {
        fail_msg("%s: %s has no class in api_fields.c", route, member);
        return;
    }
    if (kind == 'b' && row->defaults != NULL && strcmp(row->defaults, "true") == 0)
        kind = 'B';
    rc = check(m, member, kind, warnings, &err);
    if (rc != (row->class == API_FIELD_REFUSED ? ERR_UNSUPPORTED : 0))
        fail_msg("%s: %s gives %d %s", route, member, rc, err.text);
    assert_int_equal(json_array_size(warnings), row->class == API_FIELD_WARNED ? 1 : 0);
    json_decref(warnings);
    if (row->class != API_FIELD_SERVED)
        assert_true(row->text != NULL && row->text[0] != '\0');
    if (row->class == API_FIELD_REFUSED)
        assert_non_null(strstr(err.text, row->text));
    if (row->class == API_FIELD_SERVED && !in_query)
        check_field_table(route, member, kind);
    counts->served += row->class == API_FIELD_SERVED;
    counts->refused += row->class == API_FIELD_REFUSED;
    counts->warned += row->class == API_FIELD_WARNED;
    counts->harmless += row->class == API_FIELD_HARMLESS;
}

/* "GET /containers/{id}/json" to what route.c finds. False: the route is refused as a whole. */
static bool is_supported(const char *route, const struct api_fields **out)
{
    char method[16], path[128], *args[ROUTE_ARGS_MAX], copy[128];
    const struct route *found;
    bool other;

    assert_int_equal(sscanf(route, "%15s /%127s", method, path), 2);
    (void)snprintf(copy, sizeof(copy), "%s", path);
    found = route_find(method, path, args, &other);
    if (found != NULL) {
        *out = api_fields_find(found->method, found->pattern);
        return true;
    }
    if (route_unserved(method, copy) == NULL)
        fail_msg("%s is neither served nor refused with a reason", route);
    return false;
}

static struct counts walk_list(void)
{
    FILE *f = fopen(LIST, "re");
    char line[256], route[128] = "", *save = NULL;
    const struct api_fields *m = NULL;
    struct counts counts = { 0 };
    bool supported = false;

    assert_non_null(f);
    while (fgets(line, sizeof(line), f) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        if (line[0] == '#' || line[0] == '\0')
            continue;
        if (line[0] != ' ') {
            (void)snprintf(route, sizeof(route), "%.127s", line);
            supported = is_supported(route, &m);
            continue;
        }
        for (char *word = strtok_r(line, " ", &save); word != NULL;
             word = strtok_r(NULL, " ", &save)) {
            char *colon = strrchr(word, ':');

            assert_non_null(colon);
            *colon = '\0';
            if (supported)
                check_member(route, m, word, colon[1], &counts);
            else
                counts.unsupported++;
        }
    }
    (void)fclose(f); /* was only read */
    return counts;
}

TEST(test_every_field_of_a_docker_request_has_a_class)
{
    struct counts c = walk_list();
    char expected[256], text[32768];
    FILE *f = fopen(README, "re");
    size_t len;

    (void)snprintf(expected, sizeof(expected), "| %zu | %zu | %zu | %zu | %zu |", c.served,
                   c.refused, c.unsupported, c.warned, c.harmless);
    assert_non_null(f);
    len = fread(text, 1, sizeof(text) - 1, f);
    text[len] = '\0';
    (void)fclose(f); /* was only read */
    if (strstr(text, expected) == NULL)
        fail_msg("%s must have this line: %s", README, expected);
}

TEST(test_values_that_mean_the_default_are_not_refused)
{
    static const char *const defaults[] = {
        "{\"HostConfig\":{\"PortBindings\":{},\"RestartPolicy\":{\"Name\":\"no\"},\"Links\":null,"
        "\"MemorySwappiness\":-1,\"Isolation\":\"default\",\"Privileged\":false,\"Devices\":[],"
        "\"MaskedPaths\":null,\"UsernsMode\":\"\",\"ConsoleSize\":[0,0]},\"NetworkingConfig\":{"
        "\"EndpointsConfig\":{\"default\":{\"IPAMConfig\":null,\"GwPriority\":0}}}}",
        "{\"hostconfig\":{\"oomkilldisable\":false}}",
        "[]",
    };
    static const char *const refused[] = {
        "{\"hostconfig\":{\"CPUREALTIMEPERIOD\":1}}",
        "{\"HostConfig\":{\"Mounts\":[{},{\"TmpfsOptions\":{\"Options\":[[\"a\"]]}}]}}",
        ("{\"NetworkingConfig\":{\"EndpointsConfig\":{\"a.b\":{\"IPAMConfig\":{\"LinkLocalIPs\":["
         "\"c\"]}}}}}"),
    };
    const struct api_fields *m = api_fields_find("POST", "containers/create");
    struct errmsg err;

    for (size_t i = 0; i < ARRAY_LEN(defaults) + ARRAY_LEN(refused); i++) {
        bool good = i < ARRAY_LEN(defaults);
        const char *text = good ? defaults[i] : refused[i - ARRAY_LEN(defaults)];
        json_t *body = json_loads(text, 0, NULL), *warnings = json_array();

        assert_non_null(body);
        print_message("  %s\n", text);
        assert_int_equal(api_fields_check(m->body, body, warnings, &err),
                         good ? 0 : ERR_UNSUPPORTED);
        json_decref(body);
        json_decref(warnings);
    }
}

TEST(test_the_api_refuses_what_it_would_ignore)
{
    struct world w;

    world_open_member(&w);
    assert_refused(
        &w, "POST", "/services/create",
        "{\"Name\":\"a\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"a\",\"Privileges\":{"
        "\"SELinuxContext\":{\"Type\":\"t\"}}}}}",
        501, "TaskTemplate.ContainerSpec.Privileges.SELinuxContext");
    assert_refused(&w, "POST", "/networks/create",
                   "{\"Name\":\"a\",\"IPAM\":{\"Driver\":\"dhcp\"}}", 501, "IPAM.Driver");
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_field_of_a_docker_request_has_a_class),
        cmocka_unit_test(test_values_that_mean_the_default_are_not_refused),
        cmocka_unit_test(test_the_api_refuses_what_it_would_ignore),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
