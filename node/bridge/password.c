/* SPDX-License-Identifier: Apache-2.0 */
#include "node/bridge/password.h"

#include "node/file/filetext.h"
#include "proto/base/mem.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

/* Editors and `echo` add a line end, which is no part of the password. */
static char *password_of(const char *text, size_t n, const char *key, const char *name,
                         char error[CONNECTOR_ERROR_MAX])
{
    while (n && (text[n - 1] == '\n' || text[n - 1] == '\r'))
        n--;
    if (!n || n > UINT16_MAX || strcspn(text, "\r\n") < n) {
        option_fail(error, "%s: %.100s must hold one line with the password", key, name);
        return NULL;
    }
    return memcpy(mem_zalloc(n + 1), text, n);
}

char *bridge_password_new(const json_t *keys, char error[CONNECTOR_ERROR_MAX])
{
    const char *path = option_text(keys, "password_file", ""),
               *variable = option_text(keys, "password_env", "");
    struct filetext file;
    if (*variable) {
        const char *value = getenv(variable);
        if (value)
            return password_of(value, strlen(value), "password_env", variable, error);
        option_fail(error, "password_env: the variable %.100s is not set", variable);
        return NULL;
    }
    if (!*path)
        return mem_text(option_text(keys, "password", ""));
    const enum err e = filetext_read(&file, path, 2 * (size_t)UINT16_MAX);
    if (e != OK) {
        option_fail(error, "password_file: %.100s: %s", path, filetext_why(e));
        return NULL;
    }
    char *password = password_of(file.p, file.n, "password_file", path, error);
    filetext_fini(&file);
    return password;
}

void bridge_password_free(char *password)
{
    if (password)
        sodium_memzero(password, strlen(password));
    free(password);
}
