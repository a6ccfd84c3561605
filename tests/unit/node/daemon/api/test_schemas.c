/* The manual's OpenAPI file, its page of routes and its schema of `x-shoal` equal the tables of routes, fields and labels. */
#include <jansson.h>
#include <source_dir.h>

#include "base/buf.h"
#include "node/daemon/api/api.h"
#include "node/daemon/api/http/scoped.h"
#include "node/daemon/api/routes/routes.h"
#include "node/shared/object/answers.h"
#include "node/shared/object/catalog.h"
#include "node/shared/object/labels.h"
#include "node/shared/object/point_marks.h"
#include "node/shared/object/takeover.h"
#include "node/shared/report/timeline_report.h"
#include "tests/support/generated.h"

#define REFERENCE SOURCE_DIR "/docs/reference/"
#define BINARY    "application/octet-stream"

/* Some of them are in no header. */
/* NOLINTBEGIN(readability-redundant-declaration) */
extern const struct fields adopt_body_type, backup_request_type, cluster_health_type,
    copy_body_type, credential_type, floating_address_type, grant_request_type, grant_type,
    maintenance_request_type, maintenance_type, mirror_request_type, next_version_type, notice_type,
    operation_type, receiver_type, revision_type, rotated_type, service_spec_type, service_why_type,
    service_run_type, issuer_type, survival_type, stack_content_type, stack_request_type,
    stack_type, state_summary_type, swarm_token_type, volume_type;
/* NOLINTEND(readability-redundant-declaration) */

struct body {
    const struct fields *type;
    const char *more; /* fields that are in no table: "Name Size:integer"; by default strings */
    bool is_list;
    const char *media; /* if it is not JSON */
};

