/* SPDX-License-Identifier: Apache-2.0 */
/* A real node with one more module, which this file defines whole: a route, a command with its columns, an
 * alarm, a metric, and a section of settings with a rule and a cost. It is the example of
 * docs/internals/modules.md. */
#include "node/admin/module_check.h"
#include "node/app/modules.h"

#include "node/admin/api_call.h"
#include "node/admin/command/api_request.h"
#include "node/admin/command/listings.h"
#include "node/admin/health/alarm_help.h"
#include "node/admin/metrics/exposition.h"
#include "node/app/cli/cli.h"
#include "node/app/node.h"
#include "node/schema/section.h"
#include "proto/base/mem.h"
#include "tests/unit/app/cli_fixture.h"

#include <arpa/inet.h>
#include <sys/socket.h>

/* ---- the module ---- */

extern const struct admin_module doorbell_module;

struct doorbell {
    uint64_t rings;
};

static struct doorbell *doorbell_of(const struct admin_env *env)
{
    return module_state(env, &doorbell_module);
}

static void *doorbell_start(struct admin_env *env)
{
    (void)env;
    return mem_zalloc(sizeof(struct doorbell));
}

static void doorbell_free(struct admin_env *env)
{
    free(doorbell_of(env));
}

static void route_show(struct api_call *c)
{
    api_reply(c, 200, json_pack("[{so}]", "rings", json_of_u64(doorbell_of(c->env)->rings)));
}

static void route_ring(struct api_call *c)
{
    doorbell_of(c->env)->rings++;
    api_reply(c, 204, NULL);
}

API_SHAPE(doorbell_shape, "doorbell", API_HAS("rings", INT, "How often it has rung"));

static const struct api_route doorbell_routes[] = {
    {.method = API_GET,
     .path = "/doorbell",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = route_show,
     .answer = API_LIST,
     .shape = &doorbell_shape,
     .tag = "Doorbell",
     .summary = "Show the bell of each node"},
    {.method = API_POST,
     .path = "/doorbell",
     .scope = API_HERE,
     .role = API_ADMIN,
     .run = route_ring,
     .tag = "Doorbell",
     .summary = "Ring the bell"},
    {0},
};

static void command_show(struct call *c)
{
    API_REQUEST(c, API_GET, "/doorbell");
}

static void command_ring(struct call *c)
{
    API_REQUEST(c, API_POST, "/doorbell");
}

static const struct command doorbell_commands[] = {
    {"doorbell", "show", "", "Show the bell of each node", 0, 0, COMMAND_LOOKS, .run = command_show},
    {"doorbell", "ring", "", "Ring the bell", 0, 0, COMMAND_CHANGES, .run = command_ring},
    {0},
};

static const struct ctl_listing doorbell_listings[] = {
    {CTL_ARRAY("doorbell", "show", "/doorbell", "rings"), .flags = LISTING_ALWAYS},
    {0},
};

enum { ALARM_VISITOR };
static const struct alarm_help doorbell_alarms[] = {
    [ALARM_VISITOR] = {"Doors", "visitor/DOOR", LEVEL_WARNING, "Somebody has rung.", "Open the door."},
    {0},
};

static void doorbell_tick(struct admin_env *env, uint64_t wall_ms)
{
    if (doorbell_of(env)->rings)
        alarm_on(&env->alarms, wall_ms, &doorbell_alarms[ALARM_VISITOR], "front", "Somebody waits");
}

static void doorbell_metrics_put(struct text *out, struct admin_env *env)
{
    exposition_gauge(out, "covey_doorbell_rings", doorbell_of(env)->rings, "How often the bell has rung.");
}

static struct schema door_schema(void)
{
    static const struct schema_key keys[] = {
        SCHEMA_KEY("floor", INT, "where the door is", .flags = SCHEMA_REQUIRED),
        SCHEMA_KEY("muted", SWITCH, "whether its bell is silent", .def = "false"),
        {0},
    };
    return (struct schema){.shared = keys};
}

static int64_t door_value(const json_t *door, const char *key)
{
    const struct schema schema = door_schema();
    json_t *values = schema_resolve(&schema, door);
    const int64_t value = json_int(values, key, json_bool(values, key, false));
    json_decref(values);
    return value;
}

static void door_change_check(const struct admin_env *env, const struct member_change *change,
                              struct change_plan *plan)
{
    (void)env;
    if (change->before && change->after &&
        door_value(change->before, "floor") != door_value(change->after, "floor"))
        plan_refuse(plan, "%s: a door cannot move", change->key);
}

static const struct section_cost door_costs[] = {{.name = "rings_unheard"}, {0}};

