/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/connectors/connector.h"

json_t *option_connector(const json_t *record, const json_t *connectors)
{
    char id[ACTION_ID_MAX + 1];
    snprintf(id, sizeof id, "%s:%s", option_text(record, "type", ""), option_text(record, "connector", ""));
    return json_object_get(connectors, id);
}

const char *option_disabled_reason(const json_t *record, const json_t *connector)
{
    if (!record || !option_bool(record, "enable", true))
        return "It is switched off";
    if (!connector)
        return "Its connector is not there";
    return option_bool(connector, "enable", true) ? NULL : "Its connector is switched off";
}