/* What routes.c does not say of the routes that Docker lacks. */
/* clang-format off */
static const struct own_route {
    const char *name, *summary, *status;
    const char *query; /* and headers; with a final '!' if required */
    struct body in, out;
} own_routes[] = {
    { "GET /health", "This node's findings; 503 if it is locked, has failed or has no leader",
      .out.type = &cluster_health_type },
    { "GET /health/cluster", "The report of `shoal doctor`; 200 whatever it finds",
      .out = { &cluster_health_type, .more = "NodeReports:array" } },
    { "GET /overview", "The data of the web page", .out.more = "" },
    { "GET /overview/usage/{id}", "Recent CPU and memory of the tasks of a service or node",
      .out.more = "IntervalSeconds:integer SamplesMax:integer Tasks:array" },
    { "GET /survival", "What the loss of each node would cost each stack", .out.type = &survival_type },
    { "GET /operations", "List the long operations", .out = { &operation_type, .is_list = true } },
    { "GET /operations/{id}", "The progress and outcome of one", .out.type = &operation_type },
    { "POST /operations/{id}/cancel", "Cancel one on a volume or a stack's data", .out.more = "Returning:boolean EndsAs" },
    { "GET /metrics", "The metrics, in the format of Prometheus", .out.media = "text/plain" },
    { "GET /log-level", "The daemon's log level", .out.more = "Level" },
    { "POST /log-level", "Change it until the daemon restarts", .query = "level!", .out.more = "Level" },
    { "POST /swarm/token", "Make a join token for one use; with `Labels` also a lasting one, both for a node with those labels",
      .query = "role!", .in.type = &swarm_token_type, .out.more = "Token ExpiresAt LastingToken" },
    { "GET /swarm/recovery", "What a recovery from this manager would keep", .out.type = &state_summary_type },
    { "GET /swarm/takeover", "Whether the survivor of two machines may take over, and with which copies", .out.type = &takeover_type },
    { "POST /swarm/takeover", "Take over; answers when each volume is in service or has failed", .out.type = &takeover_type },
    { "GET /swarm/backup", "A backup of the cluster's state; `stale=1` needs no leader",
      .query = "stale", .out.media = BINARY },
    { "GET /swarm/backupkey", "The key of those backups", .query = "stale", .out.more = "BackupKey" },
    { "POST /swarm/backupkey", "Replace that key", .out.more = "BackupKey" },
    { "POST /swarm/restore", "Restore a cluster on a node that is in none",
      .query = "X-Backup-Key! advertiseAddr force", .in.media = BINARY },
    { "GET /usage", "Memory, CPU and restarts of the last week", .query = "since until name steps",
      .out.type = &usage_report_type },
    { "GET /history", "What has happened in the cluster", .query = "since", .out = { &notice_type, .is_list = true } },
    { "GET /notify/receivers", "List the receivers of notifications",
      .out = { .more = "Name Type Waiting:integer Error", .is_list = true } },
    { "POST /notify/receivers", "Add a receiver; a webhook gets a `Secret`", "201",
      .in.type = &receiver_type, .out.more = "Secret" },
    { "POST /notify/receivers/{id}/test", "Send it a message; 502 if that fails", .out.more = "" },
    { "DELETE /notify/receivers/{id}", "Remove a receiver", .status = "204" },
    { "POST /identity", "Enable task identity, or change its settings", "204", .in.type = &issuer_type },
    { "DELETE /identity", "Disable it, and delete its keys", .status = "204" },
    { "GET /identity/discovery", "Its discovery document; 404 if it is not enabled", .out.more = "issuer jwks_uri" },
    { "GET /identity/keys", "Its public keys, as a JWK set", .out.more = "keys:array" },
    { "POST /identity/rotate", "Add a key that does not sign yet", .status = "204" },
    { "POST /identity/rotate/finish", "Sign with that key", .status = "204" },
    { "GET /addresses", "List the floating addresses",
      .out = { &floating_address_type, "NodeID State Message", .is_list = true } },
    { "POST /addresses", "Create a floating address", "201", .in.type = &floating_address_type, .out.more = "" },
    { "DELETE /addresses/{id}", "Remove a floating address", .status = "204" },
    { "GET /access/grants", "List the grants", .out = { &grant_type, .is_list = true } },
    { "POST /access/grants", "Grant a role to a credential", "201", .in.type = &grant_request_type, .out.more = "ID" },
    { "POST /access/grants/{id}/resume", "Confirm a grant that a restore has suspended", .status = "204" },
    { "DELETE /access/grants/{id}", "Revoke a grant", .status = "204" },
    { "POST /access/assume", "Limit this connection to the grant of an SSH key", "204", .in.type = &credential_type },
    { "GET /maintenance", "The last upgrade or reboot of nodes; 404 if there was none", .out.type = &maintenance_type },
    { "POST /maintenance", "Begin an upgrade or reboot", "201", .in.type = &maintenance_request_type, .out.more = "Run" },
    { "POST /maintenance/stop", .summary = "Let no further node begin" },
    { "POST /maintenance/files/{id}", "Upload a release file", "204", .query = "digest!", .in.media = BINARY },
    { "GET /services/{id}/why", "Why a service has not converged", .out.type = &service_why_type },
    { "GET /services/{id}/verdict", "The outcome of the last change, or of an earlier one; with `done`, a `Reason` is a warning",
      .query = "revision", .out.more = "Revision:integer State Reason Done:integer Wanted:integer" },
    { "GET /services/{id}/history", "List its revisions, and whether their specs are `Kept`",
      .out = { &revision_type, "Kept:boolean Image", .is_list = true } },
    { "POST /services/{id}/rollback", "Return to a revision", .query = "version! revision!", .out.more = "Revision:integer" },
    { "POST /services/{id}/refresh", "Check the tag that it follows, within about 10 s", "202", .out.more = "RefreshAt" },
    { "POST /services/{id}/promote", "Continue after canaries; 409 unless they have run for the monitor time",
      .query = "version!", .out.more = "Revision:integer" },
    { "POST /services/{id}/restart", "Replace its tasks as an update does, or only that of a replica such as `db.2`",
      .out.more = "ID Revision:integer" },
    { "POST /services/{id}/suspend", "Stop its tasks without a change of its spec, until it is resumed or updated", .status = "204" },
    { "POST /services/{id}/resume", "Start the tasks of a suspended service", .status = "204" },
    { "GET /services/{id}/task", "The running task that stands for it: its primary, or that of the lowest slot; 409 if none runs",
      .out.more = "ID Name Node Running:integer" },
    { "POST /services/{id}/run", "Prepare a one-off command in a new container; `/exec/{Id}/start` runs it", "201",
      .in.type = &service_run_type, .out.more = "Id NodeID" },
    { "POST /services/{id}/forward", "Upgrade the connection to one with a TCP port of that task", "101", .query = "port!" },
    { "POST /nodes/{id}/leave", "Ask a worker to leave; repeat it until the node is down, because a later answer brings a refusal", .status = "200" },
    { "GET /nodes/{id}/volumes/{name}", "A volume of any node, as `/volumes/{name}` shows it there",
      .out.more = "Name Driver Mountpoint CreatedAt Scope Labels:object Options:object" },
    { "DELETE /nodes/{id}/volumes/{name}", "Remove it, and say what that has ended and where its data is set aside", .out.more = "Protection SetAsideAs" },
    { "POST /stacks/resolve", "Add the digests and platforms of its images to a service's spec",
      .query = "rollback startEmpty X-Registry-Auth", .in.type = &service_spec_type, .out.more = "Spec:object Warnings:array Unchecked" },
    { "POST /stacks/paths", "Which nodes lack these paths",
      .in.more = "Paths:array", .out.more = "Absent:array Lacking:object Silent:array" },
    { "GET /stacks/{id}", "The history and the last deploy of a stack",
      .out = { &stack_type, .more = "Managed:boolean PinsPoints:boolean FormerServices:array Partial:boolean Unprotected:boolean Busy:boolean RollbackTo:integer" } },
    { "GET /stacks/{id}/logs", "The logs of its services, in Docker's frames; each line names its task",
      .query = "stdout stderr follow timestamps details tail since until marks", .out.media = "application/vnd.docker.multiplexed-stream" },
    { "GET /stacks/{id}/revisions/{n}", "The content of a revision that is done", .out.type = &stack_content_type },
    { "POST /stacks/{id}/check", "Answer as a deploy would, and change nothing",
      .in.type = &stack_request_type, .out.more = "NewVolumes:array Warnings:array" },
    { "POST /stacks/{id}/deploy", "Begin a deploy", "201",
      .in.type = &stack_request_type, .out.more = "Revision:integer NewVolumes:array Warnings:array" },
    { "POST /stacks/{id}/clone", "Begin a deploy of the services and the data that the stack `From` had at `Time`", "201",
      .in.type = &clone_request_type, .out.type = &clone_answer_type },
    { "POST /stacks/{id}/backup", "Begin a backup of the whole stack", .out.more = "Number:integer" },
    { "POST /stacks/{id}/trial", "Begin a trial restore of its last backup", .out.more = "Number:integer" },
    { "POST /stacks/backups", "List the backups of stacks in a repository", .in.type = &catalog_request_type, .out.type = &catalog_answer_type },
    { "POST /stacks/restore", "Begin a deploy from a backup", .in.type = &catalog_request_type, .out.type = &catalog_answer_type },
    { "DELETE /stacks/{id}", "End the deploy and drop the history; its services stay", .status = "204" },
    { "POST /secrets/{id}/rotate", "Create the next version of a secret, and update its services", "201",
      .in.type = &next_version_type, .out = { &rotated_type, .more = "Warnings:array" } },
    { "POST /configs/{id}/rotate", "Create the next version of a config, and update its services", "201",
      .in.type = &next_version_type, .out = { &rotated_type, .more = "Warnings:array" } },
    { "GET /images/layers", "The diff ids of this node's layers, as keys; an archive for `/images/load` may lack them",
      .out.more = "" },
    { "GET /images/{id}/files", "The files of a project's path that a deploy has sent in this image",
      .out.more = "Version:string Entries:object HexEntries:object Rules:object Content:string OldNode:string" },
    { "POST /images/{id}/share", "Have up to two other managers that are not drained fetch and tag `shoal.alt/NAME:TAG@DIGEST`; 503 if there are some and none has it",
      .status = "204" },
    { "GET /volumes/{id}/protection", "What the removal of this node's volume would end", .out.more = "Protection SetAsideAs" },
    { "POST /volumes/{id}/abandon", .summary = "End a claim; 404 without one, 409 while it is in use" },
    { "POST /volumes/{id}/move", "Begin a move to `Node`", .in.more = "Node", .out.more = "ID Warnings:array" },
    { "POST /volumes/{id}/protect", "Follow the labels of its service again; 409 if none applies", .out.more = "" },
    { "POST /volumes/{id}/standby", "Keep a standby copy on `Node`; empty: none", .in.type = &copy_body_type, .out.more = "" },
    { "POST /volumes/{id}/mirror", "Set or end its mirror; what is absent stays as it is",
      .in.type = &mirror_request_type, .out.more = "" },
    { "POST /volumes/{id}/failover", "Begin a move to its standby copy or mirror", .out.more = "ID Warnings:array" },
    { "POST /volumes/{id}/adopt", "Begin a move that makes `Source` its data",
      .in.type = &adopt_body_type, .out.more = "ID Warnings:array" },
    { "POST /volumes/{id}/backup", "Begin a backup, or set or end its backups", .in.type = &backup_request_type, .out.more = "ID" },
    { "POST /volumes/{id}/backups", "Begin a job that lists its backups", .in.type = &backup_request_type, .out.more = "ID" },
    { "POST /volumes/{id}/restore", "Begin a restore", .in.type = &backup_request_type, .out.more = "ID" },
    { "POST /volumes/{id}/restore-as", "Begin a restore under the name `As`", .in.type = &backup_request_type, .out.more = "ID" },
    { "POST /volumes/rebalance", "Begin the swaps with mirrors that even out the load", .out.type = &begun_moves_type },
    { "POST /volumes/rewind", "Begin to take mirrored volumes back to points, all or none",
      .in.type = &rewind_request_type, .out.more = "ID" },
    { "GET /cluster/volumes/{id}/points", "The times to which it can go back", .out.type = &point_spans_type },
    { "GET /cluster/volumes/{id}/points/file", "The file `path` as it was at `time`; a directory as a tar archive",
      .query = "time! path", .out.media = BINARY },
    { "GET /cluster/volumes/{id}/points/marks", "The deploys, jobs, restores, backups and rewinds that have taken points",
      .out.type = &point_marks_type },
    { "GET /cluster/volumes/{id}/points/changes",
      "The files below `path` that differ between `from` and `to`, or now; each as A, C or D, a space, its path and a NUL",
      .query = "from! to path", .out.media = BINARY },
    { "POST /cluster/volumes/{id}/points/copy", "Make the new volume `as` of its files at `time`", "204", "time! as!", .in.more = NULL },
    { "GET /cluster/volumes/{id}", "The claim of a volume, with its moves, copies and backups", .out.type = &volume_type },
    { "GET /cluster/volumes", "List the named volumes of all nodes",
      .out = { .more = "Name NodeID Node State Size:integer BackedUpAt Trial:object Mirror:object Services:array KeepsPoints:boolean InImage:boolean", .is_list = true } },
};
/* clang-format on */

