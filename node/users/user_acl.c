/* SPDX-License-Identifier: Apache-2.0 */
#include "node/users/user_acl.h"

#include "node/io/access/acl_file.h"
#include "node/rights/acl_user.h"

enum { USER_ENTRIES_MAX = 20 };

const struct api_shape user_acl_shape = {
    "device_user_acl",
    (const struct api_field[]){
        API_HAS_WORD("topics", "no_acl|none|allowed|not_denied|all",
                     "The topics to which the ACL lets the user publish or subscribe"),
        API_HAS("entries", ARRAY, "The first 20 entries in force for this name or for all, also of the file"),
        API_HAS("has_more", BOOL, "There are more entries"),
        {0},
    },
    API_CLOSED,
    API_ANY,
};

json_t *user_acl_json(struct acl_file *file, struct bytes username)
{
    static const char *const reaches[] = {[ACL_REACH_NONE] = "none",
                                          [ACL_REACH_ALLOWED] = "allowed",
                                          [ACL_REACH_NOT_DENIED] = "not_denied",
                                          [ACL_REACH_ALL] = "all"};
    const struct acl_rule *rules[USER_ENTRIES_MAX + 1];
    struct acl *a = acl_file_acl(file);
    const uint32_t n = a ? acl_user_rules(a, username, rules, USER_ENTRIES_MAX + 1) : 0;
    json_t *o = json_object(), *entries = json_array();
    for (uint32_t i = 0; i < n && i < USER_ENTRIES_MAX; i++)
        json_push(entries, json_of_bytes(rules[i]->text));
    json_put(o, "topics", json_of_str(a ? reaches[acl_user_reach(a, username)] : "no_acl"));
    json_put(o, "entries", entries);
    json_put(o, "has_more", json_boolean(n > USER_ENTRIES_MAX));
    acl_unref(a);
    return o;
}
