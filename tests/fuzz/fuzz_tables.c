/* SPDX-License-Identifier: Apache-2.0 */
/* The frames that other nodes send about the shared tables, in the form of this and of the last release. Each
 * line of the input is a request, or else the answer to the node's own request. */

#include "tests/unit/tables/world.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void line_take(const char *line)
{
    json_t *request = json_loads(line, 0, NULL);
    size_t n;
    if (tables_is_request(request)) {
        json_t *answer = tables_serve(world_see(0), request);
        CHECK(json_str(json_object_get(answer, "home"), "id"));
        free(json_text(answer, &n));
        json_decref(answer);
    } else if (world.nodes[0].calls[1].peer) {
        world_answer(0, 1, line);
    }
    json_decref(request);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    char *text = mem_dup(data, n), *rest = NULL;
    world_begin();
    world_node_start(0, 5, world.now_ms);
    world.links[0][1] = 1;
    for (const char *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
        world.now_ms += TABLES_COMPARE_MS;
        tables_poll(world_see(0));
        line_take(line);
    }
    world_end();
    free(text);
    return 0;
}