/* Takes `value`, and returns it borrowed. */
static json_t *put(json_t *object, const char *key, json_t *value)
{
    assert_int_equal(json_object_set_new(object, key, value), 0);
    return value;
}

static json_t *child(json_t *object, const char *key)
{
    json_t *found = json_object_get(object, key);

    return found != NULL ? found : put(object, key, json_object());
}

static void append(json_t *object, const char *key, json_t *item)
{
    if (json_object_get(object, key) == NULL)
        put(object, key, json_array());
    assert_int_equal(json_array_append_new(json_object_get(object, key), item), 0);
}

static bool next_word(const char **words, char word[64])
{
    int len = 0;

    if (*words == NULL || sscanf(*words, "%63s%n", word, &len) != 1)
        return false;
    *words += len;
    return true;
}

static void assert_json_file(const char *path, const json_t *json)
{
    char *text = json_dumps(json, JSON_INDENT(1));

    assert_generated(path, "", slice_of_str(text));
    free(text);
}

/* --- OpenAPI */

static json_t *of_type(const char *type, const char *format)
{
    return json_pack("{s:s,s:s*}", "type", type, "format", format);
}

static json_t *list_of(json_t *item)
{
    return json_pack("{s:s,s:o}", "type", "array", "items", item);
}

static json_t *schema_of_value(const struct field *f)
{
    static const char *const types[FIELD_STRUCT][2] = {
        [FIELD_BOOL] = { "boolean" },
        [FIELD_U32] = { "integer", "int64" },
        [FIELD_I32] = { "integer" },
        [FIELD_U64] = { "integer", "int64" },
        [FIELD_I64] = { "integer", "int64" },
        [FIELD_F64] = { "number" },
        [FIELD_TIME] = { "string", "date-time" },
        [FIELD_BYTES] = { "string", "byte" },
    };
    json_t *schema = of_type(str_or(types[f->kind][0], "string"), types[f->kind][1]);

    for (size_t i = 0; f->kind == FIELD_ENUM && i < f->names->count; i++)
        append(schema, "enum", json_string(f->names->rows[i].text));
    return schema;
}

