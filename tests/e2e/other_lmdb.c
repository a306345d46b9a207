/* SPDX-License-Identifier: Apache-2.0 */
/* For LD_PRELOAD: LMDB says that it is version 1.0. */
#include <lmdb.h>

char *mdb_version(int *major, int *minor, int *patch)
{
    static char text[] = "LMDB 1.0.0";
    *major = 1;
    *minor = *patch = 0;
    return text;
}
