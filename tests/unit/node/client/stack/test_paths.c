/* What becomes of the paths of a project, at its first deploy and at later ones. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "node/client/stack/build/path_images.h"
#include "node/client/stack/file/paths.h"
#include "node/client/stack/plan/reading.h"
#include "node/shared/object/answers.h"
#include "node/shared/object/compose_view.h"
#include "tests/support/unit.h"

#define WEB(mounts) "services: {web: {image: i, volumes: [" mounts "]}}\n"
#define BOTH(of_web, of_db) \
    "services: {web: {image: i, volumes: [" of_web "]}, db: {image: i, volumes: [" of_db "]}}\n"
#define SETTING(paths) "x-shoal: {paths: {" paths "}}\n"

struct row {
    const char *why;
    const char *earlier; /* the file of the deploy before, or NULL */
    const char *file;
    /* Each mount, as TARGET=WHAT. WHAT is "bind", "image", or the volume and its subpath, followed by its use and by "!" if
     * files are sent. NULL: the file is refused. */
    const char *expected;
    const char *message;
    struct path_facts
        later; /* what each path has become since the earlier deploy, if its `bytes` is set */
};

static const struct path_facts *all_paths; /* NULL: a path's name says what it is */

static bool shows_compared; /* a root of which only changes are sent ends in "?" and its caution */

static struct path_facts look(const char *path, const json_t *skipped)
{
    const char *name = strrchr(path, '/');

    if (all_paths != NULL)
        return *all_paths;
    if (strstr(name, "missing") != NULL)
        return (struct path_facts){ .kind = PATH_MISSING };
    if (strstr(name, ".sock") != NULL)
        return (struct path_facts){ .kind = PATH_SPECIAL };
    return (struct path_facts){ .kind = strchr(name, '.') != NULL ? PATH_FILE : PATH_FOLDER,
                                .bytes = strstr(name, "huge") != NULL    ? PATH_BYTES_MAX + 1
                                         : strstr(name, "large") != NULL ? GIB
                                                                         : KIB,
                                .file_count = strstr(name, "empty") == NULL,
                                .has_binary =
                                    strstr(name, "binary") != NULL ||
                                    (strcmp(name, "/tree") == 0 &&
                                     json_object_get(skipped, "/srv/app/tree/binary") == NULL) };
}

/* ./link and ./link2 lead to ./data. */
static json_t *follow(const char *path, const char *dir)
{
    const char *below = paths_below(path, "/srv/app/link");

    if (below == NULL)
        below = paths_below(path, "/srv/app/link2");
    return below == NULL ? NULL
                         : json_sprintf("%s/data%s%s", dir, *below == '\0' ? "" : "/", below);
}

static int read_file(void *text, const char *path, struct buf *out)
{
    return strcmp(path, "/srv/app/a") == 0 || strcmp(path, "/a") == 0 ? buf_append_str(out, text)
                                                                      : -ENOENT;
}

static void warn(UNUSED void *ctx, const char *text)
{
    (void)stack_report("%s", text);
}

static json_t *read_stack(const char *text)
{
    char *names[] = { (char[]){ "a" } }, *environment[] = { (char[]){ "HOME=/home/u" }, NULL };

    return stack_file_read(&(struct compose_host){ "/srv/app", unconst(text), read_file, warn },
                           &(struct compose_request){ .name = "s",
                                                      .files = { .items = names, .count = 1 },
                                                      .environment = environment,
                                                      .reading = COMPOSE_AS_COMPOSE });
}

/* Returns the stack as it is deployed, or NULL. The image of a root that is sent has the name `version`. */
static json_t *deploy(const char *text, const json_t *earlier, const char *version)
{
    json_auto_t *stack = read_stack(text);
    json_auto_t *roots =
        stack == NULL ? NULL
                      : stack_paths_decide(&(struct path_planner){ stack, at(earlier, "services"),
                                                                   look, PATH_BYTES_MAX, follow });

    EACH_FIELD (root, roots) {
        if (json_is_true(at(root.value, "Sends")))
            spec_put(root.value, "Image", json_string(version));
        else if (at(root.value, "Caution") != NULL && shows_compared)
            spec_put(root.value, "Image",
                     json_sprintf("?%d", (int)number_at(root.value, "Caution")));
    }
    stack_paths_apply(stack, roots);
    return roots == NULL ? NULL : json_incref(stack);
}

static void describe_container(const json_t *container, FILE *out)
{
    json_auto_t *entries = json_loads(stack_label(container, LABEL_FILES), 0, NULL);

    EACH_ITEM (e, entries) {
        const json_t *mount = NULL;

        EACH_ITEM (m, at(container, "Mounts"))
            mount = text_is(m.value, "Target", text_at(e.value, "Target")) ? m.value : mount;
        (void)fprintf(out, "%s=%s", text_at(e.value, "Target"),
                      str_or(text_at(mount, "Source"), "image"));
        if (*text_at(mount, "VolumeOptions.Subpath") != '\0')
            (void)fprintf(out, "/%s", text_at(mount, "VolumeOptions.Subpath"));
        (void)fprintf(out, ",%s%s%s ", text_at(e.value, "Use"),
                      json_is_true(at(mount, "ReadOnly")) ? ",ro" : "",
                      text_is(e.value, "Image", "new")    ? "!"
                      : *text_at(e.value, "Image") == '?' ? text_at(e.value, "Image")
                                                          : "");
    }
    EACH_ITEM (m, at(container, "Mounts")) {
        if (text_is(m.value, "Type", "bind"))
            (void)fprintf(out, "%s=bind ", text_at(m.value, "Target"));
    }
}