/* Adds the type to `schemas`, and returns a reference to it. */
static json_t *schema_of_table(json_t *schemas, const struct fields *type)
{
    json_t *ref = json_pack("{s:s+}", "$ref", "#/components/schemas/", type->name), *schema;

    if (json_object_get(schemas, type->name) != NULL)
        return ref;
    schema = put(schemas, type->name, of_type("object", NULL));
    for (size_t i = 0; i < type->count; i++) {
        const struct field *f = &type->rows[i];
        json_t *value;

        if (f->json == NULL)
            continue;
        value = f->kind == FIELD_STRUCT ? schema_of_table(schemas, f->type) : schema_of_value(f);
        if (f->shape == FIELD_LIST)
            value = list_of(value);
        if (f->shape == FIELD_MAP)
            value = json_pack("{s:s,s:o}", "type", "object", "additionalProperties", value);
        put(child(schema, "properties"), f->json, value);
    }
    return ref;
}

/* NULL: there is no body. */
static json_t *content_of(json_t *schemas, const struct body *b)
{
    const char *more = b->more;
    json_t *schema;
    char word[64];

    if (b->type == NULL && more == NULL)
        return b->media == NULL ? NULL : json_pack("{s:{}}", b->media);
    schema = b->type != NULL ? schema_of_table(schemas, b->type) : of_type("object", NULL);
    while (next_word(&more, word)) {
        char *type = word;
        const char *name = strsep(&type, ":");

        put(child(schema, "properties"), name, of_type(str_or(type, "string"), NULL));
    }
    return json_pack("{s:{s:o}}", "application/json", "schema",
                     b->is_list ? list_of(schema) : schema);
}

