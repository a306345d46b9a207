/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_USERS_DEVICE_PADDING_H
#define COVEY_USERS_DEVICE_PADDING_H

/* Refuses new names and topics with padding (proto/base/padding.h). Those that are stored already pass, so
 * that their records can still be changed. */

#include "node/io/devices/registry.h"
#include "proto/base/padding.h"

#define DEVICE_NAME_PADDED "name: " PADDING_FAULT

/* Returns what is wrong with a record that a person wants to store, or NULL. Includes registry_judge(). */
const char *device_record_judge(const struct registry *r, const struct registry_record *m);

#endif
