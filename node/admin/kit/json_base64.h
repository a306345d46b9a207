/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_KIT_JSON_BASE64_H
#define COVEY_ADMIN_KIT_JSON_BASE64_H

#include "node/admin/kit/json.h"

/* Returns a string with the bytes in base64. */
json_t *json_of_base64(struct bytes b);

#endif