static void check(const struct row *rows, size_t count)
{
    for (const struct row *row = rows; row < rows + count; row++) {
        char printed[4096] = "", mounts[1024] = "";
        FILE *errors = stderr, *out = fmemopen(mounts, sizeof(mounts) - 1, "w");
        json_auto_t *earlier = NULL, *stack = NULL;

        print_message("  %s\n", row->why);
        all_paths = NULL;
        earlier = row->earlier == NULL ? NULL : deploy(row->earlier, NULL, "old");
        all_paths = row->later.bytes != 0 ? &row->later : NULL;
        stderr = fmemopen(printed, sizeof(printed) - 1, "w");
        stack = deploy(row->file, earlier, "new");
        (void)fclose(stderr);
        stderr = errors;
        EACH_FIELD (s, at(stack, "services")) {
            json_auto_t *sidecars = stack_get_sidecars(s.value);

            describe_container(at(s.value, STACK_CONTAINER), out);
            EACH_ITEM (sidecar, sidecars)
                describe_container(at(sidecar.value, "ContainerSpec"), out);
        }
        (void)fclose(out);
        if (row->message == NULL ? printed[0] != '\0' : strstr(printed, row->message) == NULL)
            fail_msg("printed '%s'", printed);
        assert_int_equal(stack != NULL, row->expected != NULL);
        assert_string_equal(mounts, str_or_empty(row->expected));
    }
}

