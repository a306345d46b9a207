/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/fan_parts.h"

/* The rank of a status among the answers: a success is best, then a failure, then "not found". */
static int worth(int64_t status)
{
    return status < 300 ? 3 : status == 404 ? 1 : 2;
}

/* A 404 names the nodes that did not answer, because one of them may have the object. */
static json_t *answer_with_missing(const json_t *answer, const json_t *missing)
{
    json_t *o = json_copy((json_t *)(uintptr_t)answer);
    json_put(o, "missing", json_incref((json_t *)(uintptr_t)missing));
    return o;
}

void parts_choose(struct api_call *head, const json_t *parts, const json_t *missing)
{
    const json_t *best = NULL;
    size_t i;
    json_t *part;
    json_array_foreach ((json_t *)(uintptr_t)parts, i, part) {
        if (!best || worth(json_int(part, "status", 500)) > worth(json_int(best, "status", 500)))
            best = part;
    }
    int status = (int)json_int(best, "status", 500);
    json_t *answer = json_object_get(best, "answer");
    if (json_is_null(answer))
        api_reply(head, status, NULL);
    else if (status == 404 && json_array_size(missing) && json_is_object(answer))
        api_reply(head, status, answer_with_missing(answer, missing));
    else
        api_reply(head, status, json_incref(answer));
}

bool parts_have_success(const json_t *parts)
{
    size_t i;
    json_t *part;
    json_array_foreach ((json_t *)(uintptr_t)parts, i, part)
        if (json_int(part, "status", 500) < 300)
            return true;
    return false;
}