static void add_parameter(json_t *operation, const char *name, const char *place)
{
    append(operation, "parameters",
           json_pack("{s:s%,s:s,s:b,s:o}", "name", name, strcspn(name, "!}"), "in", place,
                     "required", strpbrk(name, "!}") != NULL, "schema", of_type("string", NULL)));
}

static json_t *operation_of(json_t *schemas, const struct own_route *own, const char *role)
{
    json_t *in = content_of(schemas, &own->in);
    json_t *operation = json_pack(
        "{s:s,s:s,s:{s:{s:s,s:o*},s:{s:s}}}", "summary", own->summary, "x-role", role, "responses",
        str_or(own->status, "200"), "description", "Success", "content",
        content_of(schemas, &own->out), "default", "$ref", "#/components/responses/error");
    char word[64];

    for (const char *at = strchr(own->name, '{'); at != NULL; at = strchr(at + 1, '{'))
        add_parameter(operation, at + 1, "path");
    for (const char *query = own->query; next_word(&query, word);)
        add_parameter(operation, word, word[0] == 'X' ? "header" : "query");
    if (in != NULL)
        put(child(operation, "requestBody"), "content", in);
    return operation;
}

/* `name` is like "GET /nodes/{id}". */
static bool leads_to(const char *name, const struct route *route)
{
    char method[8], path[64], *args[ROUTE_ARGS_MAX];
    bool other_method;

    return sscanf(name, "%7s /%63s", method, path) == 2 &&
           route_find(method, path, args, &other_method) == route;
}

