/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/admin/action_alarms.h"

#include "node/rules/admin/rule_registry.h"
#include "node/rules/connectors/action_manager.h"
#include "node/rules/connectors/source_manager.h"
#include "proto/base/clock.h"

enum { GRACE_MS = 30000 }; /* a server that merely restarts is back within this time */

enum {
    ALARM_ACTION_WAITS,
    ALARM_ACTION_RENEWAL,
    ALARM_ACTION_DELETED,
    ALARM_SOURCE_DOWN,
    ALARM_CONNECTOR_KEY,
    ALARM_CONNECTOR_UNSUPPORTED
};
const struct alarm_help action_alarms[] = {
    [ALARM_ACTION_WAITS] =
        {
            "Rules and bridges",
            "action_waits/ACTION",
            LEVEL_WARNING,
            "The server of an action has accepted no message for 30 seconds. The messages wait on disk.",
            "Read the server's error in `covey ctl rules actions`. Repair the server, or correct the "
            "connector or the action. The node then sends the messages.",
        },
    [ALARM_ACTION_RENEWAL] =
        {
            "Rules and bridges",
            "action_renewal/ACTION",
            LEVEL_WARNING,
            "New connections to the server of an action fail. The node keeps the old one for "
            "connection_max_overdue, and messages wait on disk after that.",
            "Read the cause in the alarm. Check the server's limit of connections, the password and DNS.",
        },
    [ALARM_ACTION_DELETED] =
        {
            "Rules and bridges",
            "action_deleted/ACTION",
            LEVEL_WARNING,
            "An action was deleted while messages waited for it. They stay on disk.",
            "To send the messages, create an action of the same name. To delete them, run `covey ctl rules "
            "discard ACTION` on each node.",
        },
    [ALARM_SOURCE_DOWN] =
        {
            "Rules and bridges",
            "source_down/SOURCE",
            LEVEL_WARNING,
            "A source has been disconnected from the other broker for 30 seconds, so its rules get no "
            "messages.",
            "Read the cause in `covey ctl rules sources`. Check the other broker, and the address and the "
            "credentials of the connector.",
        },
    [ALARM_CONNECTOR_KEY] =
        {
            "Rules and bridges",
            "connector_key/CONNECTOR",
            LEVEL_WARNING,
            "A connector from the API names a key that this node uses for itself. The connector "
            "does not get that key, and its messages wait on disk.",
            "Give the connector a key of its own, or define it in the configuration file.",
        },
    [ALARM_CONNECTOR_UNSUPPORTED] =
        {
            "Rules and bridges",
            "connector_unsupported/CONNECTOR",
            LEVEL_WARNING,
            "This build of Covey lacks the type of the connector. Its actions and sources do not run on this "
            "node.",
            "Install a build with the CMake switch that the alarm names, or disable the connector.",
        },
    {0},
};

/* Such a connector was stored by another build of Covey, on this node or on another one. */
static void unsupported_check(struct alarms *a, const struct rule_registry *b, uint64_t wall_ms)
{
    char error[CONNECTOR_ERROR_MAX];
    const char *id;
    json_t *record;
    json_object_foreach ((json_t *)(uintptr_t)rule_registry_connectors(b), id, record) {
        if (!option_bool(record, "enable", true) ||
            connector_type_validate(option_text(record, "type", ""), error))
            continue;
        alarm_on(a, wall_ms, &action_alarms[ALARM_CONNECTOR_UNSUPPORTED], id,
                 "Its actions and sources do not run on this node: %s", error);
    }
}

static void withheld_keys_check(struct alarms *a, const struct rule_registry *b, uint64_t wall_ms)
{
    const char *id;
    json_t *field;
    json_object_foreach ((json_t *)(uintptr_t)rule_registry_withheld_keys(b), id, field) {
        if (option_bool(json_object_get(rule_registry_connectors(b), id), "enable", true))
            alarm_on(a, wall_ms, &action_alarms[ALARM_CONNECTOR_KEY], id,
                     "The connector does not get ssl.%s, because this node uses that key for itself",
                     json_string_value(field));
    }
}

static void orphans_check(struct alarms *a, const struct action_manager *s, uint64_t wall_ms)
{
    const char *id;
    uint64_t messages;
    for (size_t i = 0; (id = action_manager_orphan_at(s, i, &messages)); i++) {
        alarm_on(a, wall_ms, &action_alarms[ALARM_ACTION_DELETED], id,
                 "%llu messages of a deleted action wait on disk: create it again, or use ctl rules discard",
                 (unsigned long long)messages);
    }
}

static void sources_check(struct alarms *a, struct rule_registry *b, uint64_t wall_ms)
{
    struct mqtt_source_status s;
    const char *id;
    json_t *record;
    json_object_foreach ((json_t *)(uintptr_t)rule_registry_sources(b), id, record) {
        if (!source_manager_status_get(rule_registry_source_manager(b), id, &s) ||
            s.state != CONNECTOR_DISCONNECTED || mono_ms() - s.since_ms < GRACE_MS)
            continue;
        alarm_on(a, wall_ms, &action_alarms[ALARM_SOURCE_DOWN], id,
                 "No messages come from the other broker: %s", s.error);
    }
}

void action_alarms_check(struct alarms *a, struct rule_registry *b, uint64_t wall_ms)
{
    struct action_status info;
    const char *id;
    json_t *record;
    unsupported_check(a, b, wall_ms);
    sources_check(a, b, wall_ms);
    withheld_keys_check(a, b, wall_ms);
    orphans_check(a, rule_registry_action_manager(b), wall_ms);
    json_object_foreach ((json_t *)(uintptr_t)rule_registry_actions(b), id, record) {
        if (!action_manager_status_get(rule_registry_action_manager(b), id, &info) || !info.is_running)
            continue;
        if (info.run.state == CONNECTOR_CONNECTED && *info.run.renewal_error)
            alarm_on(a, wall_ms, &action_alarms[ALARM_ACTION_RENEWAL], id,
                     "The action uses its old connection, because a new one fails: %s",
                     info.run.renewal_error);
        if (!info.messages || info.run.state != CONNECTOR_DISCONNECTED ||
            mono_ms() - info.run.since_ms < GRACE_MS)
            continue;
        alarm_on(a, wall_ms, &action_alarms[ALARM_ACTION_WAITS], id,
                 "Messages wait on disk, for their server takes none: %s", info.run.error);
    }
}