static void door_cost_count(const struct admin_env *env, const struct section_change *change, json_t *counts)
{
    const char *name;
    json_t *door;
    json_object_foreach (change->after, name, door)
        if (door_value(door, "muted") && !door_value(json_object_get(change->before, name), "muted"))
            change_cost_add(counts, door_costs[0].name, bytes_str(name), doorbell_of(env)->rings);
}

static json_t *door_cost_text(size_t kind, const char *name, long long n)
{
    (void)kind;
    return json_sprintf("rings that nobody hears at %s: %lld", name, n);
}

static const struct setting_section doors_section = {
    .key = "doors",
    .meaning = "doors by their names; empty: none",
    .when = "Name a door here to mute its bell.",
    .example = "{front: {floor: 1}}",
    .schema = door_schema,
    .check_change = door_change_check,
    .count_cost = door_cost_count,
    .costs = door_costs,
    .cost_text = door_cost_text,
};

const struct admin_module doorbell_module = {
    .sections = {&doors_section},
    .routes = {doorbell_routes},
    .commands = {doorbell_commands},
    .help_groups = {[HELP_ACCESS] = "doorbell"},
    .listings = doorbell_listings,
    .alarms = {doorbell_alarms},
    .tick = doorbell_tick,
    .metrics_put = doorbell_metrics_put,
    .start = doorbell_start,
    .free = doorbell_free,
};

/* ---- the tests ---- */

enum { WAIT_MS = 30000, POLL_US = 100000 };

static char text[1 << 20];

/* Returns a free port on a loopback address that only this process uses. */
static struct sockaddr_in address_take(void)
{
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(0x7f800000 | (uint32_t)getpid())};
    socklen_t n = sizeof a;
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_true(fd >= 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&a, n), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&a, &n), 0);
    close(fd);
    return a;
}

static const char *http_get(const struct sockaddr_in *a, const char *path)
{
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    size_t n = 0;
    assert_true(fd >= 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)a, sizeof *a), 0);
    assert_true(dprintf(fd, "GET %s HTTP/1.0\r\nHost: localhost\r\n\r\n", path) > 0);
    for (ssize_t got; (got = read(fd, text + n, sizeof text - 1 - n)) > 0;)
        n += (size_t)got;
    text[n] = 0;
    close(fd);
    return text;
}

/* Returns the whole output of a command that succeeds. */
static const char *output_of(const struct place *p, const char *args)
{
    char path[128];
    assert_int_equal(covey(p, args).status, 0);
    path_in(p, "out", path);
    file_slurp(path, text, sizeof text);
    return text;
}

static void config_write(const struct place *p, const struct sockaddr_in *a, const char *back_door)
{
    snprintf(
        text, sizeof text,
        "node: {workers: 1}\nlisteners: {tcp: {default: {enable: false}}, ws: {default: {enable: false}}}\n"
        "dashboard: {listeners: {http: {bind: '%s:%u'}}}\ndoors: {back: %s}\n",
        inet_ntoa(a->sin_addr), ntohs(a->sin_port), back_door);
    file_write(p, "covey.yaml", text);
}

static void each_way_meets_the_rule_and_the_cost(const struct place *p, const struct sockaddr_in *a)
{
    char export[160], import[160];
    snprintf(export, sizeof export, "ctl export %s/export", p->dir);
    snprintf(import, sizeof import, "ctl import %s/export", p->dir);
    assert_non_null(strstr(covey(p, "ctl config set doors.front {}").out, "doors.front.floor: is missing"));
    assert_non_null(strstr(output_of(p, "ctl config set doors.front {\"floor\":1,\"muted\":true} --dry-run"),
                           "Cost: rings that nobody hears at front: 1\n"));
    output_of(p, "ctl config set doors.front {\"floor\":1,\"muted\":true}");
    covey_says(p, "ctl config set doors.front {\"floor\":2}", 1, "doors.front: a door cannot move\n", "");
    output_of(p, export);
    output_of(p, "ctl config unset doors.front");
    assert_string_equal(covey(p, import).err, "Caution: rings that nobody hears at front: 1\n");
    output_of(p, "ctl config unset doors.front");
    output_of(p, "ctl config set doors.front {\"floor\":2}");
    assert_non_null(strstr(output_of(p, import), "which cannot work: doors.front: a door cannot move\n"));
    config_write(p, a, "{floor: 2, muted: true}");
    assert_string_equal(
        covey(p, "ctl reload").err,
        "Caution: doors.back: a door cannot move\nCaution: rings that nobody hears at back: 1\n");
}