/* NULL: it has no row. */
static const struct own_route *own_route_of(const struct route *route)
{
    for (size_t i = 0; i < ARRAY_LEN(own_routes); i++)
        if (leads_to(own_routes[i].name, route))
            return &own_routes[i];
    return NULL;
}

static bool is_dockers(const struct route *route)
{
    FILE *file = fopen(SOURCE_DIR "/tests/unit/node/daemon/api/docker_requests.txt", "r");
    /* Docker's documentation lacks the routes for links and these two of BuildKit. */
    bool is_found = strstr(route->pattern, "*/*") != NULL || leads_to("POST /grpc", route) ||
                    leads_to("POST /build/cancel", route);
    char line[256];

    assert_non_null(file);
    while (!is_found && fgets(line, sizeof(line), file) != NULL)
        is_found = leads_to(line, route);
    assert_int_equal(fclose(file), 0);
    return is_found;
}

TEST(test_the_manual_describes_each_route_that_docker_lacks)
{
    json_auto_t *api =
        json_pack("{s:s,s:{s:s,s:s},s:{},s:{s:{s:{s:s,s:o}}}}", "openapi", "3.1.0", "info", "title",
                  "Shoal's additions to the Docker Engine API", "version", API_VERSION, "paths",
                  "components", "responses", "error", "description", "Failure", "content",
                  content_of(NULL, &(struct body){ .more = "message" }));
    size_t count = 0;
    struct buf page;

    buf_init(&page, MIB);
    buf_put_str(&page, "\n| route | least role | purpose |\n|---|---|---|\n");
    for (size_t i = 0; route_at(i) != NULL; i++) {
        const struct route *route = route_at(i);
        const struct own_route *own = own_route_of(route);
        const char *role = enum_text(&access_role_names, (int)route->role);
        char method[8] = "";

        if (own == NULL && !is_dockers(route))
            fail_msg("%s /%s needs a row in own_routes", route->method, route->pattern);
        if (own == NULL)
            continue;
        for (size_t c = 0; route->method[c] != '\0'; c++)
            method[c] = (char)(route->method[c] - 'A' + 'a');
        put(child(child(api, "paths"), strchr(own->name, '/')), method,
            operation_of(child(child(api, "components"), "schemas"), own, role));
        buf_putf(&page, "| `%s` | %s%s%s | %s |\n", own->name, role,
                 role_has_route(ACCESS_DEPLOY, route) ? ", or deploy" : "",
                 role_has_route(ACCESS_REFRESH, route) ? ", or refresh" : "", own->summary);
        count++;
    }
    assert_int_equal(count, ARRAY_LEN(own_routes));
    assert_json_file(REFERENCE "openapi.json", api);
    assert_generated(REFERENCE "routes.md", " -->\n", buf_slice(&page));
    buf_deinit(&page);
}

/* --- x-shoal */

