/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_SCHEMA_SETTING_FLAG_H
#define COVEY_SCHEMA_SETTING_FLAG_H

/* How a cluster treats a key or a section. Without flags, all nodes have to agree on its value. The bits lie
 * above those of enum config_flag and enum schema_flag, which share a row's field with them. */
enum setting_flag {
    /* The key controls access. A node that cannot use its cluster setting refuses clients, and a new member
     * waits until it has the same value. For a listener's key, that concerns only its listener. */
    SETTING_ACCESS = 1u << 20,
    SETTING_DENIES_IF_FAILED = 1u << 21, /* that node also denies connected clients every topic */
    SETTING_PER_NODE = 1u << 22,         /* the nodes may differ */
    /* A new member copies the key. Never for a secret or a server's address, which must stay together. */
    SETTING_COPIED_AT_JOIN = 1u << 23,
    SETTING_UNCOMPARED_IN_0_3 = 1u << 24, /* release 0.3.0 leaves the key out of its digests */
    /* An earlier release would refuse clients or delete messages, so no running node may have one. */
    SETTING_SINCE_0_4 = 1u << 25,
    SETTING_SINCE_0_5 = 1u << 26,
    /* With one of the next three, the key cannot be a cluster setting by itself. */
    SETTING_OWN_API = 1u << 27,
    SETTING_SWITCH = 1u << 28,
    SETTING_TLS = 1u << 29,
    SETTING_WHOLE = 1u << 30,   /* the section as a whole may be a cluster setting too */
    SETTING_SECRETS = 1u << 19, /* the section's members may hold secrets, or name files with them */
};

#endif
