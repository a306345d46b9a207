/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_FILE_FALLBACK_H
#define COVEY_FILE_FALLBACK_H

/* Where the pid file and the control socket are while their disk is too full to create them: in a private
 * folder in /dev/shm, whose name follows from the proper path. */

enum { FALLBACK_PATH_MAX = 96 };

/* Whether an errno says that a disk or a quota has no block or inode left. */
bool errno_is_disk_full(int error);
/* Makes the folder of the fallback for `path`. Returns false if it cannot be used. Keeps errno. */
bool fallback_make(char out[FALLBACK_PATH_MAX], const char *path);
/* Returns false unless that folder exists, and only the caller or the owner of the proper folder can have
 * written to it. */
bool fallback_find(char out[FALLBACK_PATH_MAX], const char *path);
/* Removes the file and its folder. */
void fallback_remove(const char *fallback);

#endif