static void allow_type(json_t *schema, const char *type)
{
    const json_t *types = json_object_get(schema, "type");

    for (size_t i = 0; i < json_array_size(types); i++)
        if (strcmp(json_string_value(json_array_get(types, i)), type) == 0)
            return;
    append(schema, "type", json_string(type));
}

/* Any text passes as a value, because it may be a variable. */
static void describe_setting(json_t *schema, const struct label_def *d)
{
    put(schema, "description", json_sprintf("%s. Value: %s", d->sentence, d->values));
    allow_type(schema, "string");
    allow_type(schema, "null");
    if (d->type != LABEL_CHOICE)
        allow_type(schema, "number");
    if (label_accepts(d, "true"))
        allow_type(schema, "boolean");
    if (d->is_list || d->takes_words)
        allow_type(schema, "array");
    if (d->fallback[0] != '\0')
        put(schema, "default", json_string(d->fallback));
    for (size_t i = 0; i < ARRAY_LEN(d->words) && d->words[i] != NULL; i++)
        append(schema, "examples", json_string(d->words[i]));
}

/* For a key such as publish.PORT.PROTOCOL, all that begins with its first word passes. */
static void add_pattern(json_t *schema, const char *key, const struct label_def *d)
{
    char pattern[64];

    (void)snprintf(pattern, sizeof(pattern), "^%.*s($|[.])", (int)strcspn(key, "."), key);
    put(child(child(schema, "patternProperties"), pattern), "description",
        json_string(d->sentence));
}

/* Each dot of a key may be written, or be a level of nesting. */
static void add_setting(json_t *schema, const char *key, const struct label_def *d)
{
    allow_type(schema, "object");
    put(schema, "additionalProperties", json_false());
    for (const char *dot = strchr(key, '.'); dot != NULL; dot = strchr(dot + 1, '.')) {
        char head[64];

        (void)snprintf(head, sizeof(head), "%.*s", (int)(dot - key), key);
        add_setting(child(child(schema, "properties"), head), dot + 1, d);
    }
    describe_setting(child(child(schema, "properties"), key), d);
}

TEST(test_the_schema_of_x_shoal_has_each_label_of_a_service)
{
    const unsigned places = LABEL_ON_SERVICE | LABEL_ON_CONTAINER | LABEL_ON_SIDECAR;
    json_t *settings = json_object();
    json_auto_t *schema = json_pack("{s:s,s:s,s:{s:{s:{s:{s:o}}}}}", "$schema",
                                    "http://json-schema.org/draft-07/schema#", "title",
                                    "x-shoal in a compose file", "properties", "services",
                                    "additionalProperties", "properties", "x-shoal", settings);

    for (const struct label_def *d = label_defs; d->key != NULL; d++)
        if (label_find(d->key, places) == d && !d->is_written_by_shoal)
            (d->prefix != NULL ? add_pattern : add_setting)(settings, d->key + strlen(LABEL_PREFIX),
                                                            d);
    for (const struct label_def *d = label_defs; d->key != NULL; d++)
        if (strncmp(d->key, LABEL_BACKUP_PREFIX, strlen(LABEL_BACKUP_PREFIX)) == 0 &&
            !d->is_written_by_shoal && !label_is_backup_command(d->key))
            add_setting(
                child(child(child(child(schema, "properties"), "x-shoal"), "properties"), "backup"),
                d->key + strlen(LABEL_BACKUP_PREFIX), d);
    add_setting(child(child(schema, "properties"), "x-shoal"), "survive",
                label_find(LABEL_SURVIVE, places));
    (void)json_object_set_new(
        child(child(child(schema, "properties"), "x-shoal"), "properties"), "paths",
        json_pack("{s:s, s:{s:[s,s,s]}}", "description",
                  "what becomes of each path that the services mount", "additionalProperties",
                  "enum", "data", "settings", "bind"));
    assert_json_file(REFERENCE "x-shoal.schema.json", schema);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_manual_describes_each_route_that_docker_lacks),
        cmocka_unit_test(test_the_schema_of_x_shoal_has_each_label_of_a_service),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
