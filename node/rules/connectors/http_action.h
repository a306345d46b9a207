/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_CONNECTORS_HTTP_ACTION_H
#define COVEY_RULES_CONNECTORS_HTTP_ACTION_H

/* The options of HTTP connectors and actions: their validation, the format of the body, and the URL. */

#include "node/rules/connectors/connector.h"

/* The HTTP connector's functions for struct connector_type. */
bool http_validate(const json_t *connector, char error[CONNECTOR_ERROR_MAX]);
void http_parameters_inherit(json_t *parameters, const json_t *connector);
bool http_action_parse(struct action *o, const json_t *parameters, char error[CONNECTOR_ERROR_MAX]);

/* Returns true if the body of every request is a JSON list of the messages' bodies. Otherwise a batch has a
 * line for each message. */
bool http_body_is_list(const json_t *parameters, const json_t *connector);
/* Puts a request's path behind the path of the connector's URL, with exactly one slash between them, and its
 * query behind that URL's query. The caller frees the result. */
char *http_url_join(const char *base, struct bytes path);
/* Returns "NAME: VALUE"; the caller frees it. */
char *http_header_line(const char *name, const char *value);

#endif
