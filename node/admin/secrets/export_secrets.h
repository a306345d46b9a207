/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SECRETS_EXPORT_SECRETS_H
#define COVEY_ADMIN_SECRETS_EXPORT_SECRETS_H

/* Protects the secrets of connectors, actions and cluster settings in an export file. A secret is either
 * encrypted with a passphrase or left out. The encrypted form is
 *
 *     "$sealed$" base64(salt | nonce | XSalsa20-Poly1305 box)
 *
 * Argon2id derives the key from the passphrase and the salt. All secrets of one export share the salt.
 *
 * The passphrase file has the format of the cluster secret (cluster/io/secret.h): its first line encrypts,
 * and any line decrypts. Initialize the struct with zeros. */

#include "cluster/io/secret.h"
#include "node/admin/kit/text.h"
#include "proto/base/textfile.h"

#include <jansson.h>
#include <sodium.h>

struct export_secrets {
    struct secret passphrases; /* n is 0 if no passphrase was given */
    uint8_t salt[crypto_pwhash_SALTBYTES];
    uint8_t keys[SECRET_KEYS_MAX][crypto_secretbox_KEYBYTES];
    bool has_salt;         /* `salt` is set, and `keys` are derived from it */
    uint32_t lost;         /* number of secrets that were left out */
    struct text lacking;   /* a line for each imported record that lacks one */
    bool disables;         /* such a record is switched off */
    bool has_lost_setting; /* a cluster setting is among the records that lack one */
    bool skips_sealed;     /* an encrypted secret stays as it is, and needs no passphrase */
    bool has_sealed;       /* a record that was read has an encrypted secret */
    bool has_wrong_passphrase;
};

/* Reads the passphrase file. Returns false and fills `fault` if the file cannot be used. */
bool export_secrets_load(struct export_secrets *s, const char *file, struct file_fault *fault);
void export_secrets_fini(struct export_secrets *s);

/* Whether export_secrets_seal() would encrypt or mask a part of the record. */
bool export_has_secret(const json_t *record);
/* Appends a JSON record to `out` with its secrets encrypted, or masked if there is no passphrase. */
void export_secrets_seal(struct export_secrets *s, struct bytes record, struct text *out);
/* Appends an exported record to `out` with its secrets decrypted. A masked secret is taken from `before`; if
 * `before` lacks it too, or has another address, it is left out and counted in `lost`. Returns false if the
 * passphrase is wrong or missing. */
bool export_secrets_unseal(struct export_secrets *s, struct bytes record, const json_t *before,
                           struct text *out);

/* Append what an export has left out, or what an import lacks; nothing if no secret is lost. */
void export_secrets_report_left_out(const struct export_secrets *s, const char *command, struct text *out);
void export_secrets_report_lacking(const struct export_secrets *s, struct text *out);

#endif
