/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/sources/driver.h"

#include <string.h>

/* CMakeLists.txt defines each DRIVER_OF_* as the address of the driver, or as NULL. */
const struct driver *driver_find(enum database_type type)
{
    static const struct driver *const drivers[] = {
        [DATABASE_PGSQL] = DRIVER_OF_PGSQL,
        [DATABASE_MYSQL] = DRIVER_OF_MYSQL,
        [DATABASE_REDIS] = DRIVER_OF_REDIS,
        [DATABASE_LDAP] = DRIVER_OF_LDAP,
    };
    return drivers[type];
}

/* Translated messages have quotation marks outside ASCII. */
void driver_error_redact(char *error)
{
    size_t n = 0;
    while (error[n] && (uint8_t)error[n] < 0x80 && !strchr(":\"'", error[n]))
        n++;
    while (n && error[n - 1] == ' ')
        n--;
    error[n] = 0;
}