TEST(test_each_path_gets_a_use_at_the_first_deploy)
{
    static const struct row rows[] = {
        { "a missing folder is empty data", .file = WEB("'./missing:/a'"),
          "/a=s_missing_dir,data " },
        { "so is an empty one, whose owner is sent", .file = WEB("'./empty:/a'"),
          "/a=s_empty_dir,data! " },
        { "text is settings", .file = WEB("'./conf:/a'"), "/a=s_conf_dir,settings! " },
        { "binary or large folders are data", .file = WEB("'./binary:/a', './large:/b'"),
          "/a=s_binary_dir,data! /b=s_large_dir,data! " },
        { "the name or the target says data",
          .file = WEB("'./my-Uploads:/a', './b:/app/data/', './c:/var/lib/c'"),
          "/a=s_my-Uploads-ef59bd_dir,data! /app/data/=s_b_dir,data! /var/lib/c=s_c_dir,data! " },
        { "a part of a word does not", .file = WEB("'./initdb:/a', './data/conf:/login'"),
          "/a=s_initdb_dir,settings! /login=s_data-conf_dir,settings! " },
        { "what is only read needs no volume",
          .file = WEB("'./a.conf:/a:ro', './binary:/b:ro', './missing:/c:ro'"),
          "/a=image,read-only! /b=image,read-only! /c=image,read-only! " },
        { "even if an import would copy it", .file = WEB("'./films:/a:ro'"), "/a=image,read-only! ",
          .later = { PATH_FOLDER, PATH_BYTES_TO_COPY + 1, 1, true } },
        { "a folder's files share a volume",
          .file = WEB("'./a.sql:/a', './x/a.sql:/b', './binary.db:/c'"),
          "/a=s_files/a.sql,settings! /b=s_x_files/a.sql,settings! "
          "/c=s_files/binary.db,data! " },
        { "services share a path", .file = BOTH("'./data:/a:ro'", "'./data/:/b'"),
          "/a=s_data_dir,data,ro! /b=s_data_dir,data! " },
        { "a path inside another shares its files",
          .file = BOTH("'./data/x/y:/a', './data/z.txt:/z:ro'", "'./data:/b'"),
          "/a=s_data_dir/x/y,data! /z=s_data_dir/z.txt,data,ro! /b=s_data_dir,data! " },
        { "which get no updates if they are declared as data",
          .file = BOTH("'./data/z.txt:/z:ro'", "'./data:/b'") SETTING("./data: data"),
          "/z=s_data_dir/z.txt,data,ro! /b=s_data_dir,data! ",
          "./data/z.txt is inside the data folder ./data" },
        { "data inside settings is a root, and does not make them data",
          .file = BOTH("'./tree:/a'", "'./tree/binary:/b'"),
          "/a=s_tree_dir,settings! /a/binary=s_tree-binary_dir,data! /b=s_tree-binary_dir,data! " },
        { "also if it comes first", .file = BOTH("'./tree/binary:/b'", "'./tree:/a'"),
          "/b=s_tree-binary_dir,data! /a=s_tree_dir,settings! /a/binary=s_tree-binary_dir,data! " },
        { "a folder of scripts is settings", .file = WEB("'./db:/init.d'"),
          "/init.d=s_db_dir,settings! " },
        { "two spellings are one path", .file = WEB("'./data:/a', '/srv//app/data/:/b'"),
          "/a=s_data_dir,data! /b=s_data_dir,data! " },
        { "a name does not depend on other paths", .file = WEB("'./a-b:/b'"),
          "/b=s_a-b-fb4f2a_dir,settings! " },
        { "a path that is cut gets a hash",
          .file = WEB("'./abcdefghijklmnopqrstuv:/a', './abcdefghijklmnopqrstuvw:/b'"),
          "/a=s_abcdefghijklmnopqrstuv_dir,settings! "
          "/b=s_abcdefghijklmnopqrstuvw-6181c8_dir,settings! " },
        { "a reader of the outer folder sees the inner volume",
          .file = BOTH("'.:/all:ro'", "'./data:/b'"),
          "/all=image,read-only! /all/data=s_data_dir,data,ro! /b=s_data_dir,data! " },
        { "a similar name is no parent", .file = WEB("'./data:/a', './data2:/b'"),
          "/a=s_data_dir,data! /b=s_data2_dir,data! " },
        { "names stay apart",
          .file = WEB("'./a/b:/a', './a-b:/b', './c:/c'") "volumes: {c_dir: {}}",
          "/a=s_a-b_dir,settings! /b=s_a-b-fb4f2a_dir,settings! /c=s_c_dir2,settings! " },
        { "absolute and parent paths", .file = WEB("'/srv/app/data:/a', '../data:/b'"),
          "/a=s_data_dir,data! /b=s_data-603015_dir,data! " },
        { "a sidecar",
          .file = "services: {web: {image: i}, side: {image: i, network_mode: 'service:web', "
                  "volumes: ['./data:/a']}}",
          "/a=s_data_dir,data! " },
        { "sockets and the system stay",
          .file = WEB("'./a.sock:/a', '/etc/localtime:/b:ro', '/var/run/docker.sock:/c'"),
          "/a=bind /b=bind /c=bind " },
        { "an outside path stays", .file = WEB("'/srv/application:/a'"), "/a=bind ",
          "`paths: {\"/srv/application\": data}`" },
        { "so does the home", .file = WEB("'~/.ssh:/a:ro'"), "/a=bind ",
          "~/.ssh is outside the project" },
        { "settings decide",
          .file = WEB("'/missing:/a', '/media:/b', './c:/c', './data:/d', './e:/e:ro'")
              SETTING("/missing: data, /media: bind, ./c: bind, ./data: settings, ./e: data"),
          "/a=s_missing-1960d6_dir,data /d=s_data_dir,settings! /e=s_e_dir,data,ro! /b=bind "
          "/c=bind " },
        { "a setting makes an inner root",
          .file = WEB("'./data:/a', './data/conf:/b'") SETTING("./data/conf: settings"),
          "/a=s_data_dir,data! /a/conf=s_data-conf_dir,settings! /b=s_data-conf_dir,settings! " },
        { "a setting for nothing", .file = WEB("") SETTING("./a: data"), "",
          "which no service mounts" },
        { "a wrong setting", .file = WEB("") SETTING("./a: volume"), NULL,
          "must be data, settings or bind" },
        { "too much", .file = WEB("'./huge:/a:ro'"), NULL, "./huge has more than 16 GiB" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_the_limits_and_words_that_tell_data_from_settings)
{
#define CONF(kind, ...)                                                \
    .file = WEB("'./conf:/a'"), .later = { PATH_FOLDER, __VA_ARGS__ }, \
    .expected = "/a=s_conf_dir," kind "! "
#define TARGET(path, kind)                                                    \
    {                                                                         \
        path, .file = WEB("'./conf:" path "'"), path "=s_conf_dir," kind "! " \
    }
    static const struct row rows[] = {
        { "as large as settings may be", CONF("settings", .bytes = 64 * MIB, .file_count = 4096) },
        { "a byte more", CONF("data", .bytes = 64 * MIB + 1, .file_count = 1) },
        { "a file more", CONF("data", .bytes = 1, .file_count = 4097) },
        { "as much as can be sent", CONF("data", .bytes = PATH_BYTES_MAX, .file_count = 1) },
        TARGET("/db", "data"),
        TARGET("/a/LOGS//", "data"),
        TARGET("/a/b-2.state", "data"),
        TARGET("/.cache", "data"),
        TARGET("/dbx", "settings"),
        TARGET("/dbss", "settings"),
        TARGET("/xdb", "settings"),
        TARGET("/db/a", "settings"),
        TARGET("/db.d", "settings"),
        TARGET("/db.d/", "settings"),
        TARGET("/var/library", "settings"),
        { "a file is not judged by its name", .file = WEB("'./data.txt:/a'"),
          "/a=s_files/data.txt,settings! " },
        { "the project itself", .file = WEB("'.:/a'"), "/a=s_dir,settings! " },
        { "a third name", .file = WEB("'./c:/c'") "volumes: {c_dir: {}, c_dir2: {}}",
          "/c=s_c_dir3,settings! " },
        { "a mount of its own hides an inner root",
          .file = BOTH("'.:/all:ro', '/etc/localtime:/all/data/'", "'./data:/b'"),
          "/all=image,read-only! /all/data/=bind /b=s_data_dir,data! " },
        { "a read-only path has no inner mount", .file = BOTH("'./a:/a:ro'", "'./a/b:/b:ro'"),
          "/a=image,read-only! /b=image,read-only! " },
        { "a binary file in data is data",
          .file = WEB("'./data:/a', './data/binary.db:/b:ro', './data/x:/c:ro'"),
          "/a=s_data_dir,data! /b=s_data_dir/binary.db,data,ro! /c=s_data_dir/x,data,ro! " },
        { "a setting ends the warning about a missed path", .earlier = WEB("'./missing:/a'"),
          WEB("'./missing:/a'") SETTING("./missing: data"), "/a=s_missing_dir,data ",
          .later = { PATH_FOLDER, .bytes = 1, .file_count = 1 } },
        { "a bind needs no mount", .file = WEB("") SETTING("./a: bind"), "" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_a_path_is_below_a_folder_only_by_whole_names)
{
    static const char *const rows[][3] = {
        { "/a/b", "/a", "b" }, { "/a/b", "/a//", "b" }, { "/a", "/a", "" }, { "/a", "/", "a" },
        { "/ab", "/a", NULL }, { "/a", "/a/b", NULL },  { "", "/", NULL },  { "/a", "", NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const char *below = paths_below(rows[i][0], rows[i][1]);

        assert_int_equal(below == NULL, rows[i][2] == NULL);
        assert_string_equal(str_or_empty(below), str_or_empty(rows[i][2]));
    }
}

TEST(test_a_volume_is_filled_only_if_files_were_sent_for_it)
{
    json_auto_t *stack = NULL;

    all_paths = NULL;
    stack = deploy("services: {web: {image: i, volumes: ['./missing:/a', './data:/b']},"
                   " side: {image: i, network_mode: 'service:web', volumes: ['./conf:/a']}}",
                   NULL, "new");
    assert_true(stack_paths_fill(stack, "s_data_dir"));
    assert_true(stack_paths_fill(stack, "s_conf_dir"));
    assert_false(stack_paths_fill(stack, "s_missing_dir"));
    assert_false(stack_paths_fill(stack, "other"));
}

/* The service s_web runs on the node `node` with a bind of `source` at `target`. Returns where the files of ./data come
 * from. */
static const char *origin_of(const char *source, const char *target, const char *node,
                             const char *file)
{
    static char found[64];
    json_auto_t *stack = read_stack(file), *roots = NULL, *writers = NULL;
    json_auto_t *running = json_pack("{s:{s:s, s:{s:{s:[{s:s, s:s, s:s, s:b}]}}}}", "s_web", "Name",
                                     "s_web", "TaskTemplate", "ContainerSpec", "Mounts", "Type",
                                     "bind", "Source", source, "Target", target, "ReadOnly",
                                     strcmp(target, "/ro") == 0),
                *places = json_pack("{s:{s:s, s:s}}", "s_web", "Node", node, "Task", "t");
    json_t *root;

    all_paths = NULL;
    roots =
        stack_paths_decide(&(struct path_planner){ stack, running, look, PATH_BYTES_MAX, NULL });
    writers = stack_paths_find_writers(stack, running, roots);
    root = json_object_get(roots, "/srv/app/data");
    if (json_object_size(writers) == 0)
        return "no writer";
    if (!stack_paths_choose_origin(places, "here", false, root))
        return "refused";
    assert_int_equal(json_is_true(at(root, "Sends")), at(root, "From") == NULL);
    (void)snprintf(found, sizeof(found), "%s:%s", text_at(root, "From.Task"),
                   text_at(root, "From.Target"));
    return at(root, "From") == NULL ? "local" : found;
}

TEST(test_a_new_volume_gets_the_files_that_its_writer_has)
{
    static const char *const rows[][4] = {
        { "/srv/app/data", "/a", "here", "local" },
        { "/srv/app/data", "/a", "there", "t:/a" },
        { "/other", "/a/", "here", "t:/a/" },
        { "/srv/app/data", "/b", "there", "t:/b" },
        { "/srv/app/data/x", "/b", "here", "local" },
        { "/srv/app/data/x", "/b", "there", "refused" },
        { "/srv/app/data", "/ro", "here", "no writer" },
        { "/other", "/b", "here", "no writer" },
        { "/srv/app/conf", "/c", "here", "no writer" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        assert_string_equal(
            origin_of(rows[i][0], rows[i][1], rows[i][2], WEB("'./data:/a', './conf:/c:ro'")),
            rows[i][3]);
    assert_string_equal(origin_of("/srv/app/data/x", "/b", "there",
                                  WEB("'./data:/a', './data/x:/b'") SETTING("./data/x: bind")),
                        "no writer");
}

TEST(test_the_files_of_two_nodes_are_not_merged)
{
    json_auto_t *root = json_pack("{s:[{s:s}, {s:s}]}", "Binds", "Service", "a", "Service", "b"),
                *places = json_pack("{s:{s:s}, s:{s:s}}", "a", "NodeID", "1", "b", "NodeID", "2");

    EACH_ITEM (bind, at(root, "Binds"))
        spec_put(bind.value, "IsWhole", json_true());
    assert_false(stack_paths_choose_origin(places, "here", false, root));
    spec_put(places, "b.NodeID", json_string("1"));
    assert_true(stack_paths_choose_origin(places, "here", false, root));
}

TEST(test_a_root_is_described_by_its_use)
{
    static const struct {
        const char *use;
        bool sends;
        const char *text;
    } rows[] = {
        { "read-only", true, "p is mounted read-only" },
        { "settings", true, "p is treated as settings and stored in the volume v" },
        { "data", true,
          "p is treated as application data and stored in the volume v, which is filled" },
        { "data", false,
          "p is treated as application data and stored in the volume v, which starts empty" }
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_auto_t *root = json_pack("{s:s, s:s, s:s, s:b}", "Path", "p", "Volume", "v", "Use",
                                      rows[i].use, "Sends", rows[i].sends);
        json_auto_t *text = stack_paths_describe(root);

        assert_non_null(strstr(text_at(text, ""), rows[i].text));
    }
}

TEST(test_a_later_deploy_keeps_the_data_and_sends_the_settings)
{
    static const struct row rows[] = {
        { "data is not sent whole again", .earlier = WEB("'./data:/a'"), WEB("'./data:/b'"),
          "/b=s_data_dir,data " },
        { "however large it has become", .earlier = WEB("'./data:/a'"), WEB("'./data:/a'"),
          "/a=s_data_dir,data ", .later = { PATH_FOLDER, PATH_BYTES_MAX + 1, 1, true } },
        { "data does not turn into settings", .earlier = WEB("'./missing:/a'"),
          WEB("'./missing:/a'"), "/a=s_missing_dir,data ", .later = { PATH_FOLDER, 1, 1, false } },
        { "a missing path that turns out to be a file is sent", .earlier = WEB("'./missing:/a'"),
          WEB("'./missing:/a'"), "/a=s_files/missing,settings! ",
          .later = { PATH_FILE, 1, 1, false } },
        { "a checkout with an empty folder keeps the files", .earlier = WEB("'./certs:/a:ro'"),
          WEB("'./certs:/a:ro'"), "/a=image,read-only ", "./certs is empty locally",
          .later = { PATH_FOLDER, 1, 0, false } },
        { "a folder that was always empty is no loss", .earlier = WEB("'./empty:/a:ro'"),
          WEB("'./empty:/a:ro'"), "/a=image,read-only! " },
        { "a setting takes a file out of data", .earlier = WEB("'./data:/a'"),
          WEB("'./data:/a', './data/n.conf:/b:ro'") SETTING("./data/n.conf: settings"),
          "/a=s_data_dir,data /a/n.conf=s_data_files/n.conf,settings! "
          "/b=s_data_files/n.conf,settings,ro! " },
        { "settings are", .earlier = WEB("'./conf:/a', './b.conf:/b', './c:/c:ro'"),
          WEB("'./conf:/a', './b.conf:/b', './c:/c:ro'"),
          "/a=s_conf_dir,settings! /b=s_files/b.conf,settings! /c=image,read-only! " },
        { "unless this checkout lacks them",
          .earlier = WEB("'./conf:/a', './c:/c:ro'"),
          WEB("'./conf:/a', './c:/c:ro'"),
          "/a=s_conf_dir,settings /c=image,read-only ",
          "./c is missing locally",
          { PATH_MISSING, 1, 0, false } },
        { "or a database has appeared in them", .earlier = WEB("'./conf:/a'"), WEB("'./conf:/a'"),
          "/a=s_conf_dir,settings ", .later = { PATH_FOLDER, 1, 1, true } },
        { "which a setting overrides", .earlier = WEB("'./conf:/a'"),
          WEB("'./conf:/a'") SETTING("./conf: settings"), "/a=s_conf_dir,settings! ",
          .later = { PATH_FOLDER, 1, 1, true } },
        { "a file that has become a folder",
          .earlier = WEB("'./a.conf:/a'"),
          WEB("'./a.conf:/a'"),
          "/a=s_files/a.conf,settings ",
          "it was a file",
          { PATH_FOLDER, 1, 1, false } },
        { "a volume stays when it is only read", .earlier = WEB("'./data:/a'"),
          WEB("'./data:/a:ro'"), "/a=s_data_dir,data,ro " },
        { "a path that is now written gets one", .earlier = WEB("'./conf:/a:ro'"),
          WEB("'./conf:/a'"), "/a=s_conf_dir,settings! " },
        { "a file follows to another service", .earlier = BOTH("'./a.conf:/a'", ""),
          BOTH("", "'./a.conf:/a'"), "/a=s_files/a.conf,settings! " },
        { "a narrower mount keeps the data", .earlier = WEB("'./data:/a'"), WEB("'./data/x:/a'"),
          "/a=s_data_dir/x,data " },
        { "so does a wider one", .earlier = WEB("'./data/db:/a'"), WEB("'./data:/all'"),
          "/all=s_data_dir,data! /all/db=s_data-db_dir,data " },
        { "also one of a parent", .earlier = WEB("'./data:/a'"), WEB("'..:/all:ro'"),
          "/all=image,read-only! /all/app/data=s_data_dir,data,ro " },
        { "a new path gets no old volume", .earlier = WEB("'./a/b:/a'"), WEB("'./a-b:/a'"),
          "/a=s_a-b-fb4f2a_dir,settings! " },
        { "the project is not the parent's child", .earlier = WEB("'../../data:/a', '..:/b'"),
          WEB("'../../data:/a', '..:/b'"),
          "/a=s_data-7dd201_dir,data /b=s_path-2cc3ff_dir,settings! " },
        { "an outside path needs its setting only once",
          .earlier = WEB("'/media:/a'") SETTING("/media: data"), WEB("'/media:/a'"),
          "/a=s_media-f46f55_dir,data " },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_a_volume_follows_a_folder_that_has_moved)
{
#define OF(service, image, mounts) \
    "services: {" service ": {image: " image ", volumes: [" mounts "]}}\n"
#define GONE "'./missing:/a'"
    static const struct row rows[] = {
        { "a renamed folder", .earlier = WEB(GONE), WEB("'./storage:/a/'"),
          "/a/=s_missing_dir,data ", "./storage takes the place of ./missing" },
        { "a mistyped one", .earlier = WEB("'./data:/a'"), WEB(GONE), "/a=s_data_dir,data ",
          "keeps the data in its volume s_data_dir" },
        { "a moved Compose file", .earlier = WEB(GONE), WEB("'../data:/a'"),
          "/a=s_missing_dir,data ", "../data takes the place" },
        { "the project's own folder too", .earlier = WEB("'.:/data'"), WEB("'..:/data'"),
          "/data=s_dir,data ", ".. takes the place of ." },
        { "a mounted parent is no reason to stay", .earlier = WEB(GONE ", '.:/p:ro'"),
          WEB("'./storage:/a', '.:/p:ro'"),
          "/a=s_missing_dir,data /p=image,read-only! /p/storage=s_missing_dir,data,ro ", "place" },
        { "each part of the folder follows", .earlier = BOTH("'./data/empty:/b'", "'./data:/a'"),
          BOTH("'./dtaa/empty:/b'", "'./dtaa:/a'"), "/b=s_data_dir/empty,data /a=s_data_dir,data ",
          "./dtaa takes the place of ./data" },
        { "a single file keeps its name", .earlier = WEB("'./a.conf:/a'"), WEB(GONE),
          "/a=s_files/a.conf,settings ", "place" },
        { "the service was renamed too", .earlier = WEB(GONE), OF("db", "i", "'./storage:/a'"),
          "/a=s_missing_dir,data ", "place" },
        { "another program is another service", .earlier = WEB(GONE),
          OF("db", "j", "'./storage:/a'"), "/a=s_storage_dir,data! " },
        { "another version is not", .earlier = WEB(GONE), OF("db", "'i:2'", "'./storage:/a'"),
          "/a=s_missing_dir,data ", "place" },
        { "a new folder at a new target needs a choice", .earlier = WEB(GONE),
          WEB("'./storage:/b'"), NULL, "rename only the folder in one deploy" },
        { "unless the old one is still there", .earlier = WEB("'./data:/a'"), WEB("'./storage:/b'"),
          "/b=s_storage_dir,data! " },
        { "or the new one is listed", .earlier = WEB(GONE),
          WEB("'./storage:/b'") SETTING("./storage: data"), "/b=s_storage_dir,data! " },
        { "a folder that has left the project", .earlier = WEB(GONE), WEB("'/srv/data:/a'"), NULL,
          "the new path /srv/data lacks" },
        { "a file does not follow a folder", .earlier = WEB(GONE), WEB("'./a.conf:/a'"),
          "/a=s_files/a.conf,settings! " },
        { "two folders of data need a choice", .earlier = WEB("'./data:/a'"), WEB("'./storage:/a'"),
          NULL, "move your local ./data out of the way" },
        { "which a setting makes", .earlier = WEB("'./data:/a'"),
          WEB("'./storage:/a'") SETTING("./storage: data"), "/a=s_storage_dir,data! " },
        { "only one of two mounts has changed", .earlier = BOTH("'./data:/a'", "'./data:/b'"),
          BOTH(GONE, "'./data:/b'"), NULL, "would give it an empty volume" },
        { "a part becomes a folder of its own", .earlier = BOTH("'./data/x:/a'", "'./data:/b'"),
          WEB(GONE), NULL, "mount the same part of ./data" },
        { "a reader may look elsewhere", .earlier = BOTH("'./data:/a:ro'", "'./data:/b'"),
          BOTH("'./conf:/a:ro'", "'./data:/b'"), "/a=image,read-only! /b=s_data_dir,data " },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_the_former_name_of_a_folder_does_not_get_its_volume_again)
{
    json_auto_t *first = NULL, *moved = NULL, *both = NULL;

    all_paths = NULL;
    first = deploy(WEB("'./missing:/a'"), NULL, "old");
    moved = deploy(WEB("'./storage:/a'"), first, "old");
    both = deploy(WEB("'./storage:/a', './missing:/b'"), moved, "old");
    EACH_ITEM (m, at(both, "services.s_web." STACK_CONTAINER ".Mounts"))
        assert_string_equal(text_at(m.value, "Source"),
                            m.index == 0 ? "s_missing_dir" : "s_missing_dir2");
}

TEST(test_a_later_deploy_compares_all_but_declared_data)
{
#define LATER(mount) .earlier = WEB(mount), WEB(mount)
    static const struct row rows[] = {
        { "settings beside a database", LATER("'./binary:/a'"), "/a=s_binary_dir,data?2 " },
        { "a folder that is meant for data", LATER("'./data:/a'"), "/a=s_data_dir,data?3 " },
        { "one that was missing", LATER("'./missing:/a'"), "/a=s_missing_dir,data?3 ",
          .later = { PATH_FOLDER, 1, 1, false } },
        { "settings in which a database has appeared", LATER("'./conf:/a'"),
          "/a=s_conf_dir,settings?1 ", .later = { PATH_FOLDER, 1, 1, true } },
        { "a checkout without the data", LATER("'./data:/a'"), "/a=s_data_dir,data ",
          .later = { PATH_FOLDER, 1, 0, false } },
        { "declared data", .earlier = WEB("'./binary:/a'"),
          WEB("'./binary:/a'") SETTING("./binary: data"), "/a=s_binary_dir,data " },
    };

    shows_compared = true;
    check(rows, ARRAY_LEN(rows));
    shows_compared = false;
}

TEST(test_a_link_shares_the_volume_of_the_folder_that_it_leads_to)
{
    static const struct row rows[] = {
        { "the folder is mounted too", .file = BOTH("'./link:/a'", "'./data:/b'"),
          "/a=s_data_dir,data! /b=s_data_dir,data! " },
        { "only the link is written", .file = BOTH("'./data:/a:ro'", "'./link:/b'"),
          "/a=s_data_dir,data,ro! /b=s_data_dir,data! " },
        { "a path below the link", .file = BOTH("'./link/sub:/a:ro'", "'./data:/b'"),
          "/a=s_data_dir/sub,data,ro! /b=s_data_dir,data! " },
        { "two links", .file = BOTH("'./link:/a'", "'./link2:/b'"),
          "/a=s_data_dir,data! /b=s_data_dir,data! " },
        { "a later deploy", .earlier = BOTH("'./link:/a'", "'./data:/b'"),
          BOTH("'./link:/a'", "'./data:/b'"), "/a=s_data_dir,data /b=s_data_dir,data " },
        { "the other mount has gone", .earlier = BOTH("'./link/db:/a'", "'./data:/b:ro'"),
          WEB("'./link/db:/a'"), "/a=s_data-db_dir,data " },
        { "a link alone keeps its name", .file = WEB("'./link:/a'"), "/a=s_link_dir,settings! " },
        { "and its volume", .earlier = WEB("'./link:/db'"), BOTH("'./link/sub:/db'", "'./data:/b'"),
          "/db=s_link_dir/sub,data /b=s_data_dir,data! " },
        { "a setting keeps it apart",
          .file = BOTH("'./link:/a'", "'./data:/b'") SETTING("./link: data"),
          "/a=s_link_dir,data! /b=s_data_dir,data! " },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_a_link_is_followed_in_a_checkout_that_lacks_its_data)
{
    static const char *const rows[][3] = {
        /* a link, where it leads, and what the path "a/file" then means */
        { "a", "storage/uploads/", "/storage/uploads/file" },
        { "b", "storage", "" },
        { "a", "./b/uploads", "/b/uploads/file" },
        { "a", "a", "" },
        { "a", "../elsewhere", "" },
    };
    char dir[] = "/tmp/shoal-paths.XXXXXX";

    assert_non_null(mkdtemp(dir));
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct path link = path_of("%s/%s", dir, rows[i][0]);
        json_auto_t *real = NULL;

        assert_int_equal(symlink(rows[i][1], link.text), 0);
        real = stack_path_follow(path_of("%s/a/file", dir).text, dir);
        assert_int_equal(unlink(link.text), 0);
        assert_string_equal(real == NULL ? "" : json_string_value(real) + strlen(dir), rows[i][2]);
    }
    assert_int_equal(rmdir(dir), 0);
}

TEST(test_only_a_new_stack_takes_its_reading_from_the_key)
{
    static const struct {
        const char *label; /* of the one service in the cluster; NULL: there is none */
        bool has_key;
        enum compose_reading expected;
    } rows[] = {
        { NULL, true, COMPOSE_AS_COMPOSE },
        { NULL, false, COMPOSE_AS_SWARM },
        { LABEL_SURVIVE, true, COMPOSE_AS_SWARM },
        { LABEL_STACK_READING, false, COMPOSE_AS_COMPOSE },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_auto_t *outline = json_pack("{s:b}", "Survives", rows[i].has_key);
        json_auto_t *services = rows[i].label == NULL ? json_object()
                                                      : json_pack("{s:{s:{s:s}}}", "s_web",
                                                                  "Labels", rows[i].label, "x");

        assert_int_equal(stack_reading_choose(outline, services, NULL), rows[i].expected);
    }
}

TEST(test_a_project_in_the_root_directory_has_relative_paths_too)
{
    char *environment[] = { NULL };
    json_auto_t *stack =
        stack_file_read(&(struct compose_host){ "/", unconst(WEB("'./data:/a'")), read_file, warn },
                        &(struct compose_request){ .name = "s",
                                                   .usual_file = "a",
                                                   .environment = environment,
                                                   .reading = COMPOSE_AS_COMPOSE });
    json_auto_t *roots = NULL;

    all_paths = NULL;
    roots = stack_paths_decide(&(struct path_planner){ stack, NULL, look, PATH_BYTES_MAX, follow });
    assert_string_equal(text_at(roots, "/data.Path"), "./data");
}

#define SIDE(mounts)                                                                              \
    "services: {web: {image: i}, side: {image: i, network_mode: 'service:web', volumes: [" mounts \
    "]}}"
#define AGAIN(text) .earlier = text, text

TEST(test_nested_and_recorded_paths_keep_their_places)
{
    static const struct row rows[] = {
        { "a named volume is no path", .file = WEB("'v:/a'") "volumes: {v: {}}", "" },
        { "a bind inside data", .file = WEB("'./data:/a', './data/x:/b'") SETTING("./data/x: bind"),
          "/a=s_data_dir,data! /b=bind " },
        { "data inside data", .file = WEB("'./data:/a', './data/db:/b', './data/c.txt:/c'"),
          "/a=s_data_dir,data! /b=s_data_dir/db,data! /c=s_data_dir/c.txt,data! " },
        { "settings and files inside settings",
          .file = WEB("'./conf:/a', './conf/x:/b', './conf/binary.db:/c', './conf/d.txt:/d:ro'"),
          "/a=s_conf_dir,settings! /b=s_conf_dir/x,settings! /c=s_conf_dir/binary.db,settings! "
          "/d=s_conf_dir/d.txt,settings,ro! " },
        { "a binary folder that is only read makes its parent data",
          .file = WEB("'./tree:/a', './tree/binary:/b:ro'"),
          "/a=s_tree_dir,data! /b=s_tree_dir/binary,data,ro! " },
        { "the innermost volume has a path",
          .file = WEB("'./c:/a', './c/db:/a/db', './c/db/x:/x:ro'"),
          "/a=s_c_dir,settings! /a/db=s_c-db_dir,data! /x=s_c-db_dir/x,data,ro! " },
        { "an inner volume is mounted once",
          .file = BOTH("'.:/a:ro', './c:/a/c:ro'", "'./c/db:/b'"),
          "/a=image,read-only! /a/c/db=s_c-db_dir,data,ro! /a/c=image,read-only! "
          "/b=s_c-db_dir,data! " },
        { "a sidecar's data is sent once", AGAIN(SIDE("'./data:/a'")), "/a=s_data_dir,data " },
        { "inner data does not stop settings", AGAIN(WEB("'./tree:/a', './tree/binary:/a/binary'")),
          "/a=s_tree_dir,settings! /a/binary=s_tree-binary_dir,data " },
        { "what is only read is sent again", AGAIN(WEB("'./binary:/a:ro', './b.txt:/b:ro'")),
          "/a=image,read-only! /b=image,read-only! " },
        { "unless it is missing", AGAIN(WEB("'./missing:/a:ro'")), "/a=image,read-only ",
          "is missing locally" },
        { "data that was sent stays a folder", AGAIN(WEB("'./data:/a'")), "/a=s_data_dir,data ",
          .later = { PATH_FILE, 1, 1, false } },
        { "local data in a path that was missing", AGAIN(WEB("'./missing:/a'")),
          "/a=s_missing_dir,data ", .later = { PATH_FOLDER, 1, 1, true } },
        { "what is not sent has no limit", AGAIN(WEB("'./conf:/a'")), "/a=s_conf_dir,settings ",
          .later = { PATH_FOLDER, PATH_BYTES_MAX + 1, 1, true } },
        { "a setting changes the use", .earlier = WEB("'./conf:/a'"),
          WEB("'./conf:/a'") SETTING("./conf: data"), "/a=s_conf_dir,data " },
        { "or gives up the volume", .earlier = WEB("'./data:/a'"),
          WEB("'.:/b:ro'") SETTING("./data: bind"), "/b=image,read-only! " },
        { "a bind had no volume to lose", .earlier = WEB("'./data:/a'") SETTING("./data: bind"),
          WEB("'./data:/a'"), "/a=s_data_dir,data! " },
        { "nor is the same volume lost", .earlier = WEB("'data_dir:/a'") "volumes: {data_dir: {}}",
          WEB("'./data:/a'"), "/a=s_data_dir,data! " },
        { "a file of data is in no folder of data",
          .earlier = WEB("'./a.txt:/a'") SETTING("./a.txt: data"), WEB("'./a.txt:/a:ro'"),
          "/a=s_files/a.txt,data,ro " },
        { "a narrower mount in the parent", .earlier = WEB("'../data:/a'"), WEB("'../data/x:/a'"),
          "/a=s_data-603015_dir/x,data " },
        { "and outside", .earlier = WEB("'/media:/a'") SETTING("/media: data"),
          WEB("'/media/x:/a'") SETTING("/media/x: data"), "/a=s_media-f46f55_dir/x,data " },
        { "a link beside other paths", .earlier = WEB("'./db:/b'"), WEB("'./link:/a', './db:/b'"),
          "/a=s_link_dir,settings! /b=s_db_dir,data " },
        { "a link to a bind", .file = WEB("'./link:/a', './link2:/b'") SETTING("./data: bind"),
          "/a=s_link_dir,settings! /b=s_link2_dir,settings! " },
        { "a link to an earlier volume", .earlier = WEB("'./data:/a'"), WEB("'./link:/a'"),
          "/a=s_data_dir,data " },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_a_root_says_what_to_pack_and_how_large_its_volume_is)
{
#define NESTED WEB("'.:/a:ro', './x/db:/b', './c.txt:/c', './d:/d:ro'")
    static const struct {
        const char *file, *member, *expected;
        uint64_t bytes;
        const char *earlier;
    } rows[] = {
        { NESTED, "/srv/app.Hollow", .expected = "[\"x/db\"]" },
        { NESTED, "/srv/app/x/db.Hollow", .expected = "" },
        { WEB("'.:/a'"), "/srv/app.Bytes", "", .bytes = MIB - 1 },
        { WEB("'.:/a'"), "/srv/app.Bytes", "1048576", .bytes = MIB },
        { WEB("'.:/a'"), "/srv/app.Bytes", "1048576", .bytes = 2 * MIB - 1 },
        { WEB("'.:/a:ro'"), "/srv/app.Bytes", "", .bytes = MIB },
        { WEB("'.:/a:ro'"), "/srv/app.Use", "\"read-only\"", .bytes = PATH_BYTES_TO_COPY },
        { WEB("'../apple:/a'"), "/srv/apple.Path", .expected = "\"../apple\"" },
        { WEB("'./link:/a', './data:/b'"), "/srv/app/link", .expected = "" },
        { WEB("'./c:/c'"), "/srv/app/db", "", .earlier = WEB("'./db:/a'") },
        { WEB("'~/db:/a'"), "/home/u/db.Sends", "false",
          .earlier = WEB("'~/db:/a'") SETTING("~/db: data") },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct path_facts facts = { PATH_FOLDER, rows[i].bytes, 1, false };
        json_auto_t *stack = read_stack(rows[i].file), *earlier = NULL, *roots = NULL;
        char text[256] = "";

        all_paths = rows[i].bytes == 0 ? NULL : &facts;
        earlier = rows[i].earlier == NULL ? NULL : deploy(rows[i].earlier, NULL, "old");
        roots = stack_paths_decide(
            &(struct path_planner){ stack, at(earlier, "services"), look, UINT64_MAX, follow });
        all_paths = NULL;
        assert_non_null(roots);
        (void)json_dumpb(at(roots, rows[i].member), text, sizeof(text) - 1, JSON_ENCODE_ANY);
        assert_string_equal(text, rows[i].expected);
    }
}

TEST(test_only_containers_with_paths_change_and_their_images_fill_no_volume)
{
    json_auto_t *stack = NULL;
    const json_t *mount;

    all_paths = NULL;
    stack = deploy(BOTH("'./data:/a'", ""), NULL, "new");
    mount = json_array_get(at(stack, "services.s_web." STACK_CONTAINER ".Mounts"), 0);
    assert_true(json_is_true(at(mount, "VolumeOptions.NoCopy")));
    assert_null(at(mount, "ReadOnly")); /* as the API returns it, so that no diff appears */
    assert_string_equal(stack_label(at(stack, "services.s_db." STACK_CONTAINER), LABEL_FILES), "");
}

TEST(test_a_path_outside_gets_a_volume_only_if_it_exists_nowhere)
{
#define ABSENT "{\"Absent\":[\"/opt/missing\",\"/opt/here\"]"
    static const struct {
        const char *why, *earlier, *file, *answer;
        size_t asked;
        bool has_volume;
    } rows[] = {
        { "nowhere", NULL, WEB("'/opt/missing:/a'"), ABSENT "}", 1, true },
        { "on a node", NULL, WEB("'/opt/missing:/a'"), "{}", 1, false },
        { "on the client", NULL, WEB("'/opt/here:/a'"), ABSENT "}", 1, false },
        { "a node is silent", NULL, WEB("'/opt/missing:/a'"), ABSENT ",\"Silent\":[\"h\"]}", 1,
          false },
        { "a service binds a part", WEB("'/opt/missing/x:/b'"), WEB("'/opt/missing:/a'"), "{}", 0,
          false },
        { "it replaces a bind", WEB("'/opt/old:/a'"), WEB("'/opt/missing:/a'"), ABSENT "}", 1,
          false },
        { "at another target", WEB("'/opt/old:/b'"), WEB("'/opt/missing:/a'"), ABSENT "}", 1,
          false },
        { "beside a bind", WEB("'/opt/old:/b'"), WEB("'/opt/old:/b', '/opt/missing:/a'"),
          ABSENT "}", 1, true },
        { "the long syntax", NULL, WEB("{type: bind, source: /opt/missing, target: /a}"), "{}", 0,
          false },
        { "a declared bind", NULL, WEB("'/opt/missing:/a'") SETTING("/opt/missing: bind"), "{}", 0,
          false },
        { "of the system", NULL, WEB("'/run/missing:/a'"), "{}", 0, false },
    };

    all_paths = NULL;
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_auto_t *earlier =
                        rows[i].earlier == NULL ? NULL : deploy(rows[i].earlier, NULL, "old"),
                    *stack = read_stack(rows[i].file), *roots = NULL;
        const struct path_planner in = { stack, at(earlier, "services"), look, PATH_BYTES_MAX,
                                         follow };
        json_auto_t *asked = stack_paths_to_ask(&in);

        print_message("  %s\n", rows[i].why);
        assert_int_equal(json_array_size(asked), rows[i].asked);
        spec_put(stack, "NodePaths", json_loads(rows[i].answer, 0, NULL));
        roots = stack_paths_decide(&in);
        assert_non_null(roots);
        assert_int_equal(json_object_size(roots), rows[i].has_volume);
        assert_int_equal(at(roots, "/opt/missing.Volume") != NULL, rows[i].has_volume);
    }
}

TEST(test_services_with_a_common_volume_avoid_the_nodes_that_lack_a_bind_of_one)
{
    json_auto_t *stack = NULL, *later = NULL;

    all_paths = NULL;
    stack = deploy("services: {a: {image: i, volumes: ['./db:/a']}, b: {image: i, volumes: "
                   "['./db:/a', '/x:/x']},"
                   " c: {image: i, volumes: ['/x:/x']}}",
                   NULL, "new");
    later = json_deep_copy(stack);
    spec_put(stack, "NodePaths", json_pack("{s:{s:[s,s]}}", "Lacking", "/x", "n1", "n2"));
    stack_paths_avoid_nodes(stack, NULL);
    EACH_FIELD (s, at(stack, "services"))
        assert_string_equal(stack_label(s.value, COMPOSE_AVOID_LABEL),
                            strcmp(s.key, "s_c") == 0 ? "" : "n1,n2");
    stack_paths_avoid_nodes(later, at(stack, "services"));
    assert_true(json_equal(at(later, "services"), at(stack, "services")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_path_gets_a_use_at_the_first_deploy),
        cmocka_unit_test(test_the_limits_and_words_that_tell_data_from_settings),
        cmocka_unit_test(test_a_path_is_below_a_folder_only_by_whole_names),
        cmocka_unit_test(test_a_volume_is_filled_only_if_files_were_sent_for_it),
        cmocka_unit_test(test_a_new_volume_gets_the_files_that_its_writer_has),
        cmocka_unit_test(test_the_files_of_two_nodes_are_not_merged),
        cmocka_unit_test(test_a_root_is_described_by_its_use),
        cmocka_unit_test(test_a_later_deploy_keeps_the_data_and_sends_the_settings),
        cmocka_unit_test(test_a_volume_follows_a_folder_that_has_moved),
        cmocka_unit_test(test_the_former_name_of_a_folder_does_not_get_its_volume_again),
        cmocka_unit_test(test_a_later_deploy_compares_all_but_declared_data),
        cmocka_unit_test(test_a_link_shares_the_volume_of_the_folder_that_it_leads_to),
        cmocka_unit_test(test_a_link_is_followed_in_a_checkout_that_lacks_its_data),
        cmocka_unit_test(test_only_a_new_stack_takes_its_reading_from_the_key),
        cmocka_unit_test(test_a_project_in_the_root_directory_has_relative_paths_too),
        cmocka_unit_test(test_nested_and_recorded_paths_keep_their_places),
        cmocka_unit_test(test_a_root_says_what_to_pack_and_how_large_its_volume_is),
        cmocka_unit_test(test_only_containers_with_paths_change_and_their_images_fill_no_volume),
        cmocka_unit_test(test_a_path_outside_gets_a_volume_only_if_it_exists_nowhere),
        cmocka_unit_test(
            test_services_with_a_common_volume_avoid_the_nodes_that_lack_a_bind_of_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
