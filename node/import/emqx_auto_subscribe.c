/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_i.h"
#include "proto/base/check.h"
#include "proto/topic/topic.h"

/* auto_subscribe of EMQX 5, and the module emqx_mod_subscription of EMQX 4, as auto_subscribe.topics. */

/* " qos=1 nl=0"; NULL: an option is out of its range. */
static const char *subscription_options(struct emqx *e, const char *under)
{
    static const char *const options[][2] = {
        {"qos", "0 1 2"}, {"nl", "0 1"}, {"rap", "0 1"}, {"rh", "0 1 2"}};
    const char *out = "";
    for (size_t k = 0; k < array_len(options); k++) {
        const char *value = hocon_take_value(&e->conf, under, options[k][0], k == 0 && e->is_4 ? "1" : "0");
        if (!import_is_among(value, options[k][1]))
            return NULL;
        out = *value == '0' ? out : import_text(e->i, "%s %s=%s", out, options[k][0], value);
    }
    return out;
}

/* EMQX asks no ACL about these messages, and Covey checks each delivery. */
static void subscription_take(struct emqx *e, const char *under)
{
    const struct hocon_item *topic = hocon_find(&e->conf, under, "topic");
    const bool is_known =
        topic && !topic->is_unsure && !emqx_has_text_for_placeholder(e, bytes_str(topic->value));
    const char *filter = is_known ? emqx_placeholders_fit(e, bytes_str(topic->value)) : NULL;
    const char *options = subscription_options(e, under), *before = import_get(e->i, "auto_subscribe.topics");
    struct topic_filter f;
    if (!filter || !options || strpbrk(filter, " ;") || strstr(filter, "${cert") ||
        strstr(filter, "${client_attrs") || import_has_control(bytes_str(filter)) ||
        topic_filter_parse(bytes_str(filter), 0, &f) != TOPIC_OK || f.group.n) {
        hocon_lose(&e->conf, under, "an automatic subscription",
                   "the importer cannot convert its topic or options; see auto_subscribe.topics");
        return;
    }
    hocon_take(&e->conf, under, "topic");
    import_set(e->i, "auto_subscribe.topics", "%s%s%s%s", before ? before : "", before ? "; " : "", filter,
               options);
    import_acl_add(e->i, &(struct import_acl_entry){
                             .allows = true, .who = "all", .action = "receive", .filter = f.filter});
    if (e->i->has_other_logins)
        import_remind(e->i, (struct import_place){topic->at.file, 0},
                      "if the ACL of a database or token denies the topic of an automatic subscription, the "
                      "client gets none of its messages");
}

void emqx_auto_subscribe(struct emqx *e)
{
    const char *section = e->is_4 ? "module.subscription" : "auto_subscribe.topics";
    const bool is_on = !e->is_4 || emqx_is_on(hocon_take(&e->conf, "", section)) ||
                       (e->modules.names && import_is_among("emqx_mod_subscription", e->modules.names));
    if (!is_on && e->modules.is_whole)
        hocon_leave_out(&e->conf, section, section, "the module is not loaded; nothing to do");
    else if (!is_on)
        hocon_lose(&e->conf, section, section,
                   "give data/loaded_modules too, which says whether it is in use");
    for (const char *const *under = hocon_members(&e->conf, section); is_on && *under; under++)
        subscription_take(e, *under);
}
