/* SPDX-License-Identifier: Apache-2.0 */
/* The routes of all modules together. */
#include "node/admin/routes.h"

#include "node/app/modules.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

/* Viewers may read all but the messages that pass or wait, backups, what administrators did, and the stored
 * sections, whose queries may hold secrets. */
static bool is_hidden_from_viewers(const char *path)
{
    return strcmp(path, "/topic_tree") == 0 || strcmp(path, "/topic_messages") == 0 ||
           strcmp(path, "/history/messages") == 0 || strcmp(path, "/nodes/{node}/backups/{name}") == 0 ||
           strcmp(path, "/clients/{clientid}/queue") == 0 ||
           strcmp(path, "/shared_groups/{topic}/backlog") == 0 || strcmp(path, "/events") == 0 ||
           strcmp(path, "/shared_groups/{topic}/backlog/{id}") == 0 ||
           strcmp(path, "/shared_groups/{topic}/dead_letters/{id}") == 0 ||
           strcmp(path, "/shared_groups/{topic}/dead_letters") == 0 ||
           strcmp(path, "/configs/sections") == 0 || strcmp(path, "/device_changes") == 0;
}

/* Each row is complete, is found by its path, and is the only one. */
static void the_table(void **state)
{
    (void)state;
    const struct api_route *table;
    for (size_t t = 0; (table = api_table_at(t)); t++) {
        for (const struct api_route *r = table; r->path; r++) {
            struct api_params params;
            unsigned allowed;
            assert_true(r->run && r->tag && r->summary && r->path[0] == '/');
            assert_true(r->answer == API_NOTHING || r->answer == API_LIST /* of texts */ ||
                        r->answer == API_FILE || r->shape);
            assert_true(r->body_form != API_ONE || r->body);
            assert_true(r->scope != API_NODE || strstr(r->path, "/{node}"));
            if (r->method == API_GET || is_hidden_from_viewers(r->path))
                assert_int_equal(r->role == API_ADMIN, is_hidden_from_viewers(r->path));
            assert_ptr_equal(api_route_find(r->method, r->path, &params, &allowed), r);
            api_params_fini(&params);
        }
    }
}

/* Returns true if some path fits both patterns. */
static bool patterns_overlap(const char *a, const char *b)
{
    while (*a && *b) {
        const size_t a_n = strcspn(++a, "/"), b_n = strcspn(++b, "/");
        if (*a != '{' && *b != '{' && (a_n != b_n || memcmp(a, b, a_n) != 0))
            return false;
        a += a_n;
        b += b_n;
    }
    return !*a && !*b;
}

/* So the order of the modules never decides which route answers. */
static void no_request_fits_two_tables(void **state)
{
    const struct api_route *table, *other;
    (void)state;
    assert_true(patterns_overlap("/clients/{id}/queue", "/clients/all/{what}"));
    assert_false(patterns_overlap("/clients/{id}", "/clients/{id}/queue"));
    for (size_t t = 0; (table = api_table_at(t)); t++)
        for (size_t u = t + 1; (other = api_table_at(u)); u++)
            for (const struct api_route *a = table; a->path; a++)
                for (const struct api_route *b = other; b->path; b++)
                    if (a->method == b->method && patterns_overlap(a->path, b->path))
                        fail_msg("%s and %s", a->path, b->path);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_table),
        cmocka_unit_test(no_request_fits_two_tables),
    };
    modules_set(covey_modules);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
