/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/connectors/mqtt/mqtt_source.h"

#include "proto/base/check.h"

/* Takes the place of mqtt_source.c in a build without the MQTT connector. No source is ever created. */

bool mqtt_source_validate(const json_t *parameters, char error[CONNECTOR_ERROR_MAX])
{
    (void)parameters;
    return connector_type_validate("mqtt", error);
}

struct mqtt_source *mqtt_source_new(const struct mqtt_source_conf *conf)
{
    (void)conf;
    return NULL;
}

void mqtt_source_stop(struct mqtt_source *s)
{
    CHECK(!s);
}

void mqtt_source_free(struct mqtt_source *s)
{
    CHECK(!s);
}

void mqtt_source_owner_set(struct mqtt_source *s, bool is_owner)
{
    (void)is_owner;
    CHECK(!s);
}

void mqtt_source_status_get(struct mqtt_source *s, struct mqtt_source_status *out)
{
    CHECK(!s);
    *out = (struct mqtt_source_status){.state = CONNECTOR_DISCONNECTED};
}