static void a_node_has_the_rows_of_a_new_module(void **state)
{
    struct place *p = *state;
    const struct sockaddr_in a = address_take();
    char variable[128];
    config_write(p, &a, "{floor: 1}");
    snprintf(variable, sizeof variable, "COVEY_CONFIG=%s/covey.yaml", p->dir);
    p->more = variable;
    const pid_t node = spawn(p, "foreground");
    uint64_t until_ms = mono_ms() + WAIT_MS;
    while (covey(p, "ping").status != 0 && mono_ms() < until_ms)
        usleep(POLL_US);
    assert_non_null(strstr(http_get(&a, "/api-docs"), "\"/doorbell\""));
    assert_non_null(strstr(http_get(&a, "/metrics"), "\ncovey_doorbell_rings 0\n"));
    covey_says(p, "ctl health", 0, "covey@127.0.0.1: healthy\n", "");

    covey_says(p, "ctl doorbell ring", 0, "ok\n", "");
    covey_says(p, "ctl api /doorbell", 0, "[{\"rings\":1}]\n", "");
    covey_says(p, "ctl doorbell show", 0, "rings\n1\n", "");
    until_ms = mono_ms() + WAIT_MS;
    while (!strstr(http_get(&a, "/metrics"), "covey_alarm{name=\"visitor/front\"") && mono_ms() < until_ms)
        usleep(POLL_US);
    assert_non_null(strstr(text, "\ncovey_doorbell_rings 1\n"));
    covey_says(p, "ctl health", 1,
               "covey@127.0.0.1: visitor/front: Somebody waits\n    What to do: Open the door.\n", "");
    assert_non_null(strstr(http_get(&a, "/api-docs"), "\"rings_unheard\""));
    each_way_meets_the_rule_and_the_cost(p, &a);
    assert_int_equal(kill(node, SIGTERM), 0);
    assert_int_equal(finish(p, node).status, 0); /* a sanitizer would report a state that is not freed */
}

static void the_manuals_have_them_too(void **state)
{
    const struct place *p = *state;
    assert_non_null(strstr(output_of(p, "man covey-ctl"), "\\fBdoorbell ring\\fR\nRing the bell\n"));
    assert_non_null(strstr(output_of(p, "config explain doors.front.floor"), "Where the door is."));
    assert_non_null(strstr(output_of(p, "man covey-alarms"), ".SH Doors\n.TP\n\\fBvisitor/DOOR\\fR ("));
}

static void each_listing_has_its_command(void **state)
{
    (void)state;
    modules_each (m) {
        for (const struct ctl_listing *l = m->listings; l && l->group; l++)
            assert_ptr_equal(
                ctl_listing_of(command_find((const char *[]){l->group, l->verb}, l->verb ? 2 : 1)), l);
    }
}

static void each_alarm_has_one_row(void **state)
{
    const struct alarm_help *h;
    (void)state;
    for (size_t i = 0; (h = alarm_help_at(i)); i++) {
        assert_true(*h->area && *h->meaning && *h->advice);
        assert_ptr_equal(alarm_help_find(h->name), h);
    }
}

static const struct admin_module *list[MODULES_MAX + 1];

static void mistake_assert(struct admin_module wrong, const char *expected)
{
    const struct admin_module *const with_it[] = {&doorbell_module, &wrong, NULL};
    struct text why = {0};
    modules_set(with_it);
    const bool is_good = modules_check(&why);
    modules_set(list);
    assert_false(is_good);
    assert_true(bytes_eq(bytes_of(why.p, why.n), bytes_str(expected)));
    text_fini(&why);
}

static void a_mistake_in_a_row_is_named(void **state)
{
    static const struct api_route formless[] = {
        {.method = API_PUT, .path = "/knocker", .body = &doorbell_shape}, {0}};
    static const struct api_route roleless[] = {{.method = API_POST, .path = "/knocker"}, {0}};
    static const struct api_route again[] = {{.method = API_GET, .path = "/doorbell"}, {0}};
    (void)state;
    mistake_assert((struct admin_module){.commands = {doorbell_commands}},
                   "the command doorbell show has two rows");
    mistake_assert((struct admin_module){.routes = {again}},
                   "the route GET /doorbell is hidden by an earlier one");
    mistake_assert((struct admin_module){.routes = {formless}},
                   "the route PUT /knocker has a body, but no body_form");
    mistake_assert((struct admin_module){.routes = {roleless}}, "the route POST /knocker has no role");
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_node_has_the_rows_of_a_new_module, place_make, place_remove),
        cmocka_unit_test_setup_teardown(the_manuals_have_them_too, place_make, place_remove),
        cmocka_unit_test(each_listing_has_its_command),
        cmocka_unit_test(each_alarm_has_one_row),
        cmocka_unit_test(a_mistake_in_a_row_is_named),
    };
    size_t n = 0;
    for (; covey_modules[n]; n++)
        list[n] = covey_modules[n];
    list[n] = &doorbell_module;
    modules_set(list);
    if (argc > 2 && strcmp(argv[1], AS_COVEY) == 0)
        return cli_main(argc - 2, argv + 2, (const char *const *)environ, node_run);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
