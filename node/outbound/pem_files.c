/* SPDX-License-Identifier: Apache-2.0 */
#include "node/outbound/pem_files.h"

#include "node/outbound/pem_text.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

const struct pem_field pem_fields[PEM_FIELDS] = {
    {"cacert", "cacertfile"}, {"cert", "certfile"}, {"key", "keyfile"}};

/* libpq refuses a key that others may read. */
static bool pem_file_fill(int fd, const char *text)
{
    char *tidy = pem_text_tidy(text);
    const size_t n = strlen(tidy);
    const bool is_filled = fchmod(fd, S_IRUSR) == 0 && write(fd, tidy, n) == (ssize_t)n;
    OPENSSL_cleanse(tidy, n);
    free(tidy);
    return is_filled;
}

bool pem_files_init(struct pem_files *f, const struct connector_conf *conf, char error[CONNECTOR_ERROR_MAX])
{
    *f = (struct pem_files){.conf = *conf, .record = json_deep_copy(conf->connector), .fds = {-1, -1, -1}};
    f->conf.connector = f->record;
    json_t *ssl = json_object_get(f->record, "ssl");
    for (size_t i = 0; i < PEM_FIELDS; i++) {
        const char *text = option_text(ssl, pem_fields[i].text, "");
        if (!*text)
            continue;
        f->fds[i] = memfd_create("pem", MFD_CLOEXEC);
        if (f->fds[i] < 0 || !pem_file_fill(f->fds[i], text))
            return option_fail(error, "ssl.%s: cannot be put into a file in memory", pem_fields[i].text);
        json_object_set_new(ssl, pem_fields[i].file, json_sprintf("/proc/self/fd/%d", f->fds[i]));
    }
    return true;
}

void pem_files_fini(struct pem_files *f)
{
    for (size_t i = 0; i < PEM_FIELDS; i++)
        if (f->fds[i] >= 0)
            close(f->fds[i]);
    json_decref(f->record);
}
